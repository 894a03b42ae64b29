import type { Api, DecodedFields, Encodable, Fields, ListenerKind } from '#protocol/schema.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import { LogError } from '#storage/log-error.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { controllerHandlers } from '../handlers/controller.js'
import { FORWARDABLE_KEYS } from '../handlers/support/forwarded.js'
import { writeTxnMarkers } from '../handlers/write-txn-markers.js'
import { DirectoryWatches } from '../health/directory-watches.js'
import type { MetadataSubscriber } from '../metadata/delta.js'
import type { MetadataImage } from '../metadata/image.js'
import { METADATA_VERSION } from '../metadata/metadata-version.js'
import { MetadataPublisher } from '../metadata/publisher.js'
import { expectKnownFeatures } from '../metadata/supported-features.js'
import { type ControllerPlace, type LocalRequests, QuorumControllerChannel } from '../peers/controller-channel.js'
import { Forwarder } from '../peers/forwarder.js'
import { PeerError } from '../peers/peer.js'
import type { RaftDriver } from '../raft/driver.js'
import { findDeletion } from '../repair/set-aside/deleted.js'
import { SetAsideKeeper } from '../repair/set-aside/keeper.js'
import { awaitClose } from '../replication/directories/closing.js'
import type { AnyHandler } from '../request/api-table.js'
import type { AuditLog } from '../request/audit/audit-log.js'
import { RequestAudit } from '../request/audit/request-audit.js'
import type { RequestContext } from '../request/request-context.js'
import { BufferPool } from '../runtime/buffer-pool.js'
import { cushionBytesOf, MemoryBudget } from '../runtime/memory-budget.js'
import { Turn } from '../runtime/turn.js'
import type { Authorizer } from '../security/acl/authorizer.js'
import { createAuthorizer } from '../security/acl/standard-authorizer.js'
import { ClientQuotas } from '../security/quota/client-quotas.js'
import { ConnectionRates } from '../security/quota/connection-rates.js'
import { HandledRequests } from '../server/inner-requests.js'
import { RevokedLogins } from '../server/revoked-logins.js'
import type { Server } from '../server/server.js'
import { BrokerRole } from './broker-role.js'
import { type ControlledShutdownParts, closeWithoutLeaders, waitForOtherBrokers } from './controlled-shutdown.js'
import { ControllerRole } from './controller/controller-role.js'
import { knownController } from './controller/known-controller.js'
import { LocalController, noController } from './controller/local-controller.js'
import { captureSnapshot, openQuorum, upgradeKRaftVersion } from './controller/quorum.js'
import { type NodeDirectories, openDirectories, suggestRemedy } from './directories/directories.js'
import { OpenDirectories } from './directories/open-directories.js'
import { DynamicConfig } from './dynamic-config.js'
import { AddressOverrides } from './network/address-overrides.js'
import { advertisedVersions } from './network/advertised-versions.js'
import type { NodeIdentity } from './network/identity.js'
import { NodeLogins } from './network/node-logins.js'
import { NodePermissions } from './network/node-permissions.js'
import { OwnRequests } from './network/own-requests.js'
import { NodeSecurity } from './network/security.js'
import { buildClosedLimits, buildLimits, listen, type NodeServices, openServer } from './network/serving.js'
import type { NodeParts } from './node-parts.js'
import type { BrokerPorts } from './ports.js'
import { expectNoIgnoredAcls, storedSecurityChecks } from './stored-security.js'
import { expectNoTieredLogs, tieredTopicChecks } from './tiering/tiered-topics.js'

/** The maximum number of waiting requests to the active controller. */
const CONTROLLER_CALLS_MAX = 10_000
/** The timeout of requests to the controller in this process. */
const DIRECT_CALL_MS_MAX = 30_000

