import { strict as assert } from 'node:assert'
import type { AnswerFields, Question } from '#protocol/ottla/peer-tag.js'
import { type Guess, LOSS_TAG, type ScrubRequest, type ScrubStatus } from '#protocol/ottla/scrub-tag.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import { entryOf } from '../base/lists.js'
import type { HandOver } from '../health/hand-over.js'
import { mayLeave } from '../health/hand-over-rules.js'
import { METADATA_TOPIC } from '../metadata/metadata-log.js'
import { metadataAllows } from '../metadata/metadata-version.js'
import type { Partition } from '../replication/partition/partition.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import type { ReplicationConfig } from '../replication/replication-config.js'
import { apiError, ignoreLogError } from '../replication/replication-error.js'
import type { Clock, Logger, Millis, Timer } from '../runtime/ports.js'
import { answerQuestion } from './answers.js'
import { askPeer, type Peers } from './ask-peer.js'
import type { ClusterClock } from './cluster-clock.js'
import { Examiner } from './examiner.js'
import type { RepairReport } from './remedies.js'
import { ReplicaRepair, type ReplicaRepairParts } from './replica-repair.js'
import { Scrubber, type ScrubberParts } from './scrubber.js'
import { restartCause } from './set-aside/causes.js'

export interface RepairsOptions extends Pick<ScrubberParts, 'quorum'> {
  readonly clock: Clock
  readonly logger: Logger
  readonly config: ReplicationConfig
  /** The connections for asking other brokers for records and digests. If absent, every question goes unanswered. */
  readonly peers?: Peers | undefined
  /** Compares the wall clock with the other brokers' clocks. If absent, the local clock is trusted. */
  readonly clusterClock?: ClusterClock | undefined
  /** Lets a damaged replica leave the ISR. If absent, none does. */
  readonly handOver?: () => HandOver
}

