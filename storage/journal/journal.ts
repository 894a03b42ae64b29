import { strict as assert } from 'node:assert'
import { ENTRY_OVERHEAD_BYTES, FRAME_HEADER_BYTES, FrameBuilder, toBlocks } from './frame.js'
import type { JournalFile } from './journal-file.js'
import { type JournalUser, Parts } from './parts.js'
import { JournalSpace } from './space.js'

export interface JournalOptions {
  /** The largest size of a part: a multiple of 16 KiB. The other limits follow from it. */
  readonly partBytes?: number | undefined
  /** Returns a text of at least 16 random characters. */
  readonly newSalt?: () => string
}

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

/**
 * What the journal is doing with its file.
 *
 *   idle --an entry--> preparing --> writing --> preparing or idle      any state --a failure--> stopped
 *   idle --no entry is needed--> removing --> preparing or idle
 */
type Status =
  | { readonly state: 'idle' }
  | { readonly state: 'preparing' | 'removing' }
  | { readonly state: 'writing'; readonly write: Promise<void> }
  | { readonly state: 'stopped'; readonly reason: Error }

const NEXT_STATES: Readonly<Record<Status['state'], readonly Status['state'][]>> = {
  idle: ['preparing', 'removing', 'stopped'],
  preparing: ['preparing', 'writing', 'idle', 'stopped'],
  writing: ['preparing', 'idle', 'stopped'],
  removing: ['preparing', 'idle', 'stopped'],
  stopped: [],
}

/** The frame that collects entries. `written` settles when it is on the device. */
interface OpenFrame {
  readonly builder: FrameBuilder
  readonly written: PromiseWithResolvers<void>
}

const done = Promise.resolve()

/**
 * Makes the appends of all logs of a directory durable with one write. A frame is written as soon as the previous one
 * is on the device, and collects entries until then. After a failure, nothing more is written.
 *
 * The journal only borrows free space. When that shrinks, the journal takes no more entries, has its logs sync, and
 * removes its file. The next file has smaller parts. If not even the smallest ones fit, logs sync their own files.
 */
export class Journal {
  readonly space: JournalSpace
  readonly #file: JournalFile
  readonly #newSalt: () => string
  /** Takes the directory offline, and returns the error for the callers. */
  readonly #fail: (cause: unknown) => Error
  #status: Status = { state: 'idle' }
  /** Resolves when the journal is idle or stopped again. */
  #ended = done
  /** It is replaced only while there is no file. */
  #parts: Parts
  /** Null while no entry waits for a write. An idle journal has none. */
  #open: OpenFrame | null = null
  /** The builders of written frames, for reuse. */
  readonly #spare: FrameBuilder[] = []
  /** Resolves when the checkpoint has caught up; null while no entry waits for that. */
  #caughtUp: PromiseWithResolvers<void> | null = null
  /** The sequence of the open frame. The header of the file has 0. */
  #sequence = 1
  /** A replay after a power failure would ignore the frames before this sequence. */
  #firstReplayed = 1
  #entries = 0
  /** How often `tidy` has found the current file, and the number of the latest entry at its last call. */
  readonly #tidied = { count: 0, entries: 0 }
  #salt = ''

  constructor(file: JournalFile, options: JournalOptions, fail: (cause: unknown) => Error) {
    this.#file = file
    this.#newSalt = options.newSalt ?? (() => '')
    this.#fail = fail
    this.space = new JournalSpace(file, options.partBytes, () => this.#onMeasured())
    this.#parts = new Parts(this.space.fit(), this.#sequence)
  }

  /** The most bytes that one entry may have. */
  get entryBytesMax(): number {
    return this.space.partBytes / ENTRIES_PER_PART
  }

  /** While the journal is full, logs must sync their own files. */
  get isFull(): boolean {
    return this.#parts.isFull || this.space.isShort || this.#isStopped
  }

  get parts(): Pick<Parts, 'isCheckpointLate' | 'syncsWanted'> {
    return this.#parts
  }

  /** The number of the latest entry. */
  get entries(): number {
    return this.#entries
  }

  /** The sequence of the frame that gets the next entry. */
  get sequence(): number {
    return this.#sequence
  }

  get #isStopped(): boolean {
    return this.#status.state === 'stopped'
  }

