/*
 * Verifies the checksums of consecutive batches in one pass, which costs the same for small batches as for large ones.
 *
 * The bytes that a checksum covers, followed by that checksum, are a multiple of the CRC's polynomial. So is any
 * sequence of such multiples, with zeros between them. The check therefore rewrites the batches like this, and
 * requires that the remainder of the whole is zero:
 *
 *   before  | offset, length, epoch, magic, crc 1 | body 1 | offset, length, epoch, magic, crc 2 | body 2 |
 *   after   | zeros                               | body 1 | crc 1, zeros                        | body 2 | crc 2 |
 *
 * Damage to one batch is found exactly when its own checksum would find it. Damage to several batches cancels out
 * about as rarely as a checksum matches by chance.
 */
import {
  ATTRIBUTES_AT,
  BATCH_HEADER_BYTES,
  CURRENT_MAGIC,
  magic,
  partitionLeaderEpoch,
  readInt32,
  sizeInBytes,
  storedCrc,
} from './batch.js'
import { loadFoldedCrc } from './checksum/crc32c.js'

const CRC_BYTES = 4
const FNV_PRIME = 0x0100_0193

/**
 * Returns the buffer for the input of `checkJointly`, which all callers share. Returns null if it has no room for
 * `length` bytes, or if the runtime lacks WebAssembly.
 */
export function jointCheckArea(length: number): Buffer | null {
  const area = loadFoldedCrc()?.workArea
  return area !== undefined && length + CRC_BYTES <= area.length ? area : null
}

/**
 * Checks the first `length` bytes of `jointCheckArea`, and overwrites them. Returns null unless they are whole v2
 * batches with correct checksums. Otherwise returns a fingerprint of the header fields that checksums do not cover.
 */
export function checkJointly(length: number): number | null {
  const { workArea: area, runInWorkArea } = loadFoldedCrc()!
  let fingerprint = 0
  let register = 0
  let at = 0
  while (at < length) {
    const size = sizeInBytes(area, at)
    if (size < BATCH_HEADER_BYTES || size > length - at || magic(area, at) !== CURRENT_MAGIC) return null
    fingerprint = Math.imul(fingerprint ^ readInt32(area, at), FNV_PRIME)
    fingerprint = Math.imul(fingerprint ^ readInt32(area, at + 4), FNV_PRIME)
    fingerprint = Math.imul(fingerprint ^ partitionLeaderEpoch(area, at), FNV_PRIME)

    // A CRC-32C inverts the first four bytes of its input, and its result.
    const next = ~storedCrc(area, at)
    writeRegister(area, at, register)
    for (let byte = CRC_BYTES; byte < ATTRIBUTES_AT; byte++) area[at + byte] = 0
    for (let byte = 0; byte < CRC_BYTES; byte++) area[at + ATTRIBUTES_AT + byte]! ^= 0xff
    register = next
    at += size
  }
  writeRegister(area, at, register)
  return runInWorkArea(length + CRC_BYTES) === 0 ? fingerprint : null
}

/** Writes the lowest byte first, which is the order in which a CRC-32C consumes its register. */
function writeRegister(area: Buffer, at: number, register: number): void {
  for (let byte = 0; byte < CRC_BYTES; byte++) area[at + byte] = register >>> (8 * byte)
}
