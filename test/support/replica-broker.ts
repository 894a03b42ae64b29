import { Metadata } from '#protocol/messages/metadata.js'
import type { PartitionVerifier } from '#src/coordinator/transaction/partition-verifier.js'
import { alterReplicaLogDirs } from '#src/handlers/alter-replica-log-dirs.js'
import { type AdvertisedVersions, apiVersions } from '#src/handlers/api-versions.js'
import { deleteRecords } from '#src/handlers/delete-records.js'
import { describeLogDirs } from '#src/handlers/describe-log-dirs.js'
import { describeProducers } from '#src/handlers/describe-producers.js'
import { fetch } from '#src/handlers/fetch.js'
import { listOffsets } from '#src/handlers/list-offsets.js'
import { offsetForLeaderEpoch } from '#src/handlers/offset-for-leader-epoch.js'
import { produce } from '#src/handlers/produce.js'
import type { MetadataSubscriber } from '#src/metadata/delta.js'
import type { PauseWatch } from '#src/metadata/registration/pause-watch.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import { NO_PARTITION_CHANGE } from '#src/metadata/state/partition-state.js'
import { createRepairHooks } from '#src/repair/repair-hooks.js'
import { Repairs } from '#src/repair/repairs.js'
import type { ClusterLink } from '#src/replication/cluster-replication.js'
import type { PartitionConfig } from '#src/replication/partition/partition-config.js'
import { ReplicaManager } from '#src/replication/replica-manager.js'
import type { ReplicationConfig } from '#src/replication/replication-config.js'
import { type AnyHandler, advertisedApis } from '#src/request/api-table.js'
import { handler } from '#src/request/handler.js'
import { BufferPool } from '#src/runtime/buffer-pool.js'
import { MemoryBudget } from '#src/runtime/memory-budget.js'
import type { Clock, Logger, Network, Random, ValidationPool } from '#src/runtime/ports.js'
import { Turn } from '#src/runtime/turn.js'
import { Dispatcher } from '#src/server/dispatcher.js'
import { Server, type ServerLimits } from '#src/server/server.js'
import { type LogDirectory, openLogDirectory } from '#storage/directory/log-directory.js'
import type { IoMode } from '#storage/directory-io.js'
import type { Disk } from '#storage/disk.js'
import { defaultLogConfig } from '#storage/log/log-config.js'
import type { ProducerLimit } from '#storage/producers/producer-limit.js'
import { brokerRecord, partitionRecord, UNASSIGNED } from './fixtures/metadata-records.js'

/** A broker with only a server and replicas. The test writes its metadata. */
export interface ReplicaBrokerOptions {
  /** 1 by default. */
  readonly nodeId?: number
  /** Connects to other brokers. */
  readonly cluster?: ClusterLink
  /** Topic options, in addition to `configs`. */
  readonly topicConfig?: (topic: string) => Partial<PartitionConfig>
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly network: Network
  readonly disk: Disk
  readonly logDirs: readonly string[]
  /** The default is inline. */
  readonly ioMode?: IoMode
  readonly pauses?: PauseWatch
  readonly config?: Partial<ReplicationConfig>
  readonly limits?: Partial<ServerLimits>
  readonly memoryBytesMax?: number
  readonly producerLimit?: ProducerLimit
  /** Asks transaction coordinators. */
  readonly verifier?: PartitionVerifier
  readonly validationPool?: ValidationPool
  /** More handlers for the test. */
  readonly handlers?: readonly AnyHandler<unknown>[]
}

export const TEST_LIMITS: ServerLimits = {
  requestBytesMax: 104_857_600,
  inFlightRequestsMax: 1000,
  queuedRequestsMax: 500,
  queuedBytesMax: Infinity,
  inFlightBytesMax: 16 * 1048576,
  unsentBytesMax: 2 * 1048576,
  connectionsMax: Infinity,
  connectionsMaxByListener: new Map(),
  protectedListener: null,
  connectionsPerIpMax: Infinity,
  connectionsPerIpOverrides: new Map(),
  idleMs: 600_000,
}

