import { ApiError, ErrorCode } from '#protocol/errors.js'
import { compressionTypeOf } from '#protocol/records/compression.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { LogError } from '#storage/log-error.js'
import type { ReadResult } from '#storage/log-types.js'
import { readRecordsOf } from '#storage/unblocked-read.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { GROUP_TOPIC, SHARE_TOPIC, type TopicMaker, TRANSACTION_TOPIC } from '../controller/internal-topics.js'
import { ClusterView } from '../coordinator/group/cluster-view.js'
import type { GroupConfig } from '../coordinator/group/group-config.js'
import {
  createGroupCoordinator,
  type GroupCoordinator,
  type GroupCoordinatorControl,
} from '../coordinator/group/group-coordinator.js'
import type { ShardLog } from '../coordinator/shard-log.js'
import type { StateBudget } from '../coordinator/state-budget.js'
import type { CoordinatorLocator } from '../handlers/find-coordinator.js'
import type { MetadataDelta, MetadataSubscriber } from '../metadata/delta.js'
import type { MetadataImage } from '../metadata/image.js'
import type { Partition } from '../replication/partition.js'
import { errorCodeOf } from '../replication/replication-error.js'
import type { BrokerPorts } from './ports.js'

/** The maximum number of waiting requests of one coordinator partition. */
const TICKETS_MAX = 100_000
/** The internal topics by the key types of FindCoordinator. */
const TOPICS_BY_KEY_TYPE = [GROUP_TOPIC, TRANSACTION_TOPIC, SHARE_TOPIC]
const MINUTE_MS = 60_000

export type Groups = GroupCoordinator & GroupCoordinatorControl

/** Creates the group coordinator. */
export function openGroups(
  config: () => BrokerConfig,
  image: () => MetadataImage,
  budget: StateBudget,
  { clock, random, logger }: BrokerPorts,
): Groups {
  const start = config()
  return createGroupCoordinator({
    config: new LiveGroupConfig(config),
    cluster: new ClusterView(config, image),
    partitionCount: () =>
      image().topics.byName(GROUP_TOPIC)?.partitions.length ?? config().get('offsets.topic.num.partitions'),
    commitTimeoutMs: start.get('offsets.commit.timeout.ms'),
    loadBytesMax: start.get('offsets.load.buffer.size'),
    compression: compressionTypeOf(start.get('offsets.topic.compression.codec')),
    budget,
    ticketsMax: TICKETS_MAX,
    clock,
    random,
    logger: logger.child({ component: 'groups' }),
  })
}

/** The current values of the options that the group coordinator uses. */
class LiveGroupConfig implements GroupConfig {
  readonly #config: () => BrokerConfig

  constructor(config: () => BrokerConfig) {
    this.#config = config
  }

  get sessionTimeoutMsMin() {
    return this.#config().get('group.min.session.timeout.ms')
  }

  get sessionTimeoutMsMax() {
    return this.#config().get('group.max.session.timeout.ms')
  }

  get initialRebalanceDelayMs() {
    return this.#config().get('group.initial.rebalance.delay.ms')
  }

  get disconnectTimeoutMs() {
    return this.#config().get('group.disconnect.timeout.ms')
  }

  get isFastRebalanceEnabled() {
    return this.#config().get('group.fast.rebalance.enable')
  }

  get membersMax() {
    return this.#config().get('group.max.size')
  }

  get offsetMetadataBytesMax() {
    return this.#config().get('offset.metadata.max.bytes')
  }

  get offsetsRetentionMs() {
    return this.#config().get('offsets.retention.minutes') * MINUTE_MS
  }

  get offsetsRetentionCheckIntervalMs() {
    return this.#config().get('offsets.retention.check.interval.ms')
  }
}

/**
 * What a shard may append while the queue of its directory is full. Producers fill that queue on every slow disk, and
 * that alone must not make heartbeats and commits fail.
 */
const OVERDRAFT_BYTES_MAX = 256 * 1024

