import { type Disk, isDiskError } from '../disk.js'
import { folderName } from '../file-names.js'
import { type CheckpointLine, formatOffsetCheckpoint, readOffsetCheckpoint } from './checkpoint.js'
import type { Lineage } from './lineage.js'
import { addSeal, expectSealed } from './seal.js'

/** An offset checkpoint file. Its content is cached in memory, so that unchanged content is not rewritten. */
export class CheckpointFile {
  /**
   * If this is set, the file is protected by a checksum (see integrity/seal.ts), and content that does not match the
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
  #lines = new Map<string, CheckpointLine>()
  #offsets = new Map<string, number>()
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

  /** The checkpointed offsets, keyed by `topic-partition`. */
  get offsets(): ReadonlyMap<string, number> {
    return this.#offsets
  }

  /** Reads the file. If it is malformed, it counts as empty, and a message is added to `notes`. */
  load(notes: string[]): void {
    try {
      this.isUnsealed = !expectSealed(this.#disk, this.lineage, this.#path)
      this.#offsets = readOffsetCheckpoint(this.#disk, this.#path)
    } catch (error) {
      if (isDiskError(error)) throw error
      notes.push(`${(error as Error).message}; ignoring the file`)
    }
    for (const [name, offset] of this.#offsets) {
      const dash = name.lastIndexOf('-')
      this.#lines.set(name, { topic: name.slice(0, dash), partition: Number(name.slice(dash + 1)), offset })
    }
  }

  /** Replaces the content of the file. The content is durable when this returns. */
  write(lines: readonly CheckpointLine[]): void {
    if (this.#isWritten(lines)) return
    const revision = ++this.#revision
    const content = formatOffsetCheckpoint(lines)
    const removeEarlierSeals = addSeal(this.#disk, this.lineage, this.#path, content)
    if (this.lineage !== null) this.#disk.syncDirectory(this.#folder)
    this.#disk.replaceFile(this.#path, content)
    removeEarlierSeals()
    this.#writtenRevision = revision
    this.#keep(lines)
  }

  /**
   * Like `write`, but waits for the device off the event loop. `linesNow` is called after any earlier write has
   * finished.
   */
  async writeAsync(linesNow: () => readonly CheckpointLine[]): Promise<void> {
    while (this.#writing !== null) await this.#writing
    const lines = linesNow()
    if (this.#isWritten(lines)) return
    const revision = ++this.#revision
    this.#keep(lines)
    const isStale = (): boolean => this.#revision !== revision
    const written = this.#replaceAsync(formatOffsetCheckpoint(lines), isStale)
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

  async #replaceAsync(content: Buffer, isStale: () => boolean): Promise<void> {
    const removeEarlierSeals = addSeal(this.#disk, this.lineage, this.#path, content)
    if (this.lineage !== null) await this.#disk.syncDirectoryAsync(this.#folder)
    await this.#disk.replaceFileAsync(this.#path, content, isStale)
    if (!isStale()) removeEarlierSeals()
  }

  get #folder(): string {
    return this.#path.slice(0, this.#path.lastIndexOf('/'))
  }

  #isWritten(lines: readonly CheckpointLine[]): boolean {
    const isSame =
      lines.length === this.#lines.size &&
      lines.every(({ topic, partition, offset }) => this.#offsets.get(folderName(topic, partition)) === offset)
    const isKept = this.#writtenRevision === this.#revision
    return isSame && isKept && (lines.length === 0 || this.#disk.exists(this.#path))
  }

  #keep(lines: readonly CheckpointLine[]): void {
    this.#lines = new Map(lines.map(line => [folderName(line.topic, line.partition), line]))
    this.#offsets = new Map(lines.map(line => [folderName(line.topic, line.partition), line.offset]))
  }

  /** Durably lowers the offset of the partition `name` to `offset`, if its stored offset is higher. */
  lower(name: string, offset: number): void {
    const line = this.#lines.get(name)
    if (line === undefined || line.offset <= offset) return
    this.write([...this.#lines.values()].map(each => (each === line ? { ...line, offset } : each)))
  }

  /** The lines whose names `isKept` accepts. */
  linesWhere(isKept: (name: string) => boolean): CheckpointLine[] {
    return [...this.#lines].filter(([name]) => isKept(name)).map(([, line]) => line)
  }

  /** Removes the lines with these names. Writes nothing if the file is known to have none of them. */
  removeAll(names: Pick<ReadonlySet<string>, 'has'>): void {
    const kept = this.linesWhere(name => !names.has(name))
    // Also write if the last write has not completed, because the file may then still contain these lines.
    if (kept.length < this.#lines.size || this.#writtenRevision !== this.#revision) this.write(kept)
  }
}
