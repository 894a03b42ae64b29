/** Counts the frames of a stream without keeping them. Each frame begins with its size in four bytes. */
export class FrameCounter {
  /** The number of frames seen so far, including a partial one. */
  begun = 0
  #sizeBytes = 0
  #remaining = 0

  get isBetweenFrames(): boolean {
    return this.#sizeBytes === 0
  }

  /** The number of complete frames seen so far. */
  get completed(): number {
    return this.isBetweenFrames ? this.begun : this.begun - 1
  }

  add(bytes: Uint8Array, start: number, end: number): void {
    for (let at = start; at < end;) {
      if (this.#sizeBytes < 4) {
        if (this.#sizeBytes++ === 0) this.begun++
        this.#remaining = this.#remaining * 256 + bytes[at++]!
      } else {
        const taken = Math.min(this.#remaining, end - at)
        this.#remaining -= taken
        at += taken
      }
      if (this.#sizeBytes === 4 && this.#remaining === 0) this.#sizeBytes = 0
    }
  }
}
