import { Pace } from '../../../../base/pace.js'
import { now, soon } from '../../../../runtime/node/real-time.js'

const STEP_MS = 300

/** The time budget of one scan request. When it runs out, the page gets the matches so far and requests more. */
export class StepTime {
  /** Yields to the event loop regularly during the scan. */
  readonly pace: Pace
  readonly #stepMs: number
  #end: number

  constructor(signal: AbortSignal, stepMs = STEP_MS) {
    this.pace = new Pace({ now, soon }, signal)
    this.#stepMs = stepMs
    this.#end = now() + stepMs
  }

  get isOver(): boolean {
    return now() >= this.#end
  }

  /**
   * Extends the deadline so that the remaining time is at least the time used so far. A scan calls this after reading
   * each partition once. Otherwise those first reads could use up the budget of every request.
   */
  extend(): void {
    const usedMs = now() - (this.#end - this.#stepMs)
    if (this.#stepMs > 0) this.#end = Math.max(this.#end, now() + usedMs)
  }
}
