import type { Clock, Millis, Random, Timer } from '#src/runtime/ports.js'
import { SeededRandom } from '../support/random.js'
import type { Owner, Scheduler } from './scheduler.js'

/** Thrown by the ports of a dead process. */
export class ProcessGone extends Error {
  override readonly name = 'ProcessGone'
}

/** A process. After its death, its ports never respond. */
export class SimProcess implements Owner {
  readonly name: string
  isDead = false
  busyUntil: Millis = 0
  /** The start of the pause that ends at `busyUntil`. */
  busySince: Millis = 0
  /** The latest time that its clock has returned. */
  told: Millis = 0
  /** Number of visible effects: writes to disk and network. */
  effects = 0
  /** The process dies just before this effect. */
  dieAtEffect = Infinity
  readonly #onDeath: () => void

  constructor(name: string, onDeath: () => void) {
    this.name = name
    this.#onDeath = onDeath
  }

  /** Handles no event before `until`. */
  block(now: Millis, until: Millis): void {
    if (this.busyUntil <= now) this.busySince = now
    this.busyUntil = Math.max(this.busyUntil, until)
  }

  /** Continues at `now`, but not before a time that the process has already seen. */
  wake(now: Millis): void {
    this.busyUntil = Math.min(this.busyUntil, Math.max(now, this.told))
  }

  /** Call before an effect that other nodes can see. */
  effect(): void {
    if (this.isDead) throw new ProcessGone(this.name)
    if (++this.effects !== this.dieAtEffect) return
    this.#onDeath()
    throw new ProcessGone(this.name)
  }
}

/** The clock of a machine. */
export interface MachineClock {
  /** Its speed compared with virtual time. */
  readonly rate: number
  /** The value of `now()` at virtual time 0. It differs between machines. */
  readonly zero: Millis
  /** Milliseconds since 1970 at virtual time 0. Changes when the clock is set. */
  wallZero: Millis
}

/** Start of every run, in milliseconds since 1970. */
export const WALL_ZERO: Millis = 1_700_000_000_000

export function machineClock(random: SeededRandom): MachineClock {
  return {
    rate: 1 + (random.next() - 0.5) / 500,
    zero: random.below(1_000_000),
    wallZero: WALL_ZERO + random.below(2000) - 1000,
  }
}

/** The clock port of a process. */
export class SimClock implements Clock {
  readonly #scheduler: Scheduler
  readonly #process: SimProcess
  readonly #machine: MachineClock

  constructor(scheduler: Scheduler, process: SimProcess, machine: MachineClock) {
    this.#scheduler = scheduler
    this.#process = process
    this.#machine = machine
  }

  #here(): Millis {
    const here = Math.max(this.#scheduler.now, this.#process.busyUntil)
    this.#process.told = Math.max(this.#process.told, here)
    return here
  }

  now(): Millis {
    return this.#machine.zero + this.#here() * this.#machine.rate
  }

  wallTime(): Millis {
    return Math.floor(this.#machine.wallZero + this.#here() * this.#machine.rate)
  }

  at(deadline: Millis, wake: () => void): Timer {
    if (Number.isNaN(deadline)) throw new RangeError('the deadline of a timer is not a number')
    // Timers of Node.js have whole milliseconds and never fire early.
    const due = Math.ceil(Math.max(0, (deadline - this.#machine.zero) / this.#machine.rate - this.#here()) * 8) / 8
    let event = this.#scheduler.at(this.#here() + due, this.#process, 'timer', fire)
    const scheduler = this.#scheduler
    const process = this.#process
    const clock = this
    function fire(): void {
      if (clock.now() >= deadline) wake()
      else event = scheduler.at(scheduler.now + 0.125, process, 'timer', fire)
    }
    return { cancel: () => scheduler.cancel(event) }
  }

  soon(wake: () => void): void {
    this.#scheduler.at(this.#scheduler.now, this.#process, 'soon', wake)
  }

  /** Resolves after this time on this clock. */
  sleep(ms: Millis): Promise<void> {
    return new Promise(resolve => {
      this.at(this.now() + ms, resolve)
    })
  }
}

/** The random port of a process. */
export function simRandom(seed: number): Random {
  const random = new SeededRandom(seed)
  return {
    below: bound => random.below(bound),
    uuid: () => random.uuid(),
  }
}
