import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { PartitionLog } from '#storage/log/log.js'
import { readGeneration, writeGeneration } from '#storage/log/log-generation.js'
import { DirectoryId, isReservedDirectoryId } from '../../metadata/directory-id.js'
import type { MetadataImage, PartitionImage } from '../../metadata/image.js'
import type { Clock, Logger } from '../../runtime/ports.js'
import type { Hooks } from '../hooks.js'
import { ignoreLogError } from '../replication-error.js'
import { chooseLog, isMisplaced } from './log-choice.js'

export interface DirectoryChooserParts {
  readonly nodeId: number
  readonly directories: readonly LogDirectory[]
  readonly clock: Clock
  readonly logger: Logger
  readonly hooks: Hooks
  /** Whether `cordoned.log.dirs` names a directory. By default, no directory is cordoned. */
  readonly isCordoned?: (directory: LogDirectory) => boolean
}

/** The maximum number of directory preferences kept for replicas that do not exist yet. The oldest is evicted. */
const PREFERENCES_MAX = 10_000

export interface PlacedReplica {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  readonly partitionEpoch: number
  /** The id of the log directory that the metadata assigns to the replica. */
  readonly assigned: string
  /** Whether the cluster expects this broker to still have the replica's records from before the restart. */
  readonly isExpected: boolean
}

/** Chooses the log directory of each replica. */
export class DirectoryChooser {
  readonly #parts: DirectoryChooserParts
  readonly #counts = new Map<LogDirectory, number>()
  /** The directories that AlterReplicaLogDirs has named for replicas that this broker does not have yet. */
  readonly #preferred = new Map<string, LogDirectory>()
  /** The ids of the missing directories for which a warning was already logged. */
  readonly #missed = new Set<string>()

  constructor(parts: DirectoryChooserParts) {
    this.#parts = parts
  }

  online(): LogDirectory[] {
    return this.#parts.directories.filter(directory => directory.offline === null)
  }

  isCordoned(directory: LogDirectory): boolean {
    return this.#parts.isCordoned?.(directory) === true
  }

  /** Sets the directory for a replica that this broker may get later. The preference is lost at a restart. */
  prefer(topic: string, index: number, directory: LogDirectory): void {
    const name = `${topic}-${index}`
    this.#preferred.delete(name)
    this.#preferred.set(name, directory)
    if (this.#preferred.size > PREFERENCES_MAX) this.#preferred.delete(this.#preferred.keys().next().value!)
  }

  #countOf(directory: LogDirectory): number {
    return this.#counts.get(directory) ?? 0
  }

  count(directory: LogDirectory, change: number): void {
    this.#counts.set(directory, this.#countOf(directory) + change)
  }

  /** Renames a log's folder to mark it as stray if the metadata does not assign it to this broker. Deletes nothing. */
  markStrays(image: MetadataImage): void {
    const { nodeId, logger, clock } = this.#parts
    for (const directory of this.online()) {
      for (const log of [...directory.logs()]) {
        const topic = image.topics.byName(log.topic)
        const partition = topic?.partitions[log.partition]
        const isPlacedHere = partition?.replicas.includes(nodeId) === true
        if (isPlacedHere && topic?.id === log.topicId && !isMisplaced(log, partition)) continue
        if (isPlacedHere && isDamagedId(log.topicId, topic!.id)) log.forgetTopicId()
        if (isPlacedHere && log.topicId === null && this.#isLostReplica(log, partition)) {
          const fields = { folder: log.directoryPath, topicId: topic!.id, logEndOffset: log.logEndOffset }
          // The id is synced with the first record, so a power failure routinely takes it from empty logs.
          const level = log.logEndOffset === 0 ? 'debug' : 'warn'
          logger[level](fields, 'a log has no topic id: it gets the id from the metadata and keeps its records')
          continue
        }
        logger.warn({ folder: log.directoryPath }, 'found a stray log: the metadata does not assign it to this broker')
        ignoreLogError(() => directory.markStray(log, clock.wallTime()))
      }
      for (const copy of [...directory.futureLogs()]) {
        const topic = image.topics.byName(copy.topic)
        if (topic?.id === copy.topicId && topic.partitions[copy.partition]?.replicas.includes(nodeId) === true) continue
        logger.warn(
          { folder: copy.directoryPath },
          'found a stray copy: the metadata does not assign it to this broker',
        )
        ignoreLogError(() => directory.markStray(copy, clock.wallTime()))
      }
    }
  }

