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

  /** Moves the deadline so that at least as much time remains as was used. A slow start then cannot stall a scan. */
  extend(): void {
    const usedMs = now() - (this.#end - this.#stepMs)
    if (this.#stepMs > 0) this.#end = Math.max(this.#end, now() + usedMs)
  }
}
