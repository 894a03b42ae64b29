import { type Code, instantiate, op, type WasmFunction } from '../wasm.js'
import { runCrc } from './crc-tables.js'

/*
 * CRC-32C by folding with SIMD.
 *
 * A CRC is the remainder of a polynomial division. Modulo the CRC-32C polynomial, there are sparse identities, such as
 * x^5275 = x^4508 + x^2751 + 1. Squaring it three times turns bit distances into byte distances. So the checksum
 * stays the same if a byte is XORed into the bytes 767, 2524 and 5275 positions later and then zeroed. This step is
 * called folding, and the distances are called taps. For the input `d` and the folded bytes `n`:
 *
 *   n[i] = d[i] ^ n[i-767] ^ n[i-2524] ^ n[i-5275]
 *
 * So sixteen bytes need four loads, three xor and a store. The last 5275 bytes cannot be eliminated that way. They are
 * folded again by an identity with more and nearer taps, and the tables process the last 290 to 353 bytes.
 *
 * No identity has fewer than three taps: x + 1 divides the polynomial, so the number of terms is even, and the only one
 * with two terms spans 2^31 - 1 bits. None with three taps is shorter, because CRC-32C detects every error of four bits
 * up to that length. The nearest tap is 154 bytes away, because reading bytes that were just written is slow.
 *
 * The module's memory, by address. The first (`far`) and second (`near`) pass each fold in place in their own area.
 * The bytes that are left for the tables go to "the end":
 *
 *   0         512                    11.4 KiB                       41.5 KiB   64 KiB
 *   | the end | near: zeros, then    | far: zeros or the previous   | zeros    | the work area: a caller's data, which
 *   |         | up to 10 KiB of data | chunk, then 24 KiB of data   |          | the first pass folds without a copy
 */

interface Level {
  /** Folding XORs each byte with the bytes at these distances before it. In ascending order. */
  readonly taps: readonly number[]
  /**
   * The largest of `taps`, rounded up to a multiple of 16. This many bytes before the data must hold zeros or the end
   * of the previous chunk.
   */
  readonly reach: number
  /** The address of this folding pass's input in the WebAssembly memory. */
  readonly dataAt: number
}

const near: Level = { taps: [154, 177, 183, 258, 290], reach: 304, dataAt: 1024 }
const far: Level = { taps: [767, 2524, 5275], reach: 5280, dataAt: 17600 }
const farInWorkArea: Level = { ...far, dataAt: 64 * 1024 }

/** The work area and its input fit into the L2 cache. */
const WORK_AREA_BYTES = 128 * 1024
const END_AT = 0
const STEP_BYTES = 64
/** The last step of a pass may reach a little beyond its input. */
const MEMORY_BYTES = farInWorkArea.dataAt + WORK_AREA_BYTES + STEP_BYTES
/** The chunk size for the first (`far`) folding pass, chosen so that the working set fits in the L1 cache. */
const CHUNK_BYTES = 24 * 1024
/** Inputs up to this size skip the first (`far`) folding pass, because the `near` pass alone is faster. */
const NEAR_BYTES_MAX = 10 * 1024
/** Inputs below this size use the table-based CRC, which is faster for them. */
const TABLE_BYTES_MAX = 512

const { local, advance, less, repeat, loadVector, storeVector } = op

/**
 * Emits code that XORs the vector at `at + reach + offset` with the earlier vectors at the distances in `taps`.
 * Addresses are biased by `reach`, because load offsets cannot be negative.
 */
function folded({ taps, reach }: Level, at: Code, offset: number): Code {
  const addTap = (sum: Code, tap: number) => op.xorVectors(sum, loadVector(at, reach + offset - tap))
  return taps.reduce(addTap, loadVector(at, reach + offset))
}

/** Builds a function that folds a range in place. Callers subtract `reach` from its start and end addresses. */
function buildFold(level: Level): WasmFunction {
  const [at, end] = [local(0), local(1)]
  const step = []
  for (let offset = 0; offset < STEP_BYTES; offset += 16) {
    step.push(storeVector(at, level.reach + offset, folded(level, at, offset)))
  }
  return { parameters: 2, body: repeat([...step, advance(at, STEP_BYTES)], less(at, end)) }
}

