import type { PartitionLog } from '#storage/log/log.js'
import type { Millis } from '../../../runtime/ports.js'

/** The moment before an advance of the clock. */
export interface BeforeAdvance {
  /** The virtual time at that moment. */
  readonly wallTime: Millis
  /** How far the virtual time was ahead of real time. */
  readonly skippedMs: Millis
}

/** A log's end offset just before a clock advance. All records below that offset existed at that moment. */
interface Mark extends BeforeAdvance {
  readonly endOffset: number
}

export interface UndatedSegment {
  readonly baseOffset: number
  /** The offset after the segment's last record. */
  readonly endOffset: number
  readonly largestTimestamp: number
}

export interface DatedSegment {
  readonly baseOffset: number
  readonly endOffset: number
  /** The virtual time of its newest record. */
  readonly wallTime: Millis
}

/**
 * Tracks the age of records in virtual time. A `clock.advance` must age only the records that already exist. Record
 * timestamps are not enough for that: clients use real time, so after an advance of eight days even a new record would
 * look eight days old. So each advance stores a "mark": the end offset of each log at that moment.
 */
export class LogAges {
  /** The marks of each log in offset order, keyed by topic id and partition. */
  readonly #marks: ReadonlyMap<string, readonly Mark[]>

  constructor(marks: ReadonlyMap<string, readonly Mark[]> = new Map()) {
    this.#marks = marks
  }

  /** Returns a copy with a mark at the current end of each log, and without the marks of deleted records and topics. */
  marked(logs: Iterable<PartitionLog>, moment: BeforeAdvance, exists: (topicId: string) => boolean): LogAges {
    const marks = new Map([...this.#marks].filter(([key]) => exists(key.split(' ')[0]!)))
    for (const log of logs) {
      const own = (marks.get(logKey(log)) ?? []).filter(mark => mark.endOffset >= log.logStartOffset)
      if (log.logEndOffset > (own.at(-1)?.endOffset ?? 0)) own.push({ ...moment, endOffset: log.logEndOffset })
      marks.set(logKey(log), own)
    }
    return new LogAges(marks)
  }

  /**
   * Returns a log's closed segments, oldest first, each with the virtual time of its newest record. Segments written
   * since the last clock advance are left out. `remote` adds the segments that are only in tiered storage.
   */
  segmentsOf(log: PartitionLog, remote: readonly UndatedSegment[] = []): DatedSegment[] {
    const marks = this.#marks.get(logKey(log)) ?? []
    const { segments } = log
    const local = segments.slice(0, -1).map(({ baseOffset, largestTimestamp }, index) => {
      return { baseOffset, endOffset: segments[index + 1]!.baseOffset, largestTimestamp }
    })
    const dated: DatedSegment[] = []
    let at = 0
    for (const { baseOffset, endOffset, largestTimestamp } of [...remote, ...local]) {
      while (at < marks.length && marks[at]!.endOffset < endOffset) at++
      const mark = marks[at]
      if (mark === undefined) break
      // Convert the timestamp from real to virtual time. Some timestamps are virtual already and would be shifted
      // twice, so never shift one beyond the time of the mark.
      const wallTime = Math.min(largestTimestamp + mark.skippedMs, Math.max(largestTimestamp, mark.wallTime))
      dated.push({ baseOffset, endOffset, wallTime })
    }
    return dated
  }
}

function logKey({ topicId, partition }: PartitionLog): string {
  return `${topicId} ${partition}`
}
