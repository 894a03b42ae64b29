import { ApiError, ErrorCode, isRetriable } from '#protocol/errors.js'
import { backOffMs, doubling } from '../../base/back-off.js'
import { coordinatorKeyOf, type ShareKey } from '../../coordinator/share/share-state.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import type { DeadLetterDestination } from './dead-letter-topics.js'
import type { DeadLetterRange, DeadLetters, LetterOwner } from './dead-letters.js'
import { buildLetters } from './letter-batch.js'
import { type ReadSourceBatch, SourceReader } from './source-reader.js'

/** The maximum number of batches being built or sent concurrently. */
const WRITES_MAX = 8
const WARNING_INTERVAL_MS: Millis = 60_000
/** An outage of the topic is logged only after this many failures, which take about a minute. */
const QUIET_FAILURES = 30
const BACK_OFF = doubling(20, 2000)

export interface DeadLetterWriterParts {
  readonly resolveDestination: (key: ShareKey) => Promise<DeadLetterDestination | null>
  readonly drop: DeadLetters['drop']
  /** The source of the original records, or null if this broker does not lead the partition. */
  readonly sourceOf: (key: ShareKey) => { readonly topicName: string; readonly read: ReadSourceBatch } | null
  readonly wallTime: () => Millis
  readonly clock: Clock
  readonly logger: Logger
}

/** One call of `write`. */
interface Caller {
  /** The number of its letters that are not written yet. */
  left: number
  readonly owner: LetterOwner | undefined
  readonly resolve: (mayArchive: boolean) => void
}

interface Unwritten extends DeadLetterRange {
  firstOffset: number
  readonly caller: Caller
}

/** A share partition's unwritten dead letters. The limits of its records in flight bound their number. */
interface LetterQueue {
  readonly key: ShareKey
  readonly ranges: Unwritten[]
  /** Single letters from batches that the topic has refused. They are tried in turn, whenever `ranges` is empty. */
  readonly refused: Unwritten[]
  failures: number
  warnedAt: Millis
  pause: Timer | null
}

/**
 * Writes dead letters at least once, one batch at a time for each share partition. A letter is retried until its topic
 * takes it. A topic may refuse a whole batch for one bad letter, so the letters of such a batch are retried singly.
 */
export class DeadLetterWriter {
  /** The numbers of dead letters written, and of attempts that were refused, since the broker started. */
  readonly counts = { written: 0, failed: 0 }
  readonly #parts: DeadLetterWriterParts
  readonly #queues = new Map<string, LetterQueue>()
  readonly #ready = new Set<LetterQueue>()
  #writes = 0
  #isClosed = false

  constructor(parts: DeadLetterWriterParts) {
    this.#parts = parts
  }

  /** The number of dead letters that are not written yet. */
  get waiting(): number {
    const letters = [...this.#queues.values()].flatMap(({ ranges, refused }) => [...ranges, ...refused])
    return letters.reduce((sum, { firstOffset, lastOffset }) => sum + lastOffset - firstOffset + 1, 0)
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
      const queue = known ?? { key, ranges: [], refused: [], failures: 0, warnedAt: -Infinity, pause: null }
      const caller = { left: lastOffset - firstOffset + 1, owner, resolve }
      queue.ranges.push({ firstOffset, lastOffset, deliveryCount, cause, caller })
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
      if (queue.ranges.length + queue.refused.length === 0) this.#queues.delete(coordinatorKeyOf(queue.key))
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
    const { key, ranges, refused } = queue
    for (const list of [ranges, refused]) dropClosed(list)
    const from = ranges.length > 0 ? ranges : refused
    const origin = this.#isClosed || from.length === 0 ? null : sourceOf(key)
    // Give up if this broker no longer leads. The next leader finds the records in ARCHIVING and writes them.
    if (origin === null) return abandon(queue)

    const { topicName } = origin
    const fields = { groupId: key.groupId, topic: topicName, partition: key.partition }
    let attempted = 0
    try {
      const destination = await resolveDestination(key)
      if (destination === null) return this.#dropAll(queue, topicName)
      const { copiesRecords, bytesMax, produce } = destination
      const source = copiesRecords ? new SourceReader(origin.read) : null
      const next = from === refused ? refused.slice(0, 1) : ranges
      const batch = await buildLetters(next, { key, topicName, source, bytesMax, timestamp: wallTime() })

      if (this.#isClosed) return
      attempted = batch.count
      if (batch.bytes.length > bytesMax) {
        throw new ApiError(ErrorCode.MESSAGE_TOO_LARGE, `${batch.bytes.length} bytes exceed max.message.bytes`)
      }
      await produce(batch.bytes)
      queue.failures = 0
      this.counts.written += batch.count
      for (const { caller } of takeLetters(from, batch.count)) if (--caller.left === 0) caller.resolve(true)

      if (batch.uncopied === 0) return
      const message = 'wrote dead letters without key and value: the records are deleted, damaged or too large'
      logger.warn({ ...fields, records: batch.uncopied }, message)
    } catch (error) {
      queue.failures++
      const firstOffset = from[0]?.firstOffset
      if (isRefusal(error)) {
        this.counts.failed++
        // The letters of a batch may be innocent, so they go first. A letter that was refused alone goes last.
        refused.splice(attempted > 1 ? 0 : refused.length, 0, ...takeLetters(from, attempted))
      } else if (queue.failures < QUIET_FAILURES) return

      const now = this.#parts.clock.now()
      if (now - queue.warnedAt < WARNING_INTERVAL_MS) return
      queue.warnedAt = now
      const message = 'cannot write to the dead-letter topic: keeping the records and retrying'
      logger.warn({ ...fields, firstOffset, reason: (error as Error).message }, message)
    }
  }

  /** Gives up the letters of a group whose dead-letter topic was unset. */
  #dropAll({ key, ranges, refused }: LetterQueue, topicName: string): void {
    for (const { caller, ...range } of [...refused.splice(0), ...ranges.splice(0)]) {
      this.#parts.drop(key, topicName, range)
      caller.resolve(true)
    }
  }
}

/** Whether the error lasts until somebody changes a config, an ACL or a schema. */
function isRefusal(error: unknown): boolean {
  // Topic creation returns INVALID_REPLICATION_FACTOR while brokers are down.
  return error instanceof ApiError && !isRetriable(error.code) && error.code !== ErrorCode.INVALID_REPLICATION_FACTOR
}

/** Removes the ranges of closed share partitions. They are queued again when the share partition is next loaded. */
function dropClosed(ranges: Unwritten[]): void {
  for (const range of ranges.splice(0)) {
    if (range.caller.owner?.isOpen === false) range.caller.resolve(false)
    else ranges.push(range)
  }
}

/** Removes up to `count` letters from the front of `ranges`, and returns a range for each. */
function takeLetters(ranges: Unwritten[], count: number): Unwritten[] {
  const letters: Unwritten[] = []
  let finished = 0
  while (letters.length < count && finished < ranges.length) {
    const range = ranges[finished]!
    letters.push({ ...range, lastOffset: range.firstOffset })
    if (range.firstOffset++ === range.lastOffset) finished++
  }
  ranges.splice(0, finished)
  return letters
}

function abandon({ ranges, refused, pause }: LetterQueue): void {
  pause?.cancel()
  for (const { caller } of [...ranges.splice(0), ...refused.splice(0)]) caller.resolve(false)
}
