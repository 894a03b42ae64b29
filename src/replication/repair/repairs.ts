import { AssertionError } from 'node:assert'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import { LogError } from '#storage/log/log-error.js'
import { backOffMs, doubling } from '../../base/back-off.js'
import { METADATA_TOPIC } from '../../metadata/metadata-log.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'
import type { ReplicaManager } from '../replica-manager.js'
import type { ReplicationConfig } from '../replication-config.js'
import { apiError, ignoreLogError } from '../replication-error.js'
import { answerQuestion } from './answers.js'
import type { ClusterClock } from './cluster-clock.js'
import { Examiner } from './examiner.js'
import { type AnswerFields, askPeer, type Peers, type Question } from './peer-tag.js'
import { type RepairReport, ReplicaRepair, type ReplicaRepairParts } from './replica-repair.js'
import type { ScrubRequest, ScrubStatus } from './scrub-tag.js'
import { Scrubber, type ScrubberParts } from './scrubber.js'

export interface RepairsOptions extends Pick<ScrubberParts, 'quorum'> {
  readonly clock: Clock
  readonly logger: Logger
  readonly config: ReplicationConfig
  /** The connections for asking other brokers for records and digests. If absent, every question goes unanswered. */
  readonly peers?: Peers | undefined
  /** Compares the wall clock with the other brokers' clocks. If absent, the local clock is trusted. */
  readonly clusterClock?: ClusterClock | undefined
}

/** How many replicas of one log directory are repaired at a time. */
const RUNNING_MAX = 2
const BACK_OFF = doubling(100, 30_000)
/** A damaged replica leaves the ISR only if its repair takes longer than this. Most repairs are faster. */
const HAND_OVER_MS: Millis = 1000
/** A follower tells its leader about damaged batches at most once in this time, per partition. */
const COMPLAINT_MS: Millis = 5000
const DAMAGED_LISTED_MAX = 1000
const REPAIRS_LISTED_MAX = 100

const METADATA_LOG = { topic: METADATA_TOPIC, partition: 0, ranges: [] }
const NO_PEERS: Peers = { call: () => Promise.reject(new Error('there are no other brokers')) }

/**
 * Schedules all repairs of this broker's replicas. Damage can be found at startup, or by a read, a coordinator,
 * compaction, an upload, a follower or the scrubber. Whoever finds it reports the file to the log directory that
 * contains the file. This class collects those reports from the log directories.
 */
export class Repairs {
  readonly scrubber: Scrubber
  readonly #replicas: ReplicaManager
  readonly #options: RepairsOptions
  readonly #parts: ReplicaRepairParts
  readonly #repairs = new Map<Partition, ReplicaRepair>()
  /** The time of the next attempt of each repair that is not running. */
  readonly #dueAt = new Map<ReplicaRepair, Millis>()
  readonly #running = new Map<LogDirectory, number>()
  readonly #complainedAt = new WeakMap<Partition, Millis>()
  readonly #reports: RepairReport[] = []
  #reportCount = 0
  #timer: Timer | null = null
  #timerAt: Millis = Infinity
  #isClosed = false

