import { ErrorCode } from '#protocol/errors.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { Failure, refusal } from '../../kafka-client/failure.js'
import { EARLIEST, type Fetched, fetchFromLeader } from '../../kafka-client/leader-requests.js'
import { recycleFrame } from '../../peers/spare-frames.js'
import type { LogCopy, Taken } from '../log-copy.js'
import type { ObjectWriter } from '../object-writer.js'
import { lifetimeOf, tombstoneMsOf } from './options.js'
import type { Partitions } from './partitions.js'
import type { Report } from './report.js'

const MIB = 1024 * 1024
/** All leaders share this, but each gets at least 1 MiB and at most 4. Each has two responses in memory. */
const RESPONSES_BYTES = 32 * MIB
const PARTITIONS_PER_FETCH = 500
const WAIT_MS = 500
const EMPTY_FETCHES_MAX = 3

type Fail = (log: LogCopy, error: unknown) => void

export interface CopierParts {
  readonly partitions: Partitions
  readonly writer: ObjectWriter
  readonly report: Report
  wallTime(): number
  onProgress(): void
}

/** Fetches partitions up to their targets. It reads uncommitted records, so an open transaction holds nothing back. */
export class Copier {
  /** Whether a copy was started anew during the last `copy`, and so has not reached its target. */
  hasRestarted = false
  readonly #parts: CopierParts
  /** The number of fetches in a row that brought nothing, although the partition was the first in the request. */
  readonly #emptyFetches = new Map<LogCopy, number>()
  #responseBytes = MIB

  constructor(parts: CopierParts) {
    this.#parts = parts
  }

  async copy(logs: readonly LogCopy[]): Promise<void> {
    const pending = logs.filter(log => !log.isDone)
    const leaders = new Set(pending.map(({ leader }) => leader)).size
    this.#responseBytes = Math.max(MIB, Math.min(4 * MIB, Math.floor(RESPONSES_BYTES / leaders)))
    this.hasRestarted = false
    await this.#parts.partitions.atLeaders(pending, (led, fail) => this.#drain(led, fail))
  }

  /** Follows the log start offset of the source, and reports the records that no backup has. */
  startAt(log: LogCopy, offset: number): void {
    // Kafka Streams deletes the records of these topics as soon as it has processed them.
    if (!log.isFirstCopy && offset > log.offset && !log.topic.endsWith('-repartition')) {
      const offsets = `offsets ${log.offset} to ${offset - 1}`
      this.#parts.report.problem(`${log.name}: ${offsets} were deleted before they were saved.`)
    }
    log.startAt(offset)
  }

  /** The source has lost records that were saved, as after an unclean election. Older backups keep them. */
  diverged(log: LogCopy): void {
    this.#parts.report.note(`${log.name} no longer has the records before offset ${log.offset} that were saved.`)
    this.#restart(log)
  }

  #restart(log: LogCopy): void {
    log.restart()
    this.hasRestarted = true
  }

  /** Resolves with whether it has made progress. The next fetch is on its way while a response is being stored. */
  async #drain(led: readonly LogCopy[], fail: Fail): Promise<boolean> {
    const { partitions, writer, onProgress } = this.#parts
    const queue = new Set(led)
    let hasProgress = false
    for (let next = this.#fetch(queue); next !== null; ) {
      const { asked, results, error } = await next
      partitions.signal.throwIfAborted()
      const taken: [LogCopy, Taken][] = []
      for (const [at, log] of asked.entries()) {
        try {
          if (results === undefined) throw error
          const result = results[at]!
          if (result.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) await this.#findStart(log)
          else for (const one of this.#take(log, result, at === 0)) taken.push([log, one])
          if (log.isDone || !partitions.isUsable(log)) queue.delete(log)
        } catch (reason) {
          queue.delete(log)
          // Without leader epochs, an error is the only sign of another leader.
          log.needsCheck ||= log.leaderEpoch < 0
          fail(log, reason instanceof InvalidRecordError ? new Failure(`${log.name}: ${reason.message}`) : reason)
        }
      }
      next = this.#fetch(queue)
      for (const [log, one] of taken) {
        const topic = partitions.topicOf(log)
        if (topic !== undefined) await writer.add(lifetimeOf(topic), one)
      }
      if (taken.length > 0) recycleFrame(taken[0]![1].bytes)
      hasProgress ||= taken.length > 0
      onProgress()
    }
    return hasProgress
  }

  /**
   * Brokers fill a response in the order of the request, and only the first partition may exceed the limits or, with
   * Kafka, be read from tiered storage. A partition stays the first until it is done, which also suits read-ahead.
   */
  #fetch(queue: ReadonlySet<LogCopy>) {
    const asked: LogCopy[] = []
    for (const log of queue) if (asked.push(log) === PARTITIONS_PER_FETCH) break
    if (asked.length === 0) return null
    const { client } = this.#parts.partitions
    const positions = asked.map(({ topic, partition, leader, leaderEpoch, fetchOffset }) => {
      return { topic, partition, leader, leaderEpoch, topicId: ZERO_UUID, offset: fetchOffset }
    })
    const waitMs = Math.min(WAIT_MS, Math.floor(client.timeoutMs / 3))
    return fetchFromLeader(client, positions, { isCommitted: false, waitMs, partitionBytes: this.#responseBytes }).then(
      results => ({ asked, results, error: undefined }),
      (error: unknown) => ({ asked, results: undefined, error }),
    )
  }

  #take(log: LogCopy, fetched: Fetched, isFirst: boolean): Taken[] {
    if (fetched.errorCode === ErrorCode.THROTTLING_QUOTA_EXCEEDED) return []
    if (fetched.errorCode !== ErrorCode.NONE) throw refusal(fetched, log.name)
    const { fetchOffset, previous } = log
    const taken = log.take(fetched.records)
    if (taken === 'diverged') {
      this.diverged(log)
      return []
    }
    if (taken !== null || log.fetchOffset !== fetchOffset || log.isDone) this.#emptyFetches.delete(log)
    else if (isFirst) this.#gotNothing(log, fetched)
    // Tombstones may have been written and cleaned since the previous backup, which still has their keys.
    if (log.hasHoles && previous !== null) {
      const ageMs = this.#parts.wallTime() - previous.timeMs
      if (ageMs >= tombstoneMsOf(this.#parts.partitions.topicOf(log)!) / 2) this.#restart(log)
    }
    return taken === null ? [] : [taken]
  }

  #gotNothing(log: LogCopy, { highWatermark, records }: Fetched): void {
    const count = (this.#emptyFetches.get(log) ?? 0) + 1
    this.#emptyFetches.set(log, count)
    if (count < EMPTY_FETCHES_MAX) return
    // An empty response may also mean that tiered storage is slow, but a compacted topic cannot be tiered.
    const policy = this.#parts.partitions.topicOf(log)
    const isCompacted = { ...policy?.inherited, ...policy?.options }['cleanup.policy']?.includes('compact')
    if (isCompacted && records.length === 0 && highWatermark >= log.target) return log.skipToTarget()
    // The target itself is lost, as after an unclean election.
    if (highWatermark >= 0 && highWatermark < log.target) return this.diverged(log)
    throw refusal({ errorCode: ErrorCode.OFFSET_NOT_AVAILABLE }, log.name)
  }

  async #findStart(log: LogCopy): Promise<void> {
    const start = (await this.#parts.partitions.offsets([log], EARLIEST)).get(log)
    if (start === undefined) return
    if (start > log.fetchOffset) this.startAt(log, start)
    else this.diverged(log)
  }
}