/** Creates and connects the parts of a node. */
export class Node {
  readonly clusterId: string
  readonly parts: NodeParts
  readonly #config: BrokerConfig
  readonly #ports: BrokerPorts
  readonly #identity: NodeIdentity
  readonly #audit: AuditLog
  readonly #fail: (error: Error) => void
  readonly #directories: NodeDirectories
  readonly #watches: DirectoryWatches
  readonly #setAside: SetAsideKeeper
  readonly #openDirectories: OpenDirectories
  readonly #publisher: MetadataPublisher
  readonly #authorizer: Authorizer | null
  readonly #dynamic: DynamicConfig
  readonly #quorum: RaftDriver
  readonly #controller: ControllerRole | null
  readonly #broker: BrokerRole | null
  readonly #channels: QuorumControllerChannel[] = []
  readonly #controllerChannel: QuorumControllerChannel
  readonly #forwarder: Forwarder
  readonly #requests: HandledRequests<NodeServices>
  readonly #services: NodeServices
  readonly #server: Server
  readonly #overrides: AddressOverrides
  readonly #security: NodeSecurity
  readonly #permissions: NodePermissions
  readonly #logins: NodeLogins
  readonly #quotas: ClientQuotas
  readonly #rates: ConnectionRates
  readonly #turn = new Turn()
  readonly #pool: BufferPool
  readonly #budget: MemoryBudget
  /** Whether the listeners serve clients. */
  #isOpen = false
  /** Sends this node's own requests to brokers. The first `call` creates it. */
  #ownRequests: OwnRequests | null = null
  #hasLeft = false
  #leaving: Promise<void> | null = null

  /** Opens the log directories and the metadata log, and creates all parts. If opening fails, nothing stays open. */
  constructor(
    config: BrokerConfig,
    ports: BrokerPorts,
    identity: NodeIdentity,
    audit: AuditLog,
    fail: (error: Error) => void,
  ) {
    this.#config = config
    this.#ports = ports
    this.#identity = identity
    this.#audit = audit
    this.#fail = fail
    this.#budget = new MemoryBudget(ports.flightBytesMax)
    this.#pool = new BufferPool(cushionBytesOf(ports.flightBytesMax))

    expectNoTieredLogs(config, ports.disk)
    this.#directories = openDirectories(config, ports, this.#pool, (directory, error) =>
      this.#onDirectoryFailure(directory, error),
    )
    this.clusterId = this.#directories.clusterId

