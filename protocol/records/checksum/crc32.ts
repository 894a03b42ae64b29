import { loadZlib } from '../zlib.js'

/** The CRC-32 (IEEE 802.3) of `buffer[start, end)`, unsigned: the checksum of messages with magic 0 and 1. */
export function crc32(buffer: Uint8Array, start: number, end: number): number {
  return loadZlib().crc32(buffer.subarray(start, end))
}
