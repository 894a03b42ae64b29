import { HEADER_BYTES_MAX } from '#storage/segment/any-batch.js'

/** The bytes `[start, end)` of a segment are at the beginning of `buffer`. */
export interface Piece {
  readonly start: number
  readonly end: number
  readonly buffer: Buffer | null
}

/** Adjacent chunks as one range of bytes. Positions are those in the segment. */
export class HeldBytes {
  readonly start: number
  readonly end: number
  /** Where `seek` has put the header. */
  buffer: Buffer
  at = 0
  readonly #pieces: readonly Piece[]
  #index = 0
  #joined: Buffer | null = null

  constructor(pieces: readonly Piece[]) {
    this.#pieces = pieces
    this.start = pieces[0]!.start
    this.end = pieces.at(-1)!.end
    this.buffer = pieces[0]!.buffer!
  }

  /** Makes `buffer` and `at` show the header of the batch at `position`, as far as it is held. */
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

  copy(target: Buffer, at: number, position: number, length: number): void {
    for (const { start, end, buffer } of this.#pieces) {
      const from = Math.max(start, position)
      const to = Math.min(end, position + length)
      if (from < to) buffer!.copy(target, at + from - position, from - start, to - start)
    }
  }
}
