/** A file that can give up its descriptor while nothing uses it. */
export interface EvictableFile {
  /** The index of the file in the ring of OpenFiles; -1 while it holds no descriptor. */
  ringIndex: number
  /** Closes the descriptor if it has been idle since the previous call. Returns whether it was closed. */
  tryEvict(isAtOnce?: boolean): boolean
}

/** The tables that have open files. The limit of descriptors belongs to the process, so a shortage concerns all. */
const tables = new Set<OpenFiles>()

/** Closes the descriptor of an idle file at once. Returns false if there is none. */
export function releaseIdleDescriptor(): boolean {
  return [...tables].some(table => table.releaseOne())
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
    // If all files are busy, exceed the limit.
    if (this.#ring.length >= this.#limit && this.#evict(false)) {
      file.ringIndex = this.#hand
      this.#ring[this.#hand] = file
      return
    }
    file.ringIndex = this.#ring.length
    if (this.#ring.push(file) === 1) tables.add(this)
  }

  releaseOne(): boolean {
    if (!this.#evict(true)) return false
    this.#removeAt(this.#hand)
    return true
  }

  /** Evicts a file, and leaves the hand at its place. Returns false if all files are busy. */
  #evict(isAtOnce: boolean): boolean {
    // Make two passes, since the first may only clear the "used" flags.
    for (let step = 0; step < 2 * this.#ring.length; step++) {
      this.#hand = (this.#hand + 1) % this.#ring.length
      if (this.#ring[this.#hand]!.tryEvict(isAtOnce)) return true
    }
    return false
  }

  remove(file: EvictableFile): void {
    this.#removeAt(file.ringIndex)
    file.ringIndex = -1
  }

  #removeAt(index: number): void {
    const last = this.#ring.pop()!
    if (index < this.#ring.length) {
      this.#ring[index] = last
      last.ringIndex = index
    }
    if (this.#ring.length === 0) tables.delete(this)
  }
}
