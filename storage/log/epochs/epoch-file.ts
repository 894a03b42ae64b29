import { formatEpochCheckpoint, readEpochCheckpoint } from '../../checkpoints/checkpoint.js'
import { addSeal, expectSealed } from '../../checkpoints/seal.js'
import { runToEnd } from '../../control-flow.js'
import { ColdRead } from '../../directory-io.js'
import { epochCheckpointName } from '../../file-names.js'
import { scanHeaders, walkHeaders } from '../../segment/header-scan.js'
import type { LogState } from '../log-state.js'
import { type EpochEntry, EpochHistory } from './epoch-history.js'
import { EpochRebuild, fitsBatches } from './epoch-rebuild.js'

/** The file `leader-epoch-checkpoint` of a log. It is read on first use, and rebuilt if malformed or lost. */
export class EpochFile {
  /**
   * False if the epochs were rebuilt from damaged segments. They then decide no truncation of another replica, and are
   * rebuilt again after the repair. Until then the file stays as it is, so the next start does not trust it either.
   */
  isComplete = true
  /** Whether this lineage has sealed the file, so that a missing seal is damage and not a leftover of Kafka. */
  wasSealed = false
  /** The leader epoch of the last batch that a clean start has found; otherwise -1. */
  lastEpochAtStart = -1
  readonly #log: LogState
  #history: EpochHistory | null = null
  /** Whether the last write of the file was synced. `EpochHistory.isDirty` tells whether its content is current. */
  #isSynced = true
  /** Counts calls to `store`. A running `sync` drops its write if this changes, because its content is outdated. */
  #stores = 0

  constructor(log: LogState) {
    this.#log = log
  }

  get history(): EpochHistory {
    return (this.#history ??= this.#log.environment.reading(this.#log.place.path, () => this.#load()))
  }

  get isLoaded(): boolean {
    return this.#history !== null
  }

  get isDurable(): boolean {
    return this.#history === null || this.#isWithheld || (!this.#history.isDirty && this.#isSynced)
  }

  /** Only the file has the epochs of remote records, so a tiered log always writes it. */
  get #isWithheld(): boolean {
    return !this.isComplete && !this.#log.isTiered
  }

  /** Returns all epochs in the checkpoint file, untruncated. Used before the log end offset is known. */
  readAllEntries(): readonly EpochEntry[] {
    this.#history ??= this.#log.environment.reading(this.#log.place.path, () => this.#load(Infinity))
    return this.#history.entries()
  }

