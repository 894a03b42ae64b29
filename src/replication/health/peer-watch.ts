import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { INTERNAL_TOPICS } from '../../controller/internal-topics.js'
import type { MetadataDelta, MetadataSubscriber } from '../../metadata/delta.js'
import { allowsDemotion, Mobility, sickTimeoutOf } from '../../metadata/demotion.js'
import type { MetadataImage } from '../../metadata/image.js'
import type { HealthReport } from '../../metadata/registration/health-tag.js'
import type { BrokerClients } from '../../peers/broker-clients.js'
import { isConnectionRefused } from '../../peers/versioned-peer.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import { Ticker } from '../../runtime/ticker.js'
import type { ReplicaManager } from '../replica-manager.js'
import { CommitWaits } from './commit-waits.js'
import type { DirectoryWatches } from './directory-watches.js'
import { type HealthEffect, PeerHealth, type PeerSample, type Standing, type Traffic } from './peer-health.js'
import { PROBE_ANSWER_TAG, PROBE_TAG, type Probe, type ProbeAnswer } from './probe-tag.js'

export interface DismissalRound {
  /** Whether other brokers have certainly taken over. */
  readonly isDeposed: boolean
  /** The partitions with at least this Mobility are affected. */
  readonly mobility: number
  /** The internal topics in which this broker leads such a partition. Only their coordinators can move. */
  readonly coordinatorTopics: readonly string[]
}

export interface PeerWatchParts {
  readonly clock: Clock
  readonly logger: Logger
  readonly config: () => BrokerConfig
  readonly replicas: ReplicaManager
  readonly watches: Pick<DirectoryWatches, 'of'>
  /** Connections that carry only probes. */
  readonly probes: BrokerClients
  /** Whether transactions wait for a broker. */
  readonly isAwaited: (brokerId: number) => boolean
  readonly sendHeartbeat: () => void
  /** Makes producers and consumers look for other brokers. Null ends that. */
  readonly dismissClients: (round: DismissalRound | null) => void
}

/** More than a jumbo frame. */
const PADDING_BYTES = 10_000
/** A disk that has made no progress for this long is probably about to count as stalled. */
const HANGING_MS = { from: 1400, to: 2250 }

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

  /** Whether a demotion may have given a partition another leader, without this broker's metadata showing it. */
  mayBeReplaced(topic: string, index: number): boolean {
    const partition = this.#parts.replicas.topics.byName(topic)?.hosted[index]
    if (this.#health === null || partition === undefined || partition.mobility === Mobility.NEVER) return false
    return this.#health.isCutOff || partition.isLeadershipInDoubt
  }

  /**
   * If this broker refuses the clients of one of its coordinators, returns the broker that the controller elects in its
   * place. If that is wrong, the client gets NOT_COORDINATOR there, as it would here.
   */
  successorOf(topic: string, index: number, needsFollowers: boolean): number | undefined {
    const { topics, nodeId } = this.#parts.replicas
    const partition = topics.byName(topic)?.hosted[index]
    if (partition?.isLeader !== true || !this.#health?.refusesWrite(partition.mobility, needsFollowers))
      return undefined
    return partition.replicas.find(id => id !== nodeId && partition.isr.includes(id))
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
    const { image, demotedId } = this.#parts.replicas
    const isFenced = image?.cluster.broker(brokerId)?.fenced === true
    return { deposedAtOffset: isFenced || demotedId === brokerId ? image!.offset : -1, isFenced }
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
    replicas.peerHealth = this.#health
    replicas.commitWaits = isRunning ? this.#waits : null
    replicas.fetchHandler.onFollowerServed = isRunning ? this.#onFollowerServed : null
    if (isRunning) this.#ticker.start()
    else this.#ticker.stop()
  }

  readonly #onFollowerServed = (followerId: number, bytes: number): void => {
    this.#fetchedIds.add(followerId)
    if (bytes > 0) this.#waits.onSent(followerId, bytes)
  }

  /**
   * Whether HandOver deals with this broker's lagging replicas. We wait long for that only if it would spare other
   * directories, or if the user has chosen its timeout.
   */
  get #isHandingOver(): boolean {
    const { replicas, watches, config } = this.#parts
    const isAwaited = replicas.directories.length > 1 || config().effective.has('log.dir.stall.timeout.ms')
    const isHanging = (ms: Millis): boolean => ms >= HANGING_MS.from && (isAwaited || ms < HANGING_MS.to)
    const hasStall = replicas.directories
      .map(directory => watches.of(directory))
      .some(({ state, withoutProgressMs }) => state === 'stalled' || isHanging(withoutProgressMs))
    return hasStall || replicas.repairs.damaged().length > 0
  }

  #tick(pauseMs: Millis): void {
    const { replicas, watches, sendHeartbeat } = this.#parts
    let diskMs = 0
    for (const directory of replicas.directories) {
      const { state, waitMs } = watches.of(directory)
      if (state === 'slow') diskMs = Math.max(diskMs, waitMs)
    }

    const health = this.#health!
    // The followers of a deposed leader are right not to copy its records.
    if (health.standing === 'deposed') this.#waits.clear()
    const { demotedId } = replicas
    const [peers, timeoutMs] = [this.#samplePeers(), this.#timeoutMs]
    const lagMs = this.#waits.tick(replicas.now(), timeoutMs)
    for (const effect of health.step({ type: 'tick', peers, lagMs, diskMs, pauseMs, demotedId, timeoutMs })) {
      if (effect.type === 'probe') void this.#probe(health, effect)
      else if (effect.type === 'report') sendHeartbeat()
      else if (effect.type === 'dismissClients') this.#dismissClients(health.standing, effect.mobility)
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
      const { deposedAtOffset = -1, isFenced = false } = PROBE_ANSWER_TAG.read(response) ?? {}
      const isNews = deposedAtOffset > replicas.image!.offset && replicas.demotedId !== replicas.nodeId
      const news = isFenced ? 'fenced' : 'demoted'
      health.step({ type: 'probed', id, outcome: isNews ? news : 'answered' })
    } catch (error) {
      health.step({ type: 'probed', id, outcome: isConnectionRefused(error) ? 'refused' : 'failed' })
    }
  }

  #dismissClients(standing: Standing, mobility: number): void {
    const { replicas, dismissClients } = this.#parts
    const coordinatorTopics = INTERNAL_TOPICS.filter(name =>
      replicas.topics
        .byName(name)
        ?.hosted.some(partition => partition?.isLeader === true && partition.mobility >= mobility),
    )
    dismissClients({ isDeposed: standing === 'deposed', mobility, coordinatorTopics })
  }

  #enter(standing: Standing): void {
    this.#parts.logger[standing === 'connected' ? 'info' : 'warn']({}, STANDING_TEXTS[standing])
    if (standing === 'connected') this.#parts.dismissClients(null)
  }
}