  constructor(replicas: ReplicaManager, options: RepairsOptions) {
    const { clock, logger, peers = NO_PEERS } = options
    this.#replicas = replicas
    this.#options = options
    const times = { now: () => clock.now(), wallTime: () => clock.wallTime() }
    const examiner = new Examiner(clock, ({ topic, partition }, reason) =>
      this.addReport({ topic, partition, reason, ranges: [], sources: [], givenUp: [], timeMs: clock.wallTime() }),
    )
    this.#parts = { nodeId: replicas.nodeId, peers, examiner, image: () => replicas.image, logger, ...times }
    this.scrubber = new Scrubber({ ...options, ...this.#parts, replicas, onDamage: () => this.#takeSuspects() })
  }

  start(): void {
    for (const directory of this.#replicas.directories) directory.watchSuspects(() => this.#wakeAt(-Infinity))
    // Write each log's `integrity-checkpoint` (its list of segments) if the file is missing, or outdated by a crash.
    for (const { log } of this.#replicas.onlinePartitions()) {
      if (log.state.integrity.isDirty) ignoreLogError(() => log.syncInBackground())
    }
    this.#run()
    this.scrubber.start()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.scrubber.close()
    this.#parts.examiner.close()
  }

  /** Retries all waiting repairs now. Call this when a broker has come or gone, or when an operator asks for it. */
  retry(): void {
    for (const repair of this.#repairs.values()) repair.renew()
    if (this.#repairs.size > 0) this.#wakeAt(-Infinity)
  }

  /* ---- Scheduling ---- */

  #wakeAt(at: Millis): void {
    if (this.#isClosed || at >= this.#timerAt) return
    this.#timer?.cancel()
    this.#timerAt = at
    const { clock } = this.#options
    this.#timer = clock.at(Math.max(at, clock.now()), () => {
      this.#timerAt = Infinity
      this.#run()
    })
  }

  #takeSuspects(): void {
    for (const { log, baseOffset, isExamined } of this.#replicas.directories.flatMap(one => one.takeSuspects())) {
      const partition = this.#replicas.topics.byName(log.topic)?.hosted[log.partition]
      if (partition?.log !== log) continue
      const known = this.#repairs.get(partition)
      const repair = known ?? new ReplicaRepair(partition, this.#parts)
      if (!isExamined) repair.suspects.add(baseOffset)
      if (known !== undefined) continue
      this.#repairs.set(partition, repair)
      this.#dueAt.set(repair, -Infinity)
    }
  }

  #run(): void {
    if (this.#isClosed) return
    this.#takeSuspects()
    const now = this.#options.clock.now()
    for (const [repair, dueAt] of this.#dueAt) {
      if (dueAt > now && !repair.hasNews) this.#wakeAt(dueAt)
      else if ((this.#running.get(repair.partition.directory) ?? 0) < RUNNING_MAX) void this.#attempt(repair)
    }
  }

  async #attempt(repair: ReplicaRepair): Promise<void> {
    const { partition } = repair
    const { directory, log } = partition
    this.#dueAt.delete(repair)
    this.#running.set(directory, (this.#running.get(directory) ?? 0) + 1)
    const isIntact = await repair
      .attempt(() => this.#onChange(partition))
      .catch(error => {
        if (error instanceof AssertionError) throw error
        const level = error instanceof LogError || this.#isClosed ? 'debug' : 'error'
        this.#options.logger[level](
          { err: error, partition: partition.name },
          'the repair of a replica was interrupted',
        )
        return false
      })
    this.#running.set(directory, this.#running.get(directory)! - 1)
    if (this.#isClosed) return

    this.#takeSuspects()
    const isDone = isIntact && repair.suspects.size === 0 && partition.log.state.damagedSegments.length === 0
    if (partition.isRemoved || partition.isOffline) this.#repairs.delete(partition)
    else if (isDone) this.#finish(repair)
    else {
      this.#dueAt.set(repair, this.#options.clock.now() + backOffMs(BACK_OFF, repair.attempts++))
      if (log.isTiered && !log.isClosed) ignoreLogError(() => this.#replicas.retention.enforce(partition))
    }
    this.#wakeAt(-Infinity)
  }

  #finish(repair: ReplicaRepair): void {
    const { partition } = repair
    this.#repairs.delete(partition)
    const report = repair.finish()
    if (report !== null) this.addReport(report)
    this.#onChange(partition)
    // If the log is being moved to another directory, restart the move: the future replica may have copied the damage.
    const target = partition.future?.directory
    if (repair.foundAt === Infinity || target === undefined) return
    ignoreLogError(() => {
      this.#replicas.futures.cancel(partition)
      this.#replicas.futures.move(partition, target)
    })
  }

  addReport(report: RepairReport): void {
    this.#reportCount++
    if (this.#reports.push(report) > REPAIRS_LISTED_MAX) this.#reports.shift()
  }

  /**
   * Resumes the work that damage has stopped. It wakes waiting requests, and restarts the fetching of a follower that
   * gave up because it could not read its own log.
   */
  #onChange(partition: Partition): void {
    const { cluster, image } = this.#replicas
    partition.wakeLater()
    if (cluster === null || image === null || this.#isClosed) return
    if (cluster.fetchers.hasFailed(partition)) {
      cluster.fetchers.stop(partition)
      cluster.follow([partition], image)
    }
    if (this.#repairs.has(partition)) cluster.handOver?.checkSoon()
  }

  /* ---- Leaving the ISR ---- */

  /** Returns the replicas with confirmed damage. */
  damaged(): Partition[] {
    return [...this.#repairs.values()].filter(({ foundAt }) => foundAt !== Infinity).map(({ partition }) => partition)
  }

  /**
   * Whether a damaged replica should leave the ISR, and with it any leadership.
   *
   * The replica stays if all other members of the ISR are damaged in the same place, or if its repair has only just
   * begun. It also stays if the ISR would otherwise fall below `min.insync.replicas`. That last rule does not apply to
   * a leader with damage above the high watermark: its followers cannot catch up, so nothing could be committed anyway.
   */
  isOut(partition: Partition): boolean {
    const repair = this.#repairs.get(partition)
    if (repair === undefined || repair.foundAt === Infinity) return false
    const { isr, config, replicas, highWatermark, isLeader } = partition
    const others = isr.filter(id => id !== this.#replicas.nodeId)
    if (others.every(id => repair.findings.damagedToo.has(id))) return false
    if (others.length < isr.length && this.#options.clock.now() - repair.foundAt < HAND_OVER_MS) return false
    if (others.length >= Math.min(config.minInsyncReplicas, replicas.length)) return true
    return isLeader && repair.ranges.some(({ toOffset }) => toOffset > highWatermark)
  }

  /* ---- Other brokers and operators ---- */

  /** Tells the leader that it has sent damaged batches, so that it examines its log. */
  complain(partition: Partition): void {
    const now = this.#options.clock.now()
    if (now - (this.#complainedAt.get(partition) ?? -Infinity) < COMPLAINT_MS) return
    this.#complainedAt.set(partition, now)
    const place = { topicId: partition.topic.id, partition: partition.index, fromOffset: partition.log.logEndOffset }
    void askPeer(this.#parts.peers, partition.leaderId, { action: 'check', ...place })
  }

  answer(question: Question): AnswerFields | Promise<AnswerFields> {
    const { clock, clusterClock } = this.#options
    if (question.action === 'time') return clusterClock?.describe() ?? { wallTime: clock.wallTime() }
    const partition = this.#replicas.topics.byId(question.topicId)?.hosted[question.partition]
    return answerQuestion(question, partition, this.#replicas.nodeId, this.#parts.examiner)
  }

  /**
   * Performs an operator's request: either starts a scrub, or allows a repair to drop damaged records that no replica
   * can supply. Throws ApiError.
   */
  perform({ action, topic, partition: index, ranges, unreachable }: ScrubRequest): void {
    if (action === 'scrub') this.scrubber.request(topic)
    else if (action === 'give-up') {
      const repair = this.#repairs.get(this.#replicas.partitionOf(topic ?? '', index))
      if (repair === undefined) return
      repair.expendable = { ranges, unreachable }
      this.#options.logger.warn({ partition: repair.partition.name, ranges }, 'an operator gives up damaged records')
    } else throw apiError('INVALID_REQUEST', 'The action of the scrub request is unknown.')
    this.retry()
  }

  status(): ScrubStatus {
    this.#takeSuspects()
    const { clusterClock, quorum } = this.#options
    const damaged = [...this.#repairs.values()].filter(
      ({ foundAt, partition }) => foundAt !== Infinity || partition.log.state.damagedSegments.length > 0,
    )
    const { damage = null, repairs = [], repairCount = 0 } = quorum?.scrubber ?? {}
    const inMetadata = damage === null ? [] : [{ ...METADATA_LOG, reason: damage, missing: [], unreachable: [] }]
    const reports = [...this.#reports, ...repairs.map(one => ({ ...METADATA_LOG, sources: [], givenUp: [], ...one }))]
    return {
      requested: this.scrubber.requested,
      doubts: [...this.scrubber.doubts],
      checkedBytes: this.#parts.examiner.checkedBytes,
      lastPassMs: this.scrubber.lastPassMs,
      damagedCount: damaged.length + inMetadata.length,
      damaged: [...inMetadata, ...damaged.slice(0, DAMAGED_LISTED_MAX).map(describeDamage)],
      repairCount: this.#reportCount + repairCount,
      repairs: reports.sort((left, right) => left.timeMs - right.timeMs).slice(-REPAIRS_LISTED_MAX),
      clockSkewMs: Math.round(clusterClock?.skewMs ?? 0),
      isExpirySuspended: clusterClock?.expiryTime() === -Infinity,
    }
  }
}

function describeDamage(repair: ReplicaRepair): ScrubStatus['damaged'][number] {
  const { partition, reason, ranges, findings } = repair
  const missing = repair.areFindingsCurrent ? findings.missing : []
  const unreachable = missing.length > 0 ? [...findings.unreachable] : []
  return { topic: partition.topic.name, partition: partition.index, reason, ranges, missing, unreachable }
}
