import { setMaxListeners } from 'node:events'
import { Limiter } from '#storage/queue/limiter.js'
import { entryOf } from '../../base/lists.js'
import { sharedRuns } from '../../base/waits.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { REMOTE_METADATA_TOPIC, type TieringSettings } from '../../config/tiering/tiering-settings.js'
import type { MetadataDelta, MetadataSubscriber } from '../../metadata/delta.js'
import { type MetadataImage, ResourceType } from '../../metadata/image.js'
import type { ObjectStore } from '../../object-store/object-store.js'
import type { BrokerClients } from '../../peers/broker-clients.js'
import { type Chore, Housekeeping } from '../../replication/housekeeping/housekeeping.js'
import type { Partition } from '../../replication/partition/partition.js'
import type { ReplicaManager } from '../../replication/replica-manager.js'
import { OnceLog } from '../../runtime/once-log.js'
import type { Clock, Logger, Millis, Random } from '../../runtime/ports.js'
import { MetadataTopic } from '../metadata/metadata-topic.js'
import type { SegmentRecord } from '../metadata/records.js'
import { SegmentState } from '../remote-segment.js'
import type { TierCounts, TierStatus } from '../tier.js'
import { LeaderTask } from './leader-task.js'
import { idOf, noteRemoteOffset, restoreLostEpochs } from './replica-view.js'
import { Sweep } from './sweep.js'
import type { TieringContext } from './task-context.js'
import { UploadQuota } from './upload-quota.js'

/** The maximum interval between polls of the metadata topic. Followers learn of uploaded segments by polling. */
const POLL_MS_MAX: Millis = 5000
/** The pause between attempts while the metadata topic is missing or not loaded. */
const LOAD_MS: Millis = 250

export interface TieredStorageParts {
  readonly settings: TieringSettings
  readonly config: () => BrokerConfig
  readonly image: () => MetadataImage
  readonly store: ObjectStore
  readonly replicas: ReplicaManager
  readonly reading: Pick<BrokerClients, 'call'>
  readonly writing: Pick<BrokerClients, 'call'>
  createMetadataTopic(): Promise<void>
  readonly confirmMetadata: () => Promise<void>
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/** Schedules the background tasks of tiered storage for all replicas on this broker. */
export class TieredStorage implements MetadataSubscriber {
  readonly name = 'tiered storage'
  readonly catalog: MetadataTopic
  readonly counts = new Map<string, TierCounts>()
  readonly totals = noCounts()
  readonly #parts: TieredStorageParts
  readonly #context: TieringContext
  readonly #stop = new AbortController()
  readonly #chores: Housekeeping
  readonly #sweep: Sweep
  readonly #tasks = new Map<Partition, LeaderTask>()
  readonly #polling: Chore
  readonly #visiting: Chore
  #startedAt: Millis | null = null

  constructor(parts: TieredStorageParts) {
    const { settings, config, clock, logger } = parts
    const { signal } = this.#stop
    // Disable Node's listener leak warning, because every partition's task may listen on this signal at once.
    setMaxListeners(0, signal)
    this.#parts = parts
    this.catalog = new MetadataTopic({
      ...parts,
      partitionCount: settings.metadataTopic.partitions,
      timeoutMs: settings.consumeWaitMs,
      signal,
      onChange: record => this.#onRecord(record),
      onLoaded: () => this.#chores.hurry(this.#visiting, 0),
    })
    parts.store.expectObjects?.(() => this.catalog.mayHaveUploads)
    this.#context = this.#makeContext()
    const sweepIntervalMs = settings.sweepIntervalMs < 0 ? Infinity : settings.sweepIntervalMs
    this.#sweep = new Sweep(this.#context, { image: parts.image, intervalMs: sweepIntervalMs, signal })
    this.#chores = new Housekeeping(clock, logger)
    const intervalMs = config().get('remote.log.manager.task.interval.ms')
    this.#polling = {
      name: `reading ${REMOTE_METADATA_TOPIC}`,
      initialDelayMs: 0,
      intervalMs: () => Math.min(intervalMs, this.catalog.isComplete ? POLL_MS_MAX : LOAD_MS),
      run: () => this.#poll(),
    }
    this.#visiting = { name: this.name, initialDelayMs: 0, intervalMs: () => intervalMs, run: () => this.#visitAll() }
  }

  #makeContext(): TieringContext {
    const { settings, config, replicas, clock, logger, confirmMetadata } = this.#parts
    const windowMs =
      config().get('remote.log.manager.copy.quota.window.num') *
      config().get('remote.log.manager.copy.quota.window.size.seconds') *
      1000
    return {
      ...this.#parts,
      nodeId: replicas.nodeId,
      metadata: this.catalog,
      count: this.count,
      enforceRetention: partition => clock.soon(() => this.#enforceRetention(partition)),
      quota: new UploadQuota(() => config().get('remote.log.manager.copy.max.bytes.per.second'), windowMs, clock),
      copiers: new Limiter(() => config().get('remote.log.manager.copier.thread.pool.size')),
      deleters: new Limiter(() => config().get('remote.log.manager.expiration.thread.pool.size')),
      intervalMs: config().get('remote.log.manager.task.interval.ms'),
      safeAgeMs: settings.sweepMinAgeMs,
      confirmMetadata: sharedRuns(confirmMetadata),
      warnings: new OnceLog(clock, (fields, message) => logger.warn(fields, message)),
    }
  }

