import { ErrorCode } from '#protocol/errors.js'
import * as batch from '#protocol/records/batch.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { allFinished, mapConcurrently } from '../../base/concurrency.js'
import { sortedBy, sum } from '../../base/lists.js'
import { checked, Failure, hasCode, refusal } from '../../kafka-client/failure.js'
import { EARLIEST, fetchOne, type LeaderFetch } from '../../kafka-client/leader-requests.js'
import { recycleFrame } from '../../peers/spare-frames.js'
import { now, wallTime } from '../../runtime/node/real-time.js'
import { type MirrorSession, PATIENCE_MS } from './session.js'
import { checkHistory } from './source/history-check.js'
import { findIdleTimes, listAll, longPoll, positionAt } from './source/requests.js'
import type { SourceLog, TakenChunk } from './source/source-log.js'
import { stage } from './target/staging.js'
import type { HistoryRow } from './target/state.js'

const MIB = 1024 * 1024
/** The fetch size budget, split among the leaders (1 to 4 MiB each). Each has up to two responses in memory. */
const RESPONSES_BYTES = 12 * MIB
const WAIT_MS = 500
/** The pause after a fetch that has got everything. It makes the next one larger, and so cheaper for each byte. */
const LINGER_MS = 20
const LINGER_MS_PER_PARTITION = 0.05
/** A partition that has got nothing for this long is idle. A fetch costs as much for it as for a small batch. */
const IDLE_AFTER_MS = 2000
/** The time between two fetches that include the idle partitions. */
const SWEEP_MS_PER_PARTITION = 0.1
const EMPTY_FETCHES_MAX = 3

/** Moves batches from the source to the target, with one loop for each leader of the source. */
export class Pumps {
  readonly #session: MirrorSession
  readonly #pumping = new Set<number>()
  readonly #checking = new Set<number>()
  readonly #emptyFetches = new WeakMap<SourceLog, number>()
  readonly #storedHistories = new WeakSet<HistoryRow>()
  /** The time until which the fetched bytes have used up the throttle. */
  #throttledUntil = 0

  constructor(session: MirrorSession) {
    this.#session = session
  }

  /** Starts the checks and the loops that the partitions need now. */
  tend(): void {
    const session = this.#session
    for (const log of session.logs) {
      const { leader } = log
      const running = needsCheck(log) ? this.#checking : isReady(log) ? this.#pumping : null
      if (leader === null || running === null || running.has(leader) || session.signal.aborted) continue
      running.add(leader)
      const work = running === this.#checking ? this.#checkAll(leader) : this.#pump(leader)
      void session.spawn(work.finally(() => running.delete(leader)))
    }
  }

  async #checkAll(leader: number): Promise<void> {
    const logs = this.#session.logs.filter(log => log.leader === leader && needsCheck(log))
    await mapConcurrently(logs, log => this.#check(log).catch(error => this.#fail(log, error)))
    this.#session.wake()
    this.tend()
  }