/** How many replicas of one log directory are repaired at a time. */
const RUNNING_MAX = 2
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
    const examiner = new Examiner(clock, ({ topic, partition }, reason) =>
      this.addReport({ topic, partition, reason, ranges: [], sources: [], givenUp: [], timeMs: clock.wallTime() }),
    )
    this.#parts = {
      nodeId: replicas.nodeId,
      peers,
      examiner,
      image: () => replicas.image,
      logger,
      now: () => clock.now(),
      wallTime: () => clock.wallTime(),
      isEnabled: () => options.config.isRepairEnabled,
      canHandOver: partition => this.#canHandOver(partition),
      isReleased: partition => options.handOver?.().isReleased(partition) === true,
      lagOf: partition => replicas.cluster?.fetchers.lagOf(partition) ?? -1,
      refetch: partition => this.#refetch(partition),
      onFound: partition => this.#onChange(partition),
    }
    this.scrubber = new Scrubber({ ...options, ...this.#parts, replicas, onDamage: () => this.#takeSuspects() })
  }

  start(): void {
    for (const directory of this.#replicas.directories) directory.watchSuspects(() => this.#wakeAt(-Infinity))
    for (const partition of this.#replicas.onlinePartitions()) {
      const { log } = partition
      // A future replica has reported its damage under the name that its folder had before it replaced the log.
      const { isDoubted, hasDeletedKeys } = log.integrity
      if (isDoubted || hasDeletedKeys || new LogRepair(log).damagedSegments.length > 0) this.#repairOf(partition)
      if (log.integrity.reusedBelow > log.logEndOffset) this.#reportReuse(partition)
      // Write the log's `integrity-checkpoint` (its list of segments) if the file is missing, or outdated by a crash.
      if (log.integrity.isDirty) ignoreLogError(() => log.syncInBackground())
    }
    this.#run()
    this.scrubber.start()
  }

  #reportReuse({ topic, index, log }: Partition): void {
    const ranges = [{ fromOffset: log.logEndOffset, toOffset: log.integrity.reusedBelow }]
    const reason = 'the log has lost its end and uses those offsets again, so groups may skip new records'
    const timeMs = this.#options.clock.wallTime()
    const report = { topic: topic.name, partition: index, reason, ranges, sources: [], givenUp: ranges, timeMs }
    this.addReport({ ...report, ...LOSS_TAG.write(true) })
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.scrubber.close()
    this.#parts.examiner.close()
  }

  /** Retries all waiting repairs now. Call this when a broker has come or gone, or when an operator asks for it. */
  retry(): void {
    for (const repair of this.#repairs.values()) repair.retry()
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
      if (!isExamined) repair.remedies.suspects.add(baseOffset)
    }
  }

  #repairOf(partition: Partition): ReplicaRepair {
    return entryOf(this.#repairs, partition, () => new ReplicaRepair(partition, this.#parts))
  }

  #run(): void {
    if (this.#isClosed) return
    this.#takeSuspects()
    const now = this.#options.clock.now()
    for (const repair of this.#repairs.values()) {
      const { deadline, partition } = repair
      if (deadline > now) this.#wakeAt(deadline)
      else if ((this.#running.get(partition.directory) ?? 0) < RUNNING_MAX) void this.#attempt(repair)
    }
  }

  async #attempt(repair: ReplicaRepair): Promise<void> {
    const { partition } = repair
    const { directory, log } = partition
    this.#running.set(directory, (this.#running.get(directory) ?? 0) + 1)
    await repair.attempt()
    this.#running.set(directory, this.#running.get(directory)! - 1)
    if (this.#isClosed) return

    if (partition.isRemoved || partition.isOffline) this.#repairs.delete(partition)
    else if (repair.isDone) this.#finish(repair)
    else if (log.isTiered && !log.isClosed) ignoreLogError(() => this.#replicas.retention.enforce(partition))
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
    if (!repair.isConfirmed || target === undefined) return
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
    if (this.#repairs.has(partition)) this.#options.handOver?.().checkSoon()
  }

  /* ---- Leaving the ISR ---- */

  /** Returns the replicas with confirmed damage. */
  damaged(): Partition[] {
    return [...this.#repairs.values()].flatMap(({ isConfirmed, partition }) => (isConfirmed ? partition : []))
  }

  isDamaged(partition: Partition): boolean {
    return this.#repairs.get(partition)?.isConfirmed === true
  }

  /** Whether a damaged replica should leave the ISR, and with it any leadership. */
  isOut(partition: Partition): boolean {
    return this.#repairs.get(partition)?.isOut === true
  }

  /** Whether uncommitted records are damaged. Followers cannot copy past them, so they would never catch up. */
  blocksFollowers({ log, highWatermark }: Partition): boolean {
    const files = new LogRepair(log)
    const segments = files.damagedSegments.filter(segment => files.endOffsetOf(segment) > highWatermark)
    return segments.some(({ damage }) => damage.some(({ toOffset }) => toOffset > highWatermark))
  }

  #canHandOver(partition: Partition): boolean {
    const { image: metadata, nodeId } = this.#replicas
    const image = metadata?.topics.partitionById(partition.topic.id, partition.index)
    if (this.#options.handOver === undefined || metadata === null || image === undefined) return false
    // A Kafka leader would put the replica back into the ISR, although it is handed over.
    if (!partition.isLeaderAccounting || !metadataAllows(metadata.features.metadataVersion, 'directoryAssignment'))
      return false
    return mayLeave({ nodeId, cluster: metadata.cluster, image, config: partition.config })
  }

  #refetch(partition: Partition): void {
    const { cluster, image, nodeId } = this.#replicas
    assert.ok(!partition.isr.includes(nodeId), `the ISR has all committed records: ${partition.name} is in sync`)
    // The leader has not verified the records below the log start. Retention decides whether they are set aside.
    this.#replicas.retention.enforce(partition)
    const timeMs = this.#options.clock.wallTime()
    const reason = 'the damaged log is fetched again, and nobody has checked its copy in the object store'
    const tieredCause = partition.log.isTiered ? ({ kind: 'precaution', reason, timeMs } as const) : null
    partition.restartAt(partition.log.logStartOffset, restartCause(partition, timeMs) ?? tieredCause)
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
    this.#wakeAt(-Infinity)
    return this.#repairOf(partition).noteMissedTombstones()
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
    return answerQuestion(this.#parts, partition, question)
  }

  /**
   * Performs an operator's request: either starts a scrub, or allows a repair to drop damaged records that no replica
   * can supply, or to apply the `chosen` guesses instead. Throws ApiError.
   */
  perform({ action, topic, partition: index, ranges, unreachable }: ScrubRequest, chosen: readonly Guess[] = []): void {
    if (action === 'scrub') this.scrubber.request(topic)
    else if (action === 'give-up' || action === 'guess') {
      const repair = this.#repairs.get(this.#replicas.partitionOf(topic ?? '', index))
      if (repair === undefined) return
      repair.remedies.expendable = { ranges, unreachable }
      const bits = chosen.map(({ id }) => id)
      repair.remedies.chosenGuesses = bits
      const [fields, text] = action === 'guess' ? [{ bits }, 'flips bits of'] : [{ ranges }, 'gives up']
      this.#options.logger.warn({ partition: repair.partition.name, ...fields }, `an operator ${text} damaged records`)
    } else throw apiError('INVALID_REQUEST', 'The action of the scrub request is unknown.')
    this.retry()
  }

  guessesFor({ topic, partition: index }: Pick<ScrubRequest, 'topic' | 'partition'>): readonly Guess[] {
    const partition = this.#replicas.topics.byName(topic ?? '')?.hosted[index]
    return (partition && this.#repairs.get(partition)?.remedies.guesses) ?? []
  }

  status(): ScrubStatus {
    this.#takeSuspects()
    const { clusterClock, quorum } = this.#options
    const damaged = [...this.#repairs.values()].flatMap(repair => repair.describe() ?? [])
    damaged.push(...this.scrubber.describeShortFiles())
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
      damaged: [...inMetadata, ...damaged.slice(0, DAMAGED_LISTED_MAX)],
      repairCount: this.#reportCount + repairCount,
      repairs: reports.sort((left, right) => left.timeMs - right.timeMs).slice(-REPAIRS_LISTED_MAX),
      clockSkewMs: Math.round(clusterClock?.skewMs ?? 0),
      isExpirySuspended: clusterClock?.expiryTime() === -Infinity,
    }
  }
}
