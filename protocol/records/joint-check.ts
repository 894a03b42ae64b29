/*
 * Verifies the checksums of consecutive batches in one pass, which costs the same for small batches as for large ones.
 *
 * The bytes that a checksum covers, followed by that checksum, are a multiple of the CRC's polynomial. So is any
 * sequence of such multiples, with zeros between them. The check therefore rewrites a copy of the batches like this,
 * and requires that the remainder of the whole is zero:
 *
 *   before  | offset, length, epoch, magic, crc 1 | body 1 | offset, length, epoch, magic, crc 2 | body 2 |
 *   after   | zeros                               | body 1 | crc 1, zeros                        | body 2 | crc 2 |
 *
 * Damage to one batch is found exactly when its own checksum would find it. Damage to several batches cancels out
 * about as rarely as a checksum matches by chance.
 */
import { ATTRIBUTES_AT, CURRENT_MAGIC, hasValidCrc, magic, sizeInBytes, storedCrc } from './batch.js'
import { loadFoldedCrc } from './checksum/crc32c.js'
import type { FoldedCrc } from './checksum/crc32c-wasm.js'

const CRC_BYTES = 4
/** Fewer bytes are checked batch by batch, so a node whose consumers keep up need not compile the WebAssembly. */
const JOINT_BYTES_MIN = 4096

/** Whether all batches have the format v2 and correct checksums. `buffer[start, end)` must consist of whole batches. */
export function haveValidCrcs(buffer: Buffer, start: number, end: number): boolean {
  const folded = end - start < JOINT_BYTES_MIN ? null : loadFoldedCrc()
  const runBytesMax = folded === null ? 0 : folded.workArea.length - CRC_BYTES
  for (let at = start; at < end;) {
    const runStart = at
    let count = 0
    do {
      if (magic(buffer, at) !== CURRENT_MAGIC) return false
      at += sizeInBytes(buffer, at)
      count++
    } while (at < end && at + sizeInBytes(buffer, at) - runStart <= runBytesMax)
    if (!(count === 1 ? hasValidCrc(buffer, runStart) : checkRun(folded!, buffer, runStart, at))) return false
  }
  return true
}

function checkRun({ workArea, runInWorkArea }: FoldedCrc, buffer: Buffer, start: number, end: number): boolean {
  const length = buffer.copy(workArea, 0, start, end)
  let register = 0
  for (let at = 0; at < length; at += sizeInBytes(buffer, start + at)) {
    writeRegister(workArea, at, register)
    for (let byte = CRC_BYTES; byte < ATTRIBUTES_AT; byte++) workArea[at + byte] = 0
    // A CRC-32C inverts the first four bytes of its input, and its result.
    for (let byte = 0; byte < CRC_BYTES; byte++) workArea[at + ATTRIBUTES_AT + byte]! ^= 0xff
    register = ~storedCrc(buffer, start + at)
  }
  writeRegister(workArea, length, register)
  return runInWorkArea(length + CRC_BYTES) === 0
}

/** Writes the lowest byte first, which is the order in which a CRC-32C consumes its register. */
function writeRegister(target: Buffer, at: number, register: number): void {
  for (let byte = 0; byte < CRC_BYTES; byte++) target[at + byte] = register >>> (8 * byte)
}
