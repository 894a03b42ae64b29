import { Pace } from '../../../../base/pace.js'
import { now, soon } from '../../../../runtime/node/real-time.js'

const STEP_MS = 300

/** The time of one request of a scan. When it is over, the page gets what was found, and asks for the next step. */
export class StepTime {
  /** Lets the broker work during the step. */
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

  /** Gives the step as much time again as it has used, so that its preparation is at most half of the work. */
  extend(): void {
    const usedMs = now() - (this.#end - this.#stepMs)
    if (this.#stepMs > 0) this.#end = Math.max(this.#end, now() + usedMs)
  }
}
