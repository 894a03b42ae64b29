import { createRequire } from 'node:module'

type Zlib = typeof import('node:zlib')

let zlib: Zlib | undefined

/** Returns node:zlib. It is loaded on first use, because a start does not need it. */
export function loadZlib(): Zlib {
  return (zlib ??= createRequire(import.meta.url)('node:zlib') as Zlib)
}

/** Creates a zstd stream. `params` are named as in zlib's constants. Check `hasZstdStreams` first. */
export function createZstdStream(kind: 'Compress' | 'Decompress', params: Record<string, number>): ZlibStream {
  const zlib = loadZlib() as unknown as ZstdZlib
  const numbered = Object.entries(params).map(([name, value]) => [zlib.constants[name], value])
  return zlib[`createZstd${kind}`]({ chunkSize: 64, params: Object.fromEntries(numbered) })
}

type ZstdZlib = Record<'createZstdCompress' | 'createZstdDecompress', (options: object) => ZlibStream> & {
  readonly constants: Record<string, number>
}

type Write = (flush: number, from: Uint8Array, at: number, bytes: number, ...to: [Uint8Array, number, number]) => void

/**
 * A stream of node:zlib with its internal members. Only they work synchronously into the caller's buffer. Wrong
 * arguments to the handle crash the process.
 */
export interface ZlibStream {
  readonly _handle: { readonly writeSync: Write; onerror: (message: string) => void }
  /** After a write without an error: the room that is left in the output, and the bytes that are left in the input. */
  readonly _writeState: Uint32Array
  readonly destroyed: boolean
  on(event: 'error', listener: () => void): void
  reset(): void
  destroy(): void
}
