import * as zlib from 'node:zlib'

/*
 * Decompresses zstd with one native decoder of node:zlib that is kept, into memory of the caller.
 *
 * `zstdDecompressSync` allocates a decoder, its window and the result for each call, which takes as long as
 * decompressing a batch. No public function avoids that, so this module calls the handle inside a stream, as
 * `zstdDecompressSync` does. A handle that is called with the wrong arguments ends the process, so only the tested
 * major versions of Node.js get here, and neither Bun nor Deno.
 */
const testedMajorVersions = [22, 24, 26]

interface ZstdStream {
  readonly _handle: {
    writeSync(
      flush: number,
      from: Uint8Array,
      at: number,
      bytes: number,
      to: Uint8Array,
      toAt: number,
      room: number,
    ): void
  }
  /** After a write: the room that is left in the output, and the bytes that are left in the input. */
  readonly _writeState: Uint32Array
  /** An error of the decoder destroys the stream. */
  readonly destroyed: boolean
  on(event: 'error', listener: () => void): void
  destroy(): void
}

const { createZstdDecompress } = zlib as { createZstdDecompress?: () => ZstdStream }
let stream: ZstdStream | null = null
let isAvailable = false

/** The content of `process.versions`. */
export type RuntimeVersions = Readonly<Record<string, string | undefined>>

/** Enables the decoder if this runtime is a tested one. Nothing is allocated before the first frame. */
export function enableNativeZstd({ node = '', bun, deno }: RuntimeVersions): void {
  const isTested = bun === undefined && deno === undefined && testedMajorVersions.includes(Number.parseInt(node, 10))
  isAvailable = isTested && createZstdDecompress !== undefined
}

/** Whether `inflateFrameNatively` may be called. */
export function hasNativeZstd(): boolean {
  return isAvailable
}

/**
 * Decompresses one complete frame to `target[0, room)` and returns its decompressed length. Returns -1 if the frame
 * is invalid or does not leave at least one byte of the room unused.
 */
export function inflateFrameNatively(frame: Uint8Array, target: Uint8Array, room: number): number {
  if (stream === null) {
    stream = createZstdDecompress!()
    stream.on('error', () => {})
  }
  stream._handle.writeSync(0, frame, 0, frame.length, target, 0, room)
  const roomLeft = stream._writeState[0]!
  if (!stream.destroyed && roomLeft > 0 && stream._writeState[1] === 0) return room - roomLeft
  // The decoder has stopped inside the frame, so it cannot begin another one.
  stream.destroy()
  stream = null
  return -1
}
