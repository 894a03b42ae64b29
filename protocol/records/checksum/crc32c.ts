import { noteFallback } from '../native-package.js'
import { loadZlib } from '../zlib.js'
import { makeCrcTables, runCrc } from './crc-tables.js'
import { type FoldedCrc, makeFoldedCrc } from './crc32c-wasm.js'

/** Computes the CRC-32C of `buffer[start, end)` as an unsigned 32 bit number. */
export type Crc32c = (buffer: Uint8Array, start: number, end: number) => number

const tables = makeCrcTables(0x82f63b78)

/** Smaller inputs use the table-based CRC, because a native call has too much overhead for them. */
const NATIVE_BYTES_MIN = 256
/** From this size on, WebAssembly is faster than native code (test/bench/micro/crc32c.ts). */
const FOLDED_BYTES_MIN = 4096

const byTables: Crc32c = (buffer, start, end) => ~runCrc(tables, -1, buffer, start, end) >>> 0

function makeNative(): Crc32c {
  const { crc32c: compute } = loadZlib()
  if (compute === undefined) throw new Error('node:zlib has no crc32c')
  return (buffer, start, end) => compute(start === 0 && end === buffer.length ? buffer : buffer.subarray(start, end))
}

let folded: FoldedCrc | undefined

function makeWasm(): Crc32c {
  const { run } = (folded ??= makeFoldedCrc(tables))
  return (buffer, start, end) => ~run(-1, buffer, start, end) >>> 0
}

/** Creates each implementation. Only the plain one, `tables`, works everywhere; the others may throw. */
export const crc32cMakers = { native: makeNative, wasm: makeWasm, tables: () => byTables }

function tryToMake(make: () => Crc32c, what: string): Crc32c | null {
  try {
    return make()
  } catch (error) {
    noteFallback(`checksums are computed without ${what}`, error)
    return null
  }
}

/** To save time at the start and memory, node:zlib is loaded and the WebAssembly is compiled on first use. */
let forSmall: Crc32c | undefined
let forLarge: Crc32c | undefined
/** A start checks a few small batches. The tables need less time for this many bytes than loading node:zlib does. */
let tableBytesLeft = 256 * 1024

/** Returns the unsigned CRC-32C (Castagnoli) of `buffer[start, end)`. Used by v2 batches and producer snapshots. */
export function crc32c(buffer: Uint8Array, start: number, end: number): number {
  if (end - start < NATIVE_BYTES_MIN) return byTables(buffer, start, end)
  if (end - start < FOLDED_BYTES_MIN) return (forSmall ?? chooseForSmall(end - start))(buffer, start, end)
  return (forLarge ?? chooseForLarge())(buffer, start, end)
}

function chooseForSmall(bytes: number): Crc32c {
  if ((tableBytesLeft -= bytes) > 0) return byTables
  return (forSmall ??= tryToMake(makeNative, 'native code') ?? chooseForLarge())
}

function chooseForLarge(): Crc32c {
  return (forLarge ??= tryToMake(makeWasm, 'WebAssembly') ?? tryToMake(makeNative, 'native code') ?? byTables)
}

/** Returns the WebAssembly CRC-32C, for callers that put their bytes into its work area; null if it is unavailable. */
export function loadFoldedCrc(): FoldedCrc | null {
  chooseForLarge()
  return folded ?? null
}
