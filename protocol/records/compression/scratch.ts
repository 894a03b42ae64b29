import { bufferGuard } from '../../buffer-guard.js'
import type { WasmExports } from '../wasm.js'
import { type BlockFormat, makeBlockDecoders, SLACK_BYTES } from './blocks-wasm.js'

/*
 * Scratch memory for compression and decompression. It is the WebAssembly decoders' own memory, so their output can
 * be read without a copy. It is reserved on first use, and only touched pages are resident.
 *
 *   | scratch, 4 MiB | output that is copied to another buffer, 1 MiB | compressed input, 1 MiB |
 */

/** The size of the reused buffer. Larger requests get a new buffer each time. */
export const SCRATCH_BYTES_MAX = 4 * 1024 * 1024
const BLOCK_BYTES_MAX = 1024 * 1024
const BLOCK_AT = SCRATCH_BYTES_MAX + SLACK_BYTES
const INPUT_AT = BLOCK_AT + BLOCK_BYTES_MAX + SLACK_BYTES
const MEMORY_BYTES = INPUT_AT + BLOCK_BYTES_MAX + SLACK_BYTES

interface Memory {
  readonly bytes: Buffer
  readonly scratch: Buffer
  /** The WebAssembly decoders; null if the engine cannot run them. */
  readonly decoders: WasmExports<BlockFormat> | null
}

let memory: Memory | null = null

function reserve(): Memory {
  try {
    const decoders = makeBlockDecoders(MEMORY_BYTES)
    const bytes = Buffer.from(decoders.memory.buffer)
    return { bytes, scratch: bytes.subarray(0, SCRATCH_BYTES_MAX), decoders }
  } catch {
    const bytes = Buffer.allocUnsafeSlow(SCRATCH_BYTES_MAX)
    return { bytes, scratch: bytes, decoders: null }
  }
}

/** Returns an uninitialized buffer of at least this size. The next call may return the same buffer. */
export function takeScratch(bytes: number): Buffer {
  if (bytes > SCRATCH_BYTES_MAX) return Buffer.allocUnsafeSlow(bytes)
  memory ??= reserve()
  bufferGuard()?.onExpire(memory.scratch, bytes)
  return memory.scratch
}

/** Whether `bytes` is a view into the shared scratch memory. */
export function isScratch(bytes: Uint8Array): boolean {
  return bytes.buffer === memory?.bytes.buffer
}

/**
 * Decompresses the block `source[start, end)` to `target[to, toEnd)` in WebAssembly and returns the output length.
 * Returns -1 if the block is invalid or too large, or WebAssembly is unavailable; the caller then uses its own decoder.
 * If `target` is the scratch buffer, some bytes after the output are overwritten, even beyond `toEnd`.
 */
export function inflateBlockInWasm(
  format: BlockFormat,
  source: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  to: number,
  toEnd: number,
): number {
  memory ??= reserve()
  const { bytes, scratch, decoders } = memory
  if (decoders === null || end - start > BLOCK_BYTES_MAX) return -1
  bytes.set(source.subarray(start, end), INPUT_AT)
  const inputEnd = INPUT_AT + end - start
  if (target === scratch) {
    const stop = decoders[format](INPUT_AT, inputEnd, to, toEnd)
    return stop < 0 ? -1 : stop - to
  }
  const stop = decoders[format](INPUT_AT, inputEnd, BLOCK_AT, BLOCK_AT + Math.min(toEnd - to, BLOCK_BYTES_MAX))
  if (stop < 0) return -1
  target.set(bytes.subarray(BLOCK_AT, stop), to)
  return stop - BLOCK_AT
}
