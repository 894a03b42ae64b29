import type { ShareKey } from '../../coordinator/share/share-state.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import type { DeadLetterRange } from './dead-letters.js'

const LINES_MAX = 1000
const WINDOW_MS: Millis = 600_000

const CAUSES = { rejected: 'a worker rejected them', 'delivery-limit': 'they reached the delivery limit' }

/** Counts and logs the records that share groups give up without a dead letter. The log is their only trace. */
export class DroppedRecords {
  /** The numbers of records dropped since the broker started, by cause. */
  readonly counts = { rejected: 0, 'delivery-limit': 0 }
  readonly #clock: Pick<Clock, 'now'>
  readonly #logger: Logger
  #windowEnd: Millis = -Infinity
  #lines = 0

  constructor(clock: Pick<Clock, 'now'>, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  report({ groupId, partition }: ShareKey, topic: string, range: DeadLetterRange): void {
    const { firstOffset, lastOffset, deliveryCount, cause } = range
    this.counts[cause] += lastOffset - firstOffset + 1

    const now = this.#clock.now()
    if (now >= this.#windowEnd) {
      this.#windowEnd = now + WINDOW_MS
      this.#lines = 0
    }
    if (++this.#lines <= LINES_MAX) {
      const offsets = firstOffset === lastOffset ? `offset ${firstOffset}` : `offsets ${firstOffset} to ${lastOffset}`
      this.#logger.warn(
        { group: groupId, topic, partition, firstOffset, lastOffset, deliveryCount },
        `share group ${groupId} dropped records of ${topic}-${partition} at ${offsets}: ${CAUSES[cause]}. ` +
          'To keep such records, set the group config errors.deadletterqueue.topic.name',
      )
    } else if (this.#lines === LINES_MAX + 1) {
      const text = 'share groups drop too many records to log: for up to ten minutes, they are only counted'
      this.#logger.warn({ metric: 'ottla_share_dropped_records_total' }, text)
    }
  }
}
