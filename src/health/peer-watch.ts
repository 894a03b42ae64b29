import type { BrokerHeartbeatResponse } from '#protocol/messages/broker-heartbeat.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { HAND_OVER_TAG, type HealthReport } from '#protocol/ottla/broker-health-tag.js'
import { PROBE_ANSWER_TAG, PROBE_TAG, type Probe, type ProbeAnswer } from '#protocol/ottla/probe-tag.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { INTERNAL_TOPICS, TRANSACTION_TOPIC } from '../controller/internal-topics.js'
import type { MetadataDelta, MetadataSubscriber } from '../metadata/delta.js'
import { allowsDemotion, sickTimeoutOf } from '../metadata/demotion.js'
import type { MetadataImage } from '../metadata/image.js'
import type { ConnectedBrokers } from '../peers/broker-clients.js'
import { isConnectionRefused } from '../peers/versioned-peer.js'
import type { Partition } from '../replication/partition/partition.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import type { Clock, Logger, Millis } from '../runtime/ports.js'
import { Ticker } from '../runtime/ticker.js'
import { CommitWaits } from './commit-waits.js'
import type { DirectoryWatches } from './directory-watches.js'
import type { DamagedReplicas, HandOver } from './hand-over.js'
import { type HealthEffect, PeerHealth, type PeerSample, type Standing, type Traffic } from './peer-health.js'

export interface DismissalRound {
  /** Whether other brokers have certainly taken over. Otherwise producers with acks=0 stay, to keep their records. */
  readonly isDeposed: boolean
  /** The internal topics in which this broker leads a partition that can move, and its coordinator with it. */
  readonly coordinatorTopics: readonly string[]
}

export interface PeerWatchParts {
  readonly clock: Clock
  readonly logger: Logger
  readonly config: () => BrokerConfig
  readonly replicas: ReplicaManager
  readonly handOver: Pick<HandOver, 'setAsked'>
  readonly repairs: DamagedReplicas
  readonly watches: Pick<DirectoryWatches, 'of' | 'isAnyStalled'>
  /** Connections that carry only probes. */
  readonly probes: Pick<ConnectedBrokers, 'call' | 'reset' | 'close'>
  /** Whether transactions wait for a broker. */
  readonly isAwaited: (brokerId: number) => boolean
  readonly sendHeartbeat: () => void
  /** Makes producers and consumers look for other brokers. Null ends that. */
  readonly dismissClients: (round: DismissalRound | null) => void
}

/** More than a jumbo frame. */
const PADDING_BYTES = 10_000

const STANDING_TEXTS: Readonly<Record<Standing, string>> = {
  connected: 'this broker no longer sends its clients away',
  isolated: 'this broker reaches no other broker: making its clients reconnect, so that they find any new leaders',
  deposed: 'this broker has lost its partitions, and gets no metadata from the controller: sending its clients away',
}

/** Drives PeerHealth: samples replication and disks at each tick, and sends the probes. */
export class PeerWatch implements MetadataSubscriber {
  readonly name = 'health of peers'
  readonly #parts: PeerWatchParts
  readonly #ticker: Ticker
  readonly #waits: CommitWaits
  /** Null while no broker can be demoted. */
  #health: PeerHealth | null = null
  #timeoutMs: Millis = Infinity
  #peerIds: readonly number[] = []
  /** The in-sync followers of this broker's partitions. Null if the metadata has changed since they were listed. */
  #followerIds: ReadonlySet<number> | null = null
  /** The followers that have fetched since the last tick. */
  readonly #fetchedIds = new Set<number>()
  #isClosed = false

  constructor(parts: PeerWatchParts) {
    this.#parts = parts
    this.#ticker = new Ticker(parts.clock, lateMs => this.#tick(lateMs))
    this.#waits = new CommitWaits(parts.replicas.nodeId)
  }

