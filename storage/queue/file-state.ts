import { strict as assert } from 'node:assert'
import { type File, type GroupWriter, isMissing, isRemovalRefused } from '../disk.js'
import { parentOf } from '../durable-directory.js'
import { deletedSuffix, isLeftoverName } from '../file-names.js'
import { type QueueContext, systemError } from './queue-context.js'
import { StoredFile } from './stored-file.js'
import type { StoredName } from './stored-name.js'
import type { FolderLane, QueuedOperation } from './write-queue.js'

const SEGMENT_FILE = /\d{20}\.(log|index|timeindex|txnindex)$/
/**
 * Matches the files whose operations need not delay appends: deleted files, the temporary files of `replaceFileAsync`,
 * and `.crc` checksum files.
 */
const HOUSEKEEPING_FILE = /\.(deleted|async\.tmp|crc)$/

/**
 * A buffer of a queued append. A later truncation lowers `length`, which hides the rest from readers. The append still
 * writes all `filled` bytes, and the truncation runs after it.
 */
interface Piece {
  readonly position: number
  readonly buffer: Buffer
  /** Whether the buffer must be given back to the pool. */
  readonly isBorrowed: boolean
  filled: number
  length: number
}

/** The maximum number of queued buffers that one system call writes. */
const PIECES_MAX = 512
/** The minimum size of an append that uses a pooled buffer. A smaller append would waste most of the buffer. */
const BORROWED_BYTES_MIN = 12 * 1024
/** The same for a held append. The limit is lower, because the garbage collector frees long-lived buffers late. */
const HELD_BORROWED_BYTES_MIN = 2048
/** A larger append gets a thread of its own, because a group would copy it again. */
const GROUPED_BYTES_MAX = 64 * 1024
/** The buffers of a held append double up to this size. */
const DOUBLED_BYTES_MAX = 64 * 1024
/** Once the device is fast again, up to this many queued bytes are written on the event loop to empty the queue. */
const CATCH_UP_BYTES_MAX = 8 * 1024 * 1024

/**
 * The in-memory view of a file, including queued appends (the pieces). All handles of the file share it.
 *
 *   |------ stored: already written to the OS ------|-- piece --|-- piece --|
 *   0                                          stored.size                 size
 *
 * Each change updates this view immediately, and queues the matching disk operation in the folder's lane.
 */
export class FileState {
  /** The file name after all queued renames. */
  name: string
  readonly stored: StoredFile
  readonly #context: QueueContext
  readonly #lane: FolderLane
  #pieces: Piece[] = []
  /** The last queued append. Further appends are merged into it until it starts. */
  #append: (QueuedOperation & { readonly pieces: Piece[] }) | null = null
  /** The number of queued operations on this file. */
  #changes = 0
  /** Whether this file's last queued operation was one that appends may overtake. See `WriteQueue.addAside`. */
  #wasAside = false
  #isInlineReserved = false

  constructor(context: QueueContext, lane: FolderLane, folder: StoredName, name: string, isStored: boolean) {
    this.#context = context
    this.#lane = lane
    this.name = name
    this.stored = new StoredFile(context, lane, folder, isStored ? name : null)
  }

  /** The size of the file, including queued appends. May throw ColdRead. */
  get size(): number {
    // The index -1 would be a property name, which is slow to look up.
    const last = this.#pieces.length === 0 ? undefined : this.#pieces[this.#pieces.length - 1]
    if (last !== undefined) return last.position + last.length
    if (this.stored.size < 0) this.stored.measure()
    return this.stored.size
  }

  /** The time of the last modification, ms since 1970. May throw ColdRead. */
  get modifiedMs(): number {
    const { stored } = this
    const isChanging = this.#pieces.length > 0 || stored.name.name === null
    return isChanging && Number.isNaN(stored.modifiedMs) ? this.#context.wallTime() : stored.modifiedTime()
  }

  /* ---- Reads ---- */

  /**
   * Reads from the file, including its queued appends. With `isCachedOnly`, the read stops at the first uncached byte.
   * Without it, a cache miss may throw ColdRead.
   */
  read(target: Uint8Array, offset: number, wanted: number, position: number, isCachedOnly = false): number {
    const { stored } = this
    const length = Math.max(0, Math.min(wanted, this.size - position))
    const storedBytes = Math.min(length, stored.size - position)
    if (storedBytes > 0) {
      const count = isCachedOnly
        ? stored.readCached(target, offset, storedBytes, position)
        : stored.read(target, offset, storedBytes, position)
      if (count < storedBytes) return count
    }
    if (storedBytes < length) this.#copyPieces(target, offset, length, position)
    return length
  }