const TEST_CONFIG: ReplicationConfig = {
  ioThreads: 8,
  fetchMaxBytes: 57_671_680,
  fetchSessionSlots: 1000,
  replicaFetchers: 1,
  replicaFetchWaitMsMax: 500,
  replicaFetchBytesMin: 1,
  replicaFetchBytesMax: 1_048_576,
  replicaFetchResponseBytesMax: 10_485_760,
  replicaFetchBackoffMs: 1000,
  replicaSocketTimeoutMs: 30_000,
  replicaSelectorClass: null,
  leaderBytesPerSecondMax: Infinity,
  followerBytesPerSecondMax: Infinity,
  quotaWindowCount: 11,
  quotaWindowMs: 1000,
  replicaLagMsMax: 30_000,
  initialTaskDelayMs: 30_000,
  scrubBytesPerSecond: 0,
  isRepairEnabled: true,
  tombstoneHoldMs: 604_800_000,
  scrubIntervalMs: 600_000,
  retentionCheckMs: 300_000,
  flushCheckMs: Infinity,
  recoveryPointCheckpointMs: 60_000,
  logStartCheckpointMs: 60_000,
  highWatermarkCheckpointMs: 5000,
  producerExpirationMs: 86_400_000,
  producerExpirationCheckMs: 600_000,
  transactionVerification: true,
  checksFirstSequence: true,
  checksAcksOne: true,
  verificationRetryMs: 20,
  verificationRetryMsMax: 100,
  moveBytesPerSecondMax: Infinity,
  cleanerEnabled: true,
  cleanerBackoffMs: 15_000,
  cleanerDedupeBytesMax: 1_048_576,
  cleanerLoadFactor: 0.9,
  cleanerBytesPerSecondMax: Infinity,
}

const DEFAULT_PARTITION_CONFIG: PartitionConfig = {
  ...defaultLogConfig,
  minInsyncReplicas: 1,
  maxDecompressedMessageBytes: 104_857_600,
}

const NODE_ID = 1

export class ReplicaBroker {
  readonly replicas: ReplicaManager
  readonly server: Server
  readonly turn = new Turn()
  readonly budget: MemoryBudget
  readonly metadata = new MetadataState()
  readonly directories: readonly LogDirectory[]
  readonly dispatcher: Dispatcher<unknown>
  /** Topic options that differ from the defaults. Call `publish` after a change. */
  readonly configs = new Map<string, Partial<PartitionConfig>>()
  readonly #config: ReplicationConfig = { ...TEST_CONFIG }
  readonly topicIds = new Map<string, string>()
  /** They receive metadata after the replicas. */
  readonly subscribers: MetadataSubscriber[] = []
  readonly #options: ReplicaBrokerOptions
  port = 0

