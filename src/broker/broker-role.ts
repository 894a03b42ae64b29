import { ApiError, ErrorCode, errorName } from '#protocol/errors.js'
import { AllocateProducerIds } from '#protocol/messages/allocate-producer-ids.js'
import { BrokerHeartbeat } from '#protocol/messages/broker-heartbeat.js'
import { BrokerRegistration } from '#protocol/messages/broker-registration.js'
import { type LogDirectory, lockName } from '#storage/directory/log-directory.js'
import { refusesAcls } from '../config/authorizer.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { TopicMaker } from '../controller/internal-topics.js'
import { ConsumerGroups } from '../coordinator/group/consumer/consumer-groups.js'
import { ShareGroups } from '../coordinator/group/share/share-groups.js'
import { StreamsTopics } from '../coordinator/group/streams/streams-topics.js'
import { StateBudget } from '../coordinator/state-budget.js'
import type { DirectoryWatches } from '../health/directory-watches.js'
import type { PeerWatchParts } from '../health/peer-watch.js'
import type { MetadataDelta, MetadataSubscriber } from '../metadata/delta.js'
import { DEMOTION_FEATURE } from '../metadata/demotion.js'
import type { MetadataImage } from '../metadata/image.js'
import { ProducerIdBlocks } from '../metadata/producer-id-blocks.js'
import type { MetadataPublisher } from '../metadata/publisher.js'
import { NO_AUTHORIZER_FEATURE } from '../metadata/registration/authorizer-feature.js'
import { BrokerLifecycle } from '../metadata/registration/broker-lifecycle.js'
import { COPY_FEATURE } from '../metadata/registration/copy-feature.js'
import { HAND_OVER_FEATURE } from '../metadata/registration/hand-over-feature.js'
import { findLineageId, integrityFeature, lineageOf } from '../metadata/registration/integrity-feature.js'
import { PauseWatch } from '../metadata/registration/pause-watch.js'
import { reportingFeature } from '../metadata/registration/recovery-features.js'
import { registryFeatures } from '../metadata/registration/registry-topics.js'
import { syncFeatures } from '../metadata/registration/sync-features.js'
import { registeredFeatures } from '../metadata/supported-features.js'
import { type ConnectedBrokers, OWN_CLIENT_ID } from '../peers/broker-clients.js'
import type { ControllerChannel, LocalRequests } from '../peers/controller-channel.js'
import type { Forwarder } from '../peers/forwarder.js'
import type { RaftDriver } from '../raft/driver.js'
import { ClusterClock } from '../repair/cluster-clock.js'
import { LogEndReporter } from '../repair/log-ends/log-end-reporter.js'
import { SyncClaims } from '../repair/log-ends/sync-claims.js'
import { ReplicaManager, type ReplicaManagerOptions } from '../replication/replica-manager.js'
import type { BufferPool } from '../runtime/buffer-pool.js'
import type { MemoryBudget } from '../runtime/memory-budget.js'
import type { Turn } from '../runtime/turn.js'
import type { Authorizer } from '../security/acl/authorizer.js'
import type { Tier } from '../tiered/tier.js'
import { Additions } from './additions.js'
import { type ControlledShutdownParts, waitForControlledShutdown } from './controlled-shutdown.js'
import { StaticMinIsr } from './controller/static-min-isr.js'
import { TopicRequests } from './controller/topic-requests.js'
import {
  CoordinatorLeadership,
  coordinatorLocator,
  type Groups,
  openGroups,
  topicLookup,
} from './coordinators/coordinators.js'
import { fetchEndOffsets } from './coordinators/end-offsets.js'
import { ShareDelivery, ShareState } from './coordinators/share-state.js'
import { Transactions } from './coordinators/transactions.js'
import { directoryIds, type NodeDirectories, previousBrokerEpoch } from './directories/directories.js'
import { DirectoryLoader } from './directories/directory-loader.js'
import type { DynamicConfig } from './dynamic-config.js'
import { liveConfig } from './live-config.js'
import { connectBrokers } from './network/broker-connections.js'
import type { NodeIdentity } from './network/identity.js'
import type { OwnRequests } from './network/own-requests.js'
import type { BrokerPorts } from './ports.js'
import { gateUntilRegistered } from './registered-gate.js'
import { REPLICATION_OPTIONS } from './replication-config.js'
import { Telemetry } from './telemetry.js'
import { TieringSwitch } from './tiering/tiering-switch.js'