  async readAsync(target: Uint8Array, offset: number, wanted: number, position: number): Promise<number> {
    const { stored } = this
    if (stored.size < 0) return stored.readAsync(target, offset, wanted, position)
    const length = Math.max(0, Math.min(wanted, this.size - position))
    const storedBytes = Math.min(length, stored.size - position)
    // Copy the queued appends first. While we wait for the disk, they may be written and leave the queue.
    this.#copyPieces(target, offset, length, position)
    if (storedBytes <= 0) return length
    const count = await stored.readAsync(target, offset, storedBytes, position)
    return count < storedBytes ? count : length
  }

  #copyPieces(target: Uint8Array, offset: number, length: number, position: number): void {
    const pieces = this.#pieces
    // Search backwards, because readers usually want the newest bytes.
    for (let index = pieces.length - 1; index >= 0; index--) {
      const piece = pieces[index]!
      const from = Math.max(position, piece.position)
      const to = Math.min(position + length, piece.position + piece.length)
      if (from < to) piece.buffer.copy(target, offset + from - position, from - piece.position, to - piece.position)
      if (piece.position <= position) return
    }
  }

  /* ---- Changes ---- */

  /** Queues the creation of the file. `replaced` is an existing file with the same name, which is overwritten. */
  create(replaced: FileState | undefined): void {
    const { name } = this
    this.#change('write', () => {
      replaced?.stored.name.lose()
      return this.stored.create(name)
    })
  }

  /** Lets the next append bypass the queue, if the directory is fast and idle. Returns whether it will. */
  reserveInline(isWanted = this.#lane.writesInline): boolean {
    const { isFast, queue } = this.#context
    this.#lane.writesInline = isWanted
    // If another program has resized the file, leave the append to `#writeTo`.
    const hasItsSize = this.stored.file?.size === this.stored.size
    this.#isInlineReserved = isWanted && isFast && queue.isClear(this.#lane) && this.#changes === 0 && hasItsSize
    return this.#isInlineReserved
  }

  append(chunks: readonly Uint8Array[]): void {
    if (!this.#isInlineReserved) {
      this.#queueAppend(chunks)
      return
    }
    const startedAt = this.#beginInline()
    const file = this.stored.openNow()
    file.append(chunks)
    this.#endInline(file.size, startedAt)
  }

  appendFrom(buffer: Uint8Array, start: number, end: number): void {
    if (!this.#isInlineReserved) {
      this.#queueAppend([buffer.subarray(start, end)])
      return
    }
    const startedAt = this.#beginInline()
    const file = this.stored.openNow()
    file.appendFrom(buffer, start, end)
    this.#endInline(file.size, startedAt)
  }

  #beginInline(): number {
    this.#isInlineReserved = false
    assert(this.#changes === 0, 'a file was changed between the reservation of an append and the append')
    if (this.stored.size < 0) this.stored.measure()
    return this.#context.now()
  }

  #endInline(size: number, startedAt: number): void {
    const endedAt = this.#context.now()
    this.stored.grow(size - this.stored.size, endedAt)
    this.#context.onInlineAppend(startedAt, endedAt)
  }

  /** See `File.appendBehind`. Most appends fit into the last buffer, and allocate nothing. */
  appendBehind(source: Buffer, start: number, end: number): void {
    const run = this.#append
    const last = run?.pieces[run.pieces.length - 1]
    const fits = last !== undefined && last.filled + end - start <= last.buffer.length
    if (fits && this.#context.queue.tryExtend(this.#lane, run!, 0, true)) fill(last, source, start, end)
    else {
      const runBytes = run === null ? 0 : Math.min(lengthOf(run.pieces), DOUBLED_BYTES_MAX)
      const bytesMin = Math.max(runBytes, end - start) < HELD_BORROWED_BYTES_MIN ? 0 : BORROWED_BYTES_MIN
      this.#queuePiece(this.#copyOf([source.subarray(start, end)], Math.max(runBytes, bytesMin)), true)
    }
  }

  #queueAppend(chunks: readonly Uint8Array[]): void {
    const piece = this.#copyOf(chunks)
    if (piece.length > 0) this.#queuePiece(piece, false)
  }

  #queuePiece(piece: Piece, isHeld: boolean): void {
    const bytes = piece.buffer.length
    const last = this.#append
    const { queue } = this.#context
    if (last !== null && last.pieces.length < PIECES_MAX && queue.tryExtend(this.#lane, last, bytes, isHeld)) {
      last.pieces.push(piece)
    } else {
      const pieces = [piece]
      const operation = {
        kind: 'write' as const,
        run: (writer: GroupWriter | null) => this.#write(pieces, writer),
        fitsGroup: () => this.stored.file !== null && lengthOf(pieces) <= GROUPED_BYTES_MAX,
        pieces,
      }
      this.#add(operation, bytes, this.name, isHeld)
      this.#append = operation
    }
    this.#pieces.push(piece)
    this.stored.modifiedMs = Number.NaN
  }

  /**
   * Copies the chunks into a buffer of at least `bytesMin`, because the caller reuses its own. A huge batch is shared
   * instead.
   */
  #copyOf(chunks: readonly Uint8Array[], bytesMin = 0): Piece {
    const { buffers } = this.#context
    const position = this.size
    const length = chunks.reduce((sum, chunk) => sum + chunk.length, 0)
    const first = chunks[0] as Buffer
    if (chunks.length === 1 && buffers?.share?.(first) === true)
      return { position, buffer: first, isBorrowed: true, filled: length, length }

    const bytes = Math.max(length, bytesMin)
    const isBorrowed = buffers !== null && bytes >= BORROWED_BYTES_MIN
    const buffer = isBorrowed ? buffers.take(bytes) : Buffer.allocUnsafe(bytes)
    const piece = { position, buffer, isBorrowed, filled: 0, length: 0 }
    for (const chunk of chunks) fill(piece, chunk, 0, chunk.length)
    return piece
  }

  async #write(pieces: readonly Piece[], writer: GroupWriter | null): Promise<void> {
    if (this.#append?.pieces === pieces) this.#append = null
    try {
      const { file } = this.stored
      await (file === null
        ? this.#useForWrite(opened => this.#writeTo(opened, pieces, null))
        : this.#writeTo(file, pieces, writer))
      this.#onWritten(pieces)
    } finally {
      this.#onChanged()
    }
  }

  /**
   * Calls `write` with the open file. If another program has deleted a segment or an index, creates it again, so that
   * the directory stays online. The file is then repaired like one that was cut.
   */
  #useForWrite(write: (file: File) => Promise<void>): Promise<void> {
    const { stored } = this
    return stored.use(write).catch(async error => {
      const { name } = stored.name
      if (!isMissing(error) || name === null || !SEGMENT_FILE.test(name)) throw error
      await stored.create(name)
      await this.#context.system.syncDirectoryAsync(parentOf(stored.name.path))
      return stored.use(write)
    })
  }

  #writeTo(file: File, pieces: readonly Piece[], writer: GroupWriter | null): Promise<void> {
    const { threads, now, isFast } = this.#context
    // Another program may have changed the size of a segment or an index. Resize the file to the expected size and
    // continue, as an append through an open descriptor would. A later check finds the wrong bytes, and repairs them.
    if (file.size !== pieces[0]!.position && SEGMENT_FILE.test(file.path)) {
      return threads.truncate(file, pieces[0]!.position).then(() => this.#writeTo(file, pieces, null))
    }
    // Refuse to append if the file has an unexpected size: the bytes would land at the wrong position.
    if (file.size !== pieces[0]!.position) {
      throw systemError('EIO', `the file has ${file.size} bytes instead of ${pieces[0]!.position}`, file.path)
    }
    const chunks = pieces.map(({ buffer, filled }) => buffer.subarray(0, filled))
    // If the device is fast, write a small backlog on the event loop, so that later appends can bypass the queue.
    // Under steady load the queue would otherwise never empty, as new appends arrive during each asynchronous write.
    if (!this.#lane.writesInline || !isFast || lengthOf(pieces) > CATCH_UP_BYTES_MAX || this.#lane.length > 1)
      return (writer ?? threads).append(file, chunks)
    const startedAt = now()
    file.append(chunks)
    this.#context.onInlineAppend(startedAt, now())
    return Promise.resolve()
  }

  #onWritten(pieces: readonly Piece[]): void {
    const nowMs = this.#context.now()
    const kept = pieces.filter(({ length }) => length > 0)
    this.#pieces.splice(0, kept.length)
    for (const { buffer, isBorrowed } of pieces) if (isBorrowed) this.#context.buffers!.give(buffer)
    const { modifiedMs } = this.stored
    for (const { length } of kept) this.stored.grow(length, nowMs)
    // `grow` resets the modification time, so restore any time that `setModifiedTime` has set meanwhile.
    this.stored.modifiedMs = modifiedMs
  }

  truncate(size: number): void {
    const before = this.size
    if (size > before) {
      this.#queueAppend([Buffer.alloc(size - before)])
      return
    }
    this.#change('write', () => this.#useForWrite(file => this.#context.threads.truncate(file, size)))
    for (const piece of this.#pieces) piece.length = Math.max(0, Math.min(piece.length, size - piece.position))
    this.#pieces = this.#pieces.filter(({ length }) => length > 0)
    this.stored.shrink(size)
    this.stored.modifiedMs = Number.NaN
  }

  /** Queues a sync. The folder's later operations wait for it. */
  syncInOrder(): void {
    this.#change('sync', () => this.stored.use(file => file.sync()))
  }

  /** Syncs what was changed before the call. Later operations do not wait for it. */
  async sync(): Promise<void> {
    const { stored } = this
    stored.hold()
    try {
      await this.#context.queue.whenWritten(this.#lane)
      const shared = this.#context.joinSharedSync(this.#lane)
      if (shared !== false && (await shared)) return
      await this.#lane.shares.sync.run(() => stored.use(file => file.sync()))
    } catch (error) {
      // A file that this process has removed needs no sync.
      if (!isMissing(error) || stored.name.name !== null || this.#context.queue.failure !== null) throw error
    } finally {
      stored.release()
    }
  }

  /** Queues a rename within the folder. `replaced` is an existing file with the new name, which is overwritten. */
  rename(to: string, replaced: FileState | undefined): void {
    const { name } = this.stored
    // When we rename a file to `.deleted`, it is no error if the file is missing: an operator may have removed it.
    const mayBeMissing = to.endsWith(deletedSuffix)
    const rename = async (): Promise<void> => {
      replaced?.stored.name.lose()
      await name.move(to, () =>
        this.#context.threads.rename(name.path, name.pathOf(to)).catch(error => {
          if (!mayBeMissing || !isMissing(error)) throw error
        }),
      )
      this.stored.closeDescriptor()
    }
    this.#change('write', rename, mayBeMissing ? to : this.name)
    this.name = to
  }

  remove(): void {
    const mayStay = isLeftoverName(this.name)
    this.#change('write', () =>
      this.removeStored().catch(error => {
        if (!mayStay || !isRemovalRefused(error)) throw error
      }),
    )
  }

  removeStored(): Promise<void> {
    const { name } = this.stored
    return name.move(null, () => this.#context.system.removeAsync(name.path))
  }

  setModifiedTime(timeMs: number): void {
    this.#change('write', () => this.#context.threads.setModifiedTime(this.stored.name.path, timeMs))
    this.stored.modifiedMs = timeMs
  }

  #change(kind: QueuedOperation['kind'], run: () => Promise<void>, name = this.name): void {
    const runAndCount = async (): Promise<void> => {
      try {
        await run()
      } finally {
        this.#onChanged()
      }
    }
    this.#add({ kind, run: runAndCount }, 0, name)
  }

  #add(operation: QueuedOperation, bytes: number, name = this.name, isHeld = false): void {
    const { queue } = this.#context
    const isAside = HOUSEKEEPING_FILE.test(name)
    // Appends may normally overtake queued cleanup, such as a rename to `.deleted`. But this operation must wait,
    // because the queued cleanup concerns the same file.
    if (this.#wasAside && !isAside) queue.after(this.#lane, this.#lane)
    if (isAside) queue.addAside(this.#lane, operation, bytes)
    else queue.add(this.#lane, operation, bytes, isHeld)
    this.#wasAside = isAside
    this.#changes++
    this.stored.hold()
  }

  #onChanged(): void {
    this.#changes--
    this.stored.release()
  }
}

function fill(piece: Piece, source: Uint8Array, start: number, end: number): void {
  piece.buffer.set(end - start === source.length ? source : source.subarray(start, end), piece.filled)
  piece.filled += end - start
  piece.length = piece.filled
}

/** The number of bytes that the pieces of one append write. */
function lengthOf(pieces: readonly Piece[]): number {
  const last = pieces[pieces.length - 1]!
  return last.position + last.filled - pieces[0]!.position
}
