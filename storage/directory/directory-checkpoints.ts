import {
  cleanerCheckpointName,
  highWatermarkCheckpointName,
  logStartCheckpointName,
  type Offsets,
  recoveryPointCheckpointName,
} from '../checkpoints/checkpoint.js'
import { CheckpointFile } from '../checkpoints/checkpoint-file.js'
import type { Lineage } from '../checkpoints/lineage.js'
import type { Disk } from '../disk.js'
import type { PartitionLog } from '../log/log.js'

/** A directory's logs, keyed by folder name. Excludes future replicas and the metadata log. */
type Logs = ReadonlyMap<string, PartitionLog>

/** What the checkpoint files say about one log. An offset is 0 if its file has no line for the log. */
export type CheckpointedOffsets = Readonly<Record<'logStartOffset' | 'recoveryPoint' | 'highWatermark', number>>

/**
 * The checkpoint files of a log directory. Each has one line per log:
 *
 *   recovery-point-offset-checkpoint     records before this offset are on the device
 *   log-start-offset-checkpoint          the log start offset, if the log is tiered or DeleteRecords has moved it
 *   replication-offset-checkpoint        the high watermark
 *   cleaner-offset-checkpoint            the first offset that was not compacted yet
 */
export class DirectoryCheckpoints {
  readonly recoveryPoints: CheckpointFile
  readonly logStarts: CheckpointFile
  readonly highWatermarks: CheckpointFile
  readonly cleanerOffsets: CheckpointFile
  /**
   * Deleted logs that may still have lines in the checkpoint files. A new log of the same name must not inherit those
   * offsets. Maps each name to the value of `#deletions` at its deletion.
   */
  readonly #staleNames = new Map<string, number>()
  #deletions = 0
  /** The offsets of the logs whose folders another program has removed, until their names are used again. */
  readonly #lostLogs = new Map<string, CheckpointedOffsets>()
  /** The write of the log start offsets that has not begun yet; null if nobody waits for one. */
  #nextLogStarts: Promise<void> | null = null

  constructor(disk: Disk, path: string) {
    const file = (name: string) => new CheckpointFile(disk, `${path}/${name}`)
    this.recoveryPoints = file(recoveryPointCheckpointName)
    this.logStarts = file(logStartCheckpointName)
    this.highWatermarks = file(highWatermarkCheckpointName)
    this.cleanerOffsets = file(cleanerCheckpointName)
  }

