import { type Disk, isDiskError } from '../disk.js'
import { folderOf } from '../file-names.js'
import { formatOffsetCheckpoint, type Offsets, readOffsetCheckpoint } from './checkpoint.js'
import type { Lineage } from './lineage.js'
import { addSeal, expectSealed } from './seal.js'

/** An offset checkpoint file. Its content is cached in memory, so that unchanged content is not rewritten. */
export class CheckpointFile {
  /**
   * If this is set, the file is protected by a checksum (see seal.ts), and content that does not match the
   * checksum is ignored. Set it only for a file in which a wrong offset could cause records to be deleted.
   */
  lineage: Lineage | null = null
  /**
   * True if no checksum was found for the file when it was loaded. The checksum is stored in the name of an empty file
   * (the seal), which a cleanup job may have deleted.
   */
  isUnsealed = false
  readonly #disk: Disk
  readonly #path: string
  #offsets: Offsets = new Map()
  /**
   * `#revision` counts the writes started, so that an outdated asynchronous write can be dropped. `#writtenRevision` is
   * the last successful write. If the two differ, even unchanged content is written again.
   */
  #revision = 0
  #writtenRevision = 0
  /** Resolves when the running asynchronous write ends, even if it fails. Null if no write is running. */
  #writing: Promise<void> | null = null

  constructor(disk: Disk, path: string) {
    this.#disk = disk
    this.#path = path
  }

  get offsets(): Offsets {
    return this.#offsets
  }

  /** Reads the file. If it is malformed, it counts as empty, and a message is added to `notes`. */
  load(notes: string[]): void {
    try {
      this.isUnsealed = !expectSealed(this.#disk, this.lineage, this.#path)
      // Let the next write restore the seal, even if the content stays the same.
      if (this.isUnsealed) this.#revision++
      this.#offsets = readOffsetCheckpoint(this.#disk, this.#path)
    } catch (error) {
      if (isDiskError(error)) throw error
      notes.push(`${(error as Error).message}; ignoring the file`)
    }
  }

  /** Replaces the content of the file. The content is durable when this returns. */
  write(offsets: Offsets): void {
    if (this.#isWritten(offsets)) return
    const revision = ++this.#revision
    const content = formatOffsetCheckpoint(offsets)
    const removeEarlierSeals = addSeal(this.#disk, this.lineage, this.#path, content)
    if (this.lineage !== null) this.#disk.syncDirectory(folderOf(this.#path))
    this.#disk.replaceFile(this.#path, content)
    removeEarlierSeals()
    this.#writtenRevision = revision
    this.#offsets = offsets
  }

  /**
   * Like `write`, but waits for the device off the event loop. `offsetsNow` is called after any earlier write has
   * finished.
   */
  async writeAsync(offsetsNow: () => Offsets): Promise<void> {
    while (this.#writing !== null) await this.#writing
    const offsets = offsetsNow()
    if (this.#isWritten(offsets)) return
    const revision = ++this.#revision
    this.#offsets = offsets
    const isStale = (): boolean => this.#revision !== revision
    const written = this.#replaceAsync(formatOffsetCheckpoint(offsets), isStale)
    this.#writing = written.then(
      () => {
        this.#writing = null
        if (!isStale()) this.#writtenRevision = revision
      },
      () => {
        this.#writing = null
      },
    )
    await written
  }

  /** Resolves when no asynchronous write is running. */
  async whenWritten(): Promise<void> {
    while (this.#writing !== null) await this.#writing
  }

  async #replaceAsync(content: Buffer, isStale: () => boolean): Promise<void> {
    const removeEarlierSeals = addSeal(this.#disk, this.lineage, this.#path, content)
    if (this.lineage !== null) await this.#disk.syncDirectoryAsync(folderOf(this.#path))
    await this.#disk.replaceFileAsync(this.#path, content, isStale)
    if (!isStale()) removeEarlierSeals()
  }

  #isWritten(offsets: Offsets): boolean {
    const known = this.#offsets
    const isSame = offsets.size === known.size && [...offsets].every(([name, offset]) => known.get(name) === offset)
    const isKept = this.#writtenRevision === this.#revision
    return isSame && isKept && (offsets.size === 0 || this.#disk.exists(this.#path))
  }

  /** Durably lowers the offset of the partition `name` to `offset`, if its stored offset is higher. */
  lower(name: string, offset: number): void {
    if ((this.#offsets.get(name) ?? offset) > offset) this.write(new Map(this.#offsets).set(name, offset))
  }

  /** Returns the offsets of all logs except these. */
  without(names: Pick<ReadonlySet<string>, 'has'>): Offsets {
    return new Map([...this.#offsets].filter(([name]) => !names.has(name)))
  }

  /** Removes the lines with these names. Writes nothing if the file is known to have none of them. */
  removeAll(names: Pick<ReadonlySet<string>, 'has'>): void {
    const kept = this.without(names)
    // Also write if the last write has not completed, because the file may then still contain these lines.
    if (kept.size < this.#offsets.size || this.#writtenRevision !== this.#revision) this.write(kept)
  }
}