  async #check(log: SourceLog): Promise<void> {
    const { job, target } = this.#session
    const { disturbances } = log
    const verdict = await checkHistory(job.source.client, target, log)
    if (log.disturbances !== disturbances) return
    if (verdict === 'diverged') {
      // A replaced leader that does not know it yet has a short log too. So give the metadata time to catch up.
      const mayBeDeposed =
        log.leaderEpoch < log.highestLeaderEpoch && now() - (log.trouble?.since ?? now()) < PATIENCE_MS
      if (mayBeDeposed) throw refusal({ errorCode: ErrorCode.FENCED_LEADER_EPOCH }, log.name)
      await this.#setStopped(log, `the source has diverged: it lacks copied records before offset ${log.endOffset}`)
    } else if (verdict === 'same') await this.#setStopped(log, null)
    log.needsCheck = log.disturbances !== disturbances
  }

  async #pump(leader: number): Promise<void> {
    const session = this.#session
    const { source, bytesPerSecond } = session.job
    const waitMsMax = Math.min(WAIT_MS, Math.floor(source.client.timeoutMs / 3))
    let storing = Promise.resolve()
    let sweepAt = -Infinity
    while (!session.signal.aborted) {
      const ready = session.logs.filter(log => log.leader === leader && isReady(log) && !this.#lacksRoom(log))
      if (ready.length === 0) break
      const untilSweepMs = Math.floor(sweepAt - now())
      const logs = sortedBy(untilSweepMs > 0 ? busyOf(ready) : ready, log => log.servedAt)
      if (logs.length === 0) {
        // A checkpoint may find new records before the sweep does.
        await session.pause(Math.min(untilSweepMs, 5 * LINGER_MS))
        continue
      }
      const isSweep = logs.length === ready.length
      const waitMs = isSweep ? waitMsMax : Math.min(waitMsMax, untilSweepMs)
      const positions = logs.map(log => positionAt(log, log.fetchOffset))
      const disturbances = logs.map(log => log.disturbances)
      const share = Math.max(MIB, Math.min(4 * MIB, RESPONSES_BYTES / this.#pumping.size))
      const limits = { isCommitted: false, waitMs, partitionBytes: Math.ceil(Math.min(share, bytesPerSecond / 4)) }
      const sentMs = wallTime()
      const results = await longPoll(source.client, positions, limits).catch(async (error: unknown) => {
        for (const log of logs) if (log.leader === leader) await this.#fail(log, error)
        return []
      })
      if (results.some(({ errorCode }) => errorCode === ErrorCode.NONE)) session.sourceSeenAt = now()
      await storing
      const bytes = sum(results.map(({ records }) => records.length))
      const isCurrent = (at: number) => logs[at]!.disturbances === disturbances[at]
      for (const [at, result] of results.entries()) {
        const log = logs[at]!
        const mayHaveHoles = result.records.length > 0 && (log.isCompacted || log.readsUnwatched)
        if (result.errorCode === ErrorCode.NONE && !mayHaveHoles) continue
        if (isCurrent(at)) await this.#inspect(log, result).catch(error => this.#fail(log, error))
      }
      // No await may come between taking a chunk and `#store`, or the loop of a new leader could overtake this one.
      const chunks = results.flatMap((result, at) => {
        const isUsable = isCurrent(at) && result.errorCode === ErrorCode.NONE
        return isUsable ? (this.#take(logs[at]!, result, sentMs, bytes === 0) ?? []) : []
      })
      const frame = results.find(({ records }) => records.length > 0)?.records
      storing = session.spawn(this.#store(chunks).then(() => frame && recycleFrame(frame)))
      this.#throttledUntil = Math.max(this.#throttledUntil, now() - WAIT_MS) + (1000 * bytes) / bytesPerSecond
      const hasMore = chunks.length > 0 && logs.some(log => log.endOffset < log.sourceEndOffset)
      const lingerMs = hasMore ? 0 : LINGER_MS + busyOf(logs).length * LINGER_MS_PER_PARTITION
      if (isSweep) sweepAt = now() + logs.length * SWEEP_MS_PER_PARTITION
      await session.pause(Math.max(lingerMs, this.#throttledUntil - now()))
    }
    await storing
  }

  #lacksRoom(log: SourceLog): boolean {
    if (log.storedOffset <= log.copy.endOffset) return false
    const { stagingFill } = this.#session
    // The second half of the room is kept for the checkpoint that will empty it.
    const isNeeded = log.endOffset < log.neededOffset && stagingFill < 1
    return stagingFill >= 0.5 && !isNeeded
  }

  /** Handles what needs further requests: errors, and transactions whose marker may be gone. */
  async #inspect(log: SourceLog, fetched: LeaderFetch): Promise<void> {
    if (fetched.errorCode === ErrorCode.THROTTLING_QUOTA_EXCEEDED) return
    if (fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && (await this.#skipDeleted(log))) return
    // Compaction removes a marker only after all records of its transaction.
    for (const { batches } of log.findEndangered(checked(fetched, log.name).records, wallTime())) {
      const { offset } = batches.at(-1)!
      const probe = await fetchOne(this.#session.job.source.client, log, offset)
      const records = probe.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE ? null : checked(probe, log.name).records
      if (records?.length && batch.baseOffset(records, 0) <= offset) continue
      return this.#setStopped(
        log,
        `compaction at the source may have removed the end of the transaction at offset ${offset}`,
      )
    }
  }

  async #skipDeleted(log: SourceLog): Promise<boolean> {
    const { source, say } = this.#session.job
    const { disturbances, fetchOffset } = log
    const start = (await listAll(source.client, [log], EARLIEST))[0]!
    const idleTimes = log.transactions.open.size > 1 ? await findIdleTimes(source.client, log) : new Map()
    if (start <= fetchOffset || log.disturbances !== disturbances) return false
    if (log.endOffset > 0) {
      say('note', `${log.name}: the source has deleted offsets ${fetchOffset} to ${start - 1} before they were copied.`)
    }
    log.skipTo(start, idleTimes)
    return true
  }

  #take(log: SourceLog, { records, highWatermark }: LeaderFetch, sentMs: number, isAllEmpty: boolean) {
    let chunk: TakenChunk | null
    try {
      chunk = records.length === 0 ? null : log.take(records, sentMs, wallTime())
    } catch (error) {
      void this.#session.spawn(this.#fail(log, error))
      return null
    }
    if (chunk !== null || highWatermark <= log.endOffset) this.#emptyFetches.delete(log)
    else if (isAllEmpty) this.#emptyFetches.set(log, (this.#emptyFetches.get(log) ?? 0) + 1)
    // An empty response may come from slow tiered storage. A compacted topic has none, so its last records are removed.
    const isCleaned = log.isCompacted && (this.#emptyFetches.get(log) ?? 0) >= EMPTY_FETCHES_MAX
    if (chunk === null && highWatermark > log.endOffset && (highWatermark === log.fetchOffset || isCleaned)) {
      chunk = log.fillUpTo(highWatermark, wallTime())
    }
    if (chunk !== null) log.servedAt = now()
    log.seeEnd(highWatermark, sentMs)
    log.trouble = null
    log.isForbidden = false
    return chunk
  }

  /** Stores the chunks after the earlier ones of their partitions. */
  #store(chunks: readonly TakenChunk[]): Promise<void> {
    const stored = Promise.all(chunks.map(({ log }) => log.stored)).then(() => this.#write(chunks))
    for (const { log } of chunks) log.stored = stored
    return stored
  }

  async #write(chunks: readonly TakenChunk[]): Promise<void> {
    const { target } = this.#session
    await this.#storeHistories(chunks.map(({ log }) => log))
    // Before its first checkpoint, a topic has no consistent state to protect, and staging would double its size.
    const isFirstCopy = ({ topic, transactions }: SourceLog) =>
      target.state.topics.get(topic)!.isUnfinished && transactions.windowOffset === Infinity
    const mustWait = ({ log, afterOffset, hasCommit }: TakenChunk) =>
      afterOffset > log.copy.endOffset || (hasCommit && !isFirstCopy(log))
    await allFinished([stage(target, chunks.filter(mustWait)), target.append(chunks.filter(one => !mustWait(one)))])
    for (const { log, endOffset } of chunks) log.storedOffset = endOffset
    this.#session.wake()
  }

  async #storeHistories(logs: readonly SourceLog[]): Promise<void> {
    const histories = logs
      .filter(log => !this.#storedHistories.has(log.history))
      .map(log => [log.name, log.history] as const)
    if (histories.length > 0) await this.#session.vital(this.#session.target.update(() => ({ histories })))
    for (const [, history] of histories) this.#storedHistories.add(history)
  }

  async #setStopped(log: SourceLog, stopped: string | null): Promise<void> {
    if (log.history.stopped === stopped) return
    log.history = { ...log.history, stopped }
    log.disturbances++
    await this.#storeHistories([log])
    this.#session.wake()
  }

  async #fail(log: SourceLog, error: unknown): Promise<void> {
    if (error instanceof InvalidRecordError) {
      return this.#setStopped(log, `the source has a damaged batch at or after offset ${log.fetchOffset}`)
    }
    if (!(error instanceof Failure)) throw error
    const since = log.trouble?.since ?? now()
    log.trouble = { message: error.message, since, retryAt: now() + Math.min(2000, 50 + (now() - since) / 4) }
    log.isForbidden ||= hasCode(error, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    log.distrust()
    this.#session.wake()
  }
}

function busyOf(logs: readonly SourceLog[]): SourceLog[] {
  const since = now() - IDLE_AFTER_MS
  return logs.filter(log => log.servedAt > since || log.endOffset < log.sourceEndOffset)
}

function needsCheck(log: SourceLog): boolean {
  return log.needsCheck && log.absence === null && (log.trouble?.retryAt ?? 0) <= now()
}

function isReady(log: SourceLog): boolean {
  return !log.needsCheck && log.absence === null && log.history.stopped === null
}