  /**
   * Whether to use a log that has no topic id as this broker's replica. The id can be missing after a power failure or
   * file damage. Kafka treats such a log as stray, because Kafka syncs the id before the first record. Ottla does not,
   * so the log may hold records that the cluster relies on. The decision depends on the replica:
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
   * Chooses a replica's log directory. The priority is: the directory that already has its log, the directory in the
   * metadata, the preferred directory, and the directory with the fewest replicas. The last two choices avoid stalled
   * and cordoned directories. Returns null if the replica must stay offline. Throws LogError.
   */
  directoryFor(replica: PlacedReplica): LogDirectory | null {
    const { topic, index, assigned } = replica
    const preferred = this.#preferred.get(`${topic}-${index}`)
    this.#preferred.delete(`${topic}-${index}`)
    const online = this.online()
    const holders = this.#findHolders(replica)
    if (this.#mustWait(replica, holders.length > 0)) return null
    const wanted = online.find(({ metaProperties }) => metaProperties?.directoryId === assigned)
    if (holders.length > 0) return this.#keepOne(holders, wanted, replica)
    this.#settleCopies(wanted, replica)
    if (wanted !== undefined) return wanted
    this.#warnIfMissing(assigned)
    const working = online.filter(directory => !this.#parts.hooks.health.isStalled(directory))
    const open = working.filter(directory => !this.isCordoned(directory))
    if (preferred !== undefined && open.includes(preferred)) return preferred
    let best: LogDirectory | null = null
    for (const directory of [open, working].find(({ length }) => length > 0) ?? online) {
      if (best === null || this.#countOf(directory) < this.#countOf(best)) best = directory
    }
    return best
  }

  /**
   * Marks this log as the replica's newest if an offline or missing directory may hold another log of the replica. If
   * that directory comes back, this log is still the one chosen. Throws LogError.
   */
  succeedMissingLog(directory: LogDirectory, log: PartitionLog, replica: PlacedReplica): void {
    const isKnown = directory.metaProperties?.directoryId === replica.assigned && log.logEndOffset > 0
    if (this.#isMissing(replica.assigned) || (this.isAnyOffline && !isKnown)) this.#succeed(log, replica)
  }

  /**
   * Marks the log as the replica's newest, by raising its generation number above the partition epoch. No older log can
   * have that number: each directory move adds one to the generation, but also increments the partition epoch.
   */
  #succeed(log: PartitionLog, { partitionEpoch }: PlacedReplica): void {
    writeGeneration(log, { number: Math.max(readGeneration(log).number, partitionEpoch + 1), isCopy: false })
  }

  get isAnyOffline(): boolean {
    return this.#parts.directories.some(({ offline }) => offline !== null)
  }

  /** Whether the id names a directory that is offline, replaced, not mounted, or left out of `log.dirs`. */
  #isMissing(id: string): boolean {
    return !this.online().some(({ metaProperties }) => metaProperties?.directoryId === id) && !isReservedDirectoryId(id)
  }

  /**
   * Whether the replica must stay offline because its records may be in an offline directory. An empty or older log
   * must not replace those records.
   *
   * If all configured directories are online, no replica waits, even if its directory is gone: the disk may have been
   * replaced. Such a replica starts empty, and the controller does not elect it until it has caught up.
   */
  #mustWait({ assigned, isExpected }: PlacedReplica, hasLog: boolean): boolean {
    if (!this.isAnyOffline) return false
    const isMissing = this.#isMissing(assigned)
    if (hasLog) return isMissing && isExpected
    // After a disk stall, the metadata may say LOST instead of the real directory, which could be the offline one.
    return isMissing || isExpected || assigned === DirectoryId.LOST
  }

  #warnIfMissing(directoryId: string): void {
    if (this.#missed.has(directoryId) || !this.#isMissing(directoryId)) return
    this.#missed.add(directoryId)
    const remedy = 'Unless its disk was replaced, mount it, check log.dirs, and restart this node'
    this.#parts.logger.warn({ directoryId }, `a log directory is gone, so its replicas begin empty. ${remedy}`)
  }

  /** The online directories with a log of the replica. */
  #findHolders({ topic, topicId, index }: PlacedReplica): LogDirectory[] {
    return this.online().filter(directory => {
      const log = directory.get(topic, index)
      if (log === undefined || (log.topicId ?? topicId) === topicId) return log !== undefined
      // The topic was deleted and created again while its replica was offline.
      this.#markStray(directory, log, 'it belongs to an earlier topic of this name')
      return false
    })
  }

  /**
   * Handles future replicas left by an interrupted directory move when the source log is gone. If the metadata already
   * assigns the replica to the copy's directory, the copy becomes the log. Any other copy is kept as a stray. Resuming
   * that move would truncate the copy to match a new, empty log, and lose this broker's only records.
   */
  #settleCopies(wanted: LogDirectory | undefined, replica: PlacedReplica): void {
    for (const directory of this.online()) {
      const copy = directory.getFuture(replica.topic, replica.index)
      if (copy?.topicId !== replica.topicId) continue
      if (directory === wanted) {
        // Mark the copy as the newer log, so that it is still chosen if the original log reappears with more records.
        this.#succeed(copy, replica)
        directory.promoteFuture(copy, this.#parts.clock.wallTime())
      } else if (copy.size > 0) this.#markStray(directory, copy, 'it is the copy of a log that is gone')
    }
  }

  /** Chooses one of a replica's logs. The other logs are kept as strays, because they may have unique records. */
  #keepOne(
    holders: readonly LogDirectory[],
    wanted: LogDirectory | undefined,
    { topic, index }: PlacedReplica,
  ): LogDirectory {
    if (holders.length === 1) return holders[0]!
    const logs = holders.map(directory => directory.get(topic, index)!)
    const kept = chooseLog(logs, wanted?.get(topic, index))
    for (const [at, log] of logs.entries()) {
      if (log !== kept) this.#markStray(holders[at]!, log, 'another directory has the log of this partition')
    }
    return holders[logs.indexOf(kept)]!
  }

  #markStray(directory: LogDirectory, log: PartitionLog, reason: string): void {
    const { logger, clock } = this.#parts
    logger.warn({ folder: log.directoryPath }, `found a stray log: ${reason}`)
    ignoreLogError(() => directory.markStray(log, clock.wallTime()))
  }
}

/**
 * Whether the topic id `found` is a damaged form of `expected`. Topic ids are random, so an id that differs in only one
 * character does not belong to another topic.
 */
function isDamagedId(found: string | null, expected: string): boolean {
  return found !== null && [...expected].filter((char, at) => char !== found[at]).length === 1
}
