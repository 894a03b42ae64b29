import { ENTRY_OVERHEAD_BYTES, FRAME_HEADER_BYTES, FrameBuilder, PART_BYTES_MAX, toBlocks } from './frame.js'
import type { JournalFile } from './journal-file.js'
import { type JournalUser, Parts } from './parts.js'

export interface JournalOptions {
  /** The largest size of a part: a multiple of 16 KiB. The other limits follow from it. */
  readonly partBytes?: number | undefined
  /** Returns a text of at least 16 random characters. */
  readonly newSalt?: () => string
}

const PART_BYTES_MIN = 64 * 1024
/** Little free space makes the parts smaller, so that all 16 of them take at most a sixteenth of it. */
const PARTS_PER_ROOM = 256
/** The free space is measured before the file grows, and whenever the logs have grown by this much or by a part. */
const UNMEASURED_BYTES_MAX = 4 * 1024 * 1024
const FRAMES_PER_PART = 4
/** That is usually 256 KiB. Writing more bytes twice would take longer than syncing their own file. */
const ENTRIES_PER_PART = 32
/**
 * A write that extends a file also waits for a commit of the file system. So a small frame at the end of the file is
 * followed by zeros, which later frames overwrite. The file doubles each time, within these limits.
 */
const GROWTH_BYTES_MIN = 64 * 1024
const GROWTH_BYTES_MAX = 1024 * 1024

/**
 * Light traffic would take days to overwrite the copies of deleted records. So after this many calls of `tidy`, the
 * file is removed as soon as no entry is needed.
 */
const TIDIES_MAX = 10

const done = Promise.resolve()

/**
 * Makes the appends of all logs of a directory durable with one write. A frame is written as soon as the previous one
 * is on the device, and collects entries until then. After a failure, nothing more is written.
 *
 * The journal only borrows free space. When that shrinks, the journal takes no more entries, has its logs sync, and
 * removes its file. The next file has smaller parts. If not even the smallest ones fit, logs sync their own files.
 */
export class Journal {
  readonly #file: JournalFile
  readonly #partBytesMax: number
  readonly #newSalt: () => string
  /** Takes the directory offline, and returns the error for the callers. */
  readonly #fail: (cause: unknown) => Error
  /** The space that would be free without the journal, as last measured. */
  #roomBytes: number
  #unmeasuredBytes = 0
  #measuring: Promise<void> | null = null
  /** It changes only while there is no file. */
  #partBytes = 0
  #parts: Parts
  /** The frame that collects entries, and the one whose buffer the running write uses. Both are made on demand. */
  #open: FrameBuilder | null = null
  #spare: FrameBuilder | null = null
  /** Settles when the open frame is on the device; null while that frame is empty. */
  #written: PromiseWithResolvers<void> | null = null
  /** The sequence of the open frame. The header of the file has 0. */
  #sequence = 1
  /** A replay after a power failure would ignore the frames before this sequence. */
  #firstReplayed = 1
  #entries = 0
  #entriesAtTidy = 0
  /** How often `tidy` has found the current file. */
  #tidies = 0
  #salt = ''
  /** Ends when there is nothing more to write; null while that is so. It never rejects. */
  #running: Promise<void> | null = null
  #writing = done
  #failure: Error | null = null

  constructor(file: JournalFile, options: JournalOptions, fail: (cause: unknown) => Error) {
    this.#file = file
    this.#partBytesMax = options.partBytes ?? PART_BYTES_MAX
    this.#newSalt = options.newSalt ?? (() => '')
    this.#fail = fail
    this.#roomBytes = file.measureRoomNow()
    this.#parts = this.#fitParts()
  }

  /** The most bytes that one entry may have. */
  get entryBytesMax(): number {
    return this.#partBytes / ENTRIES_PER_PART
  }

  get isShortOfSpace(): boolean {
    return this.#roomBytes < this.#partBytes * PARTS_PER_ROOM
  }

  /** While the journal is full, logs must sync their own files. */
  get isFull(): boolean {
    return this.#parts.isFull || this.isShortOfSpace || this.#failure !== null
  }