  constructor(options: ReplicaBrokerOptions) {
    this.#options = options
    const { clock, logger, random, disk } = options
    const pool = new BufferPool()
    this.budget = new MemoryBudget(options.memoryBytesMax ?? 512 * 1048576)
    this.directories = options.logDirs.map((path, i) => this.#open(disk, path, i))
    const { nodeId = NODE_ID } = options
    this.replicas = new ReplicaManager({
      nodeId,
      cluster: options.cluster ?? null,
      directories: this.directories,
      pauses: options.pauses,
      validationPool: options.validationPool,
      clock,
      logger,
      random,
      turn: this.turn,
      pool,
      budget: this.budget,
      config: Object.assign(this.#config, options.config),
      configOf: topic => this.#configOf(topic),
      ...(options.verifier === undefined ? {} : { verifier: options.verifier }),
    })
    const repairOptions = { clock, logger, config: this.#config }
    const repairs = new Repairs(this.replicas, repairOptions)
    this.replicas.attach({ repair: createRepairHooks({ ...repairOptions, replicas: this.replicas, repairs }) })
    const metadata = { image: new MetadataState() }
    const table: readonly AnyHandler<never>[] = [
      apiVersions,
      produce,
      fetch,
      listOffsets,
      offsetForLeaderEpoch,
      deleteRecords,
      describeLogDirs,
      alterReplicaLogDirs,
      describeProducers,
      metadataHandler,
      ...((options.handlers ?? []) as readonly AnyHandler<never>[]),
    ]
    const advertised: AdvertisedVersions = {
      apis: () => advertisedApis<never>(table, { unstableVersions: false }),
      supportedFeatures: () => [
        { name: 'metadata.version', minVersion: 7, maxVersion: 29 },
        { name: 'group.version', minVersion: 0, maxVersion: 1 },
      ],
      finalizedFeatures: () => ({ epoch: this.metadata.offset, levels: new Map([['metadata.version', 29]]) }),
      clusterId: 'MkU3OEVBNTcwNTJENDM2Qk',
      nodeId,
    }
    this.dispatcher = new Dispatcher<unknown>({
      broker: table as unknown as readonly AnyHandler<unknown>[],
      controller: [apiVersions] as unknown as readonly AnyHandler<unknown>[],
      services: { replicas: this.replicas, clock, advertised, broker: this, metadata, additions: { repairs } },
      clock,
      logger,
      unstableVersions: false,
      turn: this.turn,
      writeGathered: () => this.replicas.appends.write(),
    })
    this.server = new Server({
      network: options.network,
      clock,
      logger,
      turn: this.turn,
      pool,
      budget: this.budget,
      frames: this.dispatcher,
      limits: { ...TEST_LIMITS, ...options.limits },
    })
  }

  #open(disk: Disk, path: string, i: number): LogDirectory {
    const { clock, ioMode = 'inline', producerLimit } = this.#options
    const directory = openLogDirectory({
      disk,
      path,
      ...(producerLimit && { producerLimit }),
      io: {
        mode: ioMode,
        after: (ms, wake) => void clock.at(clock.now() + ms, wake),
        now: () => clock.now(),
        wallTime: () => clock.wallTime(),
      },
      onFailure: (failed, error) => this.replicas.onDirectoryFailure(failed, error),
    })
    if (directory.metaProperties === null) {
      const { nodeId = NODE_ID } = this.#options
      const number = (nodeId - 1) * 1000 + i
      const directoryId = Buffer.from(`directory-${String(number).padStart(6, '0')}`).toString('base64url')
      directory.writeMetaProperties({ version: 1, clusterId: 'MkU3OEVBNTcwNTJENDM2Qk', nodeId, directoryId })
    }
    const nowMs = this.#options.clock.wallTime()
    for (const _ of directory.load(topic => this.#configOf(topic), nowMs));
    return directory
  }

  #configOf(topic: string): PartitionConfig {
    return { ...DEFAULT_PARTITION_CONFIG, ...this.#options.topicConfig?.(topic), ...this.configs?.get(topic) }
  }

  /** Opens the listener without a registration, for a broker that gets its metadata from elsewhere. */
  async listen(port: number): Promise<void> {
    this.port = await this.server.listen({ name: 'PLAINTEXT', kind: 'broker', host: '', port, backlog: 50 })
  }

  /** Registers another broker, unfenced. */
  registerPeer(brokerId: number, brokerEpoch = 1): void {
    this.#register(brokerId, brokerEpoch, { name: 'PLAINTEXT', host: '127.0.0.1', port: 1, securityProtocol: 0 })
    this.publish()
  }

  /** Opens the listener and registers the broker. */
  async start(listener: { host?: string; port?: number; kind?: 'broker' | 'controller' } = {}): Promise<number> {
    const { host = '127.0.0.1', port = 0, kind = 'broker' } = listener
    this.port = await this.server.listen({ name: 'PLAINTEXT', kind, host, port, backlog: 50 })
    this.#register(NODE_ID, 1, { name: 'PLAINTEXT', host, port: this.port, securityProtocol: 0 })
    this.publish()
    return this.port
  }

  #register(
    brokerId: number,
    brokerEpoch: number,
    endPoint: { name: string; host: string; port: number; securityProtocol: number },
  ): void {
    this.metadata.replay(brokerRecord(brokerId, brokerEpoch, { endPoints: [endPoint] }))
  }

  createTopic(name: string, partitions: number, options: TopicOptions = {}): string {
    const id = options.id ?? this.#options.random.uuid()
    this.topicIds.set(name, id)
    if (options.config !== undefined) this.configs.set(name, options.config)
    this.metadata.replay({ type: 'TopicRecord', version: 0, value: { name, topicId: id } })
    const { replicas = [NODE_ID], isr = replicas, leader = replicas[0]!, leaderEpoch = 0 } = options
    const directories = replicas.map((_, i) => options.directories?.[i] ?? UNASSIGNED)
    for (let index = 0; index < partitions; index++) {
      this.metadata.replay(partitionRecord(id, index, replicas, { isr, leader, leaderEpoch, directories }))
    }
    this.publish()
    return id
  }

  /** Changes a partition. */
  changePartition(
    topic: string,
    partitionId: number,
    change: { leader?: number; isr?: number[]; replicas?: number[] },
  ): void {
    this.metadata.replay({
      type: 'PartitionChangeRecord',
      version: 2,
      value: {
        partitionId,
        topicId: this.topicIds.get(topic)!,
        ...NO_PARTITION_CHANGE,
        ...change,
        directories: change.replicas?.map(() => UNASSIGNED) ?? null,
      },
    })
    this.publish()
  }

  setConfig(topic: string, config: Partial<PartitionConfig>): void {
    this.configs.set(topic, config)
    this.metadata.replay({
      type: 'ConfigRecord',
      version: 0,
      value: { resourceType: 2, resourceName: topic, name: 'retention.ms', value: String(Math.random()) },
    })
    this.publish()
  }

  /** Changes dynamic configs of the broker. */
  setBrokerConfig(config: Partial<ReplicationConfig>): void {
    Object.assign(this.#config, config)
    this.metadata.replay({
      type: 'ConfigRecord',
      version: 0,
      value: { resourceType: 4, resourceName: '', name: 'log.retention.ms', value: String(Math.random()) },
    })
    this.publish()
  }

  deleteTopic(name: string): void {
    this.metadata.replay({ type: 'RemoveTopicRecord', version: 0, value: { topicId: this.topicIds.get(name)! } })
    this.topicIds.delete(name)
    this.publish()
  }

  /** Publishes the metadata to the replicas. */
  publish(): void {
    this.metadata.setPosition(this.metadata.offset + 1, 1)
    const delta = this.metadata.takeDelta()
    this.replicas.onMetadata(delta, this.metadata)
    for (const subscriber of this.subscribers) void subscriber.onMetadata(delta, this.metadata)
  }

  async close(): Promise<void> {
    await this.server.close()
    await this.replicas.close(1)
  }
}

export interface TopicOptions {
  readonly id?: string
  readonly config?: Partial<PartitionConfig>
  readonly replicas?: number[]
  readonly isr?: number[]
  readonly leader?: number
  readonly leaderEpoch?: number
  readonly directories?: string[]
}

/** A minimal Metadata API, for clients that look for leaders. */
const metadataHandler = handler(Metadata, ({ broker }: { readonly broker: ReplicaBroker }, request) => ({
  brokers: [{ nodeId: NODE_ID, host: '127.0.0.1', port: broker.port, rack: null }],
  clusterId: 'MkU3OEVBNTcwNTJENDM2Qk',
  controllerId: NODE_ID,
  topics: [...broker.metadata.topics.all()]
    .filter(({ name }) => request.topics?.some(topic => topic.name === name) ?? true)
    .map(({ name, id, partitions }) => ({
      errorCode: 0,
      name,
      topicId: id,
      partitions: partitions.map(({ leader, leaderEpoch, replicas, isr }, partitionIndex) => ({
        errorCode: 0,
        partitionIndex,
        leaderId: leader,
        leaderEpoch,
        replicaNodes: replicas,
        isrNodes: isr,
      })),
    })),
}))
