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
/** The parts from this one on fill up only as fast as the checkpoint advances. */
const PACED_PARTS_MIN = 11
/** Few logs sync at a time, so that frames seldom wait behind them. A late checkpoint syncs its logs in 16 turns. */
const SYNCS_MIN = 2
const SYNCS_MAX = 256
const LATE_TURNS = 16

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
  /** The number of logs that the oldest part had when its checkpoint began, and `#fill` at that time. */
  #begun: { readonly part: Part; readonly users: number; readonly fill: number } | null = null

  constructor(partBytes: number, firstSequence: number) {
    this.#partBytes = partBytes
    this.#begin(firstSequence)
  }

  get isFull(): boolean {
    return this.#needed.length >= PARTS_MAX
  }

  /** Whether a whole part has filled up since the oldest one should have been retired. */
  get isCheckpointLate(): boolean {
    return this.#needed.length > WAITING_PARTS_MAX + 1
  }

  /** How many logs should sync at a time. */
  get syncsWanted(): number {
    const users = this.isCheckpointLate ? (this.#begun?.users ?? 0) : 0
    return Math.min(SYNCS_MAX, Math.max(SYNCS_MIN, Math.ceil(users / LATE_TURNS)))
  }

  /**
   * Whether entries must wait for the checkpoint. A full journal would cost a sync per append, which slows the
   * checkpoint further. So the last parts are handed out in equal shares, one for each log that syncs. Nobody waits for
   * the last log, so that a single slow file does not stop the others.
   */
  get isAheadOfCheckpoint(): boolean {
    const begun = this.#begun
    if (this.#needed.length <= PACED_PARTS_MIN || begun === null || begun.part !== this.#needed[0]) return false
    const from = Math.max(begun.fill, PACED_PARTS_MIN)
    const { size } = begun.part.users
    return size > 1 && this.#fill > from + (1 - size / begun.users) * (PARTS_MAX - 1.5 - from)
  }

  /** The number of needed parts. The last one counts by the share that it has filled. */
  get #fill(): number {
    return this.#needed.length - (this.end - this.#position) / this.#partBytes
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
    const part = this.#needed[0]!
    if (this.#begun?.part !== part && this.#needed.length > 1)
      this.#begun = { part, users: part.users.size, fill: this.#fill }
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
