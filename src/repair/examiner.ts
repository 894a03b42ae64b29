import { type DigestedRange, examineSegment } from '#storage/integrity/examine.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import type { Pace } from '#storage/integrity/segment-reading.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { Segment } from '#storage/segment/segment.js'
import type { Clock, Millis } from '../runtime/ports.js'

/** Before we send a segment's batches for a repair, we check it for damage, unless we did so within this time. */
const RECENT_MS: Millis = 60_000

type OnRebuilt = (log: PartitionLog, reason: string) => void

/**
 * Checks segments for damage, on behalf of the scrubber and of repairs, and remembers when each segment was last
 * checked. Its methods reject with LogError if the log changes during a check.
 */
export class Examiner {
  checkedBytes = 0
  readonly #clock: Clock
  readonly #onRebuilt: OnRebuilt
  readonly #examinedAt = new WeakMap<Segment, Millis>()
  readonly #running = new WeakMap<Segment, Promise<unknown>>()
  #isClosed = false

  /** `onRebuilt` is called when an examination has rebuilt an index. */
  constructor(clock: Clock, onRebuilt: OnRebuilt = () => {}) {
    this.#clock = clock
    this.#onRebuilt = onRebuilt
  }

  examinedAt(segment: Segment): Millis {
    return this.#examinedAt.get(segment) ?? -Infinity
  }

  /**
   * Checks a segment for damage. `pace` limits the read rate. If it is absent, the segment is read at full speed, but
   * other work can run between two reads.
   */
  async examine(log: PartitionLog, segment: Segment, pace?: Pace): Promise<DigestedRange[]> {
    const ranges = await examineSegment(
      log,
      segment,
      async bytes => {
        this.checkedBytes += bytes
        await (pace?.(bytes) ?? new Promise<void>(resolve => this.#clock.soon(resolve)))
        if (this.#isClosed) throw new LogRepair(log).closedError()
      },
      reason => this.#onRebuilt(log, reason),
    )
    this.#examinedAt.set(segment, this.#clock.now())
    return ranges
  }

  async examineUnlessRecent(log: PartitionLog, segment: Segment): Promise<void> {
    if (this.#clock.now() - this.examinedAt(segment) < RECENT_MS && segment.damage[0]?.kind !== 'unexamined') return
    const running =
      this.#running.get(segment) ?? this.examine(log, segment).finally(() => this.#running.delete(segment))
    this.#running.set(segment, running)
    await running
  }

  close(): void {
    this.#isClosed = true
  }
}
