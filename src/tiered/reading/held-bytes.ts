import { HEADER_BYTES_MAX } from '#storage/segment/any-batch.js'

/** A buffer that starts with the bytes `[start, end)` of a segment. */
export interface BufferedRange {
  readonly start: number
  readonly end: number
  readonly buffer: Buffer | null
}

/** Presents adjacent chunks as one range of bytes. All positions are relative to the start of the segment. */
export class HeldBytes {
  readonly start: number
  readonly end: number
  /** After `seek`, the batch header is in `buffer` at the index `at`. */
  buffer: Buffer
  at = 0
  readonly #pieces: readonly BufferedRange[]
  #index = 0
  #joined: Buffer | null = null

  constructor(pieces: readonly BufferedRange[]) {
    this.#pieces = pieces
    this.start = pieces[0]!.start
    this.end = pieces.at(-1)!.end
    this.buffer = pieces[0]!.buffer!
  }

  /** Points `buffer` and `at` to the batch header at `position`. A header that spans two chunks is copied. */
  seek(position: number): void {
    const pieces = this.#pieces
    if (position < pieces[this.#index]!.start) this.#index = 0
    while (pieces[this.#index]!.end <= position) this.#index++
    const piece = pieces[this.#index]!
    if (position + HEADER_BYTES_MAX <= piece.end) {
      this.buffer = piece.buffer!
      this.at = position - piece.start
      return
    }
    this.#joined ??= Buffer.alloc(HEADER_BYTES_MAX)
    this.copy(this.#joined, 0, position, Math.min(HEADER_BYTES_MAX, this.end - position))
    this.buffer = this.#joined
    this.at = 0
  }

  /** Returns the bytes of a range. They are copied only if they span two chunks. */
  slice(position: number, length: number): Buffer {
    this.seek(position)
    const { start, end, buffer } = this.#pieces[this.#index]!
    if (position + length <= end) return buffer!.subarray(position - start, position - start + length)
    const joined = Buffer.allocUnsafe(length)
    this.copy(joined, 0, position, length)
    return joined
  }

  /** Replaces the bytes at `position` in the chunks themselves. */
  write(position: number, bytes: Buffer): void {
    for (const { start, end, buffer } of this.#pieces) {
      const from = Math.max(start, position)
      const to = Math.min(end, position + bytes.length)
      if (from < to) bytes.copy(buffer!, from - start, from - position, to - position)
    }
  }

  copy(target: Buffer, at: number, position: number, length: number): void {
    for (const { start, end, buffer } of this.#pieces) {
      const from = Math.max(start, position)
      const to = Math.min(end, position + length)
      if (from < to) buffer!.copy(target, at + from - position, from - start, to - start)
    }
  }
}
