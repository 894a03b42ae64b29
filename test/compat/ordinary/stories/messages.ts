import type { Message } from '../clients/commands.js'
import type { Day } from '../day.js'

export const RECORDS_PER_MIB = 100
export const MIB_SEGMENTS = { 'segment.bytes': 1 << 20 }

/** Returns records for partition 0 with the keys `prefix-0`, `prefix-1` and so on. */
export function messagesOf(prefix: string, count: number, valueBytes = 10): Message[] {
  return Array.from({ length: count }, (_, at) => ({
    partition: 0,
    key: `${prefix}-${at}`,
    value: 'x'.repeat(valueBytes),
  }))
}

/** Writes about `mib` MiB to partition 0. Each MiB has the same keys. */
export async function writeMib(day: Day, topic: string, mib: number, fields: Partial<Message> = {}): Promise<void> {
  const messages = messagesOf('key', RECORDS_PER_MIB, 10_000).map(message => ({ ...message, ...fields }))
  for (let written = 0; written < mib; written++) await day.traffic.write(topic, messages)
}
