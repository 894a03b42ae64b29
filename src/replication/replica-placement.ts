import type { PartitionLog } from '#storage/log.js'
import type { LogDirectory } from '#storage/log-directory.js'
import { LogError } from '#storage/log-error.js'
import { DirectoryId } from '../metadata/directory-id.js'
import type { MetadataImage, PartitionImage } from '../metadata/image.js'
import type { Clock, Logger } from '../runtime/ports.js'
import type { DirectoryWatches } from './health/directory-watches.js'

export interface PlacementParts {
  readonly nodeId: number
  readonly directories: readonly LogDirectory[]
  readonly clock: Clock
  readonly logger: Logger
  readonly watches?: Pick<DirectoryWatches, 'stateOf'>
  /** Whether `cordoned.log.dirs` names a directory. Without it, none is cordoned. */
  readonly isCordoned?: (directory: LogDirectory) => boolean
}

/** The most replicas whose directories are remembered before they exist. The oldest wish is dropped first. */
const WISHES_MAX = 10_000

export interface PlacedReplica {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  /** The directory according to the metadata. */
  readonly assigned: string
  /** The cluster relies on the records that this broker had before its restart. */
  readonly isExpected: boolean
}

/** Chooses the log directory of each replica. */
export class ReplicaPlacement {
  readonly #parts: PlacementParts
  readonly #counts = new Map<LogDirectory, number>()
  /** The directories that AlterReplicaLogDirs has named for replicas that this broker does not have yet. */
  readonly #wishes = new Map<string, LogDirectory>()

  constructor(parts: PlacementParts) {
    this.#parts = parts
  }

  online(): LogDirectory[] {
    return this.#parts.directories.filter(directory => directory.offline === null)
  }

  isCordoned(directory: LogDirectory): boolean {
    return this.#parts.isCordoned?.(directory) === true
  }

  /** If this broker gets the replica before it restarts, it creates it in this directory. */
  wish(topic: string, index: number, directory: LogDirectory): void {
    const name = `${topic}-${index}`
    this.#wishes.delete(name)
    this.#wishes.set(name, directory)
    if (this.#wishes.size > WISHES_MAX) this.#wishes.delete(this.#wishes.keys().next().value!)
  }

  /** How many replicas a directory has. */
  countOf(directory: LogDirectory): number {
    return this.#counts.get(directory) ?? 0
  }

  count(directory: LogDirectory, change: number): void {
    this.#counts.set(directory, this.countOf(directory) + change)
  }

  /**
   * Marks logs as stray that the metadata does not assign to this broker: renames their folders and leaves them on the
   * disk.
   */
  markStrays(image: MetadataImage): void {
    const { nodeId, logger, clock } = this.#parts
    for (const directory of this.online()) {
      for (const log of [...directory.logs()]) {
        const topic = image.topics.byName(log.topic)
        const partition = topic?.partitions[log.partition]
        const isPlacedHere = partition?.replicas.includes(nodeId) === true
        if (isPlacedHere && topic?.id === log.topicId) continue
        if (isPlacedHere && log.topicId === null && this.#isLostReplica(log, partition)) {
          const fields = { folder: log.directoryPath, topicId: topic!.id, logEndOffset: log.logEndOffset }
          logger.warn(fields, 'a log has no topic id: it gets the id from the metadata and keeps its records')
          continue
        }
        logger.warn({ folder: log.directoryPath }, 'found a stray log: the metadata does not assign it to this broker')
        guard(() => directory.markStray(log, clock.wallTime()))
      }
      for (const copy of [...directory.futureLogs()]) {
        const topic = image.topics.byName(copy.topic)
        if (topic?.id === copy.topicId && topic.partitions[copy.partition]?.replicas.includes(nodeId) === true) continue
        logger.warn(
          { folder: copy.directoryPath },
          'found a stray copy: the metadata does not assign it to this broker',
        )
        guard(() => directory.markStray(copy, clock.wallTime()))
      }
    }
  }

  /**
   * Whether a log without a topic id is the replica that the metadata assigns to this broker. The machine may have
   * failed before the id was on the device (`formatPartitionMetadata`), or the file was damaged. Kafka treats such a
   * log as stray, because it writes no record before the id. Here the cluster may rely on the records:
   *
   *   in the ISR or the ELR     other replicas may lack the records: keep the log
   *   no records                nothing can be wrong: keep the log
   *   otherwise                 the leader has all records: the log is stray, and the replica fetches again
   *
   * The records cannot belong to an earlier topic of the same name. That topic would have been deleted and created
   * again while this broker was down, but a fenced broker is not in the ISR of a new topic. It joins the ISR only by
   * fetching into a log that has the new id.
   */
  #isLostReplica(log: PartitionLog, partition: PartitionImage): boolean {
    if (log.logEndOffset === 0) return true
    return this.isReliedOn(partition) && log.latestEpoch <= partition.leaderEpoch
  }

