import type { PartitionLog } from '#storage/log/log.js'
import type { Millis } from '../../../runtime/ports.js'

/** The moment before an advance of the clock. */
export interface Moment {
  /** The virtual time. */
  readonly wallTime: Millis
  /** How far the virtual time was ahead of real time. */
  readonly skippedMs: Millis
}

/** The records between the previous mark and `endOffset` were written between the previous advance and this moment. */
interface Mark extends Moment {
  readonly endOffset: number
}

export interface SegmentRange {
  readonly baseOffset: number
  /** Exclusive. */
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
 * Knows the virtual time of records. Their timestamps do not tell it: clients stamp records with real time, so after an
 * advance of eight days each new record would look eight days old. A record ages only by the advances after its append.
 */
export class LogAges {
  /** By topic id and partition, in the order of their offsets. */
  readonly #marks: ReadonlyMap<string, readonly Mark[]>

  constructor(marks: ReadonlyMap<string, readonly Mark[]> = new Map()) {
    this.#marks = marks
  }

  /** Adds the present ends of these logs. Forgets deleted records, and topics for which `exists` is false. */
  marked(logs: Iterable<PartitionLog>, moment: Moment, exists: (topicId: string) => boolean): LogAges {
    const marks = new Map([...this.#marks].filter(([key]) => exists(key.split(' ')[0]!)))
    for (const log of logs) {
      const own = (marks.get(keyOf(log)) ?? []).filter(mark => mark.endOffset >= log.logStartOffset)
      if (log.logEndOffset > (own.at(-1)?.endOffset ?? 0)) own.push({ ...moment, endOffset: log.logEndOffset })
      marks.set(keyOf(log), own)
    }
    return new LogAges(marks)
  }

  /** The closed segments of a log up to its last mark, oldest first. `remote` has those before the local ones. */
  segmentsOf(log: PartitionLog, remote: readonly SegmentRange[] = []): DatedSegment[] {
    const marks = this.#marks.get(keyOf(log)) ?? []
    const { segments } = log.state
    const local = segments.slice(0, -1).map(({ baseOffset, largestTimestamp }, index) => {
      return { baseOffset, endOffset: segments[index + 1]!.baseOffset, largestTimestamp }
    })
    const dated: DatedSegment[] = []
    let at = 0
    for (const { baseOffset, endOffset, largestTimestamp } of [...remote, ...local]) {
      while (at < marks.length && marks[at]!.endOffset < endOffset) at++
      const mark = marks[at]
      if (mark === undefined) break
      // Some timestamps are in virtual time already. Adding the skipped time must not move them behind the mark.
      const wallTime = Math.min(largestTimestamp + mark.skippedMs, Math.max(largestTimestamp, mark.wallTime))
      dated.push({ baseOffset, endOffset, wallTime })
    }
    return dated
  }
}

function keyOf({ topicId, partition }: PartitionLog): string {
  return `${topicId} ${partition}`
}
