import type { Clock, Millis } from '#src/runtime/ports.js'
import { ProducerLimit } from '#storage/producers/producer-limit.js'
import type { SeededRandom } from '../support/random.js'
import type { World } from './world.js'

export const PRODUCERS_MAX = 65_536
/** In a run with few producers, a producer gives up a batch after this time, as with `delivery.timeout.ms`. */
export const DELIVERY_TIMEOUT_MS: Millis = 10_000
/** Long enough for the last attempt to pass a slow link and a paused node, and short enough for the liveness phase. */
const RETRY_MS: Millis = 40_000

/**
 * A tiny limit of producers for one process. Each start draws another one, so followers and restarted leaders must evict
 * producers that are still retrying. A full node refuses producers, so the limit is lifted when the faults end.
 */
export class SimProducerLimit {
  readonly limit: ProducerLimit

  constructor(world: World, clock: Clock, random: SeededRandom) {
    const startMs = clock.wallTime() - clock.now()
    this.limit = new ProducerLimit({
      countMax: world.isHealed ? PRODUCERS_MAX : random.pick([1, 1, 2, 4, 16]),
      now: () => startMs + clock.now(),
      retryMs: RETRY_MS,
      onFull: action => world.coverage.count(`producer ${action}`),
    })
  }

  lift(): void {
    this.limit.countMax = PRODUCERS_MAX
  }
}