  /** Starts the background work. Call this when the broker has joined the cluster. */
  start(): void {
    this.#startedAt = this.#parts.clock.now()
    this.#chores.add(this.#polling)
    this.#chores.add(this.#visiting)
  }

  /** Aborts all work, and does not wait for the store. */
  close(): void {
    this.#stop.abort(new Error('this broker is stopping'))
    this.#chores.close()
    for (const task of this.#tasks.values()) task.stop()
    this.#tasks.clear()
  }

  readonly count = (topic: string, name: keyof TierCounts, amount = 1): void => {
    this.totals[name] += amount
    if (this.#parts.replicas.topics.byName(topic) !== undefined) entryOf(this.counts, topic, noCounts)[name] += amount
  }

  statusOf(partition: Partition): TierStatus | null {
    const task = this.#tasks.get(partition)
    return task?.isCurrent === true && partition.log.isTiered ? task.status : null
  }

  onMetadata({ topics, configs }: MetadataDelta): void {
    for (const { id, after } of topics.values()) if (after === null) this.#sweep.noteDeletion(id)
    if (this.#startedAt === null || topics.size + configs.length === 0) return
    const configured = new Set(configs.flatMap(({ type, name }) => (type === ResourceType.TOPIC ? [name] : [])))
    this.#dropOldTasks()
    for (const name of configured) this.#visitSome(name, null)
    for (const { name, after, partitions } of topics.values()) {
      // Visit only the changed partitions, because reassigning a large topic causes many small changes.
      if (!configured.has(name)) this.#visitSome(name, partitions)
      if (after !== null) continue
      this.counts.delete(name)
      this.#sweep.kick()
    }
  }

  /** Runs the tiering work for some partitions of a topic, or for all of them if `indexes` is null. */
  #visitSome(topic: string, indexes: readonly number[] | null): void {
    if (topic === REMOTE_METADATA_TOPIC) this.#chores.hurry(this.#polling, 0)
    const hosted = this.#parts.replicas.topics.byName(topic)?.hosted ?? []
    for (const partition of indexes?.map(index => hosted[index]) ?? hosted) {
      if (partition !== undefined) this.#visit(partition)
    }
  }

  #onRecord({ segment: { of, state } }: SegmentRecord): void {
    const partition = this.#parts.replicas.topics.byId(of.topicId)?.hosted[of.partition]
    if (state === SegmentState.COPY_FINISHED && partition?.isLeader === false) this.#follow(partition)
  }

  async #poll(): Promise<void> {
    const { createMetadataTopic, settings, clock } = this.#parts
    try {
      if (!this.catalog.exists) await createMetadataTopic()
      this.catalog.poll()
    } catch (error) {
      // Do not warn during the initialization timeout, because the other brokers may not have started yet.
      if (this.#stop.signal.aborted || clock.now() - this.#startedAt! < settings.initializationTimeoutMs) return
      const text = `cannot create ${REMOTE_METADATA_TOPIC}, so nothing is copied: ${(error as Error).message}`
      this.#context.warnings.warn({}, text)
    }
  }

  *#visitAll(): Generator<void, void, void> {
    this.#dropOldTasks()
    this.#sweep.kick()
    for (const partition of this.#parts.replicas.onlinePartitions()) {
      this.#visit(partition)
      if (partition.log.isTiered) this.#enforceRetention(partition)
      yield
    }
  }

  #dropOldTasks(): void {
    for (const [partition, task] of this.#tasks) {
      if (task.isCurrent && this.#needsTask(partition)) continue
      task.stop()
      this.#tasks.delete(partition)
    }
  }

  /** Whether the leader needs a task: the partition is tiered, or still has remote segments to delete. */
  #needsTask(partition: Partition): boolean {
    return partition.log.isTiered || (this.catalog.segmentsOf(idOf(partition))?.size ?? 0) > 0
  }

  #visit(partition: Partition): void {
    if (this.#stop.signal.aborted || partition.isOffline) return
    if (!partition.isLeader) this.#follow(partition)
    else if (this.#needsTask(partition)) {
      entryOf(this.#tasks, partition, () => new LeaderTask(this.#context, partition)).kick()
    }
  }

  #follow(partition: Partition): void {
    const { log } = partition
    if (!log.isTiered) return
    const update = (): void => {
      if (!log.isClosed && this.catalog.isReady(idOf(partition))) restoreLostEpochs(this.#context, partition)
      noteRemoteOffset(this.#context, partition)
    }
    // Ignore errors here, because a failing log directory reports its own failure.
    log.readWithoutBlocking(update).catch(() => {})
  }

  #enforceRetention(partition: Partition): void {
    if (this.#stop.signal.aborted || partition.isRemoved || partition.isOffline) return
    try {
      if (partition.log.isTiered) this.#parts.replicas.retention.enforce(partition)
    } catch (error) {
      this.#context.warnings.warn({ err: error }, `cannot delete local segments of ${partition.name}`)
    }
  }
}

function noCounts(): TierCounts {
  return {
    copyRequests: 0,
    copyErrors: 0,
    copyBytes: 0,
    copyThrottleMs: 0,
    deleteRequests: 0,
    deleteErrors: 0,
    fetchRequests: 0,
    fetchErrors: 0,
    fetchBytes: 0,
    restartRequests: 0,
    restartErrors: 0,
    sweptObjects: 0,
  }
}
