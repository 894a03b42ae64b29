import type { LogEnd, LogEnds } from '#protocol/ottla/log-ends-tag.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { MetadataDelta, MetadataSubscriber } from '../../metadata/delta.js'
import { DirectoryId } from '../../metadata/directory-id.js'
import { NO_LEADER } from '../../metadata/image.js'
import type { Partition } from '../../replication/partition/partition.js'
import type { TopicIndex } from '../../replication/partition/topic-index.js'
import { ignoreLogError } from '../../replication/replication-error.js'
import type { Logger } from '../../runtime/ports.js'
import type { AbsentReplicas } from './absent-replicas.js'
import { findDamagedReplicas } from './damaged-replicas.js'

/** The maximum number of replicas reported per heartbeat. Each takes at most 162 bytes, plus its `absences` field. */
const REPLICAS_MAX = 4000
/** The number of recent leader epochs reported per log. A few suffice, because logs diverge only near the end. */
const EPOCHS_MAX = 8

export interface LogEndReporterParts {
  readonly nodeId: number
  readonly directories: readonly LogDirectory[]
  readonly topics: Pick<TopicIndex, 'byId'>
  readonly absent: Pick<AbsentReplicas, 'absenceOf'>
  readonly logger: Logger
  /** Requests an extra heartbeat, without waiting for the heartbeat interval. */
  readonly onNews: () => void
}

/**
 * Reports the log end offsets of leaderless partitions in the broker's heartbeats, so that the controller can choose
 * the best replica for an unclean recovery. A change is sent at once, in an extra heartbeat. Regular heartbeats repeat
 * the reports until the partitions have leaders, so a lost heartbeat needs no retry, and the controller needs no timer.
 */
export class LogEndReporter implements MetadataSubscriber {
  readonly name = 'log ends'
  readonly #parts: LogEndReporterParts
  /** Replicas without a leader that were not reported since their last change. */
  readonly #fresh = new Set<Partition>()
  /** Leaderless replicas whose log end offset was already reported, least recently reported first. */
  readonly #repeated = new Set<Partition>()
  /** Logs whose epochs are being read from the disk. */
  readonly #loading = new Set<PartitionLog>()
  /** The damaged replicas that the controller has not confirmed yet. Null before the logs are loaded. */
  #damaged: LogEnds['damaged'] | null = null

  constructor(parts: LogEndReporterParts) {
    this.#parts = parts
  }

  /** Finds damaged replicas once, at startup. It must run after logs are loaded but before new logs are created. */
  readonly damageCheck: MetadataSubscriber = {
    name: 'damaged replicas',
    onMetadata: (_, image) => {
      this.#damaged ??= findDamagedReplicas(this.#parts, image)
    },
  }

  /** True while the controller has not acknowledged the damaged replicas. The broker must stay fenced until then. */
  get hasDamage(): boolean {
    return this.#damaged !== null && this.#damaged.length > 0
  }

  get hasNews(): boolean {
    return this.#fresh.size > 0
  }

  /** Tracks which partitions have no leader. ReplicaManager must have applied `delta` already. */
  onMetadata(delta: MetadataDelta): void {
    for (const { id, partitions } of delta.topics.values()) {
      const hosted = this.#parts.topics.byId(id)?.hosted
      for (const index of partitions) {
        const partition = hosted?.[index]
        if (partition === undefined) continue
        this.#repeated.delete(partition)
        if (partition.leaderId === NO_LEADER) this.#fresh.add(partition)
        else this.#fresh.delete(partition)
      }
    }
    if (delta.brokers.has(this.#parts.nodeId)) this.reportAgain()
    if (this.hasNews) this.#parts.onNews()
  }

  /** Reports all log end offsets again with the next heartbeats. Used after a controller change or re-registration. */
  reportAgain(): void {
    for (const partition of this.#repeated) this.#fresh.add(partition)
    this.#repeated.clear()
  }

  /**
   * Builds the report for the next heartbeat. A fenced broker reports no log end offsets: most of its leaderless
   * partitions need no recovery, because they get a leader as soon as the broker is unfenced.
   */
  take(isUnfenced: boolean): LogEnds {
    const chosen: Partition[] = []
    for (const waiting of isUnfenced ? [this.#fresh, this.#repeated] : []) {
      for (const partition of waiting) {
        if (chosen.length === REPLICAS_MAX) break
        waiting.delete(partition)
        if (!partition.isRemoved && !partition.isOffline && partition.leaderId === NO_LEADER) chosen.push(partition)
      }
    }
    const ends: LogEnd[] = []
    for (const partition of chosen) {
      this.#repeated.add(partition)
      if (this.#loadEpochs(partition)) ignoreLogError(() => ends.push(describeLogEnd(partition, this.#parts)))
    }
    return { ends, damaged: this.#damaged?.slice(0, REPLICAS_MAX) ?? [] }
  }

  /** Stops reporting the damaged replicas that were listed in an accepted heartbeat. */
  confirm({ damaged }: LogEnds): void {
    this.#damaged?.splice(0, damaged.length)
  }

  /** Returns true if the log's epochs are in memory. Otherwise loads them, and reports the replica afterwards. */
  #loadEpochs(partition: Partition): boolean {
    const { log } = partition
    if (log.areEpochsLoaded) return true
    if (this.#loading.has(log) || this.#loading.size >= REPLICAS_MAX) return false
    const loading = log.prepareEpochs()
    if (loading === null) return true
    this.#loading.add(log)
    const onLoaded = (): void => {
      this.#loading.delete(log)
      if (this.#repeated.delete(partition)) this.#fresh.add(partition)
      if (this.#loading.size === 0) this.#parts.onNews()
    }
    // Ignore a read error here. It takes the directory offline and is logged there.
    loading.then(onLoaded, () => this.#loading.delete(log))
    return false
  }
}

function describeLogEnd(partition: Partition, { absent }: LogEndReporterParts): LogEnd {
  const { topic, index, leaderEpoch, directory, log, highWatermark } = partition
  const absence = absent.absenceOf(partition)
  return {
    topicId: topic.id,
    partition: index,
    leaderEpoch,
    directoryId: directory.metaProperties?.directoryId ?? DirectoryId.UNASSIGNED,
    endOffset: log.logEndOffset,
    highWatermark,
    epochs: listLastEpochs(log),
    absences: absence === undefined ? [] : [absence],
  }
}

/** Lists a log's most recent leader epochs. Omits the current epoch if it has no records yet. Throws LogError. */
export function listLastEpochs(log: PartitionLog): LogEnd['epochs'] {
  if (log.logEndOffset === 0) return []
  const entries = log.epochEntries().filter(([, startOffset]) => startOffset < log.logEndOffset)
  // Epochs from damaged batches would make equal logs look diverged. The controller then compares only the offsets.
  if (!new LogRepair(log).areEpochsComplete) return []
  return entries.slice(-EPOCHS_MAX).map(([epoch, startOffset]) => ({ epoch, startOffset }))
}
