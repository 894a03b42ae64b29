import { corrupt } from '../error.js'

/*
 * Decompresses DEFLATE (RFC 1951) in pieces. Ordinary batches use node:zlib, which is faster but returns everything or
 * nothing. This decoder is for batches that are too large to be in memory at once, and for reading the undamaged part
 * of a damaged one.
 *
 *   window   [32 KiB that matches may refer to | current piece ...]
 */
const HISTORY_BYTES = 32 * 1024
/** The size of an output piece. It matches Kafka's, so that both read equally far into damaged data. */
const PIECE_BYTES = 16 * 1024
const MATCH_BYTES_MAX = 258
const CODE_BITS_MAX = 15

const lengthBase = [3, 4, 5, 6, 7, 8, 9, 10, 11, 13, 15, 17, 19, 23, 27, 31, 35, 43, 51, 59, 67, 83, 99, 115, 131, 163]
lengthBase.push(195, 227, 258)
const lengthExtraBits = [0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 1, 2, 2, 2, 2, 3, 3, 3, 3, 4, 4, 4, 4, 5, 5, 5, 5, 0]
const distanceBase = [1, 2, 3, 4, 5, 7, 9, 13, 17, 25, 33, 49, 65, 97, 129, 193, 257, 385, 513, 769, 1025, 1537, 2049]
distanceBase.push(3073, 4097, 6145, 8193, 12_289, 16_385, 24_577)
/** The order in which a dynamic block lists the lengths of its code-length alphabet (RFC 1951, 3.2.7). */
const codeLengthOrder = [16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15]

/** A Huffman decoding table, indexed by the next input bits. An entry is `symbol << 4 | length`; 0 is invalid. */
interface Code {
  readonly entries: Uint16Array
  readonly mask: number
}

/** Creates the canonical prefix code for these code lengths. */
function buildCode(lengths: Uint8Array, mayBeIncomplete: boolean): Code {
  const counts = new Uint16Array(CODE_BITS_MAX + 1)
  for (const length of lengths) counts[length]!++
  counts[0] = 0
  let bitsMax = CODE_BITS_MAX
  while (bitsMax > 0 && counts[bitsMax] === 0) bitsMax--
  const next = new Uint16Array(CODE_BITS_MAX + 2)
  let code = 0
  let unused = 1
  for (let bits = 1; bits <= CODE_BITS_MAX; bits++) {
    unused = unused * 2 - counts[bits]!
    if (unused < 0) throw corrupt('gzip', 'a code has too many symbols')
    next[bits] = code
    code = (code + counts[bits]!) << 1
  }
  if (unused > 0 && !(mayBeIncomplete && bitsMax <= 1)) throw corrupt('gzip', 'a code is incomplete')
  const size = 1 << bitsMax
  const entries = new Uint16Array(size)
  for (let symbol = 0; symbol < lengths.length; symbol++) {
    const length = lengths[symbol]!
    if (length === 0) continue
    let reversed = 0
    let bits = next[length]!++
    for (let bit = 0; bit < length; bit++, bits >>= 1) reversed = (reversed << 1) | (bits & 1)
    for (let at = reversed; at < size; at += 1 << length) entries[at] = (symbol << 4) | length
  }
  return { entries, mask: size - 1 }
}

function fixedCodes(): readonly [Code, Code] {
  const lengths = new Uint8Array(288).fill(8, 0, 144).fill(9, 144, 256).fill(7, 256, 280).fill(8, 280)
  return [buildCode(lengths, false), buildCode(new Uint8Array(32).fill(5), false)]
}

let fixed: readonly [Code, Code] | null = null

/** Reads the DEFLATE stream at `source[start]`. */
export class Inflater {
  readonly #source: Uint8Array
  /** The position of the next input byte. Reads beyond the end yield zeros, and `#isCut` detects them. */
  #at: number
  #bits = 0
  #bitCount = 0
  readonly #window = new Uint8Array(HISTORY_BYTES + PIECE_BYTES + MATCH_BYTES_MAX)
  #to = HISTORY_BYTES
  #historyStart = HISTORY_BYTES
  #isLastBlock = false
  /** The current block's two Huffman tables; null between blocks and in an uncompressed ("stored") block. */
  #codes: readonly [Code, Code] | null = null
  #storedBytes = 0
  #isEnded = false

  constructor(source: Uint8Array, start: number) {
    this.#source = source
    this.#at = start
  }

  /** The input position after the end of the stream. Valid once `next` has returned null. */
  get end(): number {
    return this.#at - (this.#bitCount >> 3)
  }

