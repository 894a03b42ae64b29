import type { LogDirectory } from '#storage/directory/log-directory.js'
import { LogError } from '#storage/log-error.js'
import type { SetAsideCause } from '#storage/set-aside/entry.js'
import type { MetadataDelta, TopicDelta } from '../metadata/delta.js'
import { DirectoryId } from '../metadata/directory-id.js'
import { type MetadataImage, type PartitionImage, ResourceType } from '../metadata/image.js'
import type { Clock, Logger } from '../runtime/ports.js'
import type { ClusterReplication } from './cluster-replication.js'
import type { DirectoryChooser } from './directories/directory-chooser.js'
import type { FutureReplicas } from './directories/future-replicas.js'
import type { Hooks } from './hooks.js'
import type { BackgroundCleaner } from './housekeeping/background-cleaner.js'
import type { DelayedDeletions } from './housekeeping/delayed-deletions.js'
import { Partition, type PartitionHost } from './partition/partition.js'
import type { PartitionConfig } from './partition/partition-config.js'
import type { HostedTopic, TopicIndex } from './partition/topic-index.js'
import { ignoreLogError } from './replication-error.js'

export interface ReplicaUpdaterParts {
  readonly host: PartitionHost
  readonly clock: Clock
  readonly logger: Logger
  readonly topics: TopicIndex
  readonly placement: DirectoryChooser
  readonly futures: FutureReplicas
  readonly deletions: DelayedDeletions
  readonly cleaner: BackgroundCleaner
  readonly hooks: Hooks
  readonly cluster: ClusterReplication | null
  /** The current options of a topic. */
  readonly configOf: (topic: string) => PartitionConfig
  /** Called when this broker starts or stops leading a partition, and when it keeps leading in a new epoch. */
  readonly onLeadership: (partition: Partition, isLeader: boolean) => void
}

interface MissingReplica {
  readonly topic: HostedTopic
  readonly index: number
  readonly image: PartitionImage
}

/**
 * Creates, changes and removes the replicas of this broker as the metadata says.
 *
 *   MetadataDelta -> removed topics -> changed partitions and options -> new replicas -> followers start to fetch
 */
export class ReplicaUpdater {
  readonly #parts: ReplicaUpdaterParts
  /** Replicas whose leader changed in the current delta. Those that are followers must switch to the new leader. */
  readonly #changed = new Set<Partition>()
  /** Replicas that the current delta assigns to this broker, and that do not exist yet. */
  readonly #missing: MissingReplica[] = []
  /**
   * For each directory, one replica of a copy that the current delta releases. These directories store their log start
   * offsets at once, because no writer would raise them again after a crash.
   */
  readonly #released = new Map<LogDirectory, Partition>()
  /** True while the first metadata after startup is applied. Existing replicas should then have logs on disk. */
  #isFirst = false
  /** The metadata that is being applied. */
  #step: { readonly image: MetadataImage; readonly isFromSnapshot: boolean } | null = null

  constructor(parts: ReplicaUpdaterParts) {
    this.#parts = parts
  }

  /**
   * Applies a metadata change. Yields after each removed topic and each created replica, because file operations take
   * time. All other changes happen in one step, so that requests never see them half applied.
   */
  *apply(delta: MetadataDelta, image: MetadataImage, isFirst: boolean): Generator<void, void, void> {
    const { placement } = this.#parts
    this.#isFirst = isFirst
    this.#step = { image, isFromSnapshot: delta.fromSnapshot }
    if (isFirst) placement.markStrays(image)
    for (const change of delta.topics.values()) {
      if (change.after !== null) continue
      this.#removeTopic(change)
      yield
    }
    for (const change of delta.topics.values()) {
      if (change.after !== null) this.#changeTopic(change)
    }
    this.#changeConfigs(delta, image)
    for (const partition of this.#released.values()) partition.checkpointStart()
    this.#released.clear()
    this.#updateFetchers(image)
    this.#changeBrokers(delta, image)
    for (const missing of this.#missing.splice(0)) {
      this.#addReplica(missing)
      yield
    }
    this.#updateFetchers(image)
    if (isFirst) for (const directory of placement.online()) ignoreLogError(() => directory.checkpoint())
  }

  #updateFetchers(image: MetadataImage): void {
    const { cluster, deletions } = this.#parts
    const changed = [...this.#changed]
    this.#changed.clear()
    cluster?.follow(changed, image)
    for (const partition of changed) deletions.onMoved(partition)
  }

  #changeBrokers({ brokers }: MetadataDelta, image: MetadataImage): void {
    if (brokers.size === 0) return
    const { cluster, deletions, topics } = this.#parts
    cluster?.fetchers.brokersChanged(image)
    // Recheck delayed DeleteRecords and Produce requests, because they no longer have to wait for fenced brokers.
    deletions.onAllMoved()
    for (const { hosted } of topics.all()) for (const partition of hosted) partition?.advanceHighWatermark()
  }

