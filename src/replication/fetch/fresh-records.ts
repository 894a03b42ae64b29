import type { PartitionLog } from '#storage/log/log.js'
import type { Millis } from '../../runtime/ports.js'

/** Records count as fresh for at most this long after their append. */
const FRESH_MS: Millis = 500

/** Where a log ended at some time. All later offsets were appended after that time. */
interface EndMark {
  readonly offset: number
  readonly at: Millis
}

/**
 * Tells which records were appended a moment ago, while a consumer was keeping up with their log. The page cache still
 * has such records as we wrote them, so they do not come from the disk and can be sent without a check.
 *
 * Only fetches note the time, so appends pay nothing.
 */
export class FreshRecords {
  readonly #marks = new WeakMap<PartitionLog, readonly [older: EndMark, newer: EndMark]>()

  /** Whether all records from `offset` on are known to be fresh. */
  includes(log: PartitionLog, offset: number, now: Millis): boolean {
    let marks = this.#marks.get(log)
    if (marks === undefined || now - marks[1].at >= FRESH_MS / 2) {
      const newer = { offset: log.logEndOffset, at: now }
      this.#marks.set(log, (marks = [marks?.[1] ?? newer, newer]))
    }
    return marks.some(mark => offset >= mark.offset && now - mark.at <= FRESH_MS)
  }
}
