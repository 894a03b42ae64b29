import { ApiError, ErrorCode, isRetriable } from '#protocol/errors.js'
import { backOffMs, doubling } from '../../base/back-off.js'
import { coordinatorKeyOf, type ShareKey } from '../../coordinator/share/share-state.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import type { DeadLetterDestination } from './dead-letter-topics.js'
import type { DeadLetterRange, LetterOwner } from './dead-letters.js'
import { buildLetters } from './letter-batch.js'
import { type ReadSourceBatch, SourceReader } from './source-reader.js'

/** The maximum number of batches being built or sent concurrently. */
const WRITES_MAX = 8
/** One warning is logged per this many failures, which is about once a minute. */
const FAILURES_PER_WARNING = 30
const BACK_OFF = doubling(20, 2000)

export interface DeadLetterWriterParts {
  readonly resolveDestination: (key: ShareKey) => Promise<DeadLetterDestination>
  /** The source of the original records, or null if this broker does not lead the partition. */
  readonly sourceOf: (key: ShareKey) => { readonly topicName: string; readonly read: ReadSourceBatch } | null
  readonly wallTime: () => Millis
  readonly clock: Clock
  readonly logger: Logger
}

interface Unwritten extends DeadLetterRange {
  firstOffset: number
  readonly owner: LetterOwner | undefined
  readonly resolve: (mayArchive: boolean) => void
}

/** A share partition's queue of unwritten dead letters. The in-flight record limit bounds its length. */
interface LetterQueue {
  readonly key: ShareKey
  readonly ranges: Unwritten[]
  failures: number
  pause: Timer | null
}

/** Writes dead letters at least once, one batch at a time for each share partition. */
export class DeadLetterWriter {
  /** The numbers of dead letters written and failed since the broker started. */
  readonly counts = { written: 0, failed: 0 }
  readonly #parts: DeadLetterWriterParts
  readonly #queues = new Map<string, LetterQueue>()
  readonly #ready = new Set<LetterQueue>()
  #writes = 0
  #isClosed = false

  constructor(parts: DeadLetterWriterParts) {
    this.#parts = parts
  }

  /** Queues one dead letter per offset. Resolves with true once the records may be archived, or false if aborted. */
  write(
    key: ShareKey,
    { firstOffset, lastOffset, deliveryCount, cause }: DeadLetterRange,
    owner?: LetterOwner,
  ): Promise<boolean> {
    if (this.#isClosed) return Promise.resolve(false)
    return new Promise(resolve => {
      const id = coordinatorKeyOf(key)
      const known = this.#queues.get(id)
      const queue = known ?? { key, ranges: [], failures: 0, pause: null }
      queue.ranges.push({ firstOffset, lastOffset, deliveryCount, cause, owner, resolve })
      if (known !== undefined) return
      this.#queues.set(id, queue)
      this.#schedule(queue)
    })
  }

  close(): void {
    this.#isClosed = true
    for (const queue of this.#queues.values()) abandon(queue)
    this.#queues.clear()
    this.#ready.clear()
  }

  #schedule(queue: LetterQueue): void {
    this.#ready.add(queue)
    if (this.#writes < WRITES_MAX) void this.#work()
  }

  async #work(): Promise<void> {
    const { clock } = this.#parts
    this.#writes++
    for (const queue of this.#ready) {
      this.#ready.delete(queue)
      await this.#writeBatch(queue)
      if (queue.ranges.length === 0) this.#queues.delete(coordinatorKeyOf(queue.key))
      else if (queue.failures === 0) clock.soon(() => this.#schedule(queue))
      else {
        const pauseMs = backOffMs(BACK_OFF, queue.failures - 1)
        queue.pause = clock.at(clock.now() + pauseMs, () => this.#schedule(queue))
      }
    }
    this.#writes--
  }

  async #writeBatch(queue: LetterQueue): Promise<void> {
    const { sourceOf, resolveDestination, wallTime, logger } = this.#parts
    const { key } = queue
    dropClosed(queue)
    const origin = this.#isClosed || queue.ranges.length === 0 ? null : sourceOf(key)
    // Give up if this broker no longer leads. The next leader finds the records in ARCHIVING and writes them.
    if (origin === null) return abandon(queue)

    const { topicName } = origin
    const fields = { groupId: key.groupId, topic: topicName, partition: key.partition }
    let attempted = Infinity
    try {
      const { copiesRecords, bytesMax, produce } = await resolveDestination(key)
      const source = copiesRecords ? new SourceReader(origin.read) : null
      const batch = await buildLetters(queue.ranges, { key, topicName, source, bytesMax, timestamp: wallTime() })

      if (this.#isClosed) return
      attempted = batch.count
      await produce(batch.bytes)
      queue.failures = 0
      this.counts.written += finish(queue, batch.count)

      if (batch.uncopied === 0) return
      const message = 'wrote dead letters without key and value: the records are deleted, damaged or too large'
      logger.warn({ ...fields, records: batch.uncopied }, message)
    } catch (error) {
      queue.failures++
      const firstOffset = queue.ranges[0]?.firstOffset
      const reason = (error as Error).message
      if (isFinal(error)) {
        const records = finish(queue, attempted)
        if (records === 0) return
        this.counts.failed += records
        const message = 'cannot write to the dead-letter topic: archiving the records without dead letters'
        logger.error({ ...fields, firstOffset, records, reason }, message)
      } else if (queue.failures % FAILURES_PER_WARNING === 0) {
        logger.warn(
          { ...fields, firstOffset, reason },
          'cannot write to the dead-letter topic: keeping the records and retrying',
        )
      }
    }
  }
}

function isFinal(error: unknown): boolean {
  // Retry INVALID_REPLICATION_FACTOR too, because topic creation returns that error while brokers are down.
  return error instanceof ApiError && !isRetriable(error.code) && error.code !== ErrorCode.INVALID_REPLICATION_FACTOR
}

/** Removes the ranges of closed share partitions. They are queued again when the share partition is next loaded. */
function dropClosed({ ranges }: LetterQueue): void {
  for (const range of ranges.splice(0)) {
    if (range.owner?.isOpen === false) range.resolve(false)
    else ranges.push(range)
  }
}

/** Removes up to `recordsMax` records from the front of a queue, and returns how many were removed. */
function finish({ ranges }: LetterQueue, recordsMax: number): number {
  let records = 0
  let finished = 0
  for (const range of ranges) {
    const taken = Math.min(recordsMax - records, range.lastOffset - range.firstOffset + 1)
    records += taken
    range.firstOffset += taken
    if (range.firstOffset <= range.lastOffset) break
    range.resolve(true)
    finished++
  }
  ranges.splice(0, finished)
  return records
}

function abandon({ ranges, pause }: LetterQueue): void {
  pause?.cancel()
  for (const { resolve } of ranges.splice(0)) resolve(false)
}
