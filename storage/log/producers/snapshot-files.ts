import { readIfPresent } from '../../disk.js'
import { deletedSuffix, offsetName, snapshotSuffix } from '../../file-names.js'
import type { ProducerState } from '../../producers/producer-state.js'
import { checksumOfSnapshot, decodeSnapshot, encodeSnapshot } from '../../producers/snapshot.js'
import type { ListedSnapshot } from '../integrity-checkpoint/record-format.js'
import type { LogState } from '../log-state.js'

/** Manages a log's producer snapshot files, and tracks which of them are synced. */
export class SnapshotFiles {
  /** The offsets of the snapshots that this process has taken from the object store. */
  readonly restored = new Set<number>()
  readonly #log: LogState
  /** The offsets of all snapshot files, strictly ascending. */
  #offsets: number[]
  /** The snapshots that the next sync must include. */
  #unsynced: number[] = []
  /** The snapshots being synced. They stay in this list until the folder is synced too. */
  #syncing: readonly number[] = []
  /** The subset of `#offsets` that is known to be valid. A crash may have damaged any other snapshot. */
  readonly #intact = new Set<number>()
  /**
   * The checksums of the snapshots that this log has written, by offset. The integrity record stores them, because
   * nothing in a snapshot tells to which log or offset it belongs.
   */
  #checksums = new Map<number, number>()

  constructor(log: LogState, offsets: number[]) {
    this.#log = log
    this.#offsets = offsets
  }

  get newest(): number | undefined {
    return this.#offsets.at(-1)
  }

  get needsSync(): boolean {
    return this.#unsynced.length > 0
  }

  /** Whether a tiered log lacks the snapshot at its first local segment, which only the object store can supply. */
  get isFirstLost(): boolean {
    return this.#log.hasRemotePart && !this.#offsets.includes(this.#log.segments[0]!.baseOffset)
  }

  isIntact(offset: number): boolean {
    return this.#intact.has(offset)
  }

  isDurable(offset: number): boolean {
    return this.isIntact(offset) && !this.#unsynced.includes(offset) && !this.#syncing.includes(offset)
  }