  #removeTopic(change: TopicDelta): void {
    const { topics } = this.#parts
    const topic = topics.byId(change.id)
    if (topic === undefined) return
    topics.remove(topic)
    for (let index = 0; index < topic.partitionCount; index++) {
      const partition = topic.hosted[index]
      if (partition !== undefined) this.#removeReplica(partition, null)
    }
  }

  /** Deletes a replica's log. With a `cause`, its records are set aside first; with 'stray', the whole log is kept. */
  #removeReplica(partition: Partition, cause: SetAsideCause | 'stray' | null): void {
    const { cluster, deletions, placement, futures, clock, onLeadership } = this.#parts
    const wasLeader = partition.isLeader
    partition.markRemoved()
    cluster?.fetchers.stop(partition)
    deletions.onMoved(partition)
    partition.topic.hosted[partition.index] = undefined
    placement.count(partition.directory, -1)
    if (wasLeader) onLeadership(partition, false)
    futures.deleteReplaced(partition)
    for (const { log, directory } of [partition, ...(partition.future === null ? [] : [partition.future])]) {
      if (directory.offline !== null) continue
      const ownCause = log === partition.log ? cause : null
      const nowMs = clock.wallTime()
      ignoreLogError(() =>
        ownCause === 'stray' ? directory.markStray(log, nowMs) : directory.deleteLog(log, nowMs, ownCause),
      )
    }
  }

  #changeTopic({ name, id, partitions, after }: TopicDelta): void {
    const { topics } = this.#parts
    const count = after!.partitions.length
    const topic = topics.byId(id) ?? topics.add(name, id, count)
    topic.partitionCount = count
    for (const index of partitions) this.#changePartition(topic, index, after!.partitions[index]!)
  }

  #changePartition(topic: HostedTopic, index: number, image: PartitionImage): void {
    const old = topic.hosted[index]
    const isCurrent = old !== undefined && this.#judgeLog(old, image, false)
    const partition = topic.hosted[index]
    if (!image.replicas.includes(this.#parts.host.nodeId)) {
      topic.offline.delete(index)
      if (partition === undefined) return
      const { isFromSnapshot } = this.#step!
      const drop = { type: 'removal', isPassedOver: this.#isPassedOver(partition), isFromSnapshot } as const
      const cause = this.#parts.hooks.repair.causeToKeep(partition, drop)
      if (cause === null) this.#keepUnshared(partition, image.leader)
      this.#removeReplica(partition, cause)
      return
    }
    if (partition === undefined) this.#missing.push({ topic, index, image })
    else this.#changeReplica(partition, image, false, isCurrent)
  }

  /** Sets aside the end of a log that is about to be deleted, if its leader was replaced without a hand-over. */
  #keepUnshared(partition: Partition, leaderId: number): void {
    const { log, leader, highWatermark, acceptedEnd, isOffline } = partition
    const sharedEnd = Math.max(highWatermark, leader?.follower(leaderId)?.logEndOffset ?? 0)
    if (sharedEnd >= acceptedEnd || isOffline) return
    const cause = this.#parts.hooks.repair.causeToKeep(partition, { type: 'unshared', leaderId })
    if (cause !== null) ignoreLogError(() => log.truncateTo(sharedEnd, cause))
  }

  /**
   * Removes a replica whose log has turned out to be a stray. Returns whether the log is known to be current. Otherwise
   * its directory must not be reported, because the controller would accept it as soon as the partition has a leader.
   */
  #judgeLog(partition: Partition, image: PartitionImage, isNew: boolean): boolean {
    const verdict = this.#parts.hooks.repair.judgeLog(partition, image, isNew)
    if (verdict === 'stray') this.#removeReplica(partition, 'stray')
    return verdict === 'current'
  }

  #isPassedOver({ topic, index }: Partition): boolean {
    return this.#step!.image.topics.isPassedOver(topic.id, index, this.#parts.host.nodeId)
  }

  #changeReplica(partition: Partition, image: PartitionImage, isNew: boolean, checksDirectory = false): void {
    const { cluster, deletions, onLeadership } = this.#parts
    const wasLeader = partition.isLeader
    const epoch = partition.leaderEpoch
    ignoreLogError(() => partition.apply(image, this.#isPassedOver(partition)))
    if (epoch !== partition.leaderEpoch || isNew) this.#changed.add(partition)
    else deletions.onMoved(partition)
    if (checksDirectory) cluster?.expectDirectory(partition, image)
    const isOtherLeadership = partition.isLeader && epoch !== partition.leaderEpoch
    if (wasLeader !== partition.isLeader || isOtherLeadership) onLeadership(partition, partition.isLeader)
  }

  #addReplica(missing: MissingReplica): void {
    const partition = this.#createReplica(missing)
    if (partition === null) missing.topic.offline.add(missing.index)
    else if (partition.isRemoved) this.#addReplica(missing)
    else this.#changeReplica(partition, missing.image, true)
  }

  /**
   * Creates a replica and opens or creates its log. Returns null if its log directory is offline. The replica is
   * already removed if its log has turned out to be a stray.
   */
  #createReplica({ topic, index, image }: MissingReplica): Partition | null {
    const { host, placement, clock, futures, cluster, logger, configOf, hooks } = this.#parts
    const config = configOf(topic.name)
    const assigned = image.directories[image.replicas.indexOf(host.nodeId)] ?? DirectoryId.UNASSIGNED

    try {
      const isExpected = (this.#isFirst || topic.offline.has(index)) && placement.isReliedOn(image)
      const { partitionEpoch } = image
      const place = { topic: topic.name, topicId: topic.id, index, partitionEpoch, assigned, isExpected }
      const directory = placement.directoryFor(place)
      if (directory === null) return null

      const nowMs = clock.wallTime()
      const keepsLostOffsets = this.#isFirst && image.replicas.length === 1
      const options = { topic: topic.name, partition: index, topicId: topic.id, config, nowMs, keepsLostOffsets }
      const log = directory.create(options)
      placement.succeedMissingLog(directory, log, place)
      if (log.config !== config) log.updateConfig(config)

      const highWatermark = directory.checkpointedHighWatermarks.get(`${topic.name}-${index}`) ?? 0
      const partition = new Partition(host, topic, index, { log, directory, highWatermark }, config)
      topic.hosted[index] = partition
      topic.offline.delete(index)
      placement.count(directory, 1)

      if (!this.#judgeLog(partition, image, true)) return partition

      ignoreLogError(() => futures.resumeIn(placement.online(), partition, placement.isAnyOffline))
      // Tell the controller the replica's actual directory if the metadata lists none or a different one.
      if (assigned === DirectoryId.LOST && hooks.health.adopt(partition)) return partition
      if (directory.metaProperties?.directoryId !== assigned) cluster?.reportDirectory(partition, directory)
      return partition
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      logger.error({ err: error, topic: topic.name, partition: index }, 'a replica cannot be created')
      return null
    }
  }

  #changeConfigs({ configs }: MetadataDelta, image: MetadataImage): void {
    const { topics, cluster, cleaner, hooks } = this.#parts
    if (configs.some(({ type }) => type === ResourceType.BROKER)) {
      cluster?.fetchers.optionsChanged(image)
      cleaner.optionsChanged()
      hooks.repair.retry()
      for (const topic of topics.all()) this.#updateConfig(topic)
      return
    }
    for (const { type, name } of configs) {
      const topic = type === ResourceType.TOPIC ? topics.byName(name) : undefined
      if (topic !== undefined) this.#updateConfig(topic)
    }
  }

  #updateConfig(topic: HostedTopic): void {
    const config = this.#parts.configOf(topic.name)
    for (const partition of topic.hosted) {
      const isReleased = partition?.config.copyWriter != null && config.copyWriter == null
      if (isReleased) this.#released.set(partition.directory, partition)
      partition?.updateConfig(config)
    }
  }
}
