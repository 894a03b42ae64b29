/**
 * Buffers for large responses. A new one costs page faults and makes the garbage collector run, which takes about as
 * long as receiving it. So a client that reads gigabytes hands each buffer back when it has copied the records.
 */

const FRAME_BYTES_MIN = 256 * 1024
const SPARE_BYTES_MAX = 32 * 1024 * 1024

let spares: ArrayBufferLike[] = []

export function frameBuffer(size: number): Buffer {
  const at = spares.findIndex(({ byteLength }) => byteLength >= size && byteLength <= 2 * size)
  return at < 0 ? Buffer.allocUnsafe(size) : Buffer.from(spares.splice(at, 1)[0]!, 0, size)
}

/** `part` is any part of a response that a Peer has received. Nothing may use that response afterwards. */
export function recycleFrame({ buffer }: Uint8Array): void {
  if (buffer.byteLength < FRAME_BYTES_MIN || spares.includes(buffer)) return
  let bytes = 0
  spares = [buffer, ...spares].filter(({ byteLength }) => (bytes += byteLength) <= SPARE_BYTES_MAX)
}
