import { SyncStream } from '../zlib.js'

/**
 * Decompresses gzip and zstd into the caller's buffer, reusing native node:zlib decoders between calls.
 *
 * `gunzipSync` and `zstdDecompressSync` allocate a decoder, a window and a result on every call, which can take as long
 * as the decompression itself. No public API avoids that, so this module calls a stream's internal handle directly.
 * The module is enabled only on tested major versions of Node.js. Bun and Deno report the version that they imitate.
 */
const testedMajorVersions = [26]

type KeptType = 'gzip' | 'zstd'

const kinds = { gzip: 'Gunzip', zstd: 'ZstdDecompress' } as const
const Z_FINISH = 4
/** The flush modes. Z_FINISH rejects incomplete gzip data; zstd frames are checked by the caller. */
const flushes = { gzip: Z_FINISH, zstd: 0 }
const streams: Record<KeptType, SyncStream | null> = { gzip: null, zstd: null }
let isEnabled = false

/** Enables the decoders if `process.versions` names a tested runtime. Nothing is allocated before their first use. */
export function enableKeptDecoders({ node = '' }: { readonly node?: string }): void {
  isEnabled = testedMajorVersions.includes(Number.parseInt(node, 10))
}

/** Whether `inflateKept` may be called. */
export function hasKeptDecoders(): boolean {
  return isEnabled
}

/**
 * Decompresses gzip data, or one complete zstd frame, to `target[0, room)` and returns the output length. Returns -1 if
 * the data is invalid, has trailing bytes, or decompresses to `room` bytes or more.
 */
export function inflateKept(type: KeptType, source: Uint8Array, target: Uint8Array, room: number): number {
  const stream = (streams[type] ??= new SyncStream(kinds[type]))
  // Reset only gzip. The zstd decoder resets itself after a frame, and `reset` would allocate it again.
  if (type === 'gzip') stream.reset()
  const failure = stream.write(flushes[type], source, 0, target, room)
  if (failure === null && stream.roomLeft > 0 && stream.unread === 0) return room - stream.roomLeft
  // Discard the decoder: it has stopped in the middle of the data, so it cannot be reused.
  stream.close()
  streams[type] = null
  return -1
}
