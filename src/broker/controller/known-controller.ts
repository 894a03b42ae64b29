import { pauseUntil } from '../../runtime/pause.js'
import type { Clock, Millis } from '../../runtime/ports.js'

/** How long a lookup of the active controller waits for an election. */
const WAIT_MS_MAX: Millis = 10_000
const CHECK_INTERVAL_MS: Millis = 20

/**
 * Resolves with the active controller's id, waiting for an election if necessary. Returns -1 only if the election takes
 * too long or the connection closes. Waiting matters because Kafka's admin client caches a -1 until its metadata
 * expires, and its calls time out meanwhile.
 */
export async function knownController(
  clock: Clock,
  activeController: () => number,
  onClose: (forget: () => void) => () => void,
): Promise<number> {
  const found = activeController()
  if (found !== -1) return found
  const deadline = clock.now() + WAIT_MS_MAX
  let isGone = false
  const { promise: gone, resolve: wake } = Promise.withResolvers<void>()
  const takeBack = onClose(() => {
    isGone = true
    wake()
  })
  while (activeController() === -1 && !isGone && clock.now() < deadline)
    await pauseUntil(clock, clock.now() + CHECK_INTERVAL_MS, gone)
  takeBack()
  return activeController()
}