  /**
   * Returns the next bytes, which the next call overwrites; null at the end. Throws CORRUPT_MESSAGE for damaged data.
   * If the data ends too early, returns the readable part first.
   */
  next(): Uint8Array | null {
    const window = this.#window
    if (this.#isEnded) return null
    const from = this.#keepHistory()
    while (this.#to < HISTORY_BYTES + PIECE_BYTES) {
      if (this.#codes !== null) this.#readSymbols(this.#codes)
      else if (this.#storedBytes > 0) this.#copyStored()
      else if (this.#isLastBlock) {
        this.#isEnded = true
        break
      } else this.#readBlockHeader()
      if (this.#isCut) {
        if (this.#to > from) break
        throw corrupt('gzip', 'unexpected end of file')
      }
    }
    return this.#to > from ? window.subarray(from, this.#to) : null
  }

  /** Whether more bits were read than the source has. */
  get #isCut(): boolean {
    return this.end > this.#source.length
  }

  /** Moves the last 32 KiB of output, which matches may refer to, to the front. Returns the position after it. */
  #keepHistory(): number {
    const written = this.#to - HISTORY_BYTES
    if (written > 0) {
      this.#window.copyWithin(0, written, this.#to)
      this.#historyStart = Math.max(0, this.#historyStart - written)
      this.#to = HISTORY_BYTES
    }
    return HISTORY_BYTES
  }

  #need(count: number): void {
    while (this.#bitCount < count) {
      this.#bits |= (this.#source[this.#at++] ?? 0) << this.#bitCount
      this.#bitCount += 8
    }
  }

  #take(count: number): number {
    this.#need(count)
    const value = this.#bits & ((1 << count) - 1)
    this.#bits >>>= count
    this.#bitCount -= count
    return value
  }

  #symbol(code: Code): number {
    this.#need(CODE_BITS_MAX)
    const entry = code.entries[this.#bits & code.mask]!
    if (entry === 0) throw corrupt('gzip', 'an unknown code')
    this.#bits >>>= entry & 15
    this.#bitCount -= entry & 15
    return entry >> 4
  }

  #readBlockHeader(): void {
    this.#isLastBlock = this.#take(1) === 1
    const type = this.#take(2)
    if (type === 0) {
      this.#take(this.#bitCount & 7)
      const length = this.#take(16)
      if (length !== (~this.#take(16) & 0xffff) && !this.#isCut)
        throw corrupt('gzip', 'a stored block with a wrong length')
      this.#at -= this.#bitCount >> 3
      this.#bits = 0
      this.#bitCount = 0
      this.#storedBytes = length
    } else if (type === 1) {
      fixed ??= fixedCodes()
      this.#codes = fixed
    } else if (type === 2) this.#codes = this.#readCodes()
    else throw corrupt('gzip', 'an unknown type of block')
  }

  #readCodes(): readonly [Code, Code] {
    const literals = this.#take(5) + 257
    const distances = this.#take(5) + 1
    const lengthsGiven = this.#take(4) + 4
    if (literals > 286 || distances > 30) throw corrupt('gzip', 'too many symbols')
    const ofLengths = new Uint8Array(19)
    for (let index = 0; index < lengthsGiven; index++) ofLengths[codeLengthOrder[index]!] = this.#take(3)
    const code = buildCode(ofLengths, false)
    const lengths = new Uint8Array(literals + distances)
    for (let at = 0; at < lengths.length; ) {
      const symbol = this.#symbol(code)
      if (symbol < 16) {
        lengths[at++] = symbol
        continue
      }
      if (symbol === 16 && at === 0) throw corrupt('gzip', 'a repeated length without one before it')
      const value = symbol === 16 ? lengths[at - 1]! : 0
      const count = symbol === 16 ? 3 + this.#take(2) : symbol === 17 ? 3 + this.#take(3) : 11 + this.#take(7)
      if (at + count > lengths.length) throw corrupt('gzip', 'too many code lengths')
      lengths.fill(value, at, at + count)
      at += count
    }
    if (lengths[256] === 0) throw corrupt('gzip', 'a block without an end')
    return [buildCode(lengths.subarray(0, literals), true), buildCode(lengths.subarray(literals), true)]
  }

  #copyStored(): void {
    const left = Math.min(this.#storedBytes, HISTORY_BYTES + PIECE_BYTES - this.#to)
    const bytes = this.#source.subarray(this.#at, this.#at + left)
    this.#window.set(bytes, this.#to)
    this.#to += bytes.length
    this.#at += left
    this.#storedBytes -= left
  }

  /** Decodes symbols until the piece is full or the block ends. */
  #readSymbols(codes: readonly [Code, Code]): void {
    const window = this.#window
    const [literals, distances] = codes
    while (this.#to < HISTORY_BYTES + PIECE_BYTES) {
      const symbol = this.#symbol(literals)
      if (this.#at > this.#source.length && this.#isCut) return
      if (symbol < 256) {
        window[this.#to++] = symbol
        continue
      }
      if (symbol === 256) {
        this.#codes = null
        return
      }
      const length = lengthBase[symbol - 257]
      if (length === undefined) throw corrupt('gzip', 'an unknown length')
      const bytes = length + this.#take(lengthExtraBits[symbol - 257]!)
      const code = this.#symbol(distances)
      if (code > 29) throw corrupt('gzip', 'an unknown distance')
      const distance = distanceBase[code]! + this.#take(code < 4 ? 0 : (code >> 1) - 1)
      if (distance > this.#to - this.#historyStart) throw corrupt('gzip', 'a distance that is too far back')
      if (this.#isCut) return
      for (let stop = this.#to + bytes; this.#to < stop; this.#to++) window[this.#to] = window[this.#to - distance]!
    }
  }
}
