import { type Code, instantiate, op, type WasmFunction } from '../wasm.js'
import { runCrc } from './crc-tables.js'

/*
 * CRC-32C by folding with SIMD.
 *
 * A checksum is a remainder. Modulo the polynomial of CRC-32C there are sparse identities, such as
 * x^5275 = x^4508 + x^2751 + 1. Squared three times, an identity of bits becomes one of bytes: the checksum stays the
 * same if a byte is set to zero and added (xor) to the bytes 767, 2524 and 5275 positions after it. For the receiving
 * byte, this means:
 *
 *   n[i] = d[i] ^ n[i-767] ^ n[i-2524] ^ n[i-5275]
 *
 * So sixteen bytes need four loads, three xor and a store. The last 5275 bytes cannot be eliminated that way. They are
 * folded again by an identity with more and nearer taps, and the tables process the last 290 to 353 bytes.
 *
 * No identity has fewer than three taps: x + 1 divides the polynomial, so the number of terms is even, and the only one
 * with two terms spans 2^31 - 1 bits. None with three taps is shorter, because CRC-32C detects every error of four bits
 * up to that length. The nearest tap is 150 bytes away, because reading bytes that were just written is slow.
 *
 * The memory of the module. Data is folded in place:
 *
 *   0         512                    11.4 KiB                       41.5 KiB
 *   | the end | near: zeros, then    | far: zeros or what was       |
 *   |         | up to 10 KiB of data | before, then 24 KiB of data  |
 */

interface Level {
  /** The distances of the earlier bytes that are added to a byte, the nearest first. */
  readonly taps: readonly number[]
  /**
   * The reach of the taps in bytes, rounded up to vectors. The memory before the data has zeros or the previous part.
   */
  readonly reach: number
  /** The position of the data. */
  readonly dataAt: number
}

const near: Level = { taps: [154, 177, 183, 258, 290], reach: 304, dataAt: 1024 }
const far: Level = { taps: [767, 2524, 5275], reach: 5280, dataAt: 17600 }

const memoryBytes = 64 * 1024
const endAt = 0
const stepBytes = 64
/** The bytes that the far level processes at once. Together with its reach, they fit into a first-level cache. */
const chunkBytes = 24576
/** Up to this size, the near level alone is faster. */
const nearBytesMax = 10240
/** Below this size, the tables are faster. */
const tableBytesMax = 512

const { local, advance, less, repeat, loadVector, storeVector } = op

/** The vector at `at + reach + offset` plus its taps. Load offsets cannot be negative, so `at` is lower. */
function folded({ taps, reach }: Level, at: Code, offset: number): Code {
  const addTap = (sum: Code, tap: number) => op.xorVectors(sum, loadVector(at, reach + offset - tap))
  return taps.reduce(addTap, loadVector(at, reach + offset))
}

/** fold(at - reach, end - reach): folds `[at, end)` in place. The length is a multiple of 64 bytes. */
function foldOf(level: Level): WasmFunction {
  const [at, end] = [local(0), local(1)]
  const step = []
  for (let offset = 0; offset < stepBytes; offset += 16) {
    step.push(storeVector(at, level.reach + offset, folded(level, at, offset)))
  }
  return { parameters: 2, body: repeat([...step, advance(at, stepBytes)], less(at, end)) }
}

/**
 * tail(at - reach, to, toEnd): folds the bytes before `at` into the vectors from `at` on and moves these to
 * `[to, toEnd)`. Writes zeros in their place, so that they are not folded again.
 */
function tailOf(level: Level): WasmFunction {
  const [at, to, toEnd] = [local(0), local(1), local(2)]
  const step = [storeVector(to, 0, folded(level, at, 0)), storeVector(at, level.reach, op.zeroVector)]
  return { parameters: 3, body: repeat([...step, advance(at, 16), advance(to, 16)], less(to, toEnd)) }
}

type Fold = (at: number, end: number) => void
type Tail = (at: number, to: number, toEnd: number) => void

/** Updates a CRC register with `buffer[start, end)`, like `runCrc`. */
export type CrcRunner = (register: number, buffer: Uint8Array, start: number, end: number) => number

const wholeSteps = (bytes: number) => bytes - (bytes % stepBytes)

/**
 * Compiles the module. `tables` are those of CRC-32C, for the last bytes. Throws if the engine has no WebAssembly or no
 * SIMD.
 */
export function makeFoldedCrc(tables: Int32Array): CrcRunner {
  const functions = { foldNear: foldOf(near), tailNear: tailOf(near), foldFar: foldOf(far), tailFar: tailOf(far) }
  const { memory, foldNear, tailNear, foldFar, tailFar } = instantiate(functions, memoryBytes)
  const bytes = new Uint8Array(memory.buffer)

  /** Folds `length` bytes of a level and moves the remaining ones to `to`. Returns their number. */
  const reduce = (level: Level, fold: Fold, tail: Tail, length: number, to: number): number => {
    const count = wholeSteps(length - level.taps.at(-1)!)
    const at = level.dataAt - level.reach
    fold(at, at + count)
    tail(at + count, to, to + length - count)
    return length - count
  }

  const finish = (length: number): number =>
    runCrc(tables, 0, bytes, endAt, endAt + reduce(near, foldNear, tailNear, length, endAt))

  const put = (register: number, buffer: Uint8Array, start: number, end: number, to: number): void => {
    bytes.set(buffer.subarray(start, end), to)
    for (let byte = 0; byte < 4; byte++) bytes[to + byte] = bytes[to + byte]! ^ (register >>> (8 * byte))
  }

  return (register, buffer, start, end) => {
    if (end - start < tableBytesMax) return runCrc(tables, register, buffer, start, end)
    if (end - start <= nearBytesMax) {
      put(register, buffer, start, end, near.dataAt)
      return finish(end - start)
    }
    let before = register
    let at = start
    const { dataAt, reach } = far
    bytes.fill(0, dataAt - reach, dataAt)
    while (end - at > chunkBytes) {
      // The remaining bytes are folded in the next step.
      const count = Math.min(chunkBytes, wholeSteps(end - at - reach - stepBytes))
      put(before, buffer, at, at + count, dataAt)
      before = 0
      foldFar(dataAt - reach, dataAt - reach + count)
      bytes.copyWithin(dataAt - reach, dataAt + count - reach, dataAt + count)
      at += count
    }
    put(before, buffer, at, end, dataAt)
    return finish(reduce(far, foldFar, tailFar, end - at, near.dataAt))
  }
}
