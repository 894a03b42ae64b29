import { atAfterPendingInput } from '../../runtime/pause.js'
import type { Clock, Millis, Timer } from '../../runtime/ports.js'
import type { DiskState } from '../machine/raft-events.js'
import type { RaftLog } from './raft-log.js'

export interface DiskLimits {
  /** The disk counts as stalled while a write or sync has been pending for longer than this. */
  readonly stallMs: Millis
  /** The node stops fetching records and snapshots from the leader while this many bytes are unwritten. */
  readonly unwrittenBytesMax: number
}

/**
 * Notifies the raft machine when writes to the metadata log stall or too many bytes are queued. Only metadata writes
 * are counted, because data partitions may share the directory's write queue.
 */
export class DiskWatch {
  readonly #log: RaftLog
  readonly #clock: Clock
  readonly #limits: DiskLimits
  readonly #onChange: (state: DiskState) => void
  /** The pending writes and syncs, oldest first. */
  readonly #waits = new Set<{ readonly since: Millis }>()
  #state: DiskState = { isStalled: false, isFull: false }
  #unwrittenBytes = 0
  #isCounting = false
  #timer: Timer | null = null
  #isClosed = false

  constructor(log: RaftLog, clock: Clock, limits: DiskLimits, onChange: (state: DiskState) => void) {
    this.#log = log
    this.#clock = clock
    this.#limits = limits
    this.#onChange = onChange
  }

  /** Tracks how long a write or sync is pending. The caller must handle a rejection of `work`. */
  watch(work: Promise<void>): void {
    if (this.#log.io.mode === 'inline') return
    const wait = { since: this.#clock.now() }
    this.#waits.add(wait)
    if (this.#waits.size === 1) this.#update()
    const end = (): void => {
      this.#waits.delete(wait)
      this.#update()
    }
    work.then(end, end)
  }

  /** Adds appended bytes to the unwritten byte count. They are subtracted once the write completes. */
  noteAppend(bytes: number): void {
    if (this.#log.isWritten) return
    this.#unwrittenBytes += bytes
    if (this.#unwrittenBytes >= this.#limits.unwrittenBytesMax) this.#update()
    if (!this.#isCounting) this.#countDown()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #countDown(): void {
    const bytes = this.#unwrittenBytes
    this.#isCounting = bytes > 0 && !this.#isClosed
    if (!this.#isCounting) return
    const counted = (): void => {
      this.#unwrittenBytes -= bytes
      this.#countDown()
    }
    // A rejection needs no handling here: a failed write takes the directory offline, which stops the node.
    this.watch(this.#log.whenWritten().then(counted))
  }

  #update(): void {
    if (this.#isClosed) return
    const [oldest] = this.#waits
    const stallsAt = oldest === undefined ? Infinity : oldest.since + this.#limits.stallMs
    const isStalled = stallsAt <= this.#clock.now()
    const isFull = this.#unwrittenBytes >= this.#limits.unwrittenBytesMax
    this.#timer?.cancel()
    this.#timer =
      isStalled || stallsAt === Infinity ? null : atAfterPendingInput(this.#clock, stallsAt, () => this.#update())
    if (isStalled === this.#state.isStalled && isFull === this.#state.isFull) return
    this.#state = { isStalled, isFull }
    this.#onChange(this.#state)
  }
}