  onMetadata({ topics, brokers, controllers, configs }: MetadataDelta, image: MetadataImage): void {
    const { replicas, config } = this.#parts
    if (topics.size > 0) this.#followerIds = null
    if (brokers.size + controllers.size + configs.length === 0 || this.#isClosed) return

    const unfenced = [...image.cluster.brokers.values()].filter(({ fenced }) => !fenced).map(({ id }) => id)
    this.#peerIds = unfenced.filter(id => id !== replicas.nodeId)
    this.#timeoutMs = allowsDemotion(image) ? sickTimeoutOf(config()) : Infinity
    const isInCluster = image.cluster.brokers.size > 1 && unfenced.includes(replicas.nodeId)
    this.#setRunning(isInCluster && this.#timeoutMs !== Infinity)
  }

  /** Whether this broker reaches no other, and does not know yet whether that is its own fault. */
  get isUndecided(): boolean {
    return this.#health?.isUndecided === true
  }

  isWell(brokerId: number): boolean {
    return this.#health?.isWell(brokerId) ?? true
  }

  refusesWrite(needsFollowers: boolean): boolean {
    return this.#health?.refusesWrite(needsFollowers) === true
  }

  onAppended(partition: Partition): void {
    if (this.#health !== null) this.#waits.watch(partition)
  }

  onFollowerServed(followerId: number, bytes: number): void {
    if (this.#health === null) return
    this.#fetchedIds.add(followerId)
    this.#waits.onSent(followerId, bytes)
  }

  /** Whether the controller may have given a partition another leader, without this broker's metadata showing it. */
  mayBeReplaced(topic: string, index: number): boolean {
    const partition = this.#parts.replicas.topics.byName(topic)?.hosted[index]
    if (this.#health === null || !partition?.canMove) return false
    return this.#health.isCutOff || partition.isLeadershipInDoubt
  }

  /**
   * If this broker refuses the clients of one of its coordinators, returns the broker that the controller elects in its
   * place. A wrong guess only costs a NOT_COORDINATOR, whereas clients repeat an unanswered lookup on the same broker,
   * or stop. An isolated broker still names itself for groups, whose offsets it can serve.
   */
  successorOf(topic: string, index: number): number | undefined {
    const { topics, nodeId } = this.#parts.replicas
    const partition = topics.byName(topic)?.hosted[index]
    const isRefused = partition?.isLeader && partition.canMove && this.refusesWrite(topic === TRANSACTION_TOPIC)
    if (!isRefused) return undefined
    return partition.replicas.find(id => id !== nodeId && partition.isr.includes(id))
  }

  onHeartbeat(response: BrokerHeartbeatResponse): void {
    this.#health?.step({ type: 'renewed' })
    this.#parts.handOver.setAsked(HAND_OVER_TAG.read(response) === true)
  }

  /** Returns the report for the next heartbeat, or null if this broker watches nobody. */
  report(): HealthReport | null {
    if (this.#health === null) return null
    const { report } = this.#health
    return {
      ...report,
      // A heartbeat may be sent after a pause, before the overdue tick has noticed it.
      pauseMs: Math.min(Math.max(report.pauseMs, Math.round(this.#ticker.lateMs)), 2 ** 31 - 1),
      timeoutMs: Math.min(this.#timeoutMs, 2 ** 31 - 1),
      minInsyncReplicas: this.#parts.config().get('min.insync.replicas'),
      isHandingOver: this.#isHandingOver,
    }
  }

  answer({ brokerId, alerts }: Probe): ProbeAnswer {
    if (alerts) this.#health?.step({ type: 'alerted' })
    const { image } = this.#parts.replicas
    const isFenced = image?.cluster.broker(brokerId)?.fenced === true
    return { deposedAtOffset: isFenced ? image!.offset : -1, isFenced, isStalled: this.#parts.watches.isAnyStalled }
  }

  close(): void {
    this.#isClosed = true
    this.#setRunning(false)
    this.#parts.probes.close()
  }

  #setRunning(isRunning: boolean): void {
    const { replicas } = this.#parts
    if (isRunning === (this.#health !== null)) return
    if (this.#health !== null && this.#health.standing !== 'connected') this.#enter('connected')
    this.#health = isRunning ? new PeerHealth(replicas.nodeId) : null
    this.#waits.clear()
    if (isRunning) this.#ticker.start()
    else this.#ticker.stop()
  }

  /**
   * Whether HandOver deals with this broker's lagging replicas. A stall that is only about to be noticed counts if
   * waiting for that would spare other directories, or if the user has changed its timeout.
   */
  get #isHandingOver(): boolean {
    const { replicas, watches, config, repairs } = this.#parts
    const isAwaited = replicas.directories.length > 1 || config().isChanged('log.dir.stall.timeout.ms')
    const hasStall = replicas.directories
      .map(directory => watches.of(directory))
      .some(
        ({ state, withoutProgressMs }) =>
          state === 'stalled' || (isAwaited && withoutProgressMs >= this.#timeoutMs / 2),
      )
    return hasStall || repairs.damaged().length > 0
  }

  #tick(pauseMs: Millis): void {
    const { replicas, watches, sendHeartbeat, config, probes } = this.#parts
    let diskMs = 0
    for (const directory of replicas.directories) {
      const watch = watches.of(directory)
      diskMs = Math.max(diskMs, watch.sampleDiskMs())
      // A demoted broker may have nothing to sync, and fast reads say nothing about its syncs. The other brokers probe
      // too, because the controller readmits a slow broker if they are slow as well.
      if (replicas.demotedId !== -1) watch.probeSync()
    }

    const health = this.#health!
    // The followers of a deposed leader are right not to copy its records.
    if (health.standing === 'deposed') this.#waits.clear()
    const [{ demotedId }, isStalled] = [replicas, watches.isAnyStalled]
    const [peers, timeoutMs] = [this.#samplePeers(), this.#timeoutMs]
    const lagMs = this.#waits.tick(replicas.now(), timeoutMs)
    const sessionMs = config().get('broker.session.timeout.ms')
    const tick = { peers, lagMs, diskMs, isStalled, pauseMs, demotedId, timeoutMs, sessionMs }
    for (const effect of health.step({ type: 'tick', ...tick })) {
      if (effect.type === 'probe') void this.#probe(health, effect)
      else if (effect.type === 'reconnect') probes.reset(effect.id)
      else if (effect.type === 'report') sendHeartbeat()
      else if (effect.type === 'dismissClients') this.#dismissClients(health.standing)
      else this.#enter(effect.standing)
    }
  }

  #samplePeers(): PeerSample[] {
    const { replicas } = this.#parts
    const followerIds = (this.#followerIds ??= new Set(
      [...replicas.onlinePartitions()].flatMap(({ isLeader, isr }) => (isLeader ? isr : [])),
    ))
    const samples = this.#peerIds.map(id => {
      let responses: Traffic = 'unused'
      let isLeftOpen = false
      for (const fetcher of replicas.cluster!.fetchers.fetchers()) {
        if (fetcher.leaderId !== id) continue
        if (fetcher.takeHasRead()) responses = 'flowing'
        else if (responses === 'unused') responses = 'missing'
        isLeftOpen ||= fetcher.isLeftOpen
      }
      const fetches: Traffic = this.#fetchedIds.has(id) ? 'flowing' : followerIds.has(id) ? 'missing' : 'unused'
      return { id, responses, fetches, isLeftOpen, isAwaited: this.#parts.isAwaited(id) }
    })
    this.#fetchedIds.clear()
    return samples
  }

  async #probe(health: PeerHealth, { id, alerts, isPadded }: Extract<HealthEffect, { type: 'probe' }>): Promise<void> {
    const { replicas, probes } = this.#parts
    const probe = { brokerId: replicas.nodeId, alerts, padding: Buffer.alloc(isPadded ? PADDING_BYTES : 0) }
    try {
      const response = await probes.call(id, DescribeLogDirs, 2, { topics: [], ...PROBE_TAG.write(probe) })
      const { deposedAtOffset = -1, isStalled = false } = PROBE_ANSWER_TAG.read(response) ?? {}
      const isNews = deposedAtOffset > replicas.image!.offset
      health.step({ type: 'probed', id, outcome: isNews ? 'deposed' : isStalled ? 'stalled' : 'answered' })
    } catch (error) {
      health.step({ type: 'probed', id, outcome: isConnectionRefused(error) ? 'refused' : 'failed' })
    }
  }

  #dismissClients(standing: Standing): void {
    const { replicas, dismissClients } = this.#parts
    const coordinatorTopics = INTERNAL_TOPICS.filter(name =>
      replicas.topics.byName(name)?.hosted.some(partition => partition?.isLeader === true && partition.canMove),
    )
    dismissClients({ isDeposed: standing === 'deposed', coordinatorTopics })
  }

  #enter(standing: Standing): void {
    this.#parts.logger[standing === 'connected' ? 'info' : 'warn']({}, STANDING_TEXTS[standing])
    if (standing === 'connected') this.#parts.dismissClients(null)
  }
}
