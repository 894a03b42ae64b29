/**
 * A pool of buffers for large responses. Allocating such a buffer takes about as long as receiving its bytes, because
 * of page faults and garbage collection. So bulk readers return each buffer after copying its records.
 */
import { bufferGuard } from '#protocol/buffer-guard.js'

const FRAME_BYTES_MIN = 256 * 1024
const SPARE_BYTES_MAX = 32 * 1024 * 1024

let spares: ArrayBufferLike[] = []

export function frameBuffer(size: number): Buffer {
  const at = spares.findIndex(({ byteLength }) => byteLength >= size && byteLength <= 2 * size)
  if (at < 0) return Buffer.allocUnsafe(size)
  const frame = Buffer.from(spares.splice(at, 1)[0]!, 0, size)
  bufferGuard()?.onTake(frame)
  return frame
}

/** Returns the buffer behind any slice of a response to the pool. The response must not be used afterwards. */
export function recycleFrame({ buffer }: Uint8Array): void {
  if (buffer.byteLength < FRAME_BYTES_MIN) return
  bufferGuard()?.onRelease(new Uint8Array(buffer))
  if (spares.includes(buffer)) return
  let bytes = 0
  spares = [buffer, ...spares].filter(({ byteLength }) => (bytes += byteLength) <= SPARE_BYTES_MAX)
}
