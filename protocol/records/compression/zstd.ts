import { createRequire } from 'node:module'
import { corrupt, InvalidRecordError, tooLarge } from '../error.js'
import { startModule } from '../wasm.js'
import { loadZlib } from '../zlib.js'
import { hasKeptDecoders, inflateKept } from './kept-decoders.js'
import { isScratch, takeScratch } from './scratch.js'

/*
 * Zstandard. Compression uses node:zlib. Decompression uses the first of these that is available: a reused native
 * decoder (kept-decoders.ts), the package @bokuweb/zstd-wasm, and `zstdDecompressSync`.
 * If the reused decoder rejects a frame, the next decoder retries it and reports the error. The package rejects some
 * corrupt Huffman-coded literals that native decoders, including Kafka's, accept.
 *
 * All decoders trust the sizes in the data, and some versions of node:zlib stop after the first frame. So this module
 * first reads the block sizes, which gives the end and the largest possible result of each frame.
 *
 *   frame  28 B5 2F FD | descriptor | [window] | [dictionary id] | [content size]
 *          | blocks: u24 (bit 0 last, bits 1-2 type, then size), data | [checksum u32]
 */
const FRAME_MAGIC = 0xfd2fb528
const SKIPPABLE_MAGIC = 0x184d2a50
const WINDOW_CODE_AT = 5
/** The bit of the descriptor for a frame without a window code. Its window is its content. */
const SINGLE_SEGMENT = 0x20
const BLOCK_BYTES_MAX = 128 * 1024
/** Limits the reused decoder's window, because that memory is never freed. Enough for levels up to 19. */
const KEPT_WINDOW_BYTES_MAX = 8 * 1024 * 1024

const zstdPackage = '@bokuweb/zstd-wasm'
export const ZSTD_LEVEL_MIN = -131_072
export const ZSTD_LEVEL_MAX = 22
export const ZSTD_LEVEL_DEFAULT = 3

interface WasmZstd {
  init(): Promise<void>
}

/** The package's internal module. It can be started synchronously, and exposes the functions of the C library. */
interface WasmZstdModule {
  instantiateWasm?: (imports: unknown, received: (instance: object) => unknown) => unknown
  onRuntimeInitialized?: () => void
  init(bytes: Uint8Array): void
  /** The memory of the module. The view is replaced when the memory grows. */
  readonly HEAPU8: Uint8Array
  _malloc(bytes: number): number
  _free(at: number): void
  _ZSTD_decompress(to: number, room: number, at: number, bytes: number): number
  _ZSTD_isError(result: number): number
}

interface WasmPackage {
  readonly api: WasmZstd
  readonly module: WasmZstdModule
}

let wasm: WasmPackage | null = null
/** True if the package is installed, but the engine could not start it. */
let isWasmRefused = false
let loading: Promise<void> | null = null
let readFile: ((path: string) => Uint8Array) | null = null

/**
 * Enables lazy loading of the package on first use, to save memory. `read` is used to read the WebAssembly file.
 * Without lazy loading, the package is used only after `loadZstd`.
 */
export function loadZstdWhenNeeded(read: (path: string) => Uint8Array): void {
  readFile = read
}

/** Whether a decoder for zstd is there. Loads the package if that is possible without waiting. */
export function isZstdLoaded(): boolean {
  return wasm !== null || loadAtOnce() || 'zstdDecompressSync' in loadZlib()
}

/** Whether zstd is loaded or can be loaded synchronously. Does not load it. */
export function isZstdAtHand(): boolean {
  return wasm !== null || readFile !== null || 'zstdDecompressSync' in loadZlib()
}

/** The path of a file next to the main file of the package. */
function siblingOf(require: NodeJS.Require, name: string): string {
  return require.resolve(zstdPackage).replace(/[^/\\]+$/, name)
}

function requirePackage(require: NodeJS.Require): WasmPackage {
  const api = require(zstdPackage) as WasmZstd
  return { api, module: (require(siblingOf(require, 'module.js')) as { Module: WasmZstdModule }).Module }
}

/** Starts the package synchronously. Its own start would end the process if the engine refuses the module. */
function start(found: WasmPackage, bytes: Uint8Array): void {
  const { module } = found
  const { onRuntimeInitialized } = module
  module.onRuntimeInitialized = () => {
    wasm = found
    onRuntimeInitialized?.()
  }
  module.instantiateWasm = (imports, received) => {
    try {
      return received(startModule(bytes, imports))
    } catch {
      isWasmRefused = true
      return false
    }
  }
  module.init(bytes)
}

function loadAtOnce(): boolean {
  if (readFile === null) return false
  const read = readFile
  readFile = null
  try {
    const require = createRequire(import.meta.url)
    const found = withOwnModules(require, siblingOf(require, ''), () => requirePackage(require))
    start(found, read(siblingOf(require, 'zstd.wasm')))
  } catch {
    // node:zlib decompresses if the package is missing or incompatible.
  }
  return wasm !== null
}