  /** Whether a replay could still use the entries of this frame. */
  mayReplay(sequence: number): boolean {
    return sequence >= this.#firstReplayed
  }

  /** Returns null if the journal can take an entry now, and otherwise a promise after which to ask again. */
  whenRoom(key: Buffer, length: number): Promise<void> | null {
    if (this.#parts.isAheadOfCheckpoint) return (this.#caughtUp ??= Promise.withResolvers()).promise
    const end = (this.#open?.builder.length ?? FRAME_HEADER_BYTES) + ENTRY_OVERHEAD_BYTES + key.length + length
    return end > this.space.partBytes / FRAMES_PER_PART ? (this.#open?.written.promise ?? null) : null
  }

  /**
   * Has `copy` put bytes of a segment into the open frame, and returns a promise for the write of that frame. Returns
   * null if `copy` fails. The entry is kept until `settle` is called for it.
   */
  add(
    user: JournalUser,
    key: Buffer,
    position: number,
    length: number,
    copy: (target: Buffer, at: number) => boolean,
  ): Promise<void> | null {
    assert(!this.isFull && length <= this.entryBytesMax, 'the journal only borrows space: an entry does not fit')
    const builder = this.#builder
    const before = builder.length
    const at = builder.add(key, position, length)
    const end = builder.length
    // The entry counts only once it has all of its bytes.
    builder.length = before
    if (!copy(builder.buffer, at)) return null
    builder.length = end
    this.#parts.pin(user, ++this.#entries)
    return this.#schedule()
  }

  /** Notes that a log has synced the bytes of its entries up to the number `entry`, with the names of its files. */
  settle(user: JournalUser, entry: number): void {
    this.#parts.unpin(user, entry)
    if (!this.#parts.isAheadOfCheckpoint) this.#wakePaced()
    if (this.#tidied.count >= TIDIES_MAX || this.space.isShort) this.#removeIfUnused()
  }

  /** Durably voids all entries of a segment. In inline mode, that is done on return, and the result is null. */
  release(key: Buffer): Promise<void> | null {
    this.#throwIfStopped()
    this.#builder.add(key, 0, 0)
    const written = this.#schedule()
    if (!this.#file.isInline) return written

    const [frame, status] = [this.#open, this.#status]
    try {
      this.#create()
      const { position, chunks, onWritten } = this.#takeFrame()
      this.#file.writeNow(position, chunks)
      // The system reports a failed sync only once, and the write in progress may have got that report.
      const earlier = status.state === 'writing' ? status.write : done
      earlier.then(onWritten, error => this.#onError(error, frame))
      return null
    } catch (error) {
      throw this.#onError(error, frame)
    }
  }

  /** Has all logs sync, so that no entry gets old. Removes the file if it was not used since the last call. */
  tidy(): void {
    if (this.#file.size < 0 || this.#isStopped) return
    this.#tidied.count++
    if (this.#entries === this.#tidied.entries) this.#removeIfUnused()
    this.#tidied.entries = this.#entries
    this.#parts.checkpoint(Infinity)
  }

  /** Removes the file. Call this when all logs are synced and closed. */
  async close(): Promise<void> {
    while (this.#status.state !== 'idle' && !this.#isStopped) await this.#ended
    this.#throwIfStopped()
    if (this.#file.size >= 0) await this.#remove()
  }

  /** Stops writing, and rejects the waiting callers. */
  stop(reason: Error): void {
    if (this.#isStopped) return
    this.#enter({ state: 'stopped', reason })
    this.#open?.written.reject(reason)
    this.#wakePaced()
    this.#file.close()
  }

  #enter(next: Status): void {
    const { state } = this.#status
    assert(NEXT_STATES[state].includes(next.state), 'the journal does one thing at a time')
    assert(next.state !== 'idle' || this.#open === null, 'an idle journal has no entry that waits')
    this.#status = next
  }

  #throwIfStopped(): void {
    if (this.#status.state === 'stopped') throw this.#status.reason
  }

  #wakePaced(): void {
    this.#caughtUp?.resolve()
    this.#caughtUp = null
  }

  #onMeasured(): void {
    if (this.space.isShort && !this.#isStopped) this.#parts.checkpoint(Infinity)
    if (this.space.isShort || this.#file.size < 0) this.#removeIfUnused()
  }

  #removeIfUnused(): void {
    if (this.#parts.hasUsers || this.#status.state !== 'idle') return
    if (this.#file.size < 0) this.#parts = new Parts(this.space.fit(), this.#sequence)
    else {
      this.#enter({ state: 'removing' })
      this.#ended = this.#writeFrames(this.#remove())
    }
  }

  /** The builder that gets the next entry. */
  get #builder(): FrameBuilder {
    return this.#open?.builder ?? (this.#spare[0] ??= new FrameBuilder())
  }

  /** Call this when `#builder` has got an entry. Returns a promise for the write of its frame. */
  #schedule(): Promise<void> {
    if (this.#open !== null) return this.#open.written.promise
    const { written } = (this.#open = { builder: this.#spare.shift()!, written: Promise.withResolvers<void>() })
    written.promise.catch(() => {})
    if (this.#status.state === 'idle') {
      this.#enter({ state: 'preparing' })
      // Begin after the current event, so that all logs that it has appended to share the frame.
      this.#ended = this.#writeFrames(done)
    }
    return written.promise
  }

  async #writeFrames(after: Promise<void>): Promise<void> {
    let frame: OpenFrame | null = null
    try {
      await after
      while (this.#open !== null) {
        this.#throwIfStopped()
        this.#enter({ state: 'preparing' })
        if (this.#parts.endOf(toBlocks(this.#open.builder.length)) > this.#file.size) await this.space.measure()
        this.#throwIfStopped()
        // In inline mode, a release may have written the frame meanwhile.
        frame = this.#open
        if (frame === null) break
        const creating = this.#create()
        if (creating !== null) await creating
        this.#throwIfStopped()

        const { position, chunks, onWritten } = this.#takeFrame()
        const write = this.#file.write(position, chunks)
        this.#enter({ state: 'writing', write })
        await write
        onWritten()
      }
      this.#throwIfStopped()
      this.#enter({ state: 'idle' })
    } catch (error) {
      this.#onError(error, frame)
    }
    if (this.space.isShort) this.#removeIfUnused()
  }

  #onError(error: unknown, frame: OpenFrame | null): Error {
    const failure = this.#status.state === 'stopped' ? this.#status.reason : this.#fail(error)
    this.stop(failure)
    frame?.written.reject(failure)
    return failure
  }

  #create(): Promise<void> | null {
    if (this.#file.size >= 0) return null
    this.#salt = this.#newSalt()
    return this.#file.create(new FrameBuilder().finish({ sequence: 0, firstNeeded: 1, salt: this.#salt }))
  }

  /** Ends the open frame, and returns what to write. */
  #takeFrame(): { position: number; chunks: Buffer[]; onWritten: () => void } {
    const { builder, written } = this.#open!
    const sequence = this.#sequence++
    const parts = this.#parts
    this.#open = null

    const position = parts.place(sequence, toBlocks(builder.length))
    const { firstNeeded } = parts
    const bytes = builder.finish({ sequence, firstNeeded, salt: this.#salt })
    const end = position + bytes.length
    const { size } = this.#file
    const growth = Math.min(Math.max(size, GROWTH_BYTES_MIN), GROWTH_BYTES_MAX, parts.end - end)
    const growsAhead = end > size && bytes.length < this.entryBytesMax && !this.space.isShort
    const chunks = growsAhead ? [bytes, Buffer.alloc(growth)] : [bytes]

    const onWritten = (): void => {
      this.#spare.push(builder)
      this.#firstReplayed = Math.max(this.#firstReplayed, firstNeeded)
      parts.free(firstNeeded)
      written.resolve()
    }
    return { position, chunks, onWritten }
  }

  async #remove(): Promise<void> {
    assert(this.#open === null, 'an idle journal has no entry that waits')
    const sequence = this.#sequence
    this.#parts = new Parts(this.space.fit(), sequence)
    this.#tidied.count = 0
    this.#spare.length = 0
    await this.#file.remove()
    this.#firstReplayed = sequence
  }
}