  adoptChecksums(listed: readonly ListedSnapshot[]): void {
    const offsets = new Set(this.#offsets)
    this.#checksums = new Map(listed.filter(([offset]) => offsets.has(offset)))
  }

  /** Returns the known checksums of the snapshots at which the segments up to `endOffset` begin. */
  listChecksums(endOffset: number): ListedSnapshot[] {
    return this.#log.segments.flatMap(({ baseOffset }) => {
      const checksum = this.#checksums.get(baseOffset)
      return checksum === undefined || baseOffset > endOffset ? [] : [[baseOffset, checksum]]
    })
  }

  markUnsynced(): void {
    this.#unsynced = [...this.#offsets]
  }

  /** Returns the paths of the unsynced snapshots. Call `endSync` when these files and the folder are synced. */
  beginSync(): string[] {
    this.#syncing = this.#unsynced
    this.#unsynced = []
    return this.#syncing.map(offset => this.pathOf(offset))
  }

  endSync(): void {
    this.#syncing = []
  }

  /** Writes and syncs the first snapshot of a log that starts anew. All other snapshots must have been removed. */
  storeFirst(offset: number, content: Buffer): void {
    // The record may still have the checksum of an earlier snapshot at this offset.
    this.#log.integrity.store(0)
    this.#log.environment.disk.replaceFile(this.pathOf(offset), content)
    this.#offsets = [offset]
    this.#checksums.set(offset, checksumOfSnapshot(content))
  }

  /** Reads the newest usable snapshot that is not above `endOffset`. Removes damaged snapshots on the way. */
  load(endOffset: number): ProducerState | null {
    const { disk, producerLimit } = this.#log.environment
    for (let index = this.#offsets.length - 1; index >= 0; index--) {
      const offset = this.#offsets[index]!
      if (offset > endOffset) continue
      const path = this.pathOf(offset)
      const content = readIfPresent(disk, path)
      const state = content && decodeSnapshot(content, offset, producerLimit.storedCountMax)
      const expected = this.#checksums.get(offset)
      if (state !== null && (expected === undefined || expected === checksumOfSnapshot(content!))) {
        this.#intact.add(offset)
        return this.#mayMissMarkers(state, endOffset) ? null : state
      }
      this.reject(offset, 'the producer snapshot is damaged')
    }
    return null
  }

  reject(offset: number, reason: string): void {
    this.remove(other => other === offset)
    this.#log.markModified()
    this.#log.environment.onRestored(this.pathOf(offset), reason)
  }

  /**
   * Whether compaction or retention may have removed the marker of a transaction that is open in the snapshot. A replay
   * from that snapshot would keep the transaction open for ever.
   */
  #mayMissMarkers(snapshot: ProducerState, endOffset: number): boolean {
    const { cleanedOffset, hasRemotePart, segments, integrity } = this.#log
    const completeFrom = Math.max(segments[0]!.baseOffset, hasRemotePart ? 0 : cleanedOffset, integrity.purgedBelow)
    return snapshot.endOffset < Math.min(completeFrom, endOffset) && snapshot.firstUnstableOffset(Infinity) !== Infinity
  }

  pathOf(offset: number): string {
    return this.#log.pathOf(offsetName(offset) + snapshotSuffix)
  }

  /** Writes an unsynced snapshot of the producer state at `offset`, unless one exists or the state is partial. */
  take(offset: number): void {
    const last = this.newest ?? this.#log.segments[0]!.baseOffset
    if (offset <= last || this.#log.producers.isPartial) return
    this.store(offset, this.#log.producers)
  }

  /** Like `add`, for the snapshot of `state`. Returns the content. */
  store(offset: number, state: ProducerState): Buffer {
    const content = encodeSnapshot(state)
    this.#log.integrity.noteEvicted(state.evictedBelow)
    this.add(offset, content)
    return content
  }

  /** Writes or replaces the snapshot of `offset`. Does not sync it. */
  add(offset: number, content: Buffer): void {
    this.#log.environment.disk.writeFile(this.pathOf(offset), content)
    const before = this.#offsets.findLastIndex(other => other <= offset)
    if (this.#offsets[before] !== offset) this.#offsets.splice(before + 1, 0, offset)
    this.#unsynced.push(offset)
    this.#intact.add(offset)
    this.#checksums.set(offset, checksumOfSnapshot(content))
    if (offset <= this.#log.active.baseOffset) this.#log.integrity.noteChange()
    this.#log.folder.snapshotAdded()
  }

  /** Removes the snapshots for which `isObsolete` returns true. Returns whether there were any. */
  remove(isObsolete: (offset: number) => boolean): boolean {
    return this.#drop(isObsolete, path => this.#log.environment.disk.remove(path))
  }

  /**
   * Like `remove`, but spares the newest snapshot, and needs no sync of the folder. A snapshot that a power failure
   * brings back is still correct. Only a truncation can make it wrong, and that removes the newest one with a sync.
   */
  removeSuperseded(isObsolete: (offset: number) => boolean): void {
    const { newest } = this
    this.#forget(
      offset => offset !== newest && isObsolete(offset),
      path => this.#log.environment.disk.remove(path),
    )
  }

  /**
   * Like `remove`, but only renames the files now, and deletes them after `file.delete.delay.ms`. Deleting a file
   * immediately could block appends for milliseconds.
   */
  discard(isObsolete: (offset: number) => boolean, nowMs: number): boolean {
    const { disk, removals } = this.#log.environment
    return this.#drop(isObsolete, path => {
      // Tolerate a missing file, which an operator may have deleted.
      if (!disk.exists(path)) return
      disk.rename(path, path + deletedSuffix)
      removals.add(path + deletedSuffix, nowMs + this.#log.config.fileDeleteDelayMs, false)
    })
  }

  #drop(isObsolete: (offset: number) => boolean, drop: (path: string) => void): boolean {
    const hasDropped = this.#forget(isObsolete, drop)
    if (hasDropped) this.#log.folder.namesChanged()
    return hasDropped
  }

  #forget(isObsolete: (offset: number) => boolean, drop: (path: string) => void): boolean {
    const obsolete = this.#offsets.filter(isObsolete)
    if (obsolete.length === 0) return false
    for (const offset of obsolete) {
      this.#intact.delete(offset)
      this.#checksums.delete(offset)
      this.restored.delete(offset)
      drop(this.pathOf(offset))
    }
    this.#offsets = this.#offsets.filter(offset => !isObsolete(offset))
    this.#unsynced = this.#unsynced.filter(offset => !isObsolete(offset))
    return true
  }
}