/**
 * Runs `load` with private instances of the modules in `folder`, bypassing the require cache. The zstd package can be
 * initialized only once, and an application that embeds the broker may also use it.
 */
function withOwnModules<T>({ cache }: NodeJS.Require, folder: string, load: () => T): T {
  const paths = () => Object.keys(cache).filter(path => path.startsWith(folder))
  const shared = Object.fromEntries(paths().map(path => [path, cache[path]]))
  for (const path of paths()) delete cache[path]
  try {
    return load()
  } finally {
    for (const path of paths()) delete cache[path]
    Object.assign(cache, shared)
  }
}

async function load(): Promise<void> {
  if (wasm !== null || loadAtOnce() || isWasmRefused) return
  let found: WasmPackage
  try {
    found = requirePackage(createRequire(import.meta.url))
  } catch {
    return // node:zlib decompresses without the package.
  }
  // The package reads its WebAssembly file, and passes the bytes to `module.init`.
  const { api, module } = found
  const { init } = module
  const bytes = await new Promise<Uint8Array>((resolve, reject) => {
    module.init = resolve
    api.init().catch(reject)
  }).finally(() => (module.init = init))
  start(found, bytes)
}

/** Loads the package, if it is installed. Safe to call repeatedly. */
export function loadZstd(): Promise<void> {
  loading ??= load().catch(error => {
    loading = null
    throw error
  })
  return loading
}

interface Frame {
  readonly start: number
  readonly end: number
  readonly isSkippable: boolean
  /** The largest possible decompressed size. */
  readonly bound: number
  /** Whether the frame header states the decompressed size. If so, `bound` is that exact size. */
  readonly isSizeKnown: boolean
  /** The size of the decoder's history window. Null if `isSizeKnown`, because such a frame needs no window. */
  readonly windowBytes: number | null
  /** How far back a match may reach. */
  readonly reachBytes: number
}

function uintAt(source: Uint8Array, at: number, bytes: number): number {
  if (at + bytes > source.length) throw corrupt('zstd', 'a frame is incomplete')
  let value = 0
  for (let index = 0; index < bytes; index++) value += source[at + index]! * 2 ** (8 * index)
  return value
}

const contentSizeBytes = [0, 2, 4, 8]
const dictionaryIdBytes = [0, 1, 2, 4]

/** Reads the headers of the frame at `start` and of its blocks, without decompressing them. */
function walkFrame(source: Uint8Array, start: number): Frame {
  const word = uintAt(source, start, 4)
  if (word - (word % 16) === SKIPPABLE_MAGIC) {
    const end = start + 8 + uintAt(source, start + 4, 4)
    if (end > source.length) throw corrupt('zstd', 'a skippable frame is incomplete')
    return { start, end, isSkippable: true, bound: 0, isSizeKnown: true, windowBytes: null, reachBytes: 0 }
  }

  if (word !== FRAME_MAGIC) throw corrupt('zstd', 'no frame header')
  const descriptor = uintAt(source, start + 4, 1)
  if (descriptor & 8) throw corrupt('zstd', 'a reserved bit of the frame header is set')
  const isSingleSegment = (descriptor & SINGLE_SEGMENT) !== 0

  let at = start + 5
  let window = 0
  if (!isSingleSegment) {
    const code = uintAt(source, at++, 1)
    window = 2 ** (10 + (code >> 3)) * (1 + (code & 7) / 8)
  }

  const idBytes = dictionaryIdBytes[descriptor & 3]!
  if (uintAt(source, at, idBytes) !== 0) throw corrupt('zstd', 'it needs a dictionary')
  at += idBytes

  const sizeBytes = descriptor >> 6 === 0 && isSingleSegment ? 1 : contentSizeBytes[descriptor >> 6]!
  const isSizeKnown = sizeBytes !== 0
  const declared = uintAt(source, at, sizeBytes) + (sizeBytes === 2 ? 256 : 0)
  at += sizeBytes

  // Walk the blocks to find the frame's end, and an upper bound for its inflated size.
  const reachBytes = isSingleSegment ? declared : window
  const blockMax = Math.min(reachBytes, BLOCK_BYTES_MAX)
  let bound = 0
  for (let last = false; !last;) {
    const block = uintAt(source, at, 3)
    const type = (block >> 1) & 3
    const size = block >>> 3
    if (type === 3 || size > BLOCK_BYTES_MAX) throw corrupt('zstd', 'unknown block type or size')
    // Reject an empty compressed block here, because some decoders skip it and others refuse it.
    if (type === 2 && size === 0) throw corrupt('zstd', 'a compressed block is empty')
    last = (block & 1) === 1
    bound += type === 2 ? blockMax : size
    at += 3 + (type === 1 ? 1 : size)
  }

  const end = at + (descriptor & 4 ? 4 : 0)
  if (end > source.length) throw corrupt('zstd', 'a frame is incomplete')
  if (isSizeKnown && declared > bound) throw corrupt('zstd', 'a frame announces more than it can inflate to')
  const windowBytes = isSizeKnown ? null : window
  return { start, end, isSkippable: false, bound: isSizeKnown ? declared : bound, isSizeKnown, windowBytes, reachBytes }
}

