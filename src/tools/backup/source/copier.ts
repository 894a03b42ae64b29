import { ErrorCode } from '#protocol/errors.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { OFFSETS_TOPIC } from '../../../controller/internal-topics.js'
import { isRepairedAt, trustBatches } from '../../../kafka-client/batch-order.js'
import { checked, Failure, nullIfFailure, refusal } from '../../../kafka-client/failure.js'
import {
  EARLIEST,
  fetchFromLeader,
  LATEST,
  type LeaderFetch,
  listFromLeader,
} from '../../../kafka-client/leader-requests.js'
import { nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import { recycleFrame } from '../../../peers/spare-frames.js'
import { partitionOf, type Report } from '../../transfer/report.js'
import { EMPTY_FETCHES_MIN, isTailEmpty, silence } from '../../transfer/source/empty-tail.js'
import { REPARTITION_TOPIC } from '../../transfer/source/losses.js'
import type { OtherHistory } from '../../transfer/source/same-history.js'
import { SavedLog, type TakenBatches } from '../../transfer/source/saved-log.js'
import { HeldChunks, type ObjectWriter } from '../object-writer.js'
import type { Partitions } from './partitions.js'
import { type ReadSaved, readSavedValues } from './saved-values.js'
import { skipUnreadable } from './unreadable.js'

const MIB = 1024 * 1024
/** The fetch size budget, split among the leaders (1 to 4 MiB each). Each has up to two responses in memory. */
const RESPONSES_BYTES = 32 * MIB
const PARTITIONS_PER_FETCH = 500
const WAIT_MS = 500
const CATCH_UPS_MAX = 4
/** How often we copy a partition again from scratch because a second read returned other batches than we saved. */
const MISMATCHES_MAX = 3
/** The most unreadable ranges to skip in a partition. Each one costs a timeout. */
const SKIPS_MAX = 4

type Taken = readonly [SavedLog, TakenBatches]
type Fail = (log: SavedLog, error: unknown) => void
type Store = (log: SavedLog, taken: TakenBatches) => Promise<void>

export interface CopierParts {
  readonly partitions: Partitions
  readonly writer: ObjectWriter
  readonly report: Report
  wallTime(): number
  onProgress(): void
}

/** Copies partitions up to their target offsets. Uses read_uncommitted, so open transactions do not block it. */
export class Copier {
  readonly #parts: CopierParts
  readonly #chunks: HeldChunks
  /** Counts each partition's consecutive empty fetches, but only those in which it was listed first. */
  readonly #emptyFetches = new WeakMap<SavedLog, number>()
  /** The damage at which each log has last stopped. */
  readonly #damage = new WeakMap<SavedLog, { readonly offset: number; readonly damage: Error }>()
  readonly #mismatches = new Map<SavedLog, number>()
  readonly #volatileTopics = new Set<string>()
  #responseBytes = MIB

  constructor(parts: CopierParts) {
    this.#parts = parts
    this.#chunks = new HeldChunks(parts.writer)
  }

  /** The partitions whose records may be gone soon after they were written. */
  get volatileLogs(): SavedLog[] {
    return this.#parts.partitions.logs.filter(
      ({ topic }) => this.#volatileTopics.has(topic) || REPARTITION_TOPIC.test(topic),
    )
  }

  markVolatile({ topic }: SavedLog): void {
    this.#volatileTopics.add(topic)
  }

  /** Copies the partitions up to their targets, and then writes the chunks that `copyUrgently` has buffered. */
  async copy(logs: readonly SavedLog[]): Promise<void> {
    const { partitions } = this.#parts
    for (let pending = logs, skips = 0; pending.length > 0; skips++) {
      await this.#copy(pending, (log, taken) => this.#chunks.write(log, taken))
      const stuck = skips < SKIPS_MAX ? pending.filter(log => partitions.unavailable.has(log)) : []
      for (const log of stuck) await skipUnreadable(partitions, log)
      pending = stuck.filter(log => partitions.isUsable(log))
    }
    await this.#chunks.flush()
  }

  /**
   * Reads copied partitions again, and restarts those that compaction has changed. See `../erasure.ts`. A partition
   * that cannot be read whole stays as it is saved, because the backup may have the last copy of its records.
   */
  async dropCompacted(logs: readonly SavedLog[], readSaved: ReadSaved): Promise<void> {
    const { partitions, report } = this.#parts
    const isIntact = (log: SavedLog) => log.isDone && partitions.isUsable(log) && log.unread === null
    const readAgain = async (some: readonly SavedLog[], onBatches?: (log: SavedLog, bytes: Uint8Array) => void) => {
      const originals = new Map(some.map(log => [newReading(log), log]))
      await this.#read([...originals.keys()], async (one, { bytes }) => onBatches?.(originals.get(one)!, bytes))
      return [...originals].flatMap(([reading, log]) => {
        // After a leader change or a truncation, the next backup must first compare the histories, to notice a loss.
        const isComparable = isIntact(reading) && reading.sampleCount > 0 && reading.leaderEpoch === log.leaderEpoch
        partitions.unavailable.delete(reading)
        return isComparable && reading.bytes !== log.bytes ? log : []
      })
    }

    const saved = logs.filter(log => log.isCompacted && !log.isFirstCopy && log.missing === null && isIntact(log))
    const changed = await readAgain(saved)
    if (changed.length === 0) return
    const values = await readSavedValues(changed, readSaved)
    for (const log of await readAgain(changed, (log, bytes) => values.get(log)?.addSource(bytes))) {
      if ((values.get(log)?.missingCount ?? 0) === 0) log.restart()
      else {
        report.note(
          `${log.name} lacks saved values that no later record replaces, so the backup keeps all its saved records, ` +
            'also compacted ones. If this note returns, the cluster has lost records; --full gives them up.',
        )
      }
    }
  }

  /** Copies the partitions into memory. It waits for the store only if the buffer is full. */
  copyUrgently(logs: readonly SavedLog[]): Promise<void> {
    return this.#copy(logs, (log, taken) => this.#chunks.hold(log, taken))
  }

  /** Pre-copies the partitions with short-lived records, so that the snapshot has little left to fetch. */
  async catchUp(): Promise<void> {
    const logs = this.volatileLogs
    for (let count = 0; count < CATCH_UPS_MAX; count++) {
      await this.beginCut(logs)
      await this.sample(logs, 0)
      await this.copyUrgently(logs)
      if (!this.#chunks.hasOverflowed && logs.every(log => log.sampleCount > 0)) return
      await this.#chunks.flush()
    }
  }

  /** Updates the log start offsets and begins a snapshot attempt. Resolves with the attempt's time. */
  async beginCut(logs: readonly SavedLog[]): Promise<number> {
    for (const [log, start] of await this.#parts.partitions.offsets(logs, EARLIEST)) {
      if (start > 0 && log.createdAfterMs !== null) await this.#reportEarlyLoss(log, start, log.createdAfterMs)
      log.createdAfterMs = null
      this.#startAt(log, start)
    }
    const timeMs = this.#parts.wallTime()
    for (const log of logs) log.beginCut(timeMs)
    return timeMs
  }

  /** Records the high watermarks as sample number `slot`. Partitions that missed an earlier sample are skipped. */
  async sample(logs: readonly SavedLog[], slot: number): Promise<void> {
    for (const [log, end] of await this.#parts.partitions.offsets(logs, LATEST)) {
      if (end < Math.max(log.endOffset, log.target)) this.#copyAnew(log, 'diverged')
      else if (log.sampleCount >= slot) log.setSample(slot, end)
    }
  }

  async #copy(logs: readonly SavedLog[], store: Store): Promise<void> {
    const { partitions } = this.#parts
    const hasArrived = (log: SavedLog) => partitions.isUsable(log) && log.sampleCount > 0 && log.isDone
    await this.#read(logs, store)
    await this.#recheckTombstones(logs.filter(log => log.holes.mayLackTombstones && hasArrived(log)))
    for (const log of logs) if (!log.holes.mayLackTombstones && hasArrived(log)) log.complete()
  }

  async #read(logs: readonly SavedLog[], store: Store): Promise<void> {
    const pending = logs.filter(log => !log.isDone)
    const leaders = new Set(pending.map(({ leader }) => leader)).size
    this.#responseBytes = Math.max(MIB, Math.min(4 * MIB, Math.floor(RESPONSES_BYTES / leaders)))
    await this.#parts.partitions.atLeaders(pending, (led, fail) => this.#drain(led, fail, store))
  }

  /**
   * Handles partitions whose tombstones may have expired before we copied them. During a partition's first backup, we
   * read the source a second time and compare the batches. If they differ, or in any later backup, we copy the
   * partition from scratch.
   */
  async #recheckTombstones(logs: readonly SavedLog[]): Promise<void> {
    const readings = new Map<SavedLog, SavedLog>()
    for (const log of logs) {
      if (log.holes.digest === null) this.#restartForTombstones(log)
      else if ((this.#mismatches.get(log) ?? 0) <= MISMATCHES_MAX) readings.set(log, newReading(log))
    }
    await this.#read([...readings.values()], async () => {})
    for (const [log, reading] of readings) {
      this.#parts.partitions.unavailable.delete(reading)
      if (reading.offset === log.offset && reading.holes.digest === log.holes.digest) {
        log.holes.trustTombstones()
        continue
      }
      const count = (this.#mismatches.get(log) ?? 0) + 1
      this.#mismatches.set(log, count)
      if (count <= MISMATCHES_MAX) this.#restartForTombstones(log)
    }
  }

  #restartForTombstones(log: SavedLog): void {
    if (log.isFirstCopy) this.markVolatile(log)
    log.restart()
  }

  /**
   * Reports that a partition created since the previous backup lost its first records before we could save them. We
   * report nothing if its first record is older than that backup. Such a partition was filled by a restore, so its log
   * may have started above offset 0 from the beginning.
   */
  async #reportEarlyLoss(log: SavedLog, start: number, createdAfterMs: number): Promise<void> {
    const [first] = (await listFromLeader(this.#parts.partitions.client, [log], 0).catch(nullIfFailure)) ?? []
    const isRestored = first !== undefined && first.offset >= 0 && first.timestamp! < createdAfterMs
    if (!isRestored) reportUnsaved(this.#parts.report, log, 0, start)
  }

  /** Adopts the source's log start offset, and reports records that were deleted before they were saved. */
  #startAt(log: SavedLog, offset: number): void {
    if (offset > log.endOffset && log.endOffset > 0) this.markVolatile(log)
    if (!log.isFirstCopy) reportUnsaved(this.#parts.report, log, log.endOffset, offset)
    log.startAt(offset)
  }

  /** Copies a partition from scratch, because its log may have diverged from the backup, as in an unclean election. */
  #copyAnew(log: SavedLog, reason: OtherHistory): void {
    const saved = `the records before offset ${log.endOffset} that were saved`
    const notes = {
      diverged: `no longer has ${saved}`,
      unproven: `is copied again, because nothing proves that it still has ${saved}`,
      skipped: `is copied again, because earlier backups lack its records from offset ${log.offset} on`,
    }
    if (log.endOffset > 0 && log.topic !== OFFSETS_TOPIC) this.#parts.report.note(`${log.name} ${notes[reason]}.`)
    if (reason === 'diverged') log.noteDivergence()
    log.restart()
  }

  /** Copies one leader's partitions, overlapping fetches with uploads. Returns whether it copied anything. */
  async #drain(led: readonly SavedLog[], fail: Fail, store: Store): Promise<boolean> {
    const { partitions, onProgress } = this.#parts
    const queue = new Set(led)
    let hasProgress = false
    for (let next = this.#fetch(queue); next !== null;) {
      const { asked, sentMs, results, error } = await next
      partitions.signal.throwIfAborted()
      const taken: Taken[] = []
      for (const [at, log] of asked.entries()) {
        try {
          if (results === undefined) throw error
          const result = results[at]!
          if (result.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) await this.#findStart(log)
          else await this.#take(log, result, sentMs, at === 0, taken)
          if (log.isDone || !partitions.isUsable(log)) queue.delete(log)
        } catch (reason) {
          queue.delete(log)
          // Without leader epochs we cannot detect a leader change, which may have truncated the log. So after any
          // error, check again that the source still has the last batch that we saved.
          log.needsCheck ||= log.leaderEpoch < 0
          fail(log, reason instanceof InvalidRecordError ? new Failure(`${log.name}: ${reason.message}`) : reason)
        }
      }
      next = this.#fetch(queue)
      for (const [log, one] of taken) {
        if (log.topic === OFFSETS_TOPIC) continue
        log.schemaIds.add(one.bytes)
        await store(log, one)
      }
      if (taken.length > 0) recycleFrame(taken[0]![1].bytes)
      hasProgress ||= taken.length > 0
      onProgress()
    }
    return hasProgress
  }

  /**
   * Sends the next fetch, or returns null if the queue is empty. The same partition stays first in each request until
   * it is done. Only the first partition may exceed the size limits, and Kafka reads only that one from tiered storage.
   */
  #fetch(queue: ReadonlySet<SavedLog>) {
    const asked: SavedLog[] = []
    for (const log of queue) if (asked.push(log) === PARTITIONS_PER_FETCH) break
    if (asked.length === 0) return null
    const { client } = this.#parts.partitions
    const positions = asked.map(log => log.position)
    const sentMs = this.#parts.wallTime()
    const waitMs = Math.min(WAIT_MS, Math.floor(client.timeoutMs / 3))
    return fetchFromLeader(client, positions, { isCommitted: false, waitMs, partitionBytes: this.#responseBytes }).then(
      results => ({ asked, sentMs, results, error: undefined }),
      (error: unknown) => ({ asked, sentMs, results: undefined, error }),
    )
  }

  /** Adds the new, intact batches of a fetch response to `all`. Throws if the response begins with damage. */
  async #take(log: SavedLog, fetched: LeaderFetch, sentMs: number, isFirst: boolean, all: Taken[]): Promise<void> {
    if (fetched.errorCode === ErrorCode.THROTTLING_QUOTA_EXCEEDED) return
    const { position, previousEndOffset } = log
    const { client } = this.#parts.partitions
    const { records, damage } = await trustBatches(client, position, checked(fetched, log.name), previousEndOffset)
    const earlier = this.#damage.get(log)
    if (earlier?.offset === position.offset && !isRepairedAt(position.offset, records)) throw earlier.damage
    let taken = log.take(records, sentMs, this.#parts.wallTime())
    if (taken !== null || log.fetchOffset !== position.offset || log.isDone) this.#emptyFetches.delete(log)
    else if (isFirst && damage === null) taken = await this.#gotNothing(log, fetched)
    if (typeof taken === 'string') return this.#copyAnew(log, taken)
    if (log.holes.mayLackTombstones && log.holes.digest === null) return this.#restartForTombstones(log)
    if (taken !== null) all.push([log, taken])
    if (damage === null || log.isDone) return
    if (log.fetchOffset === position.offset) throw damage
    this.#damage.set(log, { offset: log.fetchOffset, damage })
  }

  /**
   * Handles an empty fetch response. After several in a row, it checks whether the partition really has no more
   * batches, and throws a retriable error if that cannot be confirmed. If the source's log may have diverged from the
   * backup, it returns the reason.
   */
  async #gotNothing(log: SavedLog, { highWatermark }: LeaderFetch): Promise<OtherHistory | null> {
    const count = (this.#emptyFetches.get(log) ?? 0) + 1
    this.#emptyFetches.set(log, count)
    if (count < EMPTY_FETCHES_MIN) return null
    // The log has become shorter than the offset up to which we meant to copy, as after an unclean election.
    const isLost = highWatermark >= 0 && highWatermark < log.target
    const { partitions, report } = this.#parts
    if (!isLost && !(await isTailEmpty(partitions.client, log.position, log.tail, report.acceptances)))
      throw silence(log.position)
    this.#emptyFetches.delete(log)
    return isLost ? 'diverged' : log.takeNothing()
  }

  async #findStart(log: SavedLog): Promise<void> {
    const { partitions } = this.#parts
    const { fetchOffset, leaderEpoch } = log
    const start = (await partitions.offsets([log], EARLIEST)).get(log)
    if (start === undefined) return
    if (start > fetchOffset) {
      this.#startAt(log, start)
      this.markVolatile(log)
      log.isOvertaken = true
      return
    }
    const end = (await partitions.offsets([log], LATEST)).get(log)
    if (end === undefined) return
    if (end < Math.max(log.target, fetchOffset) || log.leaderEpoch !== leaderEpoch)
      return this.#copyAnew(log, 'diverged')
    // The fetch was out of range, yet the offset lies between the log's start and end. So its segment must be missing
    // from tiered storage.
    throw refusal({ errorCode: ErrorCode.OFFSET_NOT_AVAILABLE }, log.name)
  }
}

/** Reports records that the cluster deleted before they were backed up: `savedEnd` up to `startOffset`. */
export function reportUnsaved(report: Report, id: TopicPartition, savedEnd: number, startOffset: number): void {
  if (startOffset <= savedEnd || REPARTITION_TOPIC.test(id.topic)) return
  const text = `${nameOf(id)}: offsets ${savedEnd} to ${startOffset - 1} were deleted before they were saved.`
  report.problem('records-deleted', text, { ...partitionOf(id), startOffset: savedEnd, endOffset: startOffset })
}

/** Creates an empty log with the same offset range as `log`, for reading that range a second time. */
function newReading(log: SavedLog): SavedLog {
  const { leader, leaderEpoch, isCompacted } = log
  const reading = Object.assign(new SavedLog(log, null), { leader, leaderEpoch, isCompacted })
  reading.startAt(log.startOffset)
  reading.setSample(0, log.offset)
  return reading
}
