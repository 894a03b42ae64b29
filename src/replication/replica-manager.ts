import { ApiError } from '#protocol/errors.js'
import type { RunBatchJob } from '#protocol/records/jobs.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { PartitionLog } from '#storage/log/log.js'
import { LogError } from '#storage/log-error.js'
import { inSlices } from '../base/slices.js'
import type { PartitionVerifier } from '../coordinator/transaction/partition-verifier.js'
import type { MetadataDelta, MetadataSubscriber } from '../metadata/delta.js'
import { demotionIn } from '../metadata/demotion.js'
import type { MetadataImage } from '../metadata/image.js'
import type { PauseWatch } from '../metadata/registration/pause-watch.js'
import type { BufferPool } from '../runtime/buffer-pool.js'
import type { MemoryBudget } from '../runtime/memory-budget.js'
import { OnceLog } from '../runtime/once-log.js'
import { ParkingPlace } from '../runtime/parked.js'
import type { BatchThreads, Clock, Logger, Millis, Random, ValidationPool } from '../runtime/ports.js'
import type { Turn } from '../runtime/turn.js'
import { WorkBudget } from '../runtime/work-budget.js'
import type { Authorizer } from '../security/acl/authorizer.js'
import { batchJobRunner } from './batch-jobs.js'
import { createBrokerView } from './broker-view.js'
import { type ClusterLink, ClusterReplication } from './cluster-replication.js'
import { awaitClose, logCloseProgress } from './directories/closing.js'
import { DirectoryChooser } from './directories/directory-chooser.js'
import { FutureReplicas } from './directories/future-replicas.js'
import { FetchHandler } from './fetch/fetch-handler.js'
import type { FetchPartition } from './fetch/fetch-partition.js'
import type { FetchParameters } from './fetch/fetch-reading.js'
import { FetchSessions } from './fetch/fetch-session.js'
import { type Hooks, NO_HOOKS } from './hooks.js'
import { BackgroundCleaner } from './housekeeping/background-cleaner.js'
import { DelayedDeletions } from './housekeeping/delayed-deletions.js'
import { Housekeeping } from './housekeeping/housekeeping.js'
import { LogRetention } from './housekeeping/log-retention.js'
import { addChores } from './housekeeping/replica-chores.js'
import { FirstSequences } from './partition/first-sequences.js'
import type { LeaderHint } from './partition/leader-hint.js'
import type { Partition, PartitionHost } from './partition/partition.js'
import type { PartitionConfig } from './partition/partition-config.js'
import { whileInPlace } from './partition/partition-lookup.js'
import { absenceCode, type HostedTopic, TopicIndex } from './partition/topic-index.js'
import { createFetchChecks, createProduceChecks } from './permission-checks.js'
import { Acknowledgements } from './produce/acknowledgements.js'
import { GatheredAppends } from './produce/gathered-appends.js'
import { ProduceHandler } from './produce/produce-handler.js'
import { RoomLine } from './produce/room-line.js'
import { type SchemaCheck, withoutRegistry } from './produce/schema-check.js'
import { NO_TRANSACTIONS } from './produce/transaction-verification.js'
import { ReplicaUpdater } from './replica-updater.js'
import type { ReplicationConfig } from './replication-config.js'
import { apiError, ignoreLogError } from './replication-error.js'

export interface ReplicaManagerOptions {
  readonly nodeId: number
  /** All of the broker's log directories, including offline ones. They must already be loaded. */
  readonly directories: readonly LogDirectory[]
  readonly clock: Clock
  /** The clock for validating and assigning record timestamps. Defaults to `clock`. */
  readonly dataClock?: Clock | undefined
  readonly logger: Logger
  readonly batchThreads?: BatchThreads | undefined
  readonly validationPool?: ValidationPool | undefined
  readonly random: Random
  readonly turn: Turn
  readonly pool: BufferPool
  readonly budget: MemoryBudget
  readonly config: ReplicationConfig
  /** The current options of a topic. */
  readonly configOf: (topic: string) => PartitionConfig
  /** Verifies transactions with their coordinators. Without a verifier, transactional records are rejected. */
  readonly verifier?: PartitionVerifier
  /** Authorizes Produce and Fetch requests. Without an authorizer, all requests are allowed. */
  readonly authorizer?: Authorizer | null
  /** Notices pauses of this process. By default, none is noticed. */
  readonly pauses?: Pick<PauseWatch, 'check' | 'isInDoubt'> | undefined
  /** Whether `cordoned.log.dirs` names a directory. By default, no directory is cordoned. */
  readonly isCordoned?: (directory: LogDirectory) => boolean
  /** The link to the controller and the other brokers. Null or omitted if there are no other brokers. */
  readonly cluster?: ClusterLink | null
  /** Called when this broker starts or stops leading a partition, and when it keeps leading in a new epoch. */
  readonly onLeadership?: (partition: Partition, isLeader: boolean) => void
}

