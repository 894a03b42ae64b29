const SEED = 0x9747b28c
const MULTIPLIER = 0x5bd1e995

/** MurmurHash2 with Kafka's seed. */
export function murmur2(bytes: Buffer): number {
  const restAt = bytes.length & ~3
  let hash = SEED ^ bytes.length
  for (let at = 0; at < restAt; at += 4) {
    const word = Math.imul(bytes.readInt32LE(at), MULTIPLIER)
    hash = Math.imul(hash, MULTIPLIER) ^ Math.imul(word ^ (word >>> 24), MULTIPLIER)
  }
  if (restAt < bytes.length) hash = Math.imul(hash ^ bytes.readUIntLE(restAt, bytes.length - restAt), MULTIPLIER)
  hash = Math.imul(hash ^ (hash >>> 13), MULTIPLIER)
  return hash ^ (hash >>> 15)
}

/** MurmurHash2 as in kafkajs 1: products are rounded to doubles, and an incomplete last word is mixed in twice. */
export function legacyMurmur2(bytes: Buffer): number {
  let hash = SEED ^ bytes.length
  for (let at = 0; at < bytes.length; at += 4) {
    const size = Math.min(4, bytes.length - at)
    const word = bytes.readUIntLE(at, size) | 0
    const product = word * MULTIPLIER
    hash = (hash * MULTIPLIER) ^ ((product ^ (product >>> 24)) * MULTIPLIER)
    if (size < 4) hash = (hash ^ word) * MULTIPLIER
  }
  hash = (hash ^ (hash >>> 13)) * MULTIPLIER
  return hash ^ (hash >>> 15)
}

/** Derives a version 4 UUID in Kafka's base64 form from a hash. It never starts with '-', which looks like a flag. */
export function uuidOfHash(hash: Uint8Array): string {
  const bytes = Buffer.from(hash.subarray(0, 16))
  bytes[0] = bytes[0]! & 0x7f
  bytes[6] = (bytes[6]! & 0x0f) | 0x40
  bytes[8] = (bytes[8]! & 0x3f) | 0x80
  return bytes.toString('base64url')
}