  /** Reads all files. Adds a sentence to `notes` for each that cannot be read. */
  load(notes: string[], lineage: Lineage | null): void {
    this.logStarts.lineage = lineage
    this.cleanerOffsets.lineage = lineage
    for (const file of this.#files) file.load(notes)
  }

  /** Returns a message if logs without another replica end below their high watermarks, so that records are lost. */
  describeLostEnds(logs: Logs): string[] {
    const short = [...logs].filter(
      ([name, log]) => log.logEndOffset < (this.highWatermarks.offsets.get(name) ?? 0) && log.integrity.isOnlyReplica,
    )
    if (short.length === 0) return []
    const [name, { logEndOffset }] = short[0]!
    return [
      `Committed records are missing at the end of ${short.length} of the logs: ${name} ends at offset ${logEndOffset} ` +
        `instead of ${this.highWatermarks.offsets.get(name)}. Either the power failed while writes were not synced, ` +
        'or files such as `journal` were removed',
    ]
  }

  offsetsOf(name: string): CheckpointedOffsets {
    return {
      logStartOffset: this.logStarts.offsets.get(name) ?? 0,
      recoveryPoint: this.recoveryPoints.offsets.get(name) ?? 0,
      highWatermark: this.highWatermarks.offsets.get(name) ?? 0,
    }
  }

  /**
   * Finds the logs that had committed records, but have no folder. `retired` names the logs that the broker may have
   * deleted or marked as stray itself just before a crash. Their lines may be those of an earlier topic.
   */
  findLostLogs(logs: Logs, retired: ReadonlySet<string>): void {
    for (const [name, highWatermark] of this.highWatermarks.offsets) {
      if (highWatermark === 0 || logs.has(name) || retired.has(name)) continue
      const offsets = this.offsetsOf(name)
      // The missing folder confirms the loss, even if the recovery point was not checkpointed yet.
      this.#lostLogs.set(name, { ...offsets, recoveryPoint: Math.max(offsets.recoveryPoint, highWatermark) })
    }
  }

  /** Returns the offsets of a log whose folder was lost, and forgets them. */
  takeLostLog(name: string): CheckpointedOffsets | undefined {
    const offsets = this.#lostLogs.get(name)
    this.#lostLogs.delete(name)
    return offsets
  }

  /** Call this before a deleted log's folder is removed. A line without a folder would pass for a lost log. */
  dropHighWatermark(name: string): void {
    if (this.#staleNames.has(name) && (this.highWatermarks.offsets.get(name) ?? 0) > 0)
      this.highWatermarks.removeAll(this.#staleNames)
  }

  /** Finds checkpoint entries whose logs no longer exist. A crash just after a deletion leaves such entries. */
  findStaleNames(logs: Logs): void {
    for (const file of this.#files) {
      for (const name of file.offsets.keys()) if (!logs.has(name)) this.addStaleName(name)
    }
  }

  /** Remembers a deleted log's name, so that its entries are later removed from the checkpoint files. */
  addStaleName(name: string): void {
    this.#staleNames.set(name, ++this.#deletions)
  }

  /** Lets a log that replaces a lost one inherit its checkpoint entries. */
  keepName(name: string): void {
    this.#staleNames.delete(name)
  }

  /** Removes a deleted log's checkpoint entries. Call this before reusing its name for a new log. */
  freeName(name: string, logs: Logs): void {
    if (this.#staleNames.has(name)) this.#removeStaleNames(logs)
  }

  writeRecoveryPoints(logs: Logs): void {
    this.recoveryPoints.write(offsetsOf(logs, log => log.recoveryPoint))
    for (const log of logs.values()) log.state.checkpointedRecoveryPoint = log.recoveryPoint
  }

  writeLogStarts(logs: Logs): void {
    this.logStarts.write(logStartsOf(logs))
    if (this.#staleNames.size > 0) this.#removeStaleNames(logs)
  }

  /** Like `writeRecoveryPoints`, but blocks neither the event loop nor writes to the logs. */
  writeRecoveryPointsAsync(logs: Logs): Promise<void> {
    return this.recoveryPoints.writeAsync(() =>
      offsetsOf(logs, log => {
        // During the write, the file may hold the old or the new recovery point, so remember the higher value.
        log.state.checkpointedRecoveryPoint = Math.max(log.state.checkpointedRecoveryPoint, log.recoveryPoint)
        return log.recoveryPoint
      }),
    )
  }

  /**
   * Like `writeLogStarts`, but blocks neither the event loop nor the writes of the logs. Calls that arrive together,
   * or while the file is being written, share the next write.
   */
  writeLogStartsAsync(logs: Logs): Promise<void> {
    return (this.#nextLogStarts ??= this.logStarts.whenWritten().then(() => {
      this.#nextLogStarts = null
      return this.#writeLogStartsNow(logs)
    }))
  }

  async #writeLogStartsNow(logs: Logs): Promise<void> {
    const deletions = this.#deletions
    const writes = [this.logStarts.writeAsync(() => logStartsOf(logs))]
    if (this.#staleNames.size > 0) {
      writes.push(this.writeRecoveryPointsAsync(logs))
      for (const file of [this.highWatermarks, this.cleanerOffsets]) {
        writes.push(file.writeAsync(() => file.without(this.#staleNames)))
      }
    }
    await Promise.all(writes)
    for (const [name, deletion] of this.#staleNames) if (deletion <= deletions) this.#staleNames.delete(name)
  }

  /** Writes the high watermarks. A log for which `highWatermarkOf` returns null keeps its stored value. */
  writeHighWatermarks(logs: Logs, highWatermarkOf: (log: PartitionLog) => number | null): Promise<void> {
    const file = this.highWatermarks
    return file.writeAsync(() => offsetsOf(logs, (log, name) => highWatermarkOf(log) ?? file.offsets.get(name)))
  }

  writeCleanerOffset(logs: Logs, log: PartitionLog, offset: number): void {
    this.cleanerOffsets.write(this.#withCleanerOffset(logs, log, offset))
  }

  /** Like `writeCleanerOffset`, but holds up no appends. A truncation that comes before the write voids `offset`. */
  writeCleanerOffsetAsync(logs: Logs, log: PartitionLog, offset: number): Promise<void> {
    const isCut = log.state.watchCuts()
    return this.cleanerOffsets.writeAsync(() => this.#withCleanerOffset(logs, isCut() ? null : log, offset))
  }

  #withCleanerOffset(logs: Logs, log: PartitionLog | null, offset: number): Offsets {
    return offsetsOf(logs, (other, name) => (other === log ? offset : this.cleanerOffsets.offsets.get(name)))
  }

  get #files(): readonly CheckpointFile[] {
    return [this.recoveryPoints, this.logStarts, this.highWatermarks, this.cleanerOffsets]
  }

  #removeStaleNames(logs: Logs): void {
    this.writeRecoveryPoints(logs)
    for (const file of [this.logStarts, this.highWatermarks, this.cleanerOffsets]) file.removeAll(this.#staleNames)
    this.#staleNames.clear()
  }
}

function logStartsOf(logs: Logs): Offsets {
  return offsetsOf(logs, log => (log.state.hasOwnStart ? log.logStartOffset : undefined))
}

/** Collects an offset from each log. A log for which `offsetOf` returns undefined gets no line. */
function offsetsOf(logs: Logs, offsetOf: (log: PartitionLog, name: string) => number | undefined): Offsets {
  const offsets = new Map<string, number>()
  for (const [name, log] of logs) {
    const offset = offsetOf(log, name)
    if (offset !== undefined) offsets.set(name, offset)
  }
  return offsets
}
