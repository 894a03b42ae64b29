import { murmur2 } from '../base/murmur2.js'

/** The partition that Kafka's Java client and kafkajs choose for a key. */
export function partitionOfKey(key: Buffer, partitionCount: number): number {
  return (murmur2(key) & 0x7fffffff) % partitionCount
}