/**
 * Builds the function `tail(at - reach, to, toEnd)` for the final bytes, which cannot be folded any further. For each
 * vector from `at` on, it XORs in the earlier folded bytes, stores the result in `[to, toEnd)`, and zeroes the
 * original.
 */
function buildTail(level: Level): WasmFunction {
  const [at, to, toEnd] = [local(0), local(1), local(2)]
  const step = [storeVector(to, 0, folded(level, at, 0)), storeVector(at, level.reach, op.zeroVector)]
  return { parameters: 3, body: repeat([...step, advance(at, 16), advance(to, 16)], less(to, toEnd)) }
}

type Fold = (at: number, end: number) => void
type Tail = (at: number, to: number, toEnd: number) => void

export interface FoldedCrc {
  /** Updates a CRC register with `buffer[start, end)`, like `runCrc`. */
  run(register: number, buffer: Uint8Array, start: number, end: number): number
  readonly workArea: Buffer
  /** Like `run` with the register 0, for the first `length` bytes of the work area. It overwrites them. */
  runInWorkArea(length: number): number
}

const wholeSteps = (bytes: number) => bytes - (bytes % STEP_BYTES)

/** Compiles the WebAssembly CRC-32C, which uses `tables` for the final bytes. Throws if SIMD is unavailable. */
export function makeFoldedCrc(tables: Int32Array): FoldedCrc {
  const functions = {
    foldNear: buildFold(near),
    tailNear: buildTail(near),
    foldFar: buildFold(far),
    tailFar: buildTail(far),
  }
  const { memory, foldNear, tailNear, foldFar, tailFar } = instantiate(functions, MEMORY_BYTES)
  const bytes = new Uint8Array(memory.buffer)
  const workArea = Buffer.from(memory.buffer, farInWorkArea.dataAt, WORK_AREA_BYTES)

  /** Folds `length` bytes into a shorter input with the same checksum, stored at `to`. Returns the new length. */
  const reduce = (level: Level, fold: Fold, tail: Tail, length: number, to: number): number => {
    const count = wholeSteps(length - level.taps.at(-1)!)
    const at = level.dataAt - level.reach
    fold(at, at + count)
    tail(at + count, to, to + length - count)
    return length - count
  }

  const finish = (length: number): number =>
    runCrc(tables, 0, bytes, END_AT, END_AT + reduce(near, foldNear, tailNear, length, END_AT))

  const put = (register: number, buffer: Uint8Array, start: number, end: number, to: number): void => {
    bytes.set(buffer.subarray(start, end), to)
    for (let byte = 0; byte < 4; byte++) bytes[to + byte] = bytes[to + byte]! ^ (register >>> (8 * byte))
  }

  const run: FoldedCrc['run'] = (register, buffer, start, end) => {
    if (end - start < TABLE_BYTES_MAX) return runCrc(tables, register, buffer, start, end)
    if (end - start <= NEAR_BYTES_MAX) {
      put(register, buffer, start, end, near.dataAt)
      return finish(end - start)
    }
    let before = register
    let at = start
    const { dataAt, reach } = far
    bytes.fill(0, dataAt - reach, dataAt)
    while (end - at > CHUNK_BYTES) {
      // Leave enough bytes for the final `reduce`.
      const count = Math.min(CHUNK_BYTES, wholeSteps(end - at - reach - STEP_BYTES))
      put(before, buffer, at, at + count, dataAt)
      before = 0
      foldFar(dataAt - reach, dataAt - reach + count)
      bytes.copyWithin(dataAt - reach, dataAt + count - reach, dataAt + count)
      at += count
    }
    put(before, buffer, at, end, dataAt)
    return finish(reduce(far, foldFar, tailFar, end - at, near.dataAt))
  }

  const runInWorkArea = (length: number): number =>
    length <= NEAR_BYTES_MAX
      ? run(0, workArea, 0, length)
      : finish(reduce(farInWorkArea, foldFar, tailFar, length, near.dataAt))

  return { run, workArea, runInWorkArea }
}
