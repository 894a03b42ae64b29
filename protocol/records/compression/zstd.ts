import { corrupt, tooLarge } from '../error.js'
import { loadZlib, SyncStream } from '../zlib.js'
import { hasKeptDecoders, inflateKept } from './kept-decoders.js'
import { isScratch, takeScratch } from './scratch.js'
import { type Frame, KAFKA_WINDOW_LOG_MAX, STORED_WINDOW_LOG_MAX, withWindow, zstdFrames } from './zstd-frames.js'

/*
 * Zstandard, by node:zlib. Decompression at once uses the reused decoder (kept-decoders.ts). If that is unavailable or
 * rejects a frame, `zstdDecompressSync` retries it and reports the error.
 *
 * A decoder allocates the window that a frame declares, and relies on it: a match that reaches farther gives an error
 * or wrong bytes. Earlier versions of Ottla ignored the window, and have stored frames that Kafka refuses for it. So
 * reading replaces an unsuitable window by one that holds the whole result. That also bounds the decoder's memory by
 * the caller's limit. A frame that is being produced (`isProduced`) must also pass a decoder with Kafka's limits if its
 * window is odd, because Kafka's clients could not consume it otherwise.
 */

/** Limits the reused decoder's window, because that memory is never freed. Enough for levels up to 19. */
const KEPT_WINDOW_BYTES_MAX = 8 * 1024 * 1024
const PIECE_BYTES = 128 * 1024
/** The size of Kafka's pieces. The decoder ignores the window of a frame whose stated size fits into one piece. */
const KAFKA_PIECE_BYTES = 16 * 1024

export const ZSTD_LEVEL_MIN = -131_072
export const ZSTD_LEVEL_MAX = 22
export const ZSTD_LEVEL_DEFAULT = 3
export const ZSTD_CONTINUE = 0

const WRONG_SIZE = 'the size of a frame does not match its header'
const storedLimits = () => ({ [loadZlib().constants.ZSTD_d_windowLogMax]: STORED_WINDOW_LOG_MAX })

/** Decompresses a frame into the scratch memory with the reused decoder. Returns null if another one must be used. */
function inflateWithKeptDecoder(frame: Frame): Uint8Array | null {
  const { bound, windowBytes } = frame
  // The decoder needs no window if the size is known, because it then writes straight to the target.
  const isSuitable = frame.isSizeKnown || (bound <= windowBytes && windowBytes <= KEPT_WINDOW_BYTES_MAX)
  if (!hasKeptDecoders() || (!isSuitable && bound > KEPT_WINDOW_BYTES_MAX)) return null
  const bytes = isSuitable ? frame.bytes : withWindow(frame, KEPT_WINDOW_BYTES_MAX)
  const target = takeScratch(bound + 1)
  const length = inflateKept('zstd', bytes, target, bound + 1)
  return length < 0 ? null : target.subarray(0, length)
}

/** Decompresses one frame to at most `room` bytes. The result may be in the scratch memory. */
function inflateFrame(frame: Frame, room: number, bytesMax: number): Uint8Array {
  const { bound, isSizeKnown } = frame
  if (isSizeKnown && bound > room) throw tooLarge('zstd', bytesMax)
  let plain = bound <= room ? inflateWithKeptDecoder(frame) : null
  if (plain !== null) return plain

  const maxOutputLength = Math.max(Math.min(bound, room), 1)
  // One chunk holds the whole result, which saves a copy.
  const options = { maxOutputLength, chunkSize: Math.max(maxOutputLength + 1, 64), params: storedLimits() }
  try {
    plain = loadZlib().zstdDecompressSync(withWindow(frame, maxOutputLength), options)
  } catch (error) {
    if (bound > room) throw tooLarge('zstd', bytesMax)
    const { code, message } = error as NodeJS.ErrnoException
    throw corrupt('zstd', code === 'ERR_BUFFER_TOO_LARGE' ? WRONG_SIZE : message)
  }
  expectSize(frame, plain.length)
  return plain
}

/** The decoder cannot check the size of a frame whose header `withWindow` has replaced. */
function expectSize({ bound, isSizeKnown }: Frame, length: number): void {
  if (isSizeKnown ? length !== bound : length > bound) throw corrupt('zstd', WRONG_SIZE)
}

/**
 * Decompresses all frames of `source`. The result may be in the scratch memory. Throws CORRUPT_MESSAGE, or
 * MESSAGE_TOO_LARGE above `bytesMax`.
 */
export function zstdInflate(source: Uint8Array, bytesMax: number, isProduced: boolean): Uint8Array {
  const parts: Uint8Array[] = []
  let length = 0
  for (const frame of zstdFrames(source)) {
    // The next frame overwrites the scratch memory.
    const last = parts.at(-1)
    if (last !== undefined && isScratch(last)) parts[parts.length - 1] = Buffer.from(last)
    const part = inflateFrame(frame, bytesMax - length, bytesMax)
    length += part.length
    if (length > bytesMax) throw tooLarge('zstd', bytesMax)
    if (isProduced && frame.hasOddWindow) for (const _ of zstdPieces(frame.bytes, true));
    parts.push(part)
  }
  return parts.length === 1 ? parts[0]! : Buffer.concat(parts, length)
}

/** Decompresses all frames into one reused buffer. */
export function* zstdPieces(source: Uint8Array, isProduced: boolean): Generator<Uint8Array, void, void> {
  const stream = new SyncStream('ZstdDecompress', isProduced ? {} : storedLimits())
  const target = Buffer.allocUnsafeSlow(PIECE_BYTES)
  try {
    // The decoder would wait for the rest of an incomplete frame, so give it only whole ones.
    for (const frame of zstdFrames(source)) {
      const isAdjusted = frame.hasOddWindow && !isProduced
      const bytes = isAdjusted ? withWindow(frame, Math.min(frame.windowBytes, frame.bound)) : frame.bytes
      const room = frame.hasOddWindow ? KAFKA_PIECE_BYTES : PIECE_BYTES
      let at = 0
      let length = 0
      do {
        const failure = stream.write(ZSTD_CONTINUE, bytes, at, target, room)
        if (failure !== null) throw corrupt('zstd', isProduced ? explainRefusal(frame, failure) : failure)
        at = bytes.length - stream.unread
        length += room - stream.roomLeft
        if (stream.roomLeft < room) yield target.subarray(0, room - stream.roomLeft)
      } while (stream.roomLeft === 0)
      expectSize(frame, length)
    }
  } finally {
    stream.close()
  }
}

/** The decoder blames a large window on a lack of memory, which more memory would not cure. */
function explainRefusal({ windowBytes }: Frame, failure: string): string {
  if (windowBytes <= 2 ** KAFKA_WINDOW_LOG_MAX) return failure
  const remedy = `Set the producer's window log to ${KAFKA_WINDOW_LOG_MAX} or less`
  return `its window of ${Math.ceil(windowBytes / 2 ** 20)} MiB is larger than Kafka allows. ${remedy}`
}

/** Compresses `source` into one frame. `level` is from -131072 (fastest) to 22 (smallest). */
export function zstdDeflate(source: Uint8Array, level: number): Uint8Array {
  const zlib = loadZlib()
  return zlib.zstdCompressSync(source, { params: { [zlib.constants.ZSTD_c_compressionLevel]: level } })
}
