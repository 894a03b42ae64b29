import { HttpError } from '../../../../base/http.js'
import { LATE, within } from '../../../../base/waits.js'
import { createNodeClock } from '../../../../runtime/node/clock.js'
import type { Millis } from '../../../../runtime/ports.js'
import type { RegistryAccess } from '../../../../serde/registry/registry-calls.js'

const WAIT_MS: Millis = 5000

/**
 * Adds a short timeout to registry requests. A view is useful without schemas, and a waiting view blocks one of the few
 * slots for reads. Exports and writes need their schemas, so they do not use this timeout.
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
