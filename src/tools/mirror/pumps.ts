/*
 * Moves batches from the source to the target. We run two loops for each source broker that leads partitions. The first
 * loop checks that these partitions have not diverged from what we have mirrored. The second loop, the pump, fetches
 * their batches. A pump sends its next fetch while the previous response is being stored.
 */

import { strict as assert } from 'node:assert'
import { ErrorCode } from '#protocol/errors.js'
import * as batch from '#protocol/records/batch.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { allFinished, mapConcurrently } from '../../base/concurrency.js'
import { sortedBy, sum } from '../../base/lists.js'
import { trustBatches } from '../../kafka-client/batch-order.js'
import { upgradeLegacyBatches } from '../../kafka-client/copies/legacy-batches.js'
import { checked, Failure, refusal } from '../../kafka-client/failure.js'
import { EARLIEST, type FetchPosition, fetchOne, type LeaderFetch } from '../../kafka-client/leader-requests.js'
import { recycleFrame } from '../../peers/spare-frames.js'
import { silence } from '../transfer/source/empty-tail.js'
import { ByteThrottle } from '../transfer/throttle.js'
import { type MirrorSession, PATIENCE_MS } from './session.js'
import { checkHistory } from './source/history-check.js'
import { findIdleTimes, listAll, longPoll, positionAt } from './source/requests.js'
import type { Arrival, SourceLog, TakenChunk } from './source/source-log.js'
import { stage } from './target/staging.js'
import type { TopicFollower } from './topic-follower.js'

const MIB = 1024 * 1024
/** The fetch size budget, split among the leaders (1 to 4 MiB each). Each has up to two responses in memory. */
const RESPONSES_BYTES = 12 * MIB
const WAIT_MS = 500
/** The pause after a fetch that has got everything. It makes the next one larger, and so cheaper for each byte. */
const LINGER_MS = 20
const LINGER_MS_PER_PARTITION = 0.05
/** A partition that has got nothing for this long is idle. A fetch costs as much for it as for a small batch. */
const IDLE_AFTER_MS = 2000
/** Each partition adds this much to the interval at which idle partitions are polled. */
const SWEEP_MS_PER_PARTITION = 0.1
const NOTHING: Arrival = { records: new Uint8Array(), gaps: [] }

/** One partition of a fetch. */
interface Asked {
  readonly log: SourceLog
  readonly position: FetchPosition
  /** The value of `log.generation` when the fetch was sent. If it has changed since, the response is outdated. */
  readonly generation: number
  /** The usable part of the response, or null. */
  arrival: (Arrival & { readonly isDamaged?: boolean }) | null
}

export class Pumps {
  readonly #session: MirrorSession
  readonly #topics: TopicFollower
  readonly #throttle: ByteThrottle
  /** The leaders whose loops are running. */
  readonly #pumping = new Set<number>()
  readonly #checking = new Set<number>()
  /**
   * When each partition last had its turn in a fetch, in monotonic time. A partition has had its turn if the response
   * contained batches for it, or if it was lagging and other partitions had not filled the response.
   */
  readonly #servedAt = new Map<SourceLog, number>()
  /** For each partition, a promise that resolves when the target has stored all batches fetched so far. */
  readonly #stored = new Map<SourceLog, Promise<void>>()

  constructor(session: MirrorSession, topics: TopicFollower) {
    this.#session = session
    this.#topics = topics
    this.#throttle = new ByteThrottle(session.job.clock, session.job.bytesPerSecond)
  }

  /**
   * Starts each loop that a source leader needs and that is not running yet: the divergence check or the fetch loop.
   */
  startLoops(): void {
    const session = this.#session
    for (const log of session.logs) {
      const { leader } = log
      const running = this.#isCheckDue(log) ? this.#checking : log.stage.name === 'copying' ? this.#pumping : null
      if (leader === null || running === null || running.has(leader) || session.signal.aborted) continue
      running.add(leader)
      const work = running === this.#checking ? this.#checkAll(leader) : this.#pump(leader)
      void session.spawn(work.finally(() => running.delete(leader)))
    }
  }

