import { compressionTypeOf } from '#protocol/records/compression/compression.js'
import { readChecked } from '#storage/integrity/checked-batches.js'
import { partitionOf } from '../../base/java-order.js'
import { SHARE_TOPIC, type TopicMaker } from '../../controller/internal-topics.js'
import { ClusterView } from '../../coordinator/group/cluster-view.js'
import type { ShardLog } from '../../coordinator/shard-log.js'
import { ShareCoordinator } from '../../coordinator/share/share-coordinator.js'
import type { ShareKey, ShareStateClient } from '../../coordinator/share/share-state.js'
import { StateRouter, shareStateClient } from '../../coordinator/share/state-router.js'
import type { StateBudget } from '../../coordinator/state-budget.js'
import type { MetadataDelta, MetadataSubscriber } from '../../metadata/delta.js'
import { type ConnectedBrokers, OWN_CLIENT_ID } from '../../peers/broker-clients.js'
import type { Partition } from '../../replication/partition/partition.js'
import type { ReplicaManager } from '../../replication/replica-manager.js'
import type { Clock } from '../../runtime/ports.js'
import { hasDeadLetterTopic, resolveDestination } from '../../share-delivery/dead-letter/dead-letter-topics.js'
import { DeadLetterWriter } from '../../share-delivery/dead-letter/dead-letter-writer.js'
import type { DeadLetters } from '../../share-delivery/dead-letter/dead-letters.js'
import { DroppedRecords } from '../../share-delivery/dead-letter/dropped-records.js'
import { ShareLeader, type ShareLeaderOptions } from '../../share-delivery/share-leader.js'
import { type BrokerConnectionParts, connectBrokers } from '../network/broker-connections.js'
import { createShardLog } from './partition-shard-log.js'

export interface ShareStateParts extends BrokerConnectionParts {
  readonly budget: StateBudget
  readonly topicMaker: () => TopicMaker
  readonly replicas: () => ReplicaManager
}

