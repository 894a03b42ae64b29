import { createRequire } from 'node:module'
import { noteFallback, requireTested } from '../native-package.js'
import { makeCrcTables, runCrc } from './crc-tables.js'
import { makeFoldedCrc } from './crc32c-wasm.js'

/** Computes the CRC-32C of `buffer[start, end)` as an unsigned 32 bit number. */
export type Crc32c = (buffer: Uint8Array, start: number, end: number) => number

export interface Crc32cImplementation {
  readonly name: 'native' | 'wasm' | 'tables'
  readonly crc32c: Crc32c
}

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

function native(): Crc32cImplementation {
  const { crc32c: compute } = loadNative()
  const probe = Buffer.from('123456789')
  if (compute(probe) !== 0xe3069283) throw new Error('@node-rs/crc32 does not compute CRC-32C')
  return {
    name: 'native',
    crc32c: (buffer, start, end) => {
      if (end - start < NATIVE_BYTES_MIN) return ~runCrc(tables, -1, buffer, start, end) >>> 0
      return compute(start === 0 && end === buffer.length ? buffer : buffer.subarray(start, end))
    },
  }
}

function wasm(): Crc32cImplementation {
  const run = makeFoldedCrc(tables)
  return { name: 'wasm', crc32c: (buffer, start, end) => ~run(-1, buffer, start, end) >>> 0 }
}

/** Wraps `small` so that large inputs use WebAssembly instead. To save memory, that is compiled on first use. */
function withFolding(small: Crc32cImplementation): Crc32cImplementation {
  let large: Crc32c | undefined
  const begin = (): Crc32c => {
    try {
      return wasm().crc32c
    } catch {
      return small.crc32c
    }
  }
  return {
    name: small.name,
    crc32c: (buffer, start, end) => {
      if (end - start < FOLDED_BYTES_MIN) return small.crc32c(buffer, start, end)
      large ??= begin()
      return large(buffer, start, end)
    },
  }
}

const pure: Crc32cImplementation = { name: 'tables', crc32c: byTables }

/** The implementations that work on this platform, the fastest first. The last one is plain JavaScript. */
export function crc32cImplementations(): Crc32cImplementation[] {
  const working = []
  for (const make of [native, wasm]) {
    try {
      working.push(make())
    } catch {
      // Skip an implementation that is not installed or that the engine does not support.
    }
  }
  return [...working, pure]
}

function fastest(): Crc32cImplementation {
  try {
    return withFolding(native())
  } catch (error) {
    noteFallback('checksums are computed without native code', error)
  }
  try {
    return wasm()
  } catch {
    return pure
  }
}

const chosen = fastest()

/** The implementation that `crc32c` uses for small buffers. */
export const crc32cName: Crc32cImplementation['name'] = chosen.name

/** Returns the unsigned CRC-32C (Castagnoli) of `buffer[start, end)`. Used by v2 batches and producer snapshots. */
export const crc32c: Crc32c = chosen.crc32c
