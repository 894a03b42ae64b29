import type { Clock, Millis, Timer } from '../../runtime/ports.js'
import type { ReportSeries } from './catalog.js'
import { RecentTimes } from './recent-times.js'

const PROBE_MS: Millis = 100

/** Measures the delay of the event loop by how late a timer fires. */
export class EventLoopDelay {
  readonly times = new RecentTimes()
  readonly #clock: Clock
  readonly #onProbe: () => void
  #blockedMs: Millis = 0
  #timer: Timer

  constructor(clock: Clock, onProbe: () => void) {
    this.#clock = clock
    this.#onProbe = onProbe
    this.#timer = this.#probe()
  }

  report(report: ReportSeries): void {
    for (const quantile of ['0.50', '0.99', '1']) {
      report('ottla_event_loop_delay_seconds', Math.round(this.times.quantile(Number(quantile)) * 1000) / 1e6, quantile)
    }
    report('ottla_event_loop_blocked_seconds_total', Math.round(this.#blockedMs) / 1000)
  }

  close(): void {
    this.#timer.cancel()
  }

  #probe(): Timer {
    const due = this.#clock.now() + PROBE_MS
    return this.#clock.at(due, () => {
      const delay = this.#clock.now() - due
      this.#timer = this.#probe()
      this.#onProbe()
      this.times.add(delay, 1)
      this.#blockedMs += delay
    })
  }
}
