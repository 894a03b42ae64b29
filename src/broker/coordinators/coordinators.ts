import { compressionTypeOf } from '#protocol/records/compression/compression.js'
import { entryOf } from '../../base/lists.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { OFFSETS_TOPIC, SHARE_TOPIC, type TopicMaker, TRANSACTION_TOPIC } from '../../controller/internal-topics.js'
import { ClusterView } from '../../coordinator/group/cluster-view.js'
import type { GroupConfig } from '../../coordinator/group/group-config.js'
import { GroupCoordinator } from '../../coordinator/group/group-coordinator.js'
import type { ShardLog } from '../../coordinator/shard-log.js'
import type { StateBudget } from '../../coordinator/state-budget.js'
import type { CoordinatorLocator } from '../../handlers/find-coordinator.js'
import type { TopicLookup } from '../../handlers/support/committed-partitions.js'
import type { PeerWatch } from '../../health/peer-watch.js'
import type { MetadataDelta, MetadataSubscriber } from '../../metadata/delta.js'
import type { MetadataImage } from '../../metadata/image.js'
import type { Partition } from '../../replication/partition/partition.js'
import { type ConfigSources, liveConfig } from '../live-config.js'
import type { BrokerPorts } from '../ports.js'
import { createShardLog } from './partition-shard-log.js'

/** The maximum number of waiting requests of one coordinator partition. */
const TICKETS_MAX = 100_000
/** The coordinator topics, indexed by FindCoordinator key type. */
const TOPICS_BY_KEY_TYPE = [OFFSETS_TOPIC, TRANSACTION_TOPIC, SHARE_TOPIC]
const MINUTE_MS = 60_000

export type Groups = GroupCoordinator

export function openGroups(
  config: () => BrokerConfig,
  image: () => MetadataImage,
  budget: StateBudget,
  { clock, random, logger }: BrokerPorts,
  reachesNobody: () => boolean,
): Groups {
  const start = config()
  return new GroupCoordinator({
    config: liveConfig(config, GROUP_OPTIONS),
    cluster: new ClusterView(config, image),
    partitionCount: () =>
      image().topics.byName(OFFSETS_TOPIC)?.partitions.length ?? config().get('offsets.topic.num.partitions'),
    commitTimeoutMs: start.get('offsets.commit.timeout.ms'),
    // After a timeout, kafkajs would miss the NOT_COORDINATOR with which a cut-off broker sends it away, and crash.
    postponesTimeouts: reachesNobody,
    loadBytesMax: start.get('offsets.load.buffer.size'),
    compression: compressionTypeOf(start.get('offsets.topic.compression.codec')),
    budget,
    ticketsMax: TICKETS_MAX,
    clock,
    random,
    logger: logger.child({ component: 'groups' }),
  })
}

/** The options that the group coordinator uses. */
const GROUP_OPTIONS: ConfigSources<GroupConfig> = {
  sessionTimeoutMsMin: 'group.min.session.timeout.ms',
  sessionTimeoutMsMax: 'group.max.session.timeout.ms',
  initialRebalanceDelayMs: 'group.initial.rebalance.delay.ms',
  disconnectTimeoutMs: 'group.disconnect.timeout.ms',
  isFastRebalanceEnabled: 'group.fast.rebalance.enable',
  membersMax: 'group.max.size',
  offsetMetadataBytesMax: 'offset.metadata.max.bytes',
  offsetsRetentionMs: config => config.get('offsets.retention.minutes') * MINUTE_MS,
  offsetsRetentionCheckIntervalMs: 'offsets.retention.check.interval.ms',
}

/** A coordinator with one shard per partition of its internal topic. */
export interface LedCoordinator {
  lead(partition: number, log: ShardLog): void
  resign(partition: number): void
}

/** Notifies the coordinators of leadership changes, and notifies the group coordinator of deleted topics. */
export class CoordinatorLeadership implements MetadataSubscriber {
  readonly name = 'coordinators'
  readonly #coordinators: ReadonlyMap<string, LedCoordinator>
  readonly #groups: Groups
  readonly #wallTime: () => number
  /**
   * The logs of the partitions that this broker leads. If only the leader epoch changes, the log object is reused, so
   * that the coordinator does not reload the partition.
   */
  readonly #led = new Map<Partition, ShardLog>()

  constructor(groups: Groups, transactions: LedCoordinator, wallTime: () => number) {
    this.#coordinators = new Map([
      [OFFSETS_TOPIC, groups],
      [TRANSACTION_TOPIC, transactions],
    ])
    this.#groups = groups
    this.#wallTime = wallTime
  }

  onLeadership(partition: Partition, isLeader: boolean): void {
    const coordinator = this.#coordinators.get(partition.topic.name)
    if (coordinator === undefined) return
    if (!isLeader) {
      this.#led.delete(partition)
      coordinator.resign(partition.index)
      return
    }
    const log = entryOf(this.#led, partition, () => createShardLog(partition, this.#wallTime))
    coordinator.lead(partition.index, log)
  }

  onMetadata(delta: MetadataDelta): void {
    this.#groups.cluster.topics.onMetadata(delta)
    const deleted = [...delta.topics.values()].filter(({ after }) => after === null)
    if (deleted.length > 0) this.#groups.topicsDeleted(deleted.map(({ name, id }) => ({ name, topicId: id })))
  }
}

/** Finds the leaders of coordinator partitions for FindCoordinator. */
export function coordinatorLocator(
  image: () => MetadataImage,
  topicMaker: TopicMaker,
  peers: Pick<PeerWatch, 'successorOf'>,
): CoordinatorLocator {
  return {
    topicOf: keyType => TOPICS_BY_KEY_TYPE[keyType] ?? null,
    ensureInternalTopic: name => topicMaker.ensureInternalTopic(name),
    partitionCountOf: topic => image().topics.byName(topic)?.partitions.length ?? 0,
    leaderOf: (topic, partition, listenerName) => {
      const leader = peers.successorOf(topic, partition) ?? image().topics.partition(topic, partition)?.leader ?? -1
      const broker = image().cluster.broker(leader)
      const endpoint = broker?.fenced === false ? broker.endpoints.find(({ name }) => name === listenerName) : undefined
      return endpoint === undefined ? null : { nodeId: leader, host: endpoint.host, port: endpoint.port }
    },
  }
}

/** Finds topics by name or id for the handlers of group APIs. */
export function topicLookup(image: () => MetadataImage): TopicLookup {
  return {
    topicIdOf: name => image().topics.byName(name)?.id,
    topicNameOf: topicId => image().topics.byId(topicId)?.name,
    hasPartition: (name, partition) => image().topics.partition(name, partition) !== undefined,
  }
}
