import type { LoggedBatch } from './logs.js'

/**
 * All histories of one partition, as a tree of batches. By log matching, the offset and the epoch of a batch determine
 * everything before it. So the first local batch of a tiered log tells which batches its remote part must have,
 * whatever the store and the brokers say.
 */
export class Ancestry {
  readonly #previous = new Map<string, LoggedBatch | undefined>()
  readonly #byEnd = new Map<number, LoggedBatch[]>()

  /** Only the first call for a batch counts. */
  add(found: LoggedBatch, findPrevious: () => LoggedBatch | undefined): void {
    const key = identify(found)
    if (this.#previous.has(key)) return
    this.#previous.set(key, findPrevious())
    const end = found.lastOffset + 1
    this.#byEnd.set(end, [...this.endingAt(end), found])
  }

  /** The batches of all histories after which `offset` comes next. */
  endingAt(offset: number): readonly LoggedBatch[] {
    return this.#byEnd.get(offset) ?? []
  }

  previous(found: LoggedBatch): LoggedBatch | undefined {
    return this.#previous.get(identify(found))
  }

  /** The history that ends with this batch, in order. */
  upTo(last: LoggedBatch | undefined): LoggedBatch[] {
    const batches: LoggedBatch[] = []
    for (let at = last; at !== undefined; at = this.previous(at)) batches.push(at)
    return batches.reverse()
  }
}

export function identify({ baseOffset, leaderEpoch }: LoggedBatch): string {
  return `${baseOffset} ${leaderEpoch}`
}
