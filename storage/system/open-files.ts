/** A file that can give up its descriptor while nothing uses it. */
export interface EvictableFile {
  /** The index of the file in the ring of OpenFiles; -1 while it holds no descriptor. */
  ringIndex: number
  /** Closes the descriptor if it has been idle since the previous call. Returns whether it was closed. */
  tryEvict(): boolean
}

/** Limits the number of open descriptors. At the limit, the clock algorithm closes a file that was not used lately. */
export class OpenFiles {
  readonly #limit: number
  readonly #ring: EvictableFile[] = []
  #hand = 0

  constructor(limit: number) {
    this.#limit = limit
  }

  add(file: EvictableFile): void {
    if (this.#ring.length < this.#limit) {
      this.#append(file)
      return
    }
    // Make two passes, since the first may only clear the "used" flags. If all files are busy, exceed the limit.
    for (let step = 0; step < 2 * this.#ring.length; step++) {
      this.#hand = (this.#hand + 1) % this.#ring.length
      const candidate = this.#ring[this.#hand]!
      if (candidate.tryEvict()) {
        file.ringIndex = this.#hand
        this.#ring[this.#hand] = file
        return
      }
    }
    this.#append(file)
  }

  remove(file: EvictableFile): void {
    const last = this.#ring.pop()!
    if (last !== file) {
      this.#ring[file.ringIndex] = last
      last.ringIndex = file.ringIndex
    }
    file.ringIndex = -1
  }

  #append(file: EvictableFile): void {
    file.ringIndex = this.#ring.length
    this.#ring.push(file)
  }
}
