/** Reads the resource limits (`ulimit`) of this process. Only Linux reports them; elsewhere they count as absent. */
import { readFileSync } from 'node:fs'
import { valueOr } from '../control-flow.js'

const GIB = 1024 ** 3
/** Optional reservations stop at this much free address space, because V8 ends the process if its heap cannot grow. */
const HEADROOM_BYTES = 4 * GIB
/** The address space that V8 reserves for one WebAssembly memory, which depends on its version. */
const WASM_BYTES_MIN = 8 * GIB
const WASM_BYTES_MAX = 10 * GIB

let limits: string | undefined

function readOwnFile(name: string): string {
  // Deno would prompt for a permission.
  if (process.platform !== 'linux' || process.versions.deno !== undefined) return ''
  return valueOr(() => readFileSync(`/proc/self/${name}`, 'latin1'), '')
}

/** Returns a soft limit, or Infinity. The limits are read once, because that read needs a free descriptor. */
export function readLimit(name: 'address space' | 'open files'): number {
  limits ||= readOwnFile('limits')
  return Number(new RegExp(`^Max ${name} +(\\d+)`, 'm').exec(limits)?.[1] ?? Infinity)
}

/** How much address space the process may still reserve under `ulimit -v`; 0 if its present size is unknown. */
function measureFreeAddressBytes(): number {
  const limit = readLimit('address space')
  if (limit === Infinity) return Infinity
  const usedKiB = /^VmSize:\s+(\d+)/m.exec(readOwnFile('status'))?.[1]
  return usedKiB === undefined ? 0 : limit - Number(usedKiB) * 1024
}

/** Whether a thread may start. It reserves up to 1 GiB, and V8 ends the whole process if that fails. */
export function hasRoomForThread(): boolean {
  return measureFreeAddressBytes() >= HEADROOM_BYTES
}

/**
 * Whether a WebAssembly module may be started. A reservation that cannot fit does no harm: it throws, or Node.js makes
 * a small one instead. The danger is a reservation that just fits, and leaves nothing for the heap.
 */
export function hasRoomForWebAssembly(freeBytes = measureFreeAddressBytes()): boolean {
  return freeBytes < WASM_BYTES_MIN || freeBytes >= WASM_BYTES_MAX + HEADROOM_BYTES
}
