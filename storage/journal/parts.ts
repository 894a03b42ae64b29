import { BLOCK_BYTES } from './frame.js'

/** A log that has entries in the journal. */
export interface JournalUser {
  /** Syncs the log's own files soon, and then calls `Journal.settle`. */
  syncInBackground(): void
}

interface Part {
  /** Where the part begins in the file. */
  readonly start: number
  readonly firstSequence: number
  /** The logs whose entries are still needed, each with the number of its last entry here. */
  readonly users: Map<JournalUser, number>
}

/** The journal is full when this many parts are needed. Frames that were already begun may take one more. */
const PARTS_MAX = 15
/**
 * A *checkpoint* syncs the logs of the oldest part. It costs a sync per log, so we let one more part fill up for every
 * 16 logs before we begin. The other half of the parts takes the writes that arrive during the checkpoint.
 */
const USERS_PER_PART = 16
const WAITING_PARTS_MAX = 8

/**
 * Decides where in the file the next frame goes. The file consists of parts of equal size, which pass these states:
 *
 *   needed    it gets frames, or some log has not synced the bytes that it has here
 *   retired   all those logs have synced, but the last frame on the device still says that the part is needed
 *   free      it may be overwritten
 *
 * Parts retire in the order in which they were filled. So a release is kept at least as long as the entries it voids.
 */
export class Parts {
  readonly #partBytes: number
  readonly #needed: Part[] = []
  readonly #retired: Part[] = []
  readonly #free: number[] = []
  #count = 0
  /** Where the next frame goes if it fits into the last part. */
  #position = 0

  constructor(partBytes: number, firstSequence: number) {
    this.#partBytes = partBytes
    this.#begin(firstSequence)
  }

  get isFull(): boolean {
    return this.#needed.length >= PARTS_MAX
  }

  get hasUsers(): boolean {
    return this.#needed.some(({ users }) => users.size > 0)
  }

  get firstNeeded(): number {
    return this.#needed[0]!.firstSequence
  }

  /** The end of the part that gets the frames. */
  get end(): number {
    return this.#needed.at(-1)!.start + this.#partBytes
  }

  /** Keeps the last part for an entry. If the entry's frame ends up in the next part, that part is kept as well. */
  pin(user: JournalUser, entry: number): void {
    this.#needed[this.#needed.length - 1]!.users.set(user, entry)
  }

  /** Notes that the log no longer needs its entries up to the number `entry`. */
  unpin(user: JournalUser, entry: number): void {
    for (const { users } of this.#needed) if ((users.get(user) ?? Infinity) <= entry) users.delete(user)
    this.#retire()
  }

  /** Where a frame of this size would end if it were placed now. */
  endOf(bytes: number): number {
    return (this.#position + bytes > this.end ? this.#nextStart : this.#position) + bytes
  }

  /** Returns the position for a frame. */
  place(sequence: number, bytes: number): number {
    if (this.#position + bytes > this.end) {
      this.#begin(sequence)
      this.#retire()
      if (this.#isCheckpointDue) this.checkpoint(1)
    }
    this.#position += bytes
    return this.#position - bytes
  }

  /** Frees the parts before `firstNeeded`. Call this when a frame with that value is on the device. */
  free(firstNeeded: number): void {
    while ((this.#retired[0]?.firstSequence ?? Infinity) < firstNeeded) this.#free.push(this.#retired.shift()!.start)
  }

  /** Asks the logs of the oldest `count` parts to sync. */
  checkpoint(count: number): void {
    const users = new Set(this.#needed.slice(0, count).flatMap(part => [...part.users.keys()]))
    for (const user of users) user.syncInBackground()
  }

  get #isCheckpointDue(): boolean {
    const waiting = this.#needed.length - 1
    return waiting > 0 && waiting >= Math.min(WAITING_PARTS_MAX, this.#needed[0]!.users.size / USERS_PER_PART)
  }

  get #nextStart(): number {
    return this.#free[0] ?? BLOCK_BYTES + this.#partBytes * this.#count
  }

  #begin(firstSequence: number): void {
    this.#position = this.#nextStart
    if (this.#free.shift() === undefined) this.#count++
    this.#needed.push({ start: this.#position, firstSequence, users: new Map() })
  }

  #retire(): void {
    const before = this.#retired.length
    while (this.#needed.length > 1 && this.#needed[0]!.users.size === 0) this.#retired.push(this.#needed.shift()!)
    if (this.#retired.length > before && this.#isCheckpointDue) this.checkpoint(1)
  }
}
