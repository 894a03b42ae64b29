/*
 * An assembler for the few WebAssembly instructions that checksums and decompression need. Modules are assembled from
 * TypeScript when they are first used, so the repository has no binary file and the build needs no other compiler.
 *
 * Each function returns the bytecode of its operands followed by its own instruction. Numbers have 32 bits, and
 * vectors have 16 bytes.
 */

/** A sequence of instructions. */
export type Code = readonly number[]
/** An operand: either instructions that push one value, or a constant. */
export type WasmValue = Code | number

function unsigned(value: number): number[] {
  const bytes = []
  for (; value > 0x7f; value >>>= 7) bytes.push((value & 0x7f) | 0x80)
  bytes.push(value)
  return bytes
}

function signed(value: number): number[] {
  const bytes = []
  for (; value > 0x3f || value < -0x40; value >>= 7) bytes.push((value & 0x7f) | 0x80)
  bytes.push(value & 0x7f)
  return bytes
}

const push = (value: WasmValue): Code => (typeof value === 'number' ? [0x41, ...signed(value)] : value)

function binary(...opcode: number[]): (left: WasmValue, right: WasmValue) => Code {
  return (left, right) => [...push(left), ...push(right), ...opcode]
}

function loadOf(...opcode: number[]): (address: WasmValue, offset?: number) => Code {
  return (address, offset = 0) => [...push(address), ...opcode, 0x00, ...unsigned(offset)]
}

const GET_LOCAL = 0x20
const SET_LOCAL = 0x21
const NO_RESULT = 0x40
const END = 0x0b
const set = (local: Code, value: WasmValue): Code => [...push(value), SET_LOCAL, local[1]!]

/** The instructions. Comparisons are signed and give 0 or 1. */
export const op = {
  /** The parameter or local variable with this index. Parameters come first. */
  local: (index: number): Code => [GET_LOCAL, index],
  set,
  advance: (local: Code, by: WasmValue): Code => set(local, op.add(local, by)),
  add: binary(0x6a),
  subtract: binary(0x6b),
  and: binary(0x71),
  or: binary(0x72),
  shiftLeft: binary(0x74),
  shiftRight: binary(0x76),
  equal: binary(0x46),
  less: binary(0x48),
  greater: binary(0x4a),
  atLeast: binary(0x4e),
  atLeastUnsigned: binary(0x4f),
  /** Chooses a value without a branch. Both values are evaluated. */
  select: (condition: Code, yes: WasmValue, no: WasmValue): Code => [...push(yes), ...push(no), ...condition, 0x1b],
  /** Loads are little-endian and read at `address + offset`. The offset cannot be negative. */
  load8: loadOf(0x2d),
  load16: loadOf(0x2f),
  load32: loadOf(0x28),
  loadVector: loadOf(0xfd, 0x00),
  storeVector: (address: WasmValue, offset: number, vector: Code): Code => [
    ...[...push(address), ...vector],
    ...[0xfd, 0x0b, 0x00, ...unsigned(offset)],
  ],
  xorVectors: binary(0xfd, 0x51),
  zeroVector: [0xfd, 0x0c, ...new Array<number>(16).fill(0)] as Code,
  sequence: (...body: Code[]): Code => body.flat(),
  when: (condition: Code, ...body: Code[]): Code => [...condition, 0x04, NO_RESULT, ...body.flat(), END],
  either: (condition: Code, yes: Code, no: Code): Code => [...condition, 0x04, NO_RESULT, ...yes, 0x05, ...no, END],
  /** Emits a do-while loop: runs `body`, and repeats it while `condition` holds. */
  repeat: (body: readonly Code[], condition: WasmValue): Code => [
    ...[0x03, NO_RESULT, ...body.flat()],
    ...[...push(condition), 0x0d, 0x00, END],
  ],
  return: (value: WasmValue): Code => [...push(value), 0x0f],
}

export interface WasmFunction {
  readonly parameters: number
  /** The number of local variables besides the parameters. */
  readonly locals?: number
  /** Whether the function returns a number. */
  readonly hasResult?: boolean
  readonly body: Code
}

const PAGE_BYTES = 64 * 1024
const I32 = 0x7f
const sized = (bytes: Code): Code => [...unsigned(bytes.length), ...bytes]
const list = (items: readonly Code[]): Code => [...unsigned(items.length), ...items.flat()]
const section = (id: number, items: readonly Code[]): Code => [id, ...sized(list(items))]
const numbers = (count: number): Code => sized(new Array<number>(count).fill(I32))
const nameOf = (text: string): Code => sized([...Buffer.from(text)])

function moduleBytes(functions: Readonly<Record<string, WasmFunction>>, memoryBytes: number): Uint8Array {
  const all = Object.values(functions)
  const types = all.map(({ parameters, hasResult }) => [0x60, ...numbers(parameters), ...numbers(hasResult ? 1 : 0)])
  const typeIndexes = all.map((_, index) => [index])
  const exported = Object.keys(functions).map((name, index) => [...nameOf(name), 0x00, index])
  const bodies = all.map(({ locals = 0, body }) => sized([...list([[locals, I32]]), ...body, END]))
  return Uint8Array.from([
    ...[0x00, 0x61, 0x73, 0x6d, 0x01, 0x00, 0x00, 0x00],
    ...section(1, types),
    ...section(3, typeIndexes),
    ...section(5, [[0x00, ...unsigned(Math.ceil(memoryBytes / PAGE_BYTES))]]),
    ...section(7, [[...nameOf('memory'), 0x02, 0], ...exported]),
    ...section(10, bodies),
  ])
}

/** The part of the WebAssembly API that is used here. The types of Node.js do not include it. */
interface WebAssemblyApi {
  readonly Module: new (bytes: Uint8Array) => object
  readonly Instance: new (module: object) => { readonly exports: unknown }
}

let hasRoom = (): boolean => true

/** Sets the check that is asked before each module starts, because its memory reserves gigabytes of address space. */
export function limitWebAssembly(hasRoomForModule: () => boolean): void {
  hasRoom = hasRoomForModule
}

/** The memory and the functions of a module. The memory never grows, so views of it stay valid. */
export type WasmExports<Name extends string> = Readonly<Record<Name, (...values: number[]) => number>> & {
  readonly memory: { readonly buffer: ArrayBuffer }
}

/**
 * Assembles and starts a module. Throws if the engine has no WebAssembly, as with `node --jitless`, or no SIMD, or
 * cannot reserve the memory.
 */
export function instantiate<Name extends string>(
  functions: Readonly<Record<Name, WasmFunction>>,
  memoryBytes: number,
): WasmExports<Name> {
  const { WebAssembly } = globalThis as { WebAssembly?: WebAssemblyApi }
  if (WebAssembly === undefined) throw new Error('WebAssembly is not available')
  if (!hasRoom()) throw new Error('the limit of address space (ulimit -v) leaves no room for WebAssembly')
  return new WebAssembly.Instance(new WebAssembly.Module(moduleBytes(functions, memoryBytes)))
    .exports as WasmExports<Name>
}
