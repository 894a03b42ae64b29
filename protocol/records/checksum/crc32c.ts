import { createRequire } from 'node:module'
import { noteFallback, requireTested } from '../native-package.js'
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

interface NativeCrc {
  crc32c(input: Uint8Array, previous?: number): number
}

const crcPackage = '@node-rs/crc32'
/** The package versions that may be loaded: those in package.json, and other tested versions. */
export const crcPackageVersions = ['1.10.8']
/** The platform packages of `@node-rs/crc32` for the most common platforms. npm installs one of them. */
const builds = ['linux-x64-gnu', 'linux-arm64-gnu', 'darwin-arm64', 'darwin-x64', 'win32-x64-msvc']

function loadNative(): NativeCrc {
  const require = createRequire(import.meta.url)
  for (const build of builds) {
    const name = `${crcPackage}-${build}`
    try {
      // Load the platform package directly, because the main package would search for it at every start.
      return requireTested(require, name, name, crcPackageVersions) as NativeCrc
    } catch {
      // This package is for another platform.
    }
  }
  return requireTested(require, crcPackage, crcPackage, crcPackageVersions) as NativeCrc
}

function makeNative(): Crc32c {
  const { crc32c: compute } = loadNative()
  if (compute(Buffer.from('123456789')) !== 0xe3069283) throw new Error(`${crcPackage} does not compute CRC-32C`)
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

const native = tryToMake(makeNative, 'native code')
/** To save memory, the WebAssembly is compiled on first use. */
let forLarge: Crc32c | undefined

/** Returns the unsigned CRC-32C (Castagnoli) of `buffer[start, end)`. Used by v2 batches and producer snapshots. */
export function crc32c(buffer: Uint8Array, start: number, end: number): number {
  if (end - start < NATIVE_BYTES_MIN) return byTables(buffer, start, end)
  if (end - start < FOLDED_BYTES_MIN && native !== null) return native(buffer, start, end)
  return (forLarge ?? chooseForLarge())(buffer, start, end)
}

function chooseForLarge(): Crc32c {
  return (forLarge ??= tryToMake(makeWasm, 'WebAssembly') ?? native ?? byTables)
}

/** Returns the WebAssembly CRC-32C, for callers that put their bytes into its work area; null if it is unavailable. */
export function loadFoldedCrc(): FoldedCrc | null {
  chooseForLarge()
  return folded ?? null
}
