/** The rules by which Kafka's clients map a key to a partition. They differ, and a topic does not record its rule. */
import { crc32 } from '#protocol/records/checksum/crc32.js'
import { legacyMurmur2, murmur2 } from '../base/hashes.js'

export type PartitionerName = keyof typeof PARTITIONERS

/** Each takes the remainder of its hash, which is never negative. Java's comes first, because it is the default. */
export const PARTITIONERS = {
  murmur2: { client: "Kafka's Java client", hash: (key: Buffer) => murmur2(key) & 0x7fffffff },
  crc32: { client: 'librdkafka', hash: (key: Buffer) => crc32(key, 0, key.length) },
  fnv1a: { client: 'Sarama', hash: (key: Buffer) => Math.abs(fnv1a(key)) },
  'murmur2-unsigned': { client: '@platformatic/kafka', hash: (key: Buffer) => murmur2(key) >>> 0 },
  'kafkajs-legacy': { client: 'kafkajs 1', hash: (key: Buffer) => legacyMurmur2(key) & 0x7fffffff },
} as const

export const PARTITIONER_NAMES = Object.keys(PARTITIONERS) as PartitionerName[]

export function partitionOfKey(key: Buffer, partitionCount: number, name: PartitionerName = 'murmur2'): number {
  return PARTITIONERS[name].hash(key) % partitionCount
}

/** The 32-bit FNV-1a hash, as a signed number. */
export function fnv1a(bytes: Uint8Array): number {
  let hash = 0x811c9dc5 | 0
  for (const byte of bytes) hash = Math.imul(hash ^ byte, 0x01000193)
  return hash
}