  /** Whether the replica on this broker is in the ISR or may be elected. */
  isReliedOn({ isr, elr, lastKnownElr }: PartitionImage): boolean {
    const { nodeId } = this.#parts
    return isr.includes(nodeId) || elr.includes(nodeId) || lastKnownElr.includes(nodeId)
  }

  /**
   * Returns the directory that has the log, otherwise the one that the metadata names, otherwise the one that was
   * wished for or has the fewest replicas, if possible one that is neither stalled nor cordoned. Returns null if that
   * directory is offline. Returns null too if an offline directory may have the log, because an empty log must not
   * replace it. Throws LogError.
   */
  directoryFor(replica: PlacedReplica): LogDirectory | null {
    const { topic, index, assigned } = replica
    const wished = this.#wishes.get(`${topic}-${index}`)
    this.#wishes.delete(`${topic}-${index}`)
    const online = this.online()
    const holders = online.filter(directory => directory.get(topic, index) !== undefined)
    if (holders.length > 0) return this.#keepAssigned(holders, replica)
    const wanted = this.#parts.directories.find(({ metaProperties }) => metaProperties?.directoryId === assigned)
    if (wanted !== undefined) {
      if (wanted.offline !== null) return null
      this.#takeFuture(wanted, replica)
      return wanted
    }
    // A replica that was handed over has no folder if the broker ended before its stalled directory created one.
    const mayExist = replica.isExpected || assigned === DirectoryId.LOST
    if (mayExist && online.length < this.#parts.directories.length) return null
    const working = online.filter(directory => this.#parts.watches?.stateOf(directory) !== 'stalled')
    const open = working.filter(directory => !this.isCordoned(directory))
    if (wished !== undefined && open.includes(wished)) return wished
    let best: LogDirectory | null = null
    for (const directory of [open, working].find(({ length }) => length > 0) ?? online) {
      if (best === null || this.countOf(directory) < this.countOf(best)) best = directory
    }
    return best
  }

  /** The controller knows that the move is complete, but the old directory is gone. So the copy becomes the log. */
  #takeFuture(directory: LogDirectory, { topic, topicId, index }: PlacedReplica): void {
    const future = directory.getFuture(topic, index)
    if (future?.topicId === topicId) directory.promoteFuture(future, this.#parts.clock.wallTime())
  }

  /**
   * A crash or a failed directory at the end of a move leaves two logs. Keeps the one that the metadata names. It names
   * neither if the replica was handed over or has begun another move since. Then the one with the newest records stays.
   */
  #keepAssigned(holders: readonly LogDirectory[], { topic, index, assigned }: PlacedReplica): LogDirectory {
    const { logger, clock } = this.#parts
    const kept =
      holders.find(({ metaProperties }) => metaProperties?.directoryId === assigned) ??
      holders.reduce((best, other) => (isAhead(other.get(topic, index)!, best.get(topic, index)!) ? other : best))
    for (const directory of holders) {
      if (directory === kept) continue
      const log = directory.get(topic, index)!
      logger.warn({ folder: log.directoryPath }, 'found a stray log: another directory has the log of this partition')
      guard(() => directory.markStray(log, clock.wallTime()))
    }
    return kept
  }
}

function isAhead(log: PartitionLog, other: PartitionLog): boolean {
  const [epoch, otherEpoch] = [log, other].map(lastBatchEpoch)
  if (epoch !== undefined && otherEpoch !== undefined && epoch !== otherEpoch) return epoch > otherEpoch
  return log.logEndOffset > other.logEndOffset
}

/** Undefined for an empty log. `latestEpoch` would not do, because a leader notes its epoch before it has a record. */
function lastBatchEpoch(log: PartitionLog): number | undefined {
  return log.epochEntries().findLast(([, startOffset]) => startOffset < log.logEndOffset)?.[0]
}

/** Ignores LogError. The log directory is offline then, and its failure is logged already. */
export function guard(run: () => void): void {
  try {
    run()
  } catch (error) {
    if (!(error instanceof LogError)) throw error
  }
}
