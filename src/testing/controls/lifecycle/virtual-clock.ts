import type { Clock, Millis, Timer } from '../../../runtime/ports.js'

interface Alarm {
  readonly deadline: Millis
  readonly wake: () => void
  timer: Timer | null
}

/** A clock that follows a real clock, and can jump ahead of it. */
export class VirtualClock implements Clock {
  readonly #real: Clock
  readonly #alarms = new Set<Alarm>()
  #skippedMs: Millis = 0

  constructor(real: Clock) {
    this.#real = real
  }

  /** How far this clock is ahead of real time. */
  get skippedMs(): Millis {
    return this.#skippedMs
  }

  readonly now = (): Millis => this.#real.now() + this.#skippedMs
  readonly wallTime = (): Millis => this.#real.wallTime() + this.#skippedMs
  readonly soon = (wake: () => void): void => this.#real.soon(wake)

  readonly at = (deadline: Millis, wake: () => void): Timer => {
    const alarm: Alarm = { deadline, wake, timer: null }
    this.#arm(alarm)
    this.#alarms.add(alarm)
    return { cancel: () => this.#remove(alarm) }
  }

  /** Moves ahead, and calls the timers that become due in the order of their deadlines. */
  skip(ms: Millis): void {
    this.#skippedMs += ms
    for (const alarm of [...this.#alarms].sort((a, b) => a.deadline - b.deadline)) {
      // An earlier timer may have cancelled this one.
      if (!this.#alarms.has(alarm)) continue
      if (alarm.deadline <= this.now()) this.#ring(alarm)
      else this.#arm(alarm)
    }
  }

  /** Returns to an earlier value of `skippedMs`, and drops all timers. Call it only while no node runs. */
  restore(skippedMs: Millis): void {
    for (const alarm of this.#alarms) this.#remove(alarm)
    this.#skippedMs = skippedMs
  }

  #arm(alarm: Alarm): void {
    alarm.timer?.cancel()
    alarm.timer = this.#real.at(alarm.deadline - this.#skippedMs, () => this.#ring(alarm))
  }

  #ring(alarm: Alarm): void {
    this.#remove(alarm)
    alarm.wake()
  }

  #remove(alarm: Alarm): void {
    alarm.timer?.cancel()
    this.#alarms.delete(alarm)
  }
}