/** Returns a copy of a frame whose header declares the smallest power of two from `windowBytes` on as its window. */
function withWindow(bytes: Uint8Array, windowBytes: number): Uint8Array {
  const copy = Buffer.from(bytes)
  copy[WINDOW_CODE_AT] = (Math.ceil(Math.log2(windowBytes)) - 10) << 3
  return copy
}

/**
 * Decompresses a frame with the reused native decoder. Returns null if another decoder must be used.
 *
 * The native and WebAssembly decoders give different bytes for a match that reaches beyond the declared window. To keep
 * them consistent, this function enlarges the window in the frame header. If that would also raise the maximum block
 * size, it returns null instead.
 */
function inflateWithKeptDecoder(bytes: Uint8Array, { bound, windowBytes }: Frame): Uint8Array | null {
  if (!hasKeptDecoders()) return null
  if (windowBytes !== null && Math.max(windowBytes, bound) > KEPT_WINDOW_BYTES_MAX) return null
  if (windowBytes !== null && bound > windowBytes) {
    if (windowBytes < BLOCK_BYTES_MAX) return null
    bytes = withWindow(bytes, KEPT_WINDOW_BYTES_MAX)
  }
  const target = takeScratch(bound + 1)
  const length = inflateKept('zstd', bytes, target, bound + 1)
  return length < 0 ? null : target.subarray(0, length)
}

/** Decompresses with the WebAssembly package into the scratch memory, which saves an allocation per result. */
function inflateWithPackage(module: WasmZstdModule, bytes: Uint8Array, room: number): Uint8Array {
  const at = module._malloc(bytes.length + room)
  if (at === 0) throw new Error('the decoder is out of memory')
  try {
    const to = at + bytes.length
    module.HEAPU8.set(bytes, at)
    const length = module._ZSTD_decompress(to, room, at, bytes.length)
    if (module._ZSTD_isError(length)) throw new Error(`the decoder failed with code ${length}`)
    const target = takeScratch(length).subarray(0, length)
    target.set(module.HEAPU8.subarray(to, to + length))
    return target
  } finally {
    module._free(at)
  }
}

/** Decompresses one frame. The result may be in the scratch memory. */
function inflateFrame(source: Uint8Array, frame: Frame, room: number, bytesMax: number): Uint8Array {
  if (frame.isSizeKnown && frame.bound > room) throw tooLarge('zstd', bytesMax)
  const bytes = source.subarray(frame.start, frame.end)
  const plain = frame.bound <= room ? inflateWithKeptDecoder(bytes, frame) : null
  if (plain !== null) return plain
  const target = Math.max(Math.min(frame.bound, room), 1)
  try {
    if (wasm !== null || loadAtOnce()) return inflateWithPackage(wasm!.module, bytes, target)
    return loadZlib().zstdDecompressSync(bytes, { maxOutputLength: target })
  } catch (error) {
    if (frame.bound > room) throw tooLarge('zstd', bytesMax)
    throw corrupt('zstd', error instanceof Error ? error.message : String(error))
  }
}

/** Yields the frames of `source`, except skippable ones. Throws CORRUPT_MESSAGE at an invalid or incomplete one. */
export function* zstdFrames(source: Uint8Array): Generator<Frame, void, void> {
  for (let at = 0; at < source.length;) {
    const frame = walkFrame(source, at)
    at = frame.end
    if (!frame.isSkippable) yield frame
  }
}

/** An upper bound on the decompressed size, computed from the block headers; Infinity if they are corrupt. */
export function zstdInflatedBytesMax(source: Uint8Array): number {
  let bytes = 0
  try {
    for (const { bound } of zstdFrames(source)) bytes += bound
    return bytes
  } catch (error) {
    if (error instanceof InvalidRecordError) return Infinity
    throw error
  }
}

/**
 * Decompresses all frames of `source`. The result may be in the scratch memory. Throws CORRUPT_MESSAGE, or
 * MESSAGE_TOO_LARGE above `bytesMax`.
 */
export function zstdInflate(source: Uint8Array, bytesMax: number): Uint8Array {
  const parts: Uint8Array[] = []
  let length = 0
  for (const frame of zstdFrames(source)) {
    const part = inflateFrame(source, frame, bytesMax - length, bytesMax)
    length += part.length
    if (length > bytesMax) throw tooLarge('zstd', bytesMax)
    parts.push(frame.end < source.length && isScratch(part) ? Buffer.from(part) : part)
  }
  const [only] = parts
  return only !== undefined && parts.length === 1 ? only : Buffer.concat(parts, length)
}

/** Compresses `source` into one frame. `level` is from -131072 (fastest) to 22 (smallest). */
export function zstdDeflate(source: Uint8Array, level: number): Uint8Array {
  const zlib = loadZlib()
  return zlib.zstdCompressSync(source, { params: { [zlib.constants.ZSTD_c_compressionLevel]: level } })
}