    this.#watches = this.#makeWatches()
    this.#setAside = this.#makeSetAside()
    this.#openDirectories = new OpenDirectories({
      nodeId: config.node.nodeId,
      ports,
      directories: this.#directories.all,
      store: () => this.#broker?.tier?.store,
    })

    this.#publisher = new MetadataPublisher(fail, { waitsToCatchUp: true })
    this.#authorizer = createAuthorizer(config, this.#publisher, ports)
    this.#dynamic = new DynamicConfig(config, ports, () => this.#onOptions())
    this.#security = new NodeSecurity(config, ports)
    this.#permissions = this.#makePermissions()
    this.#logins = this.#makeLogins()
    this.#quotas = new ClientQuotas(config, ports.clock)
    this.#rates = new ConnectionRates({ ...ports, config: this.#options })

    try {
      const quorumPorts = {
        ...ports,
        network: this.#security.toControllers,
        onDenied: () => this.#permissions.onDenied(),
      }
      this.#quorum = openQuorum(config, quorumPorts, this.#directories, () => identity.controllerListeners, fail)
    } catch (error) {
      for (const directory of this.#directories.all) directory.abandon()
      throw error
    }

    const incarnationId = ports.random.uuid()
    this.#controller = this.#makeController(incarnationId)
    this.#requests = this.#makeRequests('controller', this.#controller === null ? [] : controllerHandlers)
    this.#controllerChannel = this.#makeChannel('controller')
    this.#forwarder = this.#makeForwarder()

    this.#broker = this.#makeBroker(incarnationId)
    this.#services = this.#makeServices(incarnationId)
    this.#overrides = new AddressOverrides(ports.network)

    this.parts = this.#makeParts()
    this.#server = this.parts.server
    this.#subscribe()
  }

  readonly #options = (): BrokerConfig => this.#dynamic.current
  readonly #image = (): MetadataImage => this.#publisher.image

  async start(): Promise<void> {
    expectNoIgnoredAcls(this.#config, () => this.#quorum.storedRecords())
    this.#watches.start()
    this.#setAside.start()

    const peerLogins = () => this.#logins.listPeerLogins()
    await this.#security.open({ image: this.#image, stored: () => this.#quorum, peerLogins })
    const tiering = this.#broker?.openTiering()
    if (tiering != null) await tiering
    void this.#openDirectories.search()

    await this.#overrides.update(this.#config)
    this.#server.updateLimits(buildClosedLimits(this.#config, this.#overrides))
    await listen(this.#server, this.#config, this.#identity, this.#security)

    this.#quorum.register(this.#publisher)
    if (this.#controller !== null) this.#quorum.register(this.#controller.driver)
    this.#quorum.register({
      onSnapshot: () => {},
      onCommitted: () => {},
      onLeaderChange: leader => {
        for (const channel of this.#channels) channel.controllerChanged()
        this.#controller?.controllerChanged(leader)
        this.#broker?.controllerChanged()
      },
    })

    this.#quorum.setSnapshotSource(() => captureSnapshot(this.#publisher))
    this.#quorum.start()
    this.#permissions.warnIfUnlisted()
    // Accept connections on the controller listeners now, because the quorum needs them before the broker is ready.
    this.#server.updateLimits({ ...buildLimits(this.#config, this.#overrides), closedTo: 'broker' })

    await this.#broker?.start()
    this.#isOpen = true
    await this.#updateLimits()
  }

  get activeControllerId(): number {
    return this.#quorum.leaderPlace.leaderId
  }

  callController<Q extends Fields, R extends Fields>(api: Api<Q, R>, request: Encodable<Q>): Promise<DecodedFields<R>> {
    return this.#controllerChannel.call(api, request, this.#forwarder.deadline())
  }

  call<Q extends Fields, R extends Fields>(
    nodeId: number,
    api: Api<Q, R>,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    if (this.#hasLeft) return Promise.reject(new PeerError('this broker is stopping'))
    // Send forwardable requests straight to the controller, because an Envelope cannot carry this node's session.
    if (FORWARDABLE_KEYS.has(api.key)) return this.callController(api, request)
    this.#ownRequests ??= new OwnRequests(this.parts, this.#services)
    return this.#ownRequests.call(nodeId, api, request)
  }

  #closeOwnRequests(): void {
    this.#hasLeft = true
    this.#ownRequests?.close()
  }

  catchUp(): Promise<void> {
    return this.#forwarder.catchUp(this.#forwarder.deadline())
  }

  leave(): Promise<void> {
    this.#leaving ??= this.#leave()
    return this.#leaving
  }

  /** Performs the controlled shutdown, then closes the broker listeners, even if the controller keeps running. */
  async #leave(): Promise<void> {
    await this.#broker?.leave()
    this.#closeOwnRequests()
    await this.#server.closeListeners('broker')
  }

  async stop(): Promise<void> {
    const { logger } = this.#ports
    this.#setAside.close()
    await this.leave()
    if (this.#controller !== null) await waitForOtherBrokers(this.#shutdownParts)
    this.#broker?.closeCoordinators()
    this.#controller?.close()
    try {
      const hasLeft = await this.#watches.unlessStalled(this.#directories.metadata, this.#quorum.close())
      if (!hasLeft) this.#quorum.abandon()
    } catch (error) {
      logger.error({ err: error }, 'cannot leave the metadata quorum cleanly')
    }
    for (const channel of this.#channels) channel.close()
    await this.#server.close()
    this.#audit.flush()
    this.#security.close()
    this.#publisher.close()
    await this.#broker?.closeReplicas()
    await this.#closeDirectories()
    this.#watches.close()
  }

  abandon(): void {
    this.#closeOwnRequests()
    this.#setAside.close()
    this.#watches.close()
    this.#quorum.abandon()
    for (const channel of this.#channels) channel.close()
    void this.#server.close()
    this.#audit.flush()
    this.#security.close()
    this.#controller?.close()
    this.#publisher.close()
    this.#broker?.abandon()
    for (const directory of this.#directories.all) directory.abandon()
  }

  /** Closes the directories that hold no partitions. The replica manager closes the data directories. */
  async #closeDirectories(): Promise<void> {
    const { data, all } = this.#directories
    for (const directory of all) {
      if (this.#broker !== null && data.includes(directory)) continue
      const closing = directory.close(-1, log => log.logEndOffset)
      await awaitClose(directory, closing, { watches: this.#watches, logger: this.#ports.logger })
    }
  }

  #onOptions(): void {
    void this.#security.onOptions(this.#options()).then(() => this.#logins.onCredentials())
    // Do not update the limits before the broker is ready, because all clients must wait until then.
    if (this.#isOpen) void this.#updateLimits()
  }

  async #updateLimits(): Promise<void> {
    const limit = (): void => this.#server.updateLimits(buildLimits(this.#options(), this.#overrides))
    // Apply the limits now, and again after the slow lookup of the host names in the overrides.
    limit()
    const { byAddress } = this.#overrides
    try {
      await this.#overrides.update(this.#options())
    } catch (error) {
      this.#ports.logger.error(
        { err: error },
        'max.connections.per.ip.overrides does not apply to hosts that cannot be resolved',
      )
    }
    if (this.#overrides.byAddress !== byAddress) limit()
  }

  /** Handles a failed log directory. The node fails if it loses the metadata log or its last data directory. */
  #onDirectoryFailure(failed: LogDirectory, error: Error): void {
    const { data, metadata } = this.#directories
    const fail = (what: string): void => {
      const text = `${what}: ${error.message}. ${suggestRemedy(error)}, then start this node again.`
      this.#fail(new LogError('KAFKA_STORAGE_ERROR', text, { cause: error }))
    }
    if (failed === metadata) fail('the directory of the metadata log failed')
    else if (data.every(directory => directory.offline !== null)) fail('all log directories failed')
    this.#broker?.onDirectoryFailure(failed, error)
  }

  #makePermissions(): NodePermissions {
    return new NodePermissions({
      config: this.#config,
      connections: () => this.#server.connections(),
      ownLogins: () => this.#security.ownLogins,
      voters: () => this.#quorum.voters.map(({ key }) => key.id),
      image: this.#image,
      clock: this.#ports.clock,
      logger: this.#ports.logger.child({ component: 'security' }),
    })
  }

  #makeLogins(): NodeLogins {
    const { node } = this.#config
    const logger = this.#ports.logger.child({ component: 'security' })
    const revoked = new RevokedLogins({
      connections: () => this.#server.connections(),
      interBrokerListenerName: node.interBrokerListenerName,
      authorizer: this.#authorizer,
      logger,
    })
    const { clock } = this.#ports
    return new NodeLogins({
      node,
      security: this.#security,
      revoked,
      permissions: this.#permissions,
      image: this.#image,
      brokers: this,
      clock,
      logger,
    })
  }

  #makeWatches(): DirectoryWatches {
    const option = 'log.dir.stall.timeout.ms'
    if (this.#config.staticConfig.has(option) && this.#directories.metadata.io.mode === 'inline') {
      this.#ports.logger.warn({}, `config ${option} has no effect: log.dir.io.mode is inline`)
    }
    return new DirectoryWatches({
      directories: this.#directories.all,
      clock: this.#ports.clock,
      logger: this.#ports.logger.child({ component: 'disks' }),
      stallTimeoutMs: this.#config.get(option),
      syncsWrites: () => !this.#ports.isDataTemporary && this.#options().get('log.flush.interval.messages') === 1,
      onStallChange: () => this.#broker?.additions.handOver.checkSoon(),
    })
  }

  #makeSetAside(): SetAsideKeeper {
    return new SetAsideKeeper({
      directories: this.#directories.all,
      clock: this.#ports.clock,
      logger: this.#ports.logger.child({ component: 'disks' }),
      expiryTime: () => this.#broker?.replicas.expiryTime() ?? this.#ports.clock.wallTime(),
      findDeletion: entry => findDeletion(entry, this.#image().topics, this.#broker?.replicas.topics),
      limits: {
        retentionMs: this.#config.get('log.set.aside.retention.ms'),
        retentionBytes: this.#config.get('log.set.aside.retention.bytes'),
      },
    })
  }

  #makeController(incarnationId: string): ControllerRole | null {
    const { nodeId, roles } = this.#config.node
    if (!roles.controller) return null
    const local: LocalRequests = { call: (api, request) => this.call(nodeId, api, request) }
    return new ControllerRole({
      config: this.#config,
      ports: this.#ports,
      identity: this.#identity,
      clusterId: this.clusterId,
      incarnationId,
      quorum: this.#quorum,
      publisher: this.#publisher,
      peerNetworks: [this.#security.toBrokers, this.#security.toControllers],
      balancing: { config: this.#options, broker: roles.broker ? { network: this.#security.toBrokers, local } : null },
    })
  }

  /** Creates the handlers for requests that this node sends to itself, or that arrive in an Envelope. */
  #makeRequests(kind: ListenerKind, handlers: readonly AnyHandler<NodeServices>[]): HandledRequests<NodeServices> {
    const { controllerListenerNames, interBrokerListenerName } = this.#config.node
    return new HandledRequests<NodeServices>({
      handlers,
      kind,
      services: () => this.#services,
      unstableVersions: this.#config.get('unstable.api.versions.enable'),
      listenerName: kind === 'broker' ? interBrokerListenerName : (controllerListenerNames[0] ?? ''),
      logger: this.#ports.logger.child({ component: 'server' }),
    })
  }

  /** Locates the active controller, which is the leader of the quorum. Returns null if none is known. */
  readonly #findController = (): ControllerPlace | null => {
    const { leaderId, address } = this.#quorum.leaderPlace
    if (leaderId === this.#config.node.nodeId) return { kind: 'local' }
    return leaderId === -1 || address === null ? null : { kind: 'remote', nodeId: leaderId, ...address }
  }

  get #shutdownParts(): ControlledShutdownParts {
    return {
      nodeId: this.#config.node.nodeId,
      clock: this.#ports.clock,
      image: this.#image,
      hasController: () => this.#findController() !== null,
      isQuorumGone: () => this.#quorum.isMajorityGone,
    }
  }

  /** Opens a separate connection to the active controller, so that slow requests do not delay others. */
  #makeChannel(purpose: string): QuorumControllerChannel {
    const { clock, logger } = this.#ports
    const channel = new QuorumControllerChannel({
      find: this.#findController,
      local: new LocalController(this.#controller?.driver ?? noController, this.#requests, DIRECT_CALL_MS_MAX),
      network: this.#security.toControllers,
      clock,
      logger,
      isLeaving: () => this.#leaving !== null,
      clientId: `${purpose}-${this.#config.node.nodeId}`,
      // TCP repeats a lost SYN at growing intervals, so a long attempt can outlast both a short fault and the session.
      // The quorum's own connections, without which no controller is known, have the same limit.
      connectTimeoutMs: Math.min(
        this.#config.get('socket.connection.setup.timeout.ms'),
        this.#config.get('controller.quorum.request.timeout.ms'),
      ),
      requestTimeoutMs: this.#config.get('request.timeout.ms'),
      callsMax: CONTROLLER_CALLS_MAX,
    })
    this.#channels.push(channel)
    return channel
  }

  #makeForwarder(): Forwarder {
    const { clock, logger } = this.#ports
    return new Forwarder({
      channel: this.#makeChannel('forwarding'),
      isLocal: () => this.#findController()?.kind === 'local',
      waitFor: offset => this.#publisher.beginWait(offset),
      clock,
      logger,
      requestTimeoutMs: this.#config.get('request.timeout.ms'),
    })
  }

  #makeBroker(incarnationId: string): BrokerRole | null {
    if (!this.#config.node.roles.broker) return null
    return new BrokerRole({
      config: this.#config,
      ports: { ...this.#ports, network: this.#security.toBrokers },
      identity: this.#identity,
      directories: this.#directories,
      watches: this.#watches,
      clusterId: this.clusterId,
      incarnationId,
      publisher: this.#publisher,
      quorum: this.#quorum,
      dynamic: this.#dynamic,
      turn: this.#turn,
      pool: this.#pool,
      budget: this.#budget,
      lifecycleChannel: this.#makeChannel('lifecycle'),
      replicationChannel: this.#makeChannel('replication'),
      controllerChannel: this.#controllerChannel,
      forwarder: this.#forwarder,
      authorizer: this.#authorizer,
      ownRequests: this.#makeRequests('broker', [writeTxnMarkers]),
      brokers: this,
      ownProduce: { call: (api, request) => this.call(this.#config.node.nodeId, api, request) },
      leaving: this.#shutdownParts,
      dismissClients: round => {
        const { dismissal } = this.parts.dispatcher
        if (round === null) dismissal.end()
        else dismissal.dismiss(this.#server.connections(), round)
      },
      fail: this.#fail,
    })
  }

  #subscribe(): void {
    const features: MetadataSubscriber = {
      name: 'features',
      onMetadata: (delta, image) => {
        const { metadataVersion, levels } = image.features
        if (delta.features.size > 0) expectKnownFeatures([[METADATA_VERSION, metadataVersion], ...levels])
      },
    }
    const subscribers = [
      features,
      ...tieredTopicChecks(this.#config, this.#ports.logger),
      this.#dynamic,
      storedSecurityChecks({
        config: this.#options,
        logger: this.#ports.logger,
        stopServing: () => void this.#server.close(),
      }),
      this.#logins,
      this.#quotas,
      this.#rates,
      closeWithoutLeaders(this.#server, () => this.#leaving !== null),
      ...(this.#broker?.subscribers ?? []),
      ...(this.#controller?.subscribers(this.#controllerChannel) ?? []),
    ]
    for (const subscriber of subscribers) this.#publisher.subscribe(subscriber)
  }

  #makeServices(incarnationId: string): NodeServices {
    const { nodeId } = this.#config.node
    const controller = this.#controller?.driver ?? noController
    const deadBrokers = this.#controller?.deadBrokers ?? null
    const unstableVersions = this.#config.get('unstable.api.versions.enable')
    const offersTelemetry = () => this.#broker?.telemetry.isAdvertised === true

    const ofAll = {
      checkOptions: this.#security.checkChange.bind(this.#security),
      nodeLogins: this.#logins,
      nodePermissions: this.#permissions,
      brokerId: nodeId,
      clusterId: this.clusterId,
      metadata: this.#publisher,
      config: this.#options,
      controller,
      knownController: (onClose: RequestContext['onClose']) =>
        knownController(this.#ports.clock, () => this.activeControllerId, onClose),
      loggers: this.#ports.loggers,
      isDataTemporary: this.#ports.isDataTemporary,
      quorum: this.#quorum,
      openDirectories: this.#openDirectories,
      advertised: advertisedVersions(this.#image, this.#quorum, unstableVersions, this.clusterId, offersTelemetry),
      upgradeKRaftVersion: upgradeKRaftVersion(this.#quorum),
      quotas: this.#quotas,
      clock: this.#ports.clock,
      resolver: this.#ports.network,
      forwarder: this.#forwarder,
      authorizer: this.#authorizer,
      audit: this.#makeRequestAudit(),
      innerRequests: this.#requests,
      ...(deadBrokers === null ? {} : { heartbeatWatch: deadBrokers }),
    }

    // The cast is safe: a controller-only node serves no API that needs the broker's services.
    if (this.#broker === null) return ofAll as unknown as NodeServices
    const apis = () => this.parts.dispatcher.counters('broker')
    const { producerRefusedAt } = this.#directories
    return {
      ...ofAll,
      ...this.#broker.services,
      traffic: {
        incarnationId,
        topics: this.#broker.replicas.topics,
        apis,
        clock: this.#ports.clock,
        producerRefusedAt,
      },
    }
  }

  #makeRequestAudit(): RequestAudit {
    const { clock, logger } = this.#ports
    const authorizer = this.#authorizer
    return new RequestAudit({ log: this.#audit, image: this.#image, config: this.#options, authorizer, clock, logger })
  }

  #makeParts(): NodeParts {
    return {
      ...this.#makeServer(),
      image: this.#image,
      config: this.#options,
      toBrokers: this.#security.toBrokers,
      security: this.#security,
      authorizer: this.#authorizer,
      audit: this.#audit,
      ports: this.#ports,
      publisher: this.#publisher,
      directories: this.#directories,
      watches: this.#watches,
      quorum: this.#quorum,
      setAside: this.#setAside,
      broker: this.#broker,
      controller: this.#controller,
      budget: this.#budget,
      pool: this.#pool,
      turn: this.#turn,
    }
  }

  #makeServer(): Pick<NodeParts, 'server' | 'dispatcher'> {
    return openServer({
      ports: this.#ports,
      turn: this.#turn,
      pool: this.#pool,
      budget: this.#budget,
      config: this.#config,
      overrides: this.#overrides,
      quotas: this.#quotas,
      rates: this.#rates,
      writeGathered: () => this.#broker?.replicas.appends.write(),
      noteRefusal: (...refusal) => this.#broker?.replicas.firstSequences.noteRefusal(...refusal),
      isMetadataOutdated: () => this.#broker?.additions.handOver.isMetadataOutdated === true,
      services: this.#services,
    })
  }
}