/** The maximum number of delayed Fetch, Produce and DeleteRecords requests. */
const PARKED_MAX = 200_000
/** How long the broker creates or removes replicas before it yields to the event loop. */
const SLICE_MS: Millis = 10

/**
 * The replicas of this broker. The metadata creates and removes them; the request handlers write to and read from them.
 *
 *   metadata -> ReplicaUpdater -> Partition (leader or follower) -> PartitionLog in a LogDirectory
 *   Produce  -> ProduceHandler -> LeaderAppender                 -> appends.write at the end of the turn
 *   Fetch    -> FetchHandler   -> the log, or the partition's list of waiting fetches
 */
export class ReplicaManager implements MetadataSubscriber, PartitionHost {
  readonly name = 'replicas'
  readonly nodeId: number
  readonly topics = new TopicIndex()
  readonly firstSequences: FirstSequences
  readonly parking: ParkingPlace
  readonly sessions: FetchSessions
  readonly appends: GatheredAppends
  /** Runs CPU-heavy work on a record batch without blocking the event loop. */
  readonly runJob: RunBatchJob
  readonly produceHandler: ProduceHandler
  readonly fetchHandler: FetchHandler
  readonly housekeeping: Housekeeping
  readonly cleaner: BackgroundCleaner
  readonly retention: LogRetention
  readonly futures: FutureReplicas
  readonly hooks: Hooks = { ...NO_HOOKS }
  readonly brokers = { ...createBrokerView(() => this.#image), isDemoted: (id: number) => id === this.demotedId }
  /** The broker that the metadata shows as demoted, or -1. */
  demotedId = -1
  /** Replication with other brokers; null if this broker runs alone. */
  readonly cluster: ClusterReplication | null
  /** Validates the schema ids of produced records. The schema registry sets it when it opens. */
  schemaCheck: SchemaCheck | null = null
  readonly #options: ReplicaManagerOptions
  #image: MetadataImage | null = null
  readonly #updater: ReplicaUpdater
  readonly #deletions: DelayedDeletions
  readonly #placement: DirectoryChooser
  /** Partitions whose waiting fetches are woken at the end of the turn. */
  #waking: Partition[] = []
  /** Partitions whose high watermark moved since the last checkpoint. */
  readonly #movedHighWatermarks: Partition[] = []
  /** Log directories that need a new checkpoint, because a high watermark in them has moved. */
  readonly #movedDirectories = new Set<LogDirectory>()
  #isHalted = false

  constructor(options: ReplicaManagerOptions) {
    this.#options = options
    this.firstSequences = new FirstSequences(options)
    this.nodeId = options.nodeId
    const { clock, logger, turn, config, cluster = null } = options
    const { topics, hooks } = this

    this.parking = new ParkingPlace(clock, PARKED_MAX)
    this.#deletions = new DelayedDeletions(this.parking)
    this.sessions = new FetchSessions(config.fetchSessionSlots, options.random)
    this.appends = new GatheredAppends((partition, error) => this.#onWriteFailure(partition, error))

    const work = new WorkBudget(clock)
    this.runJob = batchJobRunner(options.batchThreads, work, logger)
    const acknowledgements = new Acknowledgements(this, this.parking, turn)
    this.produceHandler = this.#createProduceHandler(work, acknowledgements)
    this.fetchHandler = this.#createFetchHandler()

    this.housekeeping = new Housekeeping(clock, logger)
    this.retention = new LogRetention(this, logger)
    this.cleaner = new BackgroundCleaner(this, options)
    this.#placement = new DirectoryChooser({ ...options, hooks })

    this.cluster = cluster && new ClusterReplication({ ...options, cluster, topics, hooks, image: () => this.#image })
    this.futures = new FutureReplicas({
      clock,
      logger,
      bytesPerSecondMax: () => config.moveBytesPerSecondMax,
      onPromoted: (partition, from) => this.#onPromoted(partition, from),
      announce: (partition, directory, done) => {
        if (this.cluster === null) done()
        else this.cluster.reportDirectory(partition, directory, done)
      },
    })

    this.#updater = new ReplicaUpdater({
      host: this,
      clock,
      logger,
      topics,
      placement: this.#placement,
      futures: this.futures,
      deletions: this.#deletions,
      cleaner: this.cleaner,
      hooks,
      cluster: this.cluster,
      configOf: options.configOf,
      onLeadership: (partition, isLeader) => options.onLeadership?.(partition, isLeader),
    })

    turn.add('write', () => this.appends.write())
    turn.add('write', () => acknowledgements.check())
    turn.add('wake', () => this.#wake())
  }

  /** Attaches what Ottla adds to replication. Call this before the first metadata. */
  attach(hooks: Partial<Hooks>): void {
    Object.assign(this.hooks, hooks)
  }

  #createProduceHandler(work: WorkBudget, acknowledgements: Acknowledgements): ProduceHandler {
    const { clock, dataClock, logger, turn, config, verifier = NO_TRANSACTIONS } = this.#options
    return new ProduceHandler({
      topics: this.topics,
      appends: this.appends,
      acknowledgements,
      parking: this.parking,
      clock: dataClock === undefined ? clock : { ...clock, wallTime: () => dataClock.wallTime() },
      turn,
      logger,
      refusals: new OnceLog(clock, (fields, message) => logger.warn(fields, message)),
      leaderHint: (topic, partition, listenerName) => this.leaderHint(topic, partition, listenerName),
      work,
      roomLine: new RoomLine(clock),
      runJob: this.runJob,
      validationPool: this.#options.validationPool,
      validationThreadsMax: () => config.ioThreads - 1,
      verifier,
      hooks: this.hooks,
      retry: config,
      config,
      firstSequences: this.firstSequences,
      schemaCheck: () => this.schemaCheck ?? withoutRegistry(config.hasRegistry === true),
      checks: createProduceChecks(this.#options.authorizer ?? null),
    })
  }

  #createFetchHandler(): FetchHandler {
    const { clock, logger, pool, budget, config, nodeId } = this.#options
    return new FetchHandler({
      topics: this.topics,
      sessions: this.sessions,
      parking: this.parking,
      pool,
      budget,
      clock,
      logger,
      maxBytes: () => config.fetchMaxBytes,
      checks: createFetchChecks(this.#options.authorizer ?? null),
      leaderHint: (topic, partition, listenerName) => this.leaderHint(topic, partition, listenerName),
      onFollowerFetch: (asked, parameters) => this.#onFollowerFetch(asked, parameters),
      image: () => this.#image,
      nodeId,
      config,
      hooks: this.hooks,
    })
  }

  /** Starts the periodic tasks and the log cleaner. Call this after the first metadata. */
  startHousekeeping(): void {
    addChores(this.housekeeping, this, this.#options)
    this.cleaner.start()
  }

  get directories(): readonly LogDirectory[] {
    return this.#options.directories
  }

  get verification(): { readonly transactionVerification: boolean } {
    return this.#options.config
  }

  get replicaLagMsMax(): Millis {
    return this.#options.config.replicaLagMsMax
  }

  now(): Millis {
    return this.#options.clock.now()
  }

  wallTime(): Millis {
    return this.#options.clock.wallTime()
  }

  /** Returns the current wall time for decisions about expiry, or -Infinity while nothing may expire. */
  expiryTime(): Millis {
    return this.hooks.repair.clock?.expiryTime() ?? this.wallTime()
  }

  get expiryLagMs(): Millis {
    return this.hooks.repair.clock?.expiryLagMs ?? 0
  }

  get machineAheadMs(): Millis {
    return this.hooks.repair.clock?.machineAheadMs ?? 0
  }

  /* ---- Finding replicas and leaders ---- */

  *partitions(): Generator<Partition, void, void> {
    for (const topic of this.topics.all()) {
      for (const partition of topic.hosted) {
        if (partition !== undefined) yield partition
      }
    }
  }

  /** Iterates over a snapshot of the replicas, skipping any that are removed or offline by the time they come up. */
  *onlinePartitions(): Generator<Partition, void, void> {
    for (const partition of [...this.partitions()]) {
      if (!partition.isRemoved && !partition.isOffline) yield partition
    }
  }

  /** The replica of a partition on this broker. Throws ApiError with Kafka's code if there is none. */
  partitionOf(topicName: string, index: number): Partition {
    const topic = this.topics.byName(topicName)
    if (topic === undefined) throw apiError('UNKNOWN_TOPIC_OR_PARTITION')
    const partition = topic.hosted[index]
    if (partition !== undefined) return partition
    throw new ApiError(absenceCode(topic, index))
  }

  /** The metadata that the replicas follow; null until the first has arrived. */
  get image(): MetadataImage | null {
    return this.#image
  }

  /** The leader of a partition, with its address on the listener that the client uses. */
  leaderHint(topic: HostedTopic, index: number, listenerName: string): LeaderHint | null {
    const image = this.#image
    const partition = image?.topics.partitionById(topic.id, index)
    if (image === null || partition === undefined) return null
    const { leader, leaderEpoch } = partition
    const broker = image.cluster.broker(leader)
    const endpoint = broker?.fenced === false ? broker.endpoints.find(({ name }) => name === listenerName) : undefined
    return {
      leaderId: leader,
      leaderEpoch,
      endpoint: endpoint === undefined ? null : { host: endpoint.host, port: endpoint.port, rack: broker!.rack },
    }
  }

  get placement(): Pick<DirectoryChooser, 'isCordoned' | 'prefer'> {
    return this.#placement
  }

  /* ---- Changes from the metadata and from log directories ---- */

  /** Applies new metadata to the replicas. Returns a promise if that takes more than one time slice. */
  onMetadata(delta: MetadataDelta, image: MetadataImage): void | Promise<void> {
    const { clock } = this.#options
    const isFirst = this.#image === null
    this.#image = image
    this.demotedId = demotionIn(image)?.brokerId ?? -1
    if (delta.brokers.size > 0) this.hooks.repair.onBrokersChanged(image)
    const steps = this.#updater.apply(delta, image, isFirst)
    return inSlices(steps, { clock, sliceMs: SLICE_MS, isOver: () => this.#isHalted })
  }

  /** After a move between directories, updates their replica counts, the fetcher and the high watermark checkpoint. */
  #onPromoted(partition: Partition, from: LogDirectory): void {
    this.#placement.count(from, -1)
    this.#placement.count(partition.directory, 1)
    this.cluster?.fetchers.touch(partition)
    partition.requestCheckpoint()
    const fields = { partition: partition.name, from: from.path, to: partition.directory.path }
    this.#options.logger.info(fields, 'moved a replica to another log directory')
  }

  /** Takes the replicas of a failed log directory offline. Pass this as `onFailure` of the directory. */
  onDirectoryFailure(directory: LogDirectory, error: Error): void {
    this.#options.logger.error({ directory: directory.path }, error.message)
    for (const partition of this.partitions()) {
      this.futures.onDirectoryFailure(partition, directory)
      if (partition.directory !== directory) continue
      const wasLeader = partition.isLeader
      partition.goOffline()
      this.cluster?.fetchers.stop(partition)
      this.#deletions.onMoved(partition)
      if (wasLeader) this.#options.onLeadership?.(partition, false)
    }
  }

  #onWriteFailure(partition: Partition, error: unknown): void {
    if (error instanceof LogError) return
    this.#options.logger.error({ err: error, partition: partition.name }, 'unexpected error while writing records')
    partition.goOffline()
  }

  onSyncFailure(partition: Partition, log: PartitionLog, error: unknown): void {
    // Ignore the error if the log was replaced or deleted, because its pending syncs are then expected to fail.
    if (partition.log !== log || partition.isRemoved) return
    this.#onWriteFailure(partition, error)
    // Go offline, which fails the requests that are waiting for the sync.
    if (!partition.isOffline) partition.goOffline()
    this.#options.turn.request()
  }

  /* ---- Leaderships that are in doubt ---- */

  checkForPause(): void {
    this.#options.pauses?.check()
  }

  mayBeDeposed(partition: Partition): boolean {
    const { health } = this.hooks
    return this.#options.pauses?.isInDoubt === true || health.isAway(partition) || health.mayHaveMoved(partition)
  }

  isSidelined(partition: Partition): boolean {
    return this.demotedId === this.nodeId || this.hooks.health.isAway(partition)
  }

  /** Stops leading a partition that has a new leader, before the metadata shows that. */
  resign(partition: Partition): void {
    ignoreLogError(() => partition.resign())
    this.#deletions.onMoved(partition)
    this.#options.onLeadership?.(partition, false)
    this.#options.turn.request()
  }

  /** Call this when the metadata is up to date again after a pause. */
  onConfirmed(): void {
    for (const partition of this.onlinePartitions()) partition.onConfirmed()
  }

  /* ---- The end of a turn ---- */

  markGathered(partition: Partition): void {
    this.appends.mark(partition)
    this.#options.turn.request()
  }

  markWaking(partition: Partition): void {
    if (partition.waiting.isWaking) return
    partition.waiting.isWaking = true
    this.#waking.push(partition)
    this.#options.turn.request()
  }

  #wake(): void {
    if (this.#waking.length === 0) return
    const waking = this.#waking
    this.#waking = []
    for (const partition of waking) {
      partition.waiting.isWaking = false
      partition.waiting.wakeFetches()
    }
  }

  /* ---- Checkpoints of high watermarks ---- */

  markHighWatermarkMoved(partition: Partition): void {
    this.#movedHighWatermarks.push(partition)
  }

  /** Writes the checkpoint of a log directory if a high watermark moved in it. */
  async checkpointHighWatermarks(directory: LogDirectory): Promise<void> {
    for (const partition of this.#movedHighWatermarks.splice(0)) {
      partition.onCheckpointing()
      this.#movedDirectories.add(partition.directory)
    }
    if (!this.#movedDirectories.delete(directory) || directory.offline !== null) return
    await directory.checkpointHighWatermarks(log => this.highWatermarkOf(log))
  }

  /** Returns a log's high watermark, or null if no replica uses the log (such as a future or unassigned log). */
  highWatermarkOf(log: PartitionLog): number | null {
    const partition = this.topics.byName(log.topic)?.hosted[log.partition]
    return partition?.log === log ? partition.highWatermark : null
  }

  /* ---- Progress of followers and log start offsets ---- */

  #onFollowerFetch(asked: FetchPartition, { replicaId, replicaEpoch }: FetchParameters): void {
    const partition = asked.topic?.hosted[asked.index]
    const leader = partition?.leader
    if (partition === undefined || leader == null) return
    const { fetchOffset, followerLogStartOffset: logStartOffset } = asked
    const fetch = { fetchOffset, logStartOffset, brokerEpoch: replicaEpoch }
    leader.onFollowerFetch(replicaId, fetch, partition.log.logEndOffset, this.now())
    this.cluster?.isrManager.maybeExpand(partition, replicaId)
    partition.advanceHighWatermark()
    this.#deletions.onMoved(partition)
  }

  onLogStartMoved(partition: Partition): void {
    partition.wakeLater()
    if (partition.isLeader) this.#deletions.onMoved(partition)
    else {
      void partition.storeStart()
      this.cluster?.fetchers.touch(partition)
    }
  }

  /**
   * Raises the log start offset and waits until all live replicas have stored it. Resolves with the low watermark.
   * Rejects with ApiError (also REQUEST_TIMED_OUT) or LogError.
   */
  async deleteRecords(partition: Partition, offset: number, timeoutMs: Millis): Promise<number> {
    const deadline = this.now() + timeoutMs
    const storing = partition.whenInheritedStored()
    if (storing !== null) await storing
    return this.whenDeleted(partition, partition.deleteRecords(offset), deadline)
  }

  /**
   * Resolves with the low watermark when all live replicas have stored a log start offset of `to` or more. As in Kafka,
   * the deadline limits only the wait for other replicas, so a slow disk fails no request on a single node.
   */
  async whenDeleted(partition: Partition, to: number, deadline: Millis): Promise<number> {
    while (partition.log.storedStartOffset < to) {
      const storing = partition.storeStart()
      if (storing === null) break
      await whileInPlace(partition, storing)
      partition.requireLeader(-1)
    }
    const { lowWatermark } = partition
    return lowWatermark >= to ? lowWatermark : this.#deletions.wait(partition, to, deadline)
  }

  /* ---- Shutdown ---- */

  /** Stops all background work: fetchers, chores, log cleaner, moves between directories, deadlines of requests. */
  halt(): void {
    this.#isHalted = true
    this.cluster?.close()
    this.housekeeping.close()
    this.cleaner.close()
    this.retention.close()
    this.futures.close()
    this.parking.close()
    this.fetchHandler.loads.close()
  }

  /** Writes gathered records and closes the log directories cleanly, with the broker epoch in the marker file. */
  async close(brokerEpoch: number): Promise<void> {
    this.halt()
    this.appends.write()
    for (const directory of this.directories) {
      const onProgress = logCloseProgress(directory, this.#options)
      const closing = directory.close(brokerEpoch, log => this.highWatermarkOf(log), onProgress)
      await awaitClose(directory, closing, { watches: this.hooks.health, logger: this.#options.logger })
    }
  }
}