/** Holds a broker's share coordinator, share state client and dead-letter writer. Each is created at first use. */
export class ShareState implements MetadataSubscriber {
  readonly name = 'share state'
  readonly client: ShareStateClient = shareStateClient(operation => this.#openRouter().run(operation))
  readonly coordinator: Pick<ShareCoordinator, 'run' | 'states'> = {
    run: operation => this.#openCoordinator().run(operation),
    states: () => this.#coordinator?.states() ?? new Map(),
  }
  readonly deadLetters: DeadLetters = {
    isEnabled: groupId => hasDeadLetterTopic(this.#cluster, groupId),
    write: (key, range, owner) => this.#openWriter().write(key, range, owner),
    drop: (key, topicName, range) => this.dropped.report(key, topicName, range),
  }
  readonly dropped: DroppedRecords
  readonly #parts: ShareStateParts
  readonly #cluster: ClusterView
  readonly #connections: ConnectedBrokers[] = []
  /**
   * The partitions that this broker leads. If only the leader epoch changes, the log object is reused, so that the
   * coordinator does not reload the partition.
   */
  readonly #led = new Map<number, { readonly partition: Partition; readonly log: ShardLog }>()
  #coordinator: ShareCoordinator | null = null
  #router: StateRouter | null = null
  #writer: DeadLetterWriter | null = null
  #isClosed = false

  constructor(parts: ShareStateParts) {
    this.#parts = parts
    this.#cluster = new ClusterView(parts.config, parts.image)
    this.dropped = new DroppedRecords(parts.ports.clock, parts.ports.logger.child({ component: 'dead-letters' }))
  }

  get deadLettersWaiting(): number {
    return this.#writer?.waiting ?? 0
  }

  get deadLetterCounts(): Readonly<DeadLetterWriter['counts']> {
    return this.#writer?.counts ?? { written: 0, failed: 0 }
  }

  onLeadership(partition: Partition, isLeader: boolean): void {
    if (partition.topic.name !== SHARE_TOPIC) return
    const { index } = partition
    if (!isLeader) {
      this.#led.delete(index)
      this.#coordinator?.resign(index)
      return
    }
    const log = this.#led.get(index)?.log ?? createShardLog(partition, () => this.#dataClock.wallTime())
    this.#led.set(index, { partition, log })
    this.#openCoordinator().lead(index, log)
  }

  onMetadata(delta: MetadataDelta): void {
    for (const connections of this.#connections) connections.onMetadata(delta)
    if (this.#coordinator === null) return
    const deleted = [...delta.topics.values()].filter(({ after }) => after === null)
    if (deleted.length > 0) this.#coordinator.topicsDeleted(new Set(deleted.map(({ id }) => id)))
  }

  close(): void {
    this.#isClosed = true
    for (const part of [this.#writer, this.#router, this.#coordinator, ...this.#connections]) part?.close()
  }

  get #dataClock(): Clock {
    return this.#parts.ports.dataClock ?? this.#parts.ports.clock
  }

  readonly #hasPartition = ({ topicId, partition }: ShareKey): boolean =>
    this.#parts.image().topics.partitionById(topicId, partition) !== undefined

  #openCoordinator(): ShareCoordinator {
    if (this.#coordinator !== null) return this.#coordinator
    const { image, budget, ports } = this.#parts
    const config = this.#parts.config()
    this.#coordinator = new ShareCoordinator({
      topic: SHARE_TOPIC,
      partitionCount: () => image().topics.byName(SHARE_TOPIC)?.partitions.length ?? 1,
      hasPartition: this.#hasPartition,
      updatesPerSnapshot: config.get('share.coordinator.snapshot.update.records.per.snapshot'),
      coldSnapshotIntervalMs: config.get('share.coordinator.cold.partition.snapshot.interval.ms'),
      pruneIntervalMs: config.get('share.coordinator.state.topic.prune.interval.ms'),
      commitTimeoutMs: config.get('share.coordinator.write.timeout.ms'),
      loadBytesMax: config.get('share.coordinator.load.buffer.size'),
      compression: compressionTypeOf(config.get('share.coordinator.state.topic.compression.codec')),
      prune: (index, offset) => this.#prune(index, offset),
      budget,
      clock: this.#dataClock,
      logger: ports.logger.child({ component: 'share-coordinator' }),
    })
    if (this.#isClosed) this.close()
    return this.#coordinator
  }

  async #prune(index: number, offset: number): Promise<void> {
    const led = this.#led.get(index)
    if (led === undefined || offset <= led.log.startOffset) return
    // Sync first. Otherwise a power failure could lose the new snapshots after the old ones are deleted.
    await led.partition.log.sync()
    if (!this.#isClosed && this.#led.get(index) === led) led.partition.deleteRecords(offset)
  }

  #openRouter(): StateRouter {
    if (this.#router !== null) return this.#router
    const { config, image, topicMaker, ports } = this.#parts
    this.#router = new StateRouter({
      nodeId: config().node.nodeId,
      local: this.coordinator,
      clients: this.#connect(),
      coordinatorOf: key => {
        const partitions = image().topics.byName(SHARE_TOPIC)?.partitions
        return partitions?.[partitionOf(key, partitions.length)]?.leader ?? null
      },
      createTopic: () => topicMaker().ensureInternalTopic(SHARE_TOPIC),
      hasPartition: this.#hasPartition,
      timeoutMs: config().get('request.timeout.ms'),
      clock: ports.clock,
    })
    if (this.#isClosed) this.close()
    return this.#router
  }

  #openWriter(): DeadLetterWriter {
    if (this.#writer !== null) return this.#writer
    const { config, image, topicMaker, replicas, ports } = this.#parts
    const topics = { cluster: this.#cluster, image, config, topicMaker: topicMaker(), clients: this.#connect() }
    this.#writer = new DeadLetterWriter({
      resolveDestination: key => resolveDestination(topics, key),
      drop: this.deadLetters.drop,
      sourceOf: key => {
        const partition = replicas().topics.byId(key.topicId)?.hosted[key.partition]
        if (partition?.isLeader !== true) return null
        return { topicName: partition.topic.name, read: offset => batchAt(partition, offset) }
      },
      wallTime: () => this.#dataClock.wallTime(),
      clock: ports.clock,
      logger: ports.logger.child({ component: 'dead-letters' }),
    })
    if (this.#isClosed) this.close()
    return this.#writer
  }

  #connect(): ConnectedBrokers {
    const connections = connectBrokers(this.#parts, OWN_CLIENT_ID)
    this.#connections.push(connections)
    return connections
  }
}

/** Reads the batch of a delivered record, even above the high watermark, which may lag on a new leader. */
async function batchAt(partition: Partition, offset: number): Promise<Uint8Array | null> {
  const { log } = partition
  if (offset < log.logStartOffset || offset >= log.logEndOffset) return null
  if (offset < log.localStartOffset) return partition.remote.batchAt(partition, offset)
  return (await readChecked(log, offset, 1))?.buffer ?? null
}

/** Delivers records to share groups. Creates its ShareLeader at the first request. */
export class ShareDelivery {
  readonly #options: () => ShareLeaderOptions
  #leader: ShareLeader | null = null

  constructor(options: () => ShareLeaderOptions) {
    this.#options = options
  }

  readonly leader = (): ShareLeader => (this.#leader ??= new ShareLeader(this.#options()))

  /** Whether this broker has loaded the share partition, which means that its start offset has been chosen. */
  hasStartOffset(key: ShareKey): boolean {
    return this.#leader?.hasStartOffset(key) ?? false
  }

  close(): void {
    this.#leader?.close()
  }
}
