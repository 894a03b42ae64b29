import { createRequire } from 'node:module'

/** `crc32c` is missing from the types, from Bun and Deno, and from the first releases of Node.js 26. */
type Zlib = typeof import('node:zlib') & { readonly crc32c?: (bytes: Uint8Array) => number }

let zlib: Zlib | undefined

/** Returns node:zlib. It is loaded on first use, because a start does not need it. */
export function loadZlib(): Zlib {
  return (zlib ??= createRequire(import.meta.url)('node:zlib') as Zlib)
}

type Write = (flush: number, from: Uint8Array, at: number, bytes: number, ...to: [Uint8Array, number, number]) => void

interface InternalStream {
  readonly _handle: { readonly writeSync: Write; onerror: (message: string) => void }
  readonly _writeState: Uint32Array
  reset(): void
  destroy(): void
}

/**
 * Drives a stream of node:zlib through its internal members. Only they work synchronously into the caller's buffer.
 * Wrong arguments to the handle crash the process.
 */
export class SyncStream {
  /** After a write without an error: the room that is left in the target. */
  roomLeft = 0
  /** After a write without an error: the number of bytes at the end of the source that were not read. */
  unread = 0
  readonly #stream: InternalStream
  #failure: string | null = null

  constructor(kind: 'Gunzip' | 'InflateRaw' | 'ZstdCompress' | 'ZstdDecompress', params: Record<number, number> = {}) {
    this.#stream = loadZlib()[`create${kind}`]({ chunkSize: 64, params }) as unknown as InternalStream
    this.#stream._handle.onerror = message => {
      this.#failure = message
    }
  }

  /** Converts `source` from `at` on into `target[0, room)`. Returns null or an error, which leaves only `close`. */
  write(flush: number, source: Uint8Array, at: number, target: Uint8Array, room = target.length): string | null {
    const stream = this.#stream
    try {
      stream._handle.writeSync(flush, source, at, source.length - at, target, 0, room)
    } catch (error) {
      // Deno's handle for zstd throws instead of calling `onerror`.
      return (error as Error).message
    }
    this.roomLeft = stream._writeState[0]!
    this.unread = stream._writeState[1]!
    return this.#failure
  }

  reset(): void {
    this.#stream.reset()
  }

  close(): void {
    this.#stream.destroy()
  }
}