  #isCheckDue({ stage }: SourceLog): boolean {
    return stage.name === 'checking' && (stage.outage?.retryAt ?? -Infinity) <= this.#session.job.clock.now()
  }

  async #checkAll(leader: number): Promise<void> {
    const logs = this.#session.logs.filter(log => log.leader === leader && this.#isCheckDue(log))
    await mapConcurrently(logs, log => this.#guard(log, log.generation, () => this.#check(log)))
    await this.#session.storeHistories(logs)
    this.#session.wake()
    this.startLoops()
  }

  async #check(log: SourceLog): Promise<void> {
    const { job } = this.#session
    const { generation, endOffset } = log
    if (log.stage.name !== 'checking') return
    const verdict = await checkHistory(this.#session, log)
    if (log.generation !== generation) return
    if (verdict === 'diverged') {
      // A replaced leader that does not know it yet has a short log too. So give the metadata time to catch up.
      const waitedMs = log.outage === null ? 0 : job.clock.now() - log.outage.sinceAt
      if (log.hasOldLeader && waitedMs < PATIENCE_MS)
        throw refusal({ errorCode: ErrorCode.FENCED_LEADER_EPOCH }, log.name)
      return log.stop(`the source has diverged: it lacks copied records before offset ${endOffset}`)
    }
    // The source no longer has the last batch that we mirrored. Without topic ids, we cannot tell whether compaction
    // removed that batch or the topic was recreated. So request a comparison of the keys in the source and the target.
    if (verdict === 'plausible' && log.topicId === ZERO_UUID && log.compaction.isOn) log.suspectTombstones()
    log.passCheck(verdict === 'same')
  }

  async #pump(leader: number): Promise<void> {
    const session = this.#session
    const { source, bytesPerSecond, clock } = session.job
    const waitMsMax = Math.min(WAIT_MS, Math.floor(source.client.timeoutMs / 3))
    let storing = Promise.resolve()
    let sweepAt = -Infinity
    while (!session.signal.aborted) {
      const ready = session.logs.filter(
        log => log.leader === leader && log.stage.name === 'copying' && !this.#lacksRoom(log),
      )
      if (ready.length === 0) break
      const untilSweepMs = Math.floor(sweepAt - clock.now())
      const logs = this.#inTurn(untilSweepMs > 0 ? this.#busyOf(ready) : ready)
      if (logs.length === 0) {
        // A checkpoint may find new records before the sweep does.
        await session.pause(Math.min(untilSweepMs, 5 * LINGER_MS))
        continue
      }

      const isSweep = logs.length === ready.length
      const waitMs = isSweep ? waitMsMax : Math.min(waitMsMax, untilSweepMs)
      const share = Math.max(MIB, Math.min(4 * MIB, RESPONSES_BYTES / this.#pumping.size))
      const limits = { isCommitted: false, waitMs, partitionBytes: Math.ceil(Math.min(share, bytesPerSecond / 4)) }
      const asked = logs.map((log): Asked => {
        return { log, position: positionAt(log, log.fetchOffset), generation: log.generation, arrival: null }
      })
      const sentMs = clock.wallTime()
      const results = await longPoll(
        source.client,
        asked.map(({ position }) => position),
        limits,
      ).catch((error: unknown) => {
        for (const { log, generation } of asked) this.#fail(log, generation, error)
        return []
      })
      if (results.some(({ errorCode }) => errorCode === ErrorCode.NONE)) session.sourceSeenAt = clock.now()
      await storing

      for (const [at, result] of results.entries()) {
        const one = asked[at]!
        const isEmpty = result.errorCode === ErrorCode.NONE && result.records.length === 0
        if (isEmpty && !one.log.isSkipping) one.arrival = NOTHING
        else await this.#guard(one.log, one.generation, () => this.#inspect(one, result))
      }

      // No await may come between taking a chunk and `#store`, or the loop of a new leader could overtake this one.
      const bytes = sum(results.map(({ records }) => records.length))
      const chunks = results.flatMap(
        (result, at) => this.#take(asked[at]!, result, sentMs, at === 0 || bytes === 0) ?? [],
      )
      const frame = results.find(({ records }) => records.length > 0)?.records
      const stopped = logs.filter(log => log.stage.name === 'stopped')
      storing = session.spawn(this.#store(chunks, stopped).then(() => frame && recycleFrame(frame)))

      const hasMore = chunks.length > 0 && logs.some(isBehind)
      const lingerMs = hasMore ? 0 : LINGER_MS + this.#busyOf(logs).length * LINGER_MS_PER_PARTITION
      if (isSweep) sweepAt = clock.now() + logs.length * SWEEP_MS_PER_PARTITION
      await this.#throttle.spend(bytes, session.signal, lingerMs)
    }
    await storing
  }

  #busyOf(logs: readonly SourceLog[]): SourceLog[] {
    const since = this.#session.job.clock.now() - IDLE_AFTER_MS
    return logs.filter(log => isBehind(log) || (this.#servedAt.get(log) ?? since) > since)
  }

  /**
   * Orders the partitions of a fetch so that the lagging partitions take turns at the front. Otherwise some could
   * starve: the first partitions can fill the whole response, and Kafka reads only one partition per fetch from tiered
   * storage.
   */
  #inTurn(logs: readonly SourceLog[]): SourceLog[] {
    const behind = sortedBy(logs.filter(isBehind), log => this.#servedAt.get(log) ?? -1)
    return behind.concat(logs.filter(log => !isBehind(log)))
  }

  #lacksRoom(log: SourceLog): boolean {
    if (log.storedOffset <= log.copy.endOffset) return false
    const { stagingFill } = this.#session
    // The second half of the room is kept for the checkpoint that will empty it.
    const isNeeded = log.endOffset < log.neededOffset && stagingFill < 1
    return stagingFill >= 0.5 && !isNeeded
  }

  /**
   * Validates one partition's fetch response, which may take further requests to the source. Sets `asked.arrival` if
   * the response is usable.
   */
  async #inspect(asked: Asked, fetched: LeaderFetch): Promise<void> {
    const { source, clock } = this.#session.job
    const { log, position, generation } = asked
    if (fetched.errorCode === ErrorCode.THROTTLING_QUOTA_EXCEEDED) return
    if (fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && (await this.#skipDeleted(log))) return
    const trusted = await trustBatches(source.client, position, checked(fetched, log.name))
    if (log.isSkipping && !(await this.#confirmSkip(log))) return
    log.sourceEndOffset = Math.max(log.sourceEndOffset, fetched.highWatermark)
    const records = upgradeLegacyBatches(trusted.records)
    const gaps = log.gaps.find(records, position.offset)
    // Before we report a gap as a loss, reread the topic config: compaction may have been turned on a moment ago.
    if (gaps.some(gap => log.isLoss(gap)) && !log.history.missing) await this.#topics.readCompaction(log.topic)

    // A gap may hide the marker of an open transaction, so check that the source still has its last mirrored batch.
    // Compaction removes a marker only after the transaction's batches, and a lost segment may have held both.
    for (const { batches } of log.findTransactionsAtRisk({ records, gaps }, clock.wallTime())) {
      const { offset } = batches.at(-1)!
      const probe = await fetchOne(source.client, log, offset)
      const found = probe.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE ? null : checked(probe, log.name).records
      if (found?.length === 0) throw silence({ ...position, offset })
      if (log.generation !== generation) return
      if (found !== null && batch.baseOffset(found, 0) <= offset) continue
      return log.stop(`the source may have lost or compacted the end of the transaction at offset ${offset}`)
    }
    log.sampleSchemaIds(records)
    asked.arrival = { records, gaps, isDamaged: trusted.damage !== null }
  }

  async #skipDeleted(log: SourceLog): Promise<boolean> {
    const { client } = this.#session.job.source
    const { generation, fetchOffset } = log
    const start = (await listAll(client, [log], EARLIEST))[0]!
    const idleTimes = log.transactions.open.size > 1 ? await findIdleTimes(client, log) : new Map()
    if (start <= fetchOffset || log.generation !== generation) return false
    log.skipTo(start, idleTimes, this.#session.target.state.cuts.get(log.name)?.endOffset)
    return true
  }

  /**
   * Checks that the log which has answered a fetch also starts where we have skipped to. A topic without an id may have
   * been created again in between, and a new leader may have records that the old one had deleted.
   */
  async #confirmSkip(log: SourceLog): Promise<boolean> {
    const { generation, fetchOffset } = log
    const start = (await listAll(this.#session.job.source.client, [log], EARLIEST))[0]!
    if (start < fetchOffset && log.generation === generation) log.undoSkip()
    return log.generation === generation
  }

  /**
   * Applies one partition's fetch response to `log`. `hadRoom` is true if we know that other partitions did not fill
   * the response before the broker came to this partition.
   */
  #take({ log, generation, arrival }: Asked, { highWatermark }: LeaderFetch, sentMs: number, hadRoom: boolean) {
    const { job, silences } = this.#session
    if (arrival === null || log.generation !== generation) return null
    let chunk = arrival.records.length === 0 ? null : log.take(arrival, sentMs, job.clock.wallTime())
    if (arrival.isDamaged) stopAtDamage(log)
    if (log.stage.name !== 'copying') return chunk
    if (highWatermark > log.endOffset && highWatermark === log.fetchOffset) chunk = log.padToStart()
    log.seeEnd(highWatermark, sentMs)

    if (chunk !== null || !isBehind(log)) silences.end(log)
    else if (hadRoom) silences.add(log, job.clock.now())
    if (chunk !== null || (hadRoom && isBehind(log))) this.#servedAt.set(log, job.clock.now())
    return chunk
  }

  /** Stores the chunks after the earlier ones of their partitions. */
  #store(chunks: readonly TakenChunk[], stopped: readonly SourceLog[]): Promise<void> {
    const stored = Promise.all(chunks.map(({ log }) => this.#stored.get(log))).then(() => this.#write(chunks, stopped))
    for (const { log } of chunks) this.#stored.set(log, stored)
    return stored
  }

  async #write(chunks: readonly TakenChunk[], stopped: readonly SourceLog[]): Promise<void> {
    const session = this.#session
    const { target } = session
    for (const { log, afterOffset } of chunks) assert.equal(afterOffset, log.storedOffset, 'chunks are stored in order')
    await session.storeHistories([...chunks.map(({ log }) => log), ...stopped])

    // Before its first checkpoint, a topic has no consistent state to protect, and staging would double its size.
    const isFirstCopy = ({ topic, transactions }: SourceLog) =>
      target.state.topics.get(topic)!.isUnfinished && transactions.windowOffset === Infinity
    const mustWait = ({ log, afterOffset, hasCommit }: TakenChunk) =>
      afterOffset > log.copy.endOffset || (hasCommit && !isFirstCopy(log))
    await allFinished([stage(target, chunks.filter(mustWait)), target.append(chunks.filter(one => !mustWait(one)))])
    for (const { log, endOffset } of chunks) log.storedOffset = endOffset
    session.wake()
  }

  /**
   * Runs `work`, unless an event such as a leader change has increased `log.generation` beyond `generation`. Passes
   * errors of `work` to `#fail`.
   */
  async #guard(log: SourceLog, generation: number, work: () => Promise<void>): Promise<void> {
    if (log.generation === generation) await work().catch(error => this.#fail(log, generation, error))
  }

  #fail(log: SourceLog, generation: number, error: unknown): void {
    const isDamage = error instanceof InvalidRecordError
    if (!isDamage && !(error instanceof Failure)) throw error
    const isCurrent = log.generation === generation
    if (isDamage && isCurrent) stopAtDamage(log)
    // Handle an error even from an outdated fetch, because the leader may have restarted and lost records.
    if (!isDamage && (isCurrent || log.stage.name === 'copying')) log.fail(error, this.#session.job.clock.now())
    this.#session.wake()
  }
}

function stopAtDamage(log: SourceLog): void {
  log.stop(`the source has a damaged batch at or after offset ${log.fetchOffset}`, true)
}

function isBehind(log: SourceLog): boolean {
  return log.reachedOffset < log.sourceEndOffset
}