/** The log of a partition, as the coordinator shard that is stored in it uses it. */
export function shardLogOf(partition: Partition, wallTime: () => number): ShardLog {
  let overdraftBytes = 0
  const isBehind = (): boolean => partition.log.io.isFull && !partition.log.isWritten
  return {
    get directory() {
      return partition.directory.path
    },
    get isFull() {
      return overdraftBytes >= OVERDRAFT_BYTES_MAX && isBehind()
    },
    prepare: () => partition.log.prepare(),
    get batchBytesMax() {
      return partition.config.maxMessageBytes
    },
    get startOffset() {
      return partition.log.logStartOffset
    },
    get endOffset() {
      return partition.log.logEndOffset
    },
    get leaderEpoch() {
      return partition.leaderEpoch
    },
    read: (offset, bytesMax) => {
      const bytesOf = (found: ReadResult | null): Uint8Array => found?.buffer ?? new Uint8Array(0)
      const found = readRecordsOf(partition.log, offset, bytesMax, partition.log.logEndOffset)
      return found instanceof Promise ? found.then(bytesOf) : bytesOf(found)
    },
    append: (batch, { transactionVersion, guard, isUnlimited } = {}) => {
      overdraftBytes = isBehind() ? overdraftBytes + batch.length : 0
      try {
        const info = partition.appendFromCoordinator(batch, wallTime(), transactionVersion, guard, isUnlimited)
        return { baseOffset: info.baseOffset, lastOffset: info.lastOffset }
      } catch (error) {
        throw coordinatorWriteError(error)
      }
    },
    whenCommitted: (endOffset, done) => partition.whenCommitted({ endOffset, onReached: done, onLost: () => {} }),
  }
}

function coordinatorWriteError(error: unknown): unknown {
  if (error instanceof ApiError) return error
  if (error instanceof LogError) return new ApiError(errorCodeOf(error), error.message)
  if (error instanceof InvalidRecordError) return new ApiError(ErrorCode.UNKNOWN_SERVER_ERROR, error.message)
  return error
}

/** A coordinator with one shard per partition of its internal topic. */
export interface LedCoordinator {
  lead(partition: number, log: ShardLog): void
  resign(partition: number): void
}

/** Tells each coordinator which partitions of its topic this broker leads, and the groups which topics were deleted. */
export class CoordinatorLeadership implements MetadataSubscriber {
  readonly name = 'coordinators'
  readonly #coordinators: ReadonlyMap<string, LedCoordinator>
  readonly #groups: Groups
  readonly #wallTime: () => number
  /**
   * The logs of the partitions that this broker leads. A new epoch of this leader gets the same log object, so the
   * coordinator does not load the partition again.
   */
  readonly #led = new Map<Partition, ShardLog>()

  constructor(groups: Groups, transactions: LedCoordinator, wallTime: () => number) {
    this.#coordinators = new Map([
      [GROUP_TOPIC, groups],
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
    const log = this.#led.get(partition) ?? shardLogOf(partition, this.#wallTime)
    this.#led.set(partition, log)
    coordinator.lead(partition.index, log)
  }

  onMetadata(delta: MetadataDelta): void {
    this.#groups.cluster.topics.onMetadata(delta)
    const deleted = [...delta.topics.values()].filter(({ after }) => after === null)
    if (deleted.length > 0) this.#groups.topicsDeleted(deleted.map(({ name, id }) => ({ name, topicId: id })))
  }
}

/** Finds the leaders of coordinator partitions for FindCoordinator. */
export function coordinatorLocator(image: () => MetadataImage, topicMaker: TopicMaker): CoordinatorLocator {
  return {
    topicOf: keyType => TOPICS_BY_KEY_TYPE[keyType] ?? null,
    ensureInternalTopic: name => topicMaker.ensureInternalTopic(name),
    partitionCountOf: topic => image().topics.byName(topic)?.partitions.length ?? 0,
    leaderOf: (topic, partition, listenerName) => {
      const leader = image().topics.partition(topic, partition)?.leader ?? -1
      const broker = image().cluster.broker(leader)
      const endpoint = broker?.fenced === false ? broker.endpoints.find(({ name }) => name === listenerName) : undefined
      return endpoint === undefined ? null : { nodeId: leader, host: endpoint.host, port: endpoint.port }
    },
  }
}
