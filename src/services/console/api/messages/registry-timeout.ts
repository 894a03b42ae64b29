import { HttpError } from '../../../../base/http.js'
import { LATE, within } from '../../../../base/waits.js'
import { createNodeClock } from '../../../../runtime/node/clock.js'
import type { Millis } from '../../../../runtime/ports.js'
import type { RegistryAccess } from '../../../../serde/registry/registry-calls.js'

const WAIT_MS: Millis = 5000

/**
 * Adds a short timeout to schema registry requests. Messages can be shown without schemas, and only a few reads may run
 * at once, so a hanging read blocks others. Exporting and producing need schemas, so they do not use this timeout.
 */
export function withShortTimeout(registry: RegistryAccess): RegistryAccess {
  const clock = createNodeClock()
  return {
    async request(...call) {
      const response = await within(clock, WAIT_MS, registry.request(...call))
      if (response !== LATE) return response
      throw new HttpError(504, `The schema registry did not respond within ${WAIT_MS / 1000} s.`)
    },
  }
}
