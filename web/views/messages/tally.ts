import type { ScanStep } from '#src/services/console/api/messages/types.js'
import { idOf } from './query.js'

/**
 * Counts the matches of one search on all pages that the user has seen. It numbers the topic's offsets from the oldest,
 * and remembers the range that those pages cover. Pages overlap after a change of direction, so it keeps their ids.
 */
export class Tally {
  readonly #ids = new Set<string>()
  /** Identifies the topic and its log start offsets, on which the ids and the numbering depend. */
  #log = ''
  #low = 0
  #high = 0

  get matches(): number {
    return this.#ids.size
  }

  get scanned(): number {
    return this.#high - this.#low
  }

  /** Adds a page, which may have been added before. Starts again if the page does not adjoin the earlier ones. */
  add(page: ScanStep, isBackward: boolean): this {
    const low = isBackward ? page.ahead : page.behind
    const high = low + page.scanned
    const log = JSON.stringify([page.topicId, page.starts])
    if (log !== this.#log || low > this.#high || high < this.#low) {
      this.#ids.clear()
      this.#log = log
      this.#low = low
      this.#high = high
    }
    this.#low = Math.min(this.#low, low)
    this.#high = Math.max(this.#high, high)
    for (const message of page.messages) this.#ids.add(idOf(message))
    return this
  }
}