const CONTROLLED_SHUTDOWN_MS_MAX = 5000
/** The timeout of an AllocateProducerIds request. */
const PRODUCER_IDS_MS_MAX = 5000
/** A probe gives up early, and does not use a connection that has been idle, because that may be dead. */
const PROBE_LIMITS = { requestTimeoutMs: 2000, idleMs: 2000 }

export interface BrokerRoleParts {
  readonly config: BrokerConfig
  readonly ports: BrokerPorts
  readonly identity: NodeIdentity
  readonly directories: NodeDirectories
  readonly watches: DirectoryWatches
  readonly clusterId: string
  readonly incarnationId: string
  readonly publisher: MetadataPublisher
  readonly quorum: Pick<RaftDriver, 'waitsForDisk' | 'scrub' | 'scrubber' | 'lastRunMs'>
  readonly dynamic: DynamicConfig
  readonly turn: Turn
  readonly pool: BufferPool
  readonly budget: MemoryBudget
  /** The channel to the controller for registration and heartbeats. */
  readonly lifecycleChannel: ControllerChannel
  /** The channel to the controller for AlterPartition and AssignReplicasToDirs. */
  readonly replicationChannel: ControllerChannel
  /** The general-purpose channel to the controller, for everything except lifecycle and replication requests. */
  readonly controllerChannel: ControllerChannel
  readonly forwarder: Forwarder
  readonly authorizer: Authorizer | null
  /** Handles the requests that this broker sends to itself. */
  readonly ownRequests: LocalRequests
  /** Handles this broker's Produce requests to itself. Their handler reads raw bytes, unlike those of `ownRequests`. */
  readonly ownProduce: LocalRequests
  /** Sends requests to any broker. */
  readonly brokers: Pick<OwnRequests, 'call'>
  readonly leaving: ControlledShutdownParts
  readonly dismissClients: PeerWatchParts['dismissClients']
  readonly fail: (error: Error) => void
}

type SharedOptions = Pick<ReplicaManagerOptions, 'config' | 'logger'>

/** The parts of a node with the role `broker`. */
export class BrokerRole {
  readonly telemetry: Telemetry
  readonly replicas: ReplicaManager
  readonly additions: Additions
  readonly lifecycle: BrokerLifecycle
  readonly groups: Groups
  readonly transactions: Transactions
  readonly shareState: ShareState
  readonly #consumerGroups: ConsumerGroups
  readonly #shareGroups: ShareGroups
  readonly shareDelivery: ShareDelivery
  /** Limits the memory that groups and transactions use for their state. */
  readonly stateBudget: StateBudget
  readonly #parts: BrokerRoleParts
  readonly #producerIds: ProducerIdBlocks
  readonly #coordinators: CoordinatorLeadership
  readonly #logEnds: LogEndReporter
  readonly #syncClaims: SyncClaims
  readonly #pauses: PauseWatch
  /** The connections to the other brokers, used to compare clocks and to fetch records for the repair of a replica. */
  readonly #peers: ConnectedBrokers
  readonly #clusterClock: ClusterClock | undefined
  readonly #topicMaker: TopicMaker
  readonly #tiering = new TieringSwitch()
  #cordonedIds: readonly string[] = []
  /** Resolves when the published metadata shows this broker unfenced, so that clients see it in Metadata responses. */
  readonly #seenUnfenced = Promise.withResolvers<void>()
  /** Resolves when the cluster has a metadata.version. The controller refuses a registration before that. */
  readonly #clusterKnown = Promise.withResolvers<void>()

