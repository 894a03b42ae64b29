/** Reads the four-byte size field in front of each frame of a stream. The field may arrive in several parts. */
export class FrameSizeReader {
  /** Whether the last `read` completed a size field. Only then is `size` valid. */
  isComplete = false
  size = 0
  /** How many bytes of an incomplete size field have been read: 0 to 3. */
  #bytes = 0

  /** Consumes the size field's bytes that are available in `buffer[at, end)`. Returns the next position. */
  read(buffer: Buffer, at: number, end: number): number {
    if (this.#bytes === 0 && end - at >= 4) {
      this.size = (buffer[at]! << 24) | (buffer[at + 1]! << 16) | (buffer[at + 2]! << 8) | buffer[at + 3]!
      this.isComplete = true
      return at + 4
    }
    if (this.#bytes === 0) this.size = 0
    for (; this.#bytes < 4 && at < end; this.#bytes++) this.size = (this.size << 8) | buffer[at++]!
    this.isComplete = this.#bytes === 4
    if (this.isComplete) this.#bytes = 0
    return at
  }
}
