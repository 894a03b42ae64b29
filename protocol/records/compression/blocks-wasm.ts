import { type Code, instantiate, op, type WasmExports, type WasmFunction } from '../wasm.js'

/**
 * Decompresses lz4 and snappy blocks in WebAssembly with SIMD.
 *
 * These decoders reject an invalid block without giving a reason. The JavaScript decoders in lz4.ts and snappy.ts then
 * decode the block again and report the error. These decoders must never accept a block that the JavaScript decoders
 * reject.
 *
 * Bytes are copied in whole vectors, so a decoder reads and writes up to `SLACK_BYTES` beyond the end of its input and
 * output. Those bytes never reach the result, because a match must start within the block's own output.
 *
 * The code avoids data-dependent branches. On JSON data, mispredicted branches would cost more than the copies.
 */

/** The room that the decoders need after their input and after their output. */
export const SLACK_BYTES = 128

const { local, set, advance, add, subtract, and, or, shiftLeft, shiftRight, select, when, either, repeat } = op
const { equal, less, greater, atLeast, atLeastUnsigned, load8, load16, load32, loadVector, storeVector, sequence } = op

/** The parameters: a decoder reads `[at, end)` and writes `[to, toEnd)`. It returns the end of its output, or -1. */
const [at, end, to, toEnd] = [local(0), local(1), local(2), local(3)]
/** `start` is the start of the output. The current copy reads at `from` and writes up to `stop`. */
const [start, from, stop] = [local(4), local(5), local(6)]
const [token, length, distance, byte, kind] = [local(7), local(8), local(9), local(10), local(11)]
const signature = { parameters: 4, locals: 8, hasResult: true }

const refuseIf = (condition: Code) => when(condition, op.return(-1))
const copyVector = (offset: number) => storeVector(to, offset, loadVector(from, offset))
const copyStep = () => sequence(copyVector(0), copyVector(16))

/** Copies bytes from address `from` to `[to, stop)` and advances `to`. The addresses must be at least 16 apart. */
function copy(): Code {
  const rest = repeat([advance(to, 32), advance(from, 32), copyStep()], less(add(to, 32), stop))
  return sequence(copyStep(), when(less(add(to, 32), stop), rest), set(to, stop))
}

/**
 * Prepares a match whose source is less than 16 bytes back, which is too close for `copy`. Such a match repeats a short
 * pattern, so double the pattern until it is long enough: "abc", "abcabc", and so on.
 */
function widenPattern(): Code {
  const double = [copyVector(0), advance(to, distance), advance(distance, distance)]
  return when(less(distance, 16), repeat(double, less(distance, 16)))
}

const refuseMatchBeforeStart = () => refuseIf(atLeastUnsigned(subtract(distance, 1), subtract(to, start)))

/** Adds lz4's extra length bytes to `length`, up to the first byte below 255. May leave `at` beyond `end`. */
function addLengthBytes(): Code {
  return repeat([set(byte, load8(at)), advance(at, 1), advance(length, byte)], and(equal(byte, 255), less(at, end)))
}

/** In lz4, a match length of 15 means that more length bytes follow. Adds them, the first without a branch. */
function extendMatchLength(): Code {
  return sequence(
    set(kind, equal(length, 15)),
    set(byte, and(load8(at), subtract(0, kind))),
    advance(at, kind),
    advance(length, byte),
    when(equal(byte, 255), addLengthBytes()),
  )
}

/** Builds the lz4 decoder. A block is a series of `token | literals | match distance`, ending with literals. */
function lz4Decoder(): WasmFunction {
  const literals = sequence(
    set(token, load8(at)),
    advance(at, 1),
    set(length, shiftRight(token, 4)),
    when(equal(length, 15), addLengthBytes()),
    set(from, at),
    advance(at, length),
    set(stop, add(to, length)),
    refuseIf(greater(at, end)),
    refuseIf(greater(stop, toEnd)),
    copy(),
  )
  const match = sequence(
    set(distance, load16(at)),
    advance(at, 2),
    set(length, and(token, 15)),
    extendMatchLength(),
    set(from, subtract(to, distance)),
    set(stop, add(add(to, 4), length)),
    refuseMatchBeforeStart(),
    refuseIf(greater(stop, toEnd)),
    widenPattern(),
    copy(),
  )
  const all = repeat([literals, when(equal(at, end), op.return(to)), match], less(at, end))
  return { ...signature, body: sequence(set(start, to), all, op.return(-1)) }
}

/** Reads snappy's rare elements: a literal longer than 60 bytes, or a copy with a 32-bit distance. */
function rareSnappyElement(): Code {
  // `byte` is the size of the length field. Lengths from 2^30 on are refused, as they cannot fit into the memory.
  const longLiteral = sequence(
    set(byte, subtract(length, 60)),
    set(length, and(load32(at, 1), shiftRight(-1, subtract(32, shiftLeft(byte, 3))))),
    refuseIf(atLeastUnsigned(length, 1 << 30)),
    advance(length, 1),
    set(from, add(add(at, 1), byte)),
    set(at, add(from, length)),
    refuseIf(greater(at, end)),
    set(distance, 16),
  )
  const farCopy = sequence(
    set(distance, load32(at, 1)),
    advance(at, 5),
    refuseMatchBeforeStart(),
    set(from, subtract(to, distance)),
  )
  return either(kind, farCopy, longLiteral)
}

/** Reads a short literal (kind 0), or a copy with a distance of 11 bits (kind 1) or 16 bits (kind 2). */
function commonSnappyElement(): Code {
  const nearDistance = or(shiftLeft(and(token, 0xe0), 3), load8(at, 1))
  return sequence(
    set(byte, add(at, 1)),
    set(distance, select(equal(kind, 1), nearDistance, load16(at, 1))),
    set(at, add(byte, select(kind, kind, length))),
    set(length, select(equal(kind, 1), add(and(shiftRight(token, 2), 7), 4), length)),
    set(from, select(kind, subtract(to, distance), byte)),
    // Literals have no distance, so use 16, which makes `widenPattern` do nothing. They also pass the `from` check
    // below, because they are read from the input, which lies after the output in memory.
    set(distance, select(kind, distance, 16)),
    refuseIf(less(from, start)),
    refuseIf(equal(distance, 0)),
  )
}

/** Builds the snappy decoder. A block is a series of elements, each with its kind in the lowest two bits. */
function snappyDecoder(): WasmFunction {
  const isRare = or(equal(kind, 3), equal(and(token, 0xf3), 0xf0))
  const element = [
    set(token, load8(at)),
    set(kind, and(token, 3)),
    set(length, add(shiftRight(token, 2), 1)),
    either(isRare, rareSnappyElement(), commonSnappyElement()),
    set(stop, add(to, length)),
    refuseIf(greater(stop, toEnd)),
    widenPattern(),
    copy(),
  ]
  const body = sequence(
    set(start, to),
    refuseIf(atLeast(at, end)),
    repeat(element, less(at, end)),
    op.return(select(equal(at, end), to, -1)),
  )
  return { ...signature, body }
}

export type BlockFormat = 'lz4' | 'snappy'

/** Compiles the decoders. Their input must lie after their output in the memory. Throws like `instantiate`. */
export function makeBlockDecoders(memoryBytes: number): WasmExports<BlockFormat> {
  return instantiate({ lz4: lz4Decoder(), snappy: snappyDecoder() }, memoryBytes)
}
