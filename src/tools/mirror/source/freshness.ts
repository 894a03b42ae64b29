const SIGHTINGS_MAX = 32

/** Measures a partition's lag in time. It uses sightings of the source's end, as records may have any timestamp. */
export class Freshness {
  #currentMs: number
  #sightings: { readonly endOffset: number; timeMs: number }[] = []

  constructor(currentMs: number) {
    this.#currentMs = currentMs
  }

  /** Notes that the source had nothing beyond `endOffset` at `timeMs`. */
  see(endOffset: number, timeMs: number): void {
    const last = this.#sightings.at(-1)
    if (last?.endOffset === endOffset) last.timeMs = timeMs
    // Dropping sightings can only overstate the lag.
    else if (this.#sightings.push({ endOffset, timeMs }) > SIGHTINGS_MAX) {
      this.#sightings = this.#sightings.filter((_, at) => at % 2 === 0)
    }
  }

  /** The last time at which the source had nothing beyond `endOffset`, which must not decrease between calls. */
  currentMs(endOffset: number): number {
    while ((this.#sightings[0]?.endOffset ?? Infinity) <= endOffset) this.#currentMs = this.#sightings.shift()!.timeMs
    return this.#currentMs
  }
}
