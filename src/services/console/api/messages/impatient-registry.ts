import { HttpError } from '../../../../base/http.js'
import { LATE, within } from '../../../../base/waits.js'
import { createNodeClock } from '../../../../runtime/node/clock.js'
import type { Millis } from '../../../../runtime/ports.js'
import type { RegistryAccess } from '../../../../serde/registry/registry-calls.js'

const WAIT_MS: Millis = 5000

/**
 * Gives up on a silent registry early. A view is useful without schemas, and while it waits, it holds one of the few
 * places for reads. Exports and writes need their schemas, so they wait longer.
 */
export function impatient(registry: RegistryAccess): RegistryAccess {
  const clock = createNodeClock()
  return {
    async request(...call) {
      const response = await within(clock, WAIT_MS, registry.request(...call))
      if (response !== LATE) return response
      throw new HttpError(504, `The schema registry did not respond within ${WAIT_MS / 1000} s.`)
    },
  }
}