  /** The number of the latest entry. */
  get entries(): number {
    return this.#entries
  }

  /** The sequence of the frame that gets the next entry. */
  get sequence(): number {
    return this.#sequence
  }

  /** Whether a replay could still use the entries of this frame. */
  mayReplay(sequence: number): boolean {
    return sequence >= this.#firstReplayed
  }

  /** Returns null if the open frame has room for an entry, and otherwise a promise after which to ask again. */
  whenRoom(key: Buffer, length: number): Promise<void> | null {
    const end = (this.#open?.length ?? FRAME_HEADER_BYTES) + ENTRY_OVERHEAD_BYTES + key.length + length
    return end > this.#partBytes / FRAMES_PER_PART ? (this.#written?.promise ?? null) : null
  }

  /**
   * Has `copy` put bytes of a segment into the open frame, and returns a promise for the write of that frame. Returns
   * null if `copy` fails. The entry is kept until `settle` is called for it.
   */
  add(
    user: JournalUser,
    key: Buffer,
    { position, length }: { readonly position: number; readonly length: number },
    copy: (target: Buffer, at: number) => boolean,
  ): Promise<void> | null {
    const frame = (this.#open ??= new FrameBuilder())
    const before = frame.length
    const at = frame.add(key, position, length)
    const end = frame.length
    // The entry counts only once it has all of its bytes.
    frame.length = before
    if (!copy(frame.buffer, at)) return null
    frame.length = end
    this.#parts.pin(user, ++this.#entries)
    return this.#schedule()
  }

  /** Notes that a log has synced the bytes of its entries up to the number `entry`, with the names of its files. */
  settle(user: JournalUser, entry: number): void {
    this.#parts.unpin(user, entry)
    if (this.#tidies >= TIDIES_MAX || this.isShortOfSpace) this.#removeIfUnused()
  }

  /** Call this for each append to any log of the directory. */
  noteAppended(bytes: number): void {
    this.#unmeasuredBytes += bytes
    if (this.#unmeasuredBytes >= Math.min(UNMEASURED_BYTES_MAX, this.#partBytes)) this.watchSpace()
  }

  /** Durably voids all entries of a segment. In inline mode, that is done on return, and the result is null. */
  release(key: Buffer): Promise<void> | null {
    if (this.#failure !== null) throw this.#failure
    this.#open ??= new FrameBuilder()
    this.#open.add(key, 0, 0)
    const written = this.#schedule()
    if (!this.#file.isInline) return written

    const waiting = this.#written
    try {
      this.#create()
      const { position, chunks, onWritten } = this.#takeFrame()
      this.#file.writeNow(position, chunks)
      // The system reports a failed sync only once, and the write in progress may have got that report.
      this.#writing.then(onWritten, error => this.#onError(error, waiting))
      return null
    } catch (error) {
      throw this.#onError(error, waiting)
    }
  }

  /** Has all logs sync, so that no entry gets old. Removes the file if it was not used since the last call. */
  tidy(): void {
    if (this.#file.size < 0 || this.#failure !== null) return
    this.#tidies++
    if (this.#entries === this.#entriesAtTidy) this.#removeIfUnused()
    this.#entriesAtTidy = this.#entries
    this.#parts.checkpoint(Infinity)
  }

  /** Call this often, because other programs may fill the disk too. */
  watchSpace(): void {
    this.#unmeasuredBytes = 0
    // Without a file, the journal has no space to give back, and it measures again before it takes any.
    if (this.#file.size >= 0 || this.#partBytes < this.#partBytesMax || this.isShortOfSpace) void this.#measure()
  }

  #measure(): Promise<void> {
    return (this.#measuring ??= this.#file.measureRoom().then(roomBytes => {
      this.#measuring = null
      this.#roomBytes = roomBytes
      if (this.isShortOfSpace && this.#failure === null) this.#parts.checkpoint(Infinity)
      if (this.isShortOfSpace || this.#file.size < 0) this.#removeIfUnused()
    }))
  }

  #fitParts(): Parts {
    const fitting = 2 ** Math.floor(Math.log2(this.#roomBytes / PARTS_PER_ROOM))
    this.#partBytes = Math.min(Math.max(fitting, PART_BYTES_MIN), this.#partBytesMax)
    return new Parts(this.#partBytes, this.#sequence)
  }

  #removeIfUnused(): void {
    if (this.#parts.hasUsers || this.#running !== null || this.#failure !== null) return
    if (this.#file.size < 0) this.#parts = this.#fitParts()
    else this.#running = this.#writeFrames(this.#remove())
  }

  /** Removes the file. Call this when all logs are synced and closed. */
  async close(): Promise<void> {
    while (this.#running !== null) await this.#running
    if (this.#failure !== null) throw this.#failure
    if (this.#file.size >= 0) await this.#remove()
  }

  /** Stops writing, and rejects the waiting callers. */
  stop(reason: Error): void {
    this.#failure ??= reason
    this.#written?.reject(this.#failure)
    this.#file.close()
  }

  #schedule(): Promise<void> {
    if (this.#written === null) {
      this.#written = Promise.withResolvers<void>()
      this.#written.promise.catch(() => {})
      // Begin after the current event, so that all logs that it has appended to share the frame.
      if (this.#running === null) this.#running = this.#writeFrames(done)
    }
    return this.#written.promise
  }

  async #writeFrames(after: Promise<void>): Promise<void> {
    let written: PromiseWithResolvers<void> | null = null
    try {
      await after
      while (this.#written !== null && this.#failure === null) {
        if (this.#parts.endOf(toBlocks(this.#open!.length)) > this.#file.size) await this.#measure()
        // In inline mode, a release may have written the frame meanwhile.
        written = this.#written
        if (written === null || this.#failure !== null) break
        const creating = this.#create()
        if (creating !== null) await creating
        if (this.#failure !== null) break
        const { position, chunks, onWritten } = this.#takeFrame()
        this.#writing = this.#file.write(position, chunks)
        await this.#writing
        onWritten()
      }
    } catch (error) {
      this.#onError(error, written)
    }
    this.#running = null
    if (this.isShortOfSpace) this.#removeIfUnused()
  }

  #onError(error: unknown, written: PromiseWithResolvers<void> | null): Error {
    const failure = this.#failure ?? this.#fail(error)
    this.stop(failure)
    written?.reject(failure)
    return failure
  }

  #create(): Promise<void> | null {
    if (this.#file.size >= 0) return null
    this.#salt = this.#newSalt()
    return this.#file.create(new FrameBuilder().finish({ sequence: 0, firstNeeded: 1, salt: this.#salt }))
  }

  /** Ends the open frame, and returns what to write. */
  #takeFrame(): { position: number; chunks: Buffer[]; onWritten: () => void } {
    const [frame, written, sequence, parts] = [this.#open!, this.#written!, this.#sequence++, this.#parts]
    this.#open = this.#spare
    this.#spare = frame
    this.#written = null

    const position = parts.place(sequence, toBlocks(frame.length))
    const { firstNeeded } = parts
    const bytes = frame.finish({ sequence, firstNeeded, salt: this.#salt })
    const [end, { size }] = [position + bytes.length, this.#file]
    const growth = Math.min(Math.max(size, GROWTH_BYTES_MIN), GROWTH_BYTES_MAX, parts.end - end)
    const growsAhead = end > size && bytes.length < this.entryBytesMax && !this.isShortOfSpace
    const chunks = growsAhead ? [bytes, Buffer.alloc(growth)] : [bytes]

    const onWritten = (): void => {
      this.#firstReplayed = Math.max(this.#firstReplayed, firstNeeded)
      parts.free(firstNeeded)
      written.resolve()
    }
    return { position, chunks, onWritten }
  }

  async #remove(): Promise<void> {
    const sequence = this.#sequence
    this.#parts = this.#fitParts()
    this.#tidies = 0
    this.#open = null
    this.#spare = null
    await this.#file.remove()
    this.#firstReplayed = sequence
  }
}
