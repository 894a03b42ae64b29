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
