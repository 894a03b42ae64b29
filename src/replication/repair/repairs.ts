import { AssertionError, strict as assert } from 'node:assert'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import { LogError } from '#storage/log-error.js'
import { backOffMs, doubling } from '../../base/back-off.js'
import { entryOf } from '../../base/lists.js'
import { METADATA_TOPIC } from '../../metadata/metadata-log.js'
import { metadataAllows } from '../../metadata/metadata-version.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import { mayLeave } from '../health/hand-over-rules.js'
import type { Partition } from '../partition/partition.js'
import type { ReplicaManager } from '../replica-manager.js'
import type { ReplicationConfig } from '../replication-config.js'
import { apiError, ignoreLogError } from '../replication-error.js'
import { restartCause } from '../set-aside/causes.js'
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
/** How often a repair looks whether the controller has released its replica, or whether the replica has caught up. */
const POLL_MS: Millis = 500
/** If the ISR cannot spare a damaged leader, it steps down only once in this time, because that interrupts writes. */
const STEP_DOWN_MS: Millis = 60_000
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
  readonly #steppedDown = new WeakMap<ReplicaRepair, { readonly at: Millis; readonly leaderEpoch: number }>()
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
    this.#parts = {
      nodeId: replicas.nodeId,
      peers,
      examiner,
      image: () => replicas.image,
      logger,
      ...times,
      isEnabled: () => options.config.isRepairEnabled,
      mayLeaveIsr: partition => this.#mayLeaveIsr(partition),
      isReleased: partition => replicas.cluster?.handOver?.isReleased(partition) === true,
      lagOf: partition => replicas.cluster?.fetchers.lagOf(partition) ?? -1,
      refetch: partition => this.#refetch(partition),
    }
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
      const repair = this.#repairOf(partition)
      if (!isExamined) repair.suspects.add(baseOffset)
    }
  }

  #repairOf(partition: Partition): ReplicaRepair {
    return entryOf(this.#repairs, partition, () => {
      const repair = new ReplicaRepair(partition, this.#parts)
      this.#dueAt.set(repair, -Infinity)
      return repair
    })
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
      const pauseMs = Math.min(backOffMs(BACK_OFF, repair.attempts++), repair.isUnderWay ? POLL_MS : Infinity)
      this.#dueAt.set(repair, this.#options.clock.now() + pauseMs)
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

  isDamaged(partition: Partition): boolean {
    return (this.#repairs.get(partition)?.foundAt ?? Infinity) !== Infinity
  }

  /**
   * Whether a damaged replica should leave the ISR, and with it any leadership.
   *
   * The replica stays if all other members of the ISR are damaged in the same place, or if its repair has only just
   * begun. It also stays if the ISR would otherwise fall below `min.insync.replicas`. But a leader then leaves for a
   * moment if it blocks its clients: with damage above the high watermark, or with a repair that has to wait.
   */
  isOut(partition: Partition): boolean {
    const repair = this.#repairs.get(partition)
    if (repair === undefined || repair.foundAt === Infinity) return false
    if (repair.isRefetching) return true
    const { isr, highWatermark, isLeader, leaderEpoch } = partition
    const now = this.#options.clock.now()
    const others = isr.filter(id => id !== this.#replicas.nodeId)
    if (others.every(id => repair.findings.damagedToo.has(id))) return false
    if (others.length < isr.length && now - repair.foundAt < HAND_OVER_MS) return false
    if (this.#isDispensable(partition)) return true
    if (!isLeader) return false
    if (repair.ranges.some(({ toOffset }) => toOffset > highWatermark)) return true

    const { obstacle, undamaged } = repair.findings
    if (obstacle === null || !others.some(id => undamaged.has(id))) return false
    const isDue = now - (this.#steppedDown.get(repair)?.at ?? -Infinity) >= STEP_DOWN_MS
    if (isDue) this.#steppedDown.set(repair, { at: now, leaderEpoch })
    return this.#steppedDown.get(repair)!.leaderEpoch === leaderEpoch
  }

  #isDispensable({ isr, config, replicas }: Partition): boolean {
    return isr.filter(id => id !== this.#replicas.nodeId).length >= Math.min(config.minInsyncReplicas, replicas.length)
  }

  #mayLeaveIsr(partition: Partition): boolean {
    const { cluster, image: metadata, nodeId } = this.#replicas
    const image = metadata?.topics.partitionById(partition.topic.id, partition.index)
    if (cluster?.handOver == null || metadata === null || image === undefined) return false
    // A Kafka leader would put the replica back into the ISR, although it is handed over.
    if (!partition.isLeaderAccounting || !metadataAllows(metadata.features.metadataVersion, 'directoryAssignment'))
      return false
    const view = { nodeId, cluster: metadata.cluster, image, config: partition.config }
    return this.#isDispensable(partition) && mayLeave(view, false)
  }

  #refetch(partition: Partition): void {
    const { cluster, image, nodeId } = this.#replicas
    assert.ok(!partition.isr.includes(nodeId), `the ISR has all committed records: ${partition.name} is in sync`)
    // The leader has not verified the records below the log start. Retention decides whether they are set aside.
    this.#replicas.retention.enforce(partition)
    partition.restartAt(partition.log.logStartOffset, restartCause(partition, this.#options.clock.wallTime()))
    cluster!.fetchers.stop(partition)
    cluster!.follow([partition], image!)
  }

  /* ---- Other brokers and operators ---- */

  /** Lets a follower that has missed tombstones fetch its log again. Returns false if it must go on appending. */
  onMissedTombstones(partition: Partition): boolean {
    if (!this.#parts.isEnabled()) {
      const text = 'a follower has missed tombstones, so it may keep deleted keys: log.repair.enable is false'
      this.#options.logger.warn({ partition: partition.name }, text)
      return false
    }
    const repair = this.#repairOf(partition)
    if (repair.isOutdated) return true
    repair.noteOutdated()
    this.#wakeAt(-Infinity)
    return repair.isOutdated
  }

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
      ({ foundAt, findings, partition }) =>
        foundAt !== Infinity || findings.obstacle !== null || partition.log.state.damagedSegments.length > 0,
    )
    const { damage = null, repairs = [], repairCount = 0 } = quorum?.scrubber ?? {}
    const inMetadata =
      damage === null ? [] : [{ ...METADATA_LOG, reason: damage, missing: [], unreachable: [], obstacle: '' }]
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
  const obstacle = repair.areFindingsCurrent ? (findings.obstacle?.message ?? '') : ''
  return { topic: partition.topic.name, partition: partition.index, reason, ranges, missing, unreachable, obstacle }
}
