/** The rules by which Kafka's clients map a key to a partition. They differ, and a topic does not record its rule. */
import { crc32 } from '#protocol/records/checksum/crc32.js'
import { partitionOfKey } from './partitions.js'

export type PartitionerName = keyof typeof PARTITIONERS

export const PARTITIONERS = {
  murmur2: { client: "Kafka's Java client", choose: partitionOfKey },
  crc32: { client: 'librdkafka', choose: (key: Buffer, count: number) => crc32(key, 0, key.length) % count },
  fnv1a: { client: 'Sarama', choose: (key: Buffer, count: number) => Math.abs(fnv1a(key)) % count },
} as const

export const PARTITIONER_NAMES = Object.keys(PARTITIONERS) as PartitionerName[]

/** The 32-bit FNV-1a hash, as a signed number. */
export function fnv1a(bytes: Uint8Array): number {
  let hash = 0x811c9dc5 | 0
  for (const byte of bytes) hash = Math.imul(hash ^ byte, 0x01000193)
  return hash
}