  constructor(parts: BrokerRoleParts) {
    const { dynamic } = parts
    const options = (): BrokerConfig => dynamic.current
    this.#peers = connectBrokers({ ...parts, config: options, image: this.#image }, OWN_CLIENT_ID)
    this.#clusterClock = makeClusterClock(parts, this.#peers)
    const ports = { ...parts.ports, clock: this.#clusterClock?.port ?? parts.ports.clock }
    this.#parts = { ...parts, ports }

    this.telemetry = new Telemetry(parts.config, this.#image, ports)
    const budget = new StateBudget(ports.groupBytesMax)
    this.stateBudget = budget

    this.shareDelivery = this.#makeShareDelivery()
    this.shareState = new ShareState({
      config: options,
      image: this.#image,
      ports,
      budget,
      ownRequests: parts.ownProduce,
      topicMaker: () => this.#topicMaker,
      replicas: () => this.replicas,
    })

    const clock = ports.dataClock ?? ports.clock
    const reachesNobody = () => this.additions.peerWatch.isUndecided
    this.groups = openGroups(options, this.#image, budget, { ...ports, clock }, reachesNobody)
    if (ports.onRebalance !== undefined) this.groups.watchRebalances(ports.onRebalance)
    this.#consumerGroups = new ConsumerGroups(this.groups, ports)
    this.#shareGroups = new ShareGroups({
      groups: this.groups,
      state: this.shareState.client,
      endOffsets: (partitions, isReadCommitted) =>
        fetchEndOffsets(partitions, this.#image(), parts.brokers, isReadCommitted),
      logger: ports.logger.child({ component: 'groups' }),
    })

    this.#producerIds = this.#makeProducerIds()
    this.transactions = new Transactions({
      config: options,
      image: this.#image,
      ports,
      budget,
      mayBeReplaced: (topic, partition) => this.additions.peerWatch.mayBeReplaced(topic, partition),
      nextProducerId: () => this.#producerIds.next(),
      ownRequests: parts.ownRequests,
    })

    const wallTime = () => clock.wallTime()
    this.#coordinators = new CoordinatorLeadership(this.groups, this.transactions.coordinator, wallTime)
    this.#pauses = this.#makePauseWatch(parts)

    const logger = ports.logger.child({ component: 'replicas' })
    const shared = { config: liveConfig(options, REPLICATION_OPTIONS), logger }
    this.replicas = this.#makeReplicas(shared)
    this.additions = this.#makeAdditions(options, shared)
    this.#logEnds = this.#makeLogEnds()
    this.#syncClaims = this.#makeSyncClaims()
    this.lifecycle = this.#makeLifecycle()
    this.#topicMaker = this.#makeTopicMaker(options)
  }

  #makeTopicMaker(options: () => BrokerConfig): TopicMaker {
    const { ports, config, forwarder, controllerChannel: channel, publisher } = this.#parts
    const { clock, logger } = ports
    const { quorumVoters, quorumBootstrapServers } = config.node
    const controllerCount = Math.max(quorumVoters.length, quorumBootstrapServers.length)
    const topicRequests = new TopicRequests({ forwarder, channel, publisher, clock, logger, controllerCount })
    return new TopicMaker({
      create: (request, client) => topicRequests.send(request, client),
      image: this.#image,
      config: options,
      timeoutMs: config.get('request.timeout.ms'),
      isSeeding: ports.isSeeding,
    })
  }

  readonly #image = (): MetadataImage => this.#parts.publisher.image

  /** The broker's tiered storage, or null if it has no object store. */
  get tier(): Tier | null {
    return this.#tiering.tier
  }

  /** The metadata subscribers of the broker, in the order in which they must be called. */
  get subscribers(): readonly MetadataSubscriber[] {
    const { config, directories, dynamic, incarnationId, ports } = this.#parts
    const mayHaveExpired = (timestamp: number): boolean =>
      ports.clock.wallTime() - timestamp >= dynamic.current.get('producer.id.expiration.ms')
    const loader = new DirectoryLoader(directories.data, dynamic, ports.clock, ports.logger, () => {
      const lineage = lineageOf(this.#image(), config.node.nodeId)
      return lineage && { ...lineage, mayHaveExpired }
    })
    const own: MetadataSubscriber = {
      name: 'own registration',
      onMetadata: (delta, image) => {
        this.#reportCordons()
        this.#onRegistration(delta, image)
      },
    }
    const { forwarder, controllerChannel: channel } = this.#parts
    const minIsr = new StaticMinIsr({ config, image: this.#image, forwarder, channel, logger: ports.logger })
    const { absent, peerWatch } = this.additions
    const logs = [
      loader,
      this.#peers,
      this.#logEnds.damageCheck,
      absent,
      this.#syncClaims,
      this.replicas,
      this.#logEnds,
    ]
    const acting = [...logs, this.#coordinators, this.shareState, ...this.transactions.subscribers]
    return [
      ...gateUntilRegistered(config.node.nodeId, incarnationId, [...acting, this.#tiering, peerWatch, minIsr]),
      own,
    ]
  }

  /** The services for request handlers. */
  get services() {
    const { clusterId, ports } = this.#parts
    return {
      clusterId,
      telemetry: this.telemetry,
      hasJustJoined: () => this.lifecycle.hasJustJoined,
      topicMaker: this.#topicMaker,
      producerIds: this.#producerIds,
      replicas: this.replicas,
      allDirectories: this.#parts.directories.all,
      watches: this.#parts.watches,
      additions: this.additions,
      tier: () => this.tier,
      groups: this.groups,
      consumerGroups: this.#consumerGroups,
      streamsTopics: new StreamsTopics(this.#topicMaker, ports.clock),
      transactions: this.transactions.coordinator,
      shareLeader: this.shareDelivery.leader,
      shareGroups: this.#shareGroups,
      shareCoordinator: this.shareState.coordinator,
      partitionVerifier: this.transactions.verifier,
      clock: ports.clock,
      topics: topicLookup(this.#image),
      coordinators: coordinatorLocator(this.#image, this.#topicMaker, this.additions.peerWatch),
    }
  }

  /** Opens tiered storage, or returns null if it is off. Call this before the first metadata is published. */
  openTiering(): Promise<void> | null {
    const { dynamic, ports, ownProduce, forwarder, pool, budget, directories } = this.#parts
    return this.#tiering.open({
      config: () => dynamic.current,
      image: this.#image,
      ports,
      ownRequests: ownProduce,
      replicas: this.replicas,
      topicMaker: this.#topicMaker,
      pool,
      budget,
      directories,
      confirmMetadata: () => forwarder.confirm(forwarder.deadline()),
    })
  }

  /** Joins the cluster. Resolves when the published metadata shows this broker unfenced. */
  async start(): Promise<void> {
    this.lifecycle.start()
    await this.lifecycle.setReady()
    await this.#seenUnfenced.promise
    this.replicas.startHousekeeping()
    this.additions.repairs.start()
    this.#tiering.start()
  }

  controllerChanged(): void {
    this.#logEnds.reportAgain()
    this.#pauses.controllerChanged()
    this.lifecycle.controllerChanged()
  }

  /** Controlled shutdown: lets the followers catch up, then moves leadership to other brokers. Never rejects. */
  async leave(): Promise<void> {
    const stop = () => this.lifecycle.stop(CONTROLLED_SHUTDOWN_MS_MAX)
    await waitForControlledShutdown(this.#parts.leaving, this.additions.plannedHandOver.drain()?.then(stop) ?? stop())
    this.lifecycle.close()
    this.additions.plannedHandOver.close()
    this.additions.peerWatch.close()
    this.#tiering.close()
  }

  closeCoordinators(): void {
    this.transactions.close()
    this.#consumerGroups.close()
    this.groups.close()
    this.shareDelivery.close()
    this.shareState.close()
  }

  /** Writes the remaining records and checkpoints. */
  closeReplicas(): Promise<void> {
    this.#pauses.close()
    this.#clusterClock?.close()
    this.#peers.close()
    this.#syncClaims.close()
    this.additions.close()
    // If a log is damaged, store no broker epoch, so that the shutdown counts as unclean. The next process could not
    // detect the damage itself.
    return this.replicas.close(this.#logEnds.hasDamage ? -1 : this.lifecycle.epoch)
  }

  abandon(): void {
    this.#pauses.close()
    this.#clusterClock?.close()
    this.#peers.close()
    this.#syncClaims.close()
    this.lifecycle.close()
    this.additions.peerWatch.close()
    this.#tiering.close()
    this.closeCoordinators()
    this.additions.close()
    this.replicas.halt()
  }

  /** Takes the replicas of a failed log directory offline, and reports the directory to the controller. */
  onDirectoryFailure(failed: LogDirectory, error: Error): void {
    const { data } = this.#parts.directories
    this.replicas.onDirectoryFailure(failed, error)
    this.lifecycle.setOfflineDirectories(directoryIds(data.filter(directory => directory.offline !== null)))
  }

  readonly #isCordoned = ({ path }: LogDirectory): boolean => {
    const cordoned = this.#parts.dynamic.current.get('cordoned.log.dirs')
    return cordoned.includes('*') || cordoned.includes(path)
  }

  #reportCordons(): void {
    const ids = directoryIds(this.#parts.directories.data.filter(this.#isCordoned))
    if (ids.join() === this.#cordonedIds.join()) return
    this.#cordonedIds = ids
    this.lifecycle.setCordonedDirectories(ids)
  }

  #onRegistration({ brokers }: MetadataDelta, image: MetadataImage): void {
    if (image.features.hasMetadataVersion) this.#clusterKnown.resolve()
    if (image.cluster.brokers.size > 1) this.#pauses.start()
    const { incarnationId, config } = this.#parts
    const { nodeId } = config.node
    for (const { before, after } of brokers.values()) {
      const begins = after?.inControlledShutdown === true && before?.inControlledShutdown !== true
      // Wait until all subscribers of this node have received the metadata.
      const heed = (): void => this.lifecycle.otherStops()
      // Ignore a rejection: it only means that this node is stopping, too.
      if (begins && after.id !== nodeId) this.#parts.publisher.waitFor(image.offset).then(heed, () => {})
    }
    const own = image.cluster.broker(nodeId)
    if (own === undefined || !brokers.has(nodeId)) return
    if (own.incarnationId !== incarnationId) this.lifecycle.seenOther(own.epoch)
    if (own.epoch !== this.lifecycle.epoch) return
    if (own.fenced) this.lifecycle.seenFenced()
    else this.#seenUnfenced.resolve()
    // The controller asks for a heartbeat with a record that changes nothing (see PlannedMoves).
    if (!own.fenced && brokers.get(nodeId)!.before?.fenced === false) this.lifecycle.reportSoon()
  }

  #makeShareDelivery(): ShareDelivery {
    const { ports, dynamic, pool, budget } = this.#parts
    return new ShareDelivery(() => ({
      replicas: this.replicas,
      state: this.shareState.client,
      deadLetters: this.shareState.deadLetters,
      config: () => dynamic.current,
      image: this.#image,
      clock: ports.clock,
      dataClock: ports.dataClock ?? ports.clock,
      logger: ports.logger.child({ component: 'share-partitions' }),
      pool,
      budget,
      stateBudget: this.stateBudget,
    }))
  }

  async #allocateProducerIds() {
    const { controllerChannel, config, ports } = this.#parts
    const request = { brokerId: config.node.nodeId, brokerEpoch: this.lifecycle.epoch }
    const deadline = ports.clock.now() + PRODUCER_IDS_MS_MAX
    const { errorCode, ...block } = await controllerChannel.call(AllocateProducerIds, request, deadline)
    if (errorCode !== ErrorCode.NONE) throw new ApiError(errorCode as ErrorCode)
    return block
  }

  /**
   * Has the controller commit a record, and waits until this broker has applied it. A read would prove less, because a
   * deposed controller, such as this node after a pause, still answers reads and heartbeats. The record is a block of
   * producer ids: every broker may ask for one, also of Kafka's controllers, and an unused block does no harm.
   */
  async #catchUpWithQuorum(): Promise<void> {
    const { publisher } = this.#parts
    const { producerIdStart } = await this.#allocateProducerIds()
    while (publisher.image.producerIds.nextProducerId <= producerIdStart) {
      await publisher.waitFor(publisher.publishedOffset + 1)
    }
    // The image has a record before the replicas have acted on it.
    await publisher.waitFor(publisher.image.offset)
  }

  #makePauseWatch({ config, ports }: BrokerRoleParts): PauseWatch {
    return new PauseWatch({
      clock: ports.clock,
      logger: ports.logger,
      heartbeatIntervalMs: config.get('broker.heartbeat.interval.ms'),
      renewSession: () => this.lifecycle.renewSession(),
      catchUp: () => this.#catchUpWithQuorum(),
      onConfirmed: () => this.replicas.onConfirmed(),
    })
  }

  #makeAdditions(current: () => BrokerConfig, shared: SharedOptions): Additions {
    return new Additions({
      ...this.#parts,
      current,
      replicas: this.replicas,
      repair: { ...shared, peers: this.#peers, clusterClock: this.#clusterClock },
      peerWatch: {
        probes: connectBrokers({ ...this.#parts, config: current, image: this.#image }, OWN_CLIENT_ID, PROBE_LIMITS),
        isAwaited: brokerId => this.transactions.isWaitingFor(brokerId),
        sendHeartbeat: () => this.lifecycle.reportSoon(),
        dismissClients: this.#parts.dismissClients,
      },
      withdraw: isWithdrawn => this.lifecycle.setWithdrawn(isWithdrawn),
    })
  }

  #makeProducerIds(): ProducerIdBlocks {
    const { ports, publisher } = this.#parts
    const onNoBlock = (error: unknown): void => {
      const reason = error instanceof ApiError ? errorName(error.code) : String(error)
      ports.logger.warn({ reason }, 'cannot get producer ids from the controller: clients must retry InitProducerId')
    }
    const clusterNextId = () => publisher.image.producerIds.nextProducerId
    return new ProducerIdBlocks(() => this.#allocateProducerIds(), onNoBlock, clusterNextId)
  }

  #makeReplicas(shared: SharedOptions): ReplicaManager {
    const { config, ports, directories, dynamic, turn, pool, budget, replicationChannel } = this.#parts
    return new ReplicaManager({
      ...ports,
      ...shared,
      nodeId: config.node.nodeId,
      directories: directories.data,
      pauses: this.#pauses,
      isCordoned: this.#isCordoned,
      turn,
      pool,
      budget,
      configOf: topic => dynamic.ofTopic(topic),
      verifier: this.transactions.verifier,
      authorizer: this.#parts.authorizer,
      cluster: {
        network: ports.network,
        controller: replicationChannel,
        brokerEpoch: () => this.lifecycle.epoch,
        interBrokerListener: config.node.interBrokerListenerName,
      },
      onLeadership: (partition, isLeader) => {
        this.#coordinators.onLeadership(partition, isLeader)
        this.shareState.onLeadership(partition, isLeader)
      },
    })
  }

  #makeLogEnds(): LogEndReporter {
    const { config, directories, ports } = this.#parts
    return new LogEndReporter({
      nodeId: config.node.nodeId,
      directories: directories.data,
      topics: this.replicas.topics,
      absent: this.additions.absent,
      logger: ports.logger,
      onNews: () => this.lifecycle.reportSoon(),
    })
  }

  #makeSyncClaims(): SyncClaims {
    const { config, directories, dynamic, ports } = this.#parts
    // No topic has the empty name, so that name gets the broker's defaults.
    const isSynced = (topic: string | null): boolean => dynamic.ofTopic(topic ?? '').flushMessages === 1
    return new SyncClaims({ nodeId: config.node.nodeId, directories, isSynced, disk: ports.disk, logger: ports.logger })
  }

  #makeLifecycle(): BrokerLifecycle {
    const { config, ports, identity, directories, clusterId, incarnationId, publisher, lifecycleChannel, fail } =
      this.#parts
    const { clock, logger } = ports
    const { node } = config
    const { data } = directories
    const answerMsMax = config.get('broker.session.timeout.ms') / 2

    // The page cache id must change if a directory is replaced by a copy. The lock file is a good marker for that,
    // because no process writes or renames it.
    const online = data.filter(({ offline }) => offline === null)
    const cacheId = ports.pageCacheId?.(online.map(({ path }) => `${path}/${lockName}`)) ?? null
    // The page cache alone does not have all that a killed process acknowledged: the last records are in the journal.
    const reporting = reportingFeature(online.every(one => one.hasDurableWrites) ? cacheId : null)
    const integrity = () => integrityFeature(findLineageId(this.#image().cluster.broker(node.nodeId)) ?? incarnationId)

    const registration = () => ({
      brokerId: node.nodeId,
      clusterId,
      incarnationId,
      listeners: identity.brokerListeners,
      features: [
        ...registeredFeatures(),
        ...registryFeatures(config),
        reporting,
        ...syncFeatures(this.#syncClaims.inherited),
        COPY_FEATURE,
        DEMOTION_FEATURE,
        HAND_OVER_FEATURE,
        ...(refusesAcls(config.values) ? [NO_AUTHORIZER_FEATURE] : []),
        integrity(),
      ],
      rack: node.rack,
      isMigratingZkBroker: false,
      logDirs: directoryIds(data.filter(({ offline }) => offline === null)).sort(),
      previousBrokerEpoch: previousBrokerEpoch(data),
    })

    return new BrokerLifecycle({
      registration,
      logEnds: this.#logEnds,
      health: this.additions.peerWatch,
      moves: this.additions.plannedHandOver,
      controller: {
        register: async () => {
          await this.#clusterKnown.promise
          return lifecycleChannel.call(BrokerRegistration, registration(), clock.now() + answerMsMax)
        },
        heartbeat: request => lifecycleChannel.call(BrokerHeartbeat, request, clock.now() + answerMsMax),
      },
      metadataOffset: () => publisher.publishedOffset,
      clock,
      logger,
      heartbeatIntervalMs: config.get('broker.heartbeat.interval.ms'),
      registrationTimeoutMs: config.get('initial.broker.registration.timeout.ms'),
      onFault: fail,
    })
  }
}

function makeClusterClock(
  { config, ports, quorum }: BrokerRoleParts,
  peers: ConnectedBrokers,
): ClusterClock | undefined {
  const skewMsMax = config.get('clock.skew.max.ms')
  if (skewMsMax < 0) return undefined
  return new ClusterClock({ ...ports, nodeId: config.node.nodeId, peers, skewMsMax, lastRunMs: quorum.lastRunMs })
}
