import { loadZlib, type ZlibStream } from '../zlib.js'

/**
 * Decompresses gzip and zstd into the caller's buffer, reusing native node:zlib decoders between calls.
 *
 * `gunzipSync` and `zstdDecompressSync` allocate a decoder, a window and a result on every call, which can take as long
 * as the decompression itself. No public API avoids that, so this module calls a stream's internal handle directly.
 * The module is enabled only on tested major versions of Node.js, and never on Bun or Deno. Deno, for example, does
 * not destroy a stream at once after an error.
 */
const testedMajorVersions = [26]

type KeptType = 'gzip' | 'zstd'

const creatorNames = { gzip: 'createGunzip', zstd: 'createZstdDecompress' }
const findCreator = (type: KeptType) => (loadZlib() as unknown as Record<string, () => ZlibStream>)[creatorNames[type]]
const Z_FINISH = 4
/** The flush modes. Z_FINISH rejects incomplete gzip data; zstd frames are checked by the caller. */
const flushes = { gzip: Z_FINISH, zstd: 0 }
const streams: Record<KeptType, ZlibStream | null> = { gzip: null, zstd: null }
let isEnabled = false
let isNode = true

/** The content of `process.versions`. */
export type RuntimeVersions = Readonly<Record<string, string | undefined>>

/** Enables the decoders if this runtime is a tested one. Nothing is allocated before their first use. */
export function enableKeptDecoders({ node = '', bun, deno }: RuntimeVersions): void {
  isNode = bun === undefined && deno === undefined
  isEnabled = isNode && testedMajorVersions.includes(Number.parseInt(node, 10))
}

/** Whether zstd can work in pieces with the handles of node:zlib's streams. Only those of Node.js can. */
export function hasZstdStreams(): boolean {
  return isNode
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
  let stream = streams[type]
  if (stream === null) {
    stream = streams[type] = findCreator(type)!()
    stream.on('error', () => {})
  }
  // Reset only gzip. The zstd decoder resets itself after a frame, and `reset` would allocate it again.
  if (type === 'gzip') stream.reset()
  stream._handle.writeSync(flushes[type], source, 0, source.length, target, 0, room)
  const roomLeft = stream._writeState[0]!
  if (!stream.destroyed && roomLeft > 0 && stream._writeState[1] === 0) return room - roomLeft
  // Discard the decoder: it has stopped in the middle of the data, so it cannot be reused.
  stream.destroy()
  streams[type] = null
  return -1
}