  /**
   * Writes the leader epoch file. The file is synced only for a tiered log, where recovery could not rebuild the remote
   * segments' epochs from local batches.
   */
  write(): void {
    if (this.#isWithheld) return this.#revokeSeals()
    if (this.#log.isTiered) {
      this.store()
      return
    }
    const content = formatEpochCheckpoint(this.history.entries())
    // Add a checksum for the new content, but keep the old checksums: a power failure may bring the old content back.
    this.#seal(content)
    this.#log.environment.disk.writeFile(this.#log.pathOf(epochCheckpointName), content)
    this.#isSynced = false
  }

  /** Writes and syncs the leader epoch file. It is durable before any later change to the log reaches the disk. */
  store(): void {
    if (this.#isWithheld) return this.#revokeSeals()
    const entries = this.history.entries()
    const content = formatEpochCheckpoint(entries)
    this.#stores++
    const removeEarlierSeals = this.#seal(content)
    this.#log.environment.disk.replaceFile(this.#log.pathOf(epochCheckpointName), content)
    removeEarlierSeals()
    this.history.markStored(entries)
    this.#isSynced = true
  }

  /** Writes and syncs the leader epoch file and its folder off the event loop, unless the file is already durable. */
  async sync(): Promise<void> {
    if (this.#isWithheld) return this.#log.folder.use(async () => this.#revokeSeals())
    const history = this.#history
    if (history === null || this.isDurable) return
    const entries = history.entries()
    const content = formatEpochCheckpoint(entries)
    const { disk, io } = this.#log.environment
    const stores = this.#stores
    const isStale = (): boolean => this.#stores !== stores
    const endNamesSync = this.#log.folder.beginNamesSync()
    await this.#log.folder.use(async path => {
      const removeEarlierSeals = this.#seal(content)
      await disk.replaceFileAsync(`${path}/${epochCheckpointName}`, content, isStale)
      if (!isStale() && !this.#log.isClosed && path === this.#log.place.path) removeEarlierSeals()
    })
    if (isStale()) return io.whenWritten(this.#log.place.path)
    endNamesSync()
    history.markStored(entries)
    this.#isSynced = true
  }

  #seal(content: Buffer): () => void {
    this.wasSealed = true
    return addSeal(this.#log.environment.disk, this.#lineage, this.#log.pathOf(epochCheckpointName), content)
  }

  /** A withheld file misses changes of the epochs, so its earlier content must not count as intact if it returns. */
  #revokeSeals(): void {
    this.#seal(Buffer.alloc(0))()
  }

  get #lineage() {
    return this.#log.integrity.isEnabled ? this.#log.environment.lineage : null
  }

  /**
   * Rebuilds the epochs of the local records from their batches. Call this when a repair has changed batches' epochs.
   */
  async rebuild(): Promise<void> {
    const log = this.#log
    const endOffset = log.active.baseOffset
    const earlier = this.history.entries().filter(([, start]) => start < log.segments[0]!.baseOffset)
    const rebuilt = await this.#scan(earlier, log.watchCuts())
    if (rebuilt === null) return
    const { history } = rebuilt
    this.isComplete = rebuilt.isComplete
    const later = this.history.entries().filter(([epoch, start]) => start >= endOffset && epoch > history.latestEpoch)
    this.history.restore([...history.entries(), ...later])
    this.store()
  }

  markUnsynced(): void {
    this.#isSynced = false
  }

  #load(endOffset = this.#log.logEndOffset): EpochHistory {
    const path = this.#log.pathOf(epochCheckpointName)
    let history: EpochHistory
    try {
      const isSealed = expectSealed(this.#log.environment.disk, this.#lineage, path)
      history = new EpochHistory(readEpochCheckpoint(this.#log.environment.disk, path))
      if (history.count === 0 && this.#mustHaveEpochs()) throw new Error(`${path} is missing or has no epochs`)
      // No local batch can confirm the epochs of remote records.
      if (!isSealed && this.wasSealed && this.#log.hasRemotePart) throw new Error(`${path} has lost its checksum`)
      this.wasSealed ||= isSealed && history.count > 0
      if (!isSealed && !this.#log.integrity.isForeign && !fitsBatches(this.#log, history))
        throw new Error(`${path} has no checksum, and does not match the batches`)
      history.truncateEnd(endOffset)
      history.truncateStart(this.#log.logStartOffset)
    } catch (error) {
      if ((error as { code?: unknown }).code !== undefined) throw error
      if (this.#log.environment.io.mustNotWait) {
        throw new ColdRead(path, () => this.#log.scanOnce(() => this.#rebuildOffLoop(path, (error as Error).message)))
      }
      // Rebuild the epochs from the local batches. `PartitionLog.prependEpochs` adds those of remote segments.
      const rebuild = new EpochRebuild(this.#log)
      for (const segment of this.#log.segments)
        rebuild.endSegment(segment, runToEnd(walkHeaders(segment, 0, rebuild.visitorOf(segment))).position)
      history = rebuild.history
      this.isComplete = rebuild.isComplete
      this.#log.markModified()
      this.#log.environment.onRestored(path, (error as Error).message)
    }
    return history
  }

  /**
   * Whether the epoch file must have entries. That is the case if the log has records in remote storage, or a batch
   * with a leader epoch. This may be called during recovery too: the log then still ends at the recovery point, and the
   * entries for the batches below that point have been synced.
   */
  #mustHaveEpochs(): boolean {
    const { hasRemotePart, localStartOffset, logEndOffset, segments } = this.#log
    if (hasRemotePart || logEndOffset <= localStartOffset) return hasRemotePart
    const last = segments.findLast(segment => segment.size > 0 && segment.baseOffset < logEndOffset)
    if (last === undefined) return false
    const isDamaged = this.#log.integrity.isEnabled && !last.cursorAt(0).next()
    return isDamaged || last.epochBefore(logEndOffset) >= 0
  }

  /** Rebuilds the epochs off the event loop. Has no effect if the log is truncated or closed during the scan. */
  async #rebuildOffLoop(path: string, why: string): Promise<void> {
    const isCut = this.#log.watchCuts()
    const rebuilt = await this.#scan([], () => isCut() || this.#history !== null)
    if (rebuilt === null || this.#history !== null) return
    rebuilt.history.truncateStart(this.#log.logStartOffset)
    this.#history = rebuilt.history
    this.isComplete = rebuilt.isComplete
    this.#log.markModified()
    this.#log.environment.onRestored(path, why)
  }

  /** Derives the epochs from all local batches, off the event loop. Resolves with null if the scan was given up. */
  async #scan(earlier: readonly EpochEntry[], isOver: () => boolean): Promise<EpochRebuild | null> {
    const rebuild = new EpochRebuild(this.#log, earlier)
    for (const segment of [...this.#log.segments]) {
      const reached = await scanHeaders(segment, 0, rebuild.visitorOf(segment), isOver)
      if (reached === -1 || isOver()) return null
      rebuild.endSegment(segment, reached)
    }
    return rebuild
  }
}
