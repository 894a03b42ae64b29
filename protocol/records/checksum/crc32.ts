import { loadZlib } from '../zlib.js'
import { makeCrcTables, runCrc } from './crc-tables.js'

type NativeCrc32 = (data: Uint8Array, value?: number) => number

/** The native CRC-32 of node:zlib, available since Node.js 20.15 and 22.2. */
const findNative = (): NativeCrc32 | undefined => loadZlib().crc32

let tables: Int32Array | null = null

/** Calculates the CRC-32 (IEEE 802.3) of `buffer[start, end)` with tables, unsigned. */
export function crc32ByTables(buffer: Uint8Array, start: number, end: number): number {
  tables ??= makeCrcTables(0xedb88320)
  return ~runCrc(tables, -1, buffer, start, end) >>> 0
}

/** The CRC-32 (IEEE 802.3) of `buffer[start, end)`, unsigned: the checksum of messages with magic 0 and 1. */
export function crc32(buffer: Uint8Array, start: number, end: number): number {
  const native = findNative()
  return native ? native(buffer.subarray(start, end)) : crc32ByTables(buffer, start, end)
}

/** Extends the CRC-32 `before` with the bytes of `piece`. */
export function continueCrc32(before: number, piece: Uint8Array): number {
  const native = findNative()
  if (native) return native(piece, before)
  tables ??= makeCrcTables(0xedb88320)
  return ~runCrc(tables, ~before, piece, 0, piece.length) >>> 0
}
