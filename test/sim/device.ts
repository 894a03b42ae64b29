import type { Millis } from '#src/runtime/ports.js'
import type { SeededRandom } from '../support/random.js'
import type { SimProcess } from './process.js'
import type { Scheduler } from './scheduler.js'

/**
 * What an operation needs:
 *
 *   memory   only the page cache
 *   journal  the file system's journal, like every change; it waits only while a commit of the journal does
 *   device   a read from the device
 *   commit   a commit of the journal, like a sync
 */
export type Need = 'memory' | 'journal' | 'device' | 'commit'

/** The time of an operation that does not wait, ms at most. */
const FAST_MS = 0.3

/** The device below one directory of a node, with its file system. */
export class Device {
  /** The time of an operation, ms at most; 0 while the device is fast. */
  slowMs: Millis = 0
  /** The time of a commit, ms at least. It may take a quarter longer, and no other operation is affected. */
  syncMs: Millis = 0
  /** The next append to a log fails, and later ones succeed. */
  failsNextAppend = false
  /** When the last operation that blocked the event loop ended. */
  blockedUntil: Millis = 0
  readonly #scheduler: Scheduler
  readonly #random: SeededRandom
  #stalledUntil: Millis = 0
  /** When a commit of the journal meets the stall. */
  #journalStallsAt: Millis = 0
  readonly #held: (() => void)[] = []

  constructor(scheduler: Scheduler, random: SeededRandom) {
    this.#scheduler = scheduler
    this.#random = random
  }

  get isStalled(): boolean {
    return this.#scheduler.now < this.#stalledUntil
  }

  /** The device completes nothing for `ms`. Changes still succeed for `journalMs`, unless something is synced. */
  stall(ms: Millis, journalMs: Millis): void {
    const { now } = this.#scheduler
    if (!this.isStalled) this.#journalStallsAt = now + journalMs
    this.#stalledUntil = Math.max(this.#stalledUntil, now + ms)
    this.#scheduler.at(this.#stalledUntil, null, 'stall ends', () => this.#release())
  }

  /** Ends all faults. */
  heal(): void {
    this.slowMs = 0
    this.syncMs = 0
    this.failsNextAppend = false
    this.#stalledUntil = 0
    this.#release()
  }

  #release(): void {
    if (!this.isStalled) for (const resume of this.#held.splice(0)) resume()
  }

  #isHeld(need: Need): boolean {
    if (need === 'memory' || !this.isStalled) return false
    const { now } = this.#scheduler
    if (need === 'commit') this.#journalStallsAt = Math.min(this.#journalStallsAt, now)
    return need !== 'journal' || now >= this.#journalStallsAt
  }

  #slowness(need: Need): Millis {
    if (need === 'commit' && this.syncMs > 0) return this.syncMs * (1 + this.#random.next() / 4)
    if (this.slowMs === 0 || need === 'memory') return 0
    return need === 'journal' && this.#random.below(4) > 0 ? 0 : this.#random.next() * this.slowMs
  }

  /** Calls `run` when an operation on a thread takes effect. Operations overtake each other. */
  onThread(process: SimProcess, need: Need, run: () => void): void {
    this.#scheduler.after(this.#random.next() * FAST_MS + this.#slowness(need), process, 'thread', () => {
      if (this.#isHeld(need)) this.#held.push(() => this.onThread(process, need, run))
      else run()
    })
  }

  /** Tells the event loop that an operation has taken effect. Sometimes other events come first. */
  report(process: SimProcess, run: () => void): void {
    if (process.isDead) return
    if (this.#random.below(8) > 0) run()
    else this.#scheduler.after(this.#random.next() * 2, process, 'reported', run)
  }

  /** An operation on the event loop: the process does nothing else until it ends. */
  block(process: SimProcess, need: Need): void {
    const here = Math.max(process.busyUntil, this.#scheduler.now)
    const end = this.#isHeld(need) ? this.#stalledUntil : here + this.#slowness(need)
    if (end <= here) return
    process.block(this.#scheduler.now, end)
    this.blockedUntil = end
  }
}
