const PRIME1 = 0x9e3779b1
const PRIME2 = 0x85ebca77
const PRIME3 = 0xc2b2ae3d
const PRIME4 = 0x27d4eb2f
const PRIME5 = 0x165667b1

function rotate(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits))
}

function wordAt(buffer: Uint8Array, at: number): number {
  return buffer[at]! | (buffer[at + 1]! << 8) | (buffer[at + 2]! << 16) | (buffer[at + 3]! << 24)
}

function round(lane: number, word: number): number {
  return Math.imul(rotate((lane + Math.imul(word, PRIME2)) | 0, 13), PRIME1)
}

/** The 32 bit xxHash of `buffer[start, end)` with seed 0, unsigned: the checksum of LZ4 frames and their blocks. */
export function xxhash32(buffer: Uint8Array, start: number, end: number): number {
  let at = start
  let hash = PRIME5
  if (end - start >= 16) {
    let lane1 = (PRIME1 + PRIME2) | 0
    let lane2 = PRIME2 | 0
    let lane3 = 0
    let lane4 = -PRIME1 | 0
    for (; at <= end - 16; at += 16) {
      lane1 = round(lane1, wordAt(buffer, at))
      lane2 = round(lane2, wordAt(buffer, at + 4))
      lane3 = round(lane3, wordAt(buffer, at + 8))
      lane4 = round(lane4, wordAt(buffer, at + 12))
    }
    hash = (rotate(lane1, 1) + rotate(lane2, 7) + rotate(lane3, 12) + rotate(lane4, 18)) | 0
  }
  hash = (hash + (end - start)) | 0
  for (; at <= end - 4; at += 4) {
    hash = Math.imul(rotate((hash + Math.imul(wordAt(buffer, at), PRIME3)) | 0, 17), PRIME4)
  }
  for (; at < end; at++) hash = Math.imul(rotate((hash + Math.imul(buffer[at]!, PRIME5)) | 0, 11), PRIME1)
  hash = Math.imul(hash ^ (hash >>> 15), PRIME2)
  hash = Math.imul(hash ^ (hash >>> 13), PRIME3)
  return (hash ^ (hash >>> 16)) >>> 0
}
