/** Finds out from the newest records of a topic how its producers map keys to partitions. */
import { readRanges } from '../consumer.js'
import { listRanges } from '../offsets.js'
import { fnv1a, PARTITIONER_NAMES, PARTITIONERS, type PartitionerName } from '../partitioners.js'
import type { Topic } from '../partitions.js'
import type { Transport } from '../transport.js'

const SAMPLE = { partitions: 16, recordsEach: 20 }
/** Keys prove a partitioner if the odds that they fit it by chance are at most 1 in this number. */
const PROOF_ODDS = 100

export interface PartitionerEvidence {
  /** The partitioners that explain all sampled keys. Without keys, these are all. */
  readonly fitting: readonly PartitionerName[]
  readonly isProven: boolean
}

export async function detectPartitioner(transport: Transport, topic: Topic): Promise<PartitionerEvidence> {
  const count = topic.partitions.length
  const ranges = count === 1 ? [] : await listRanges(transport, topic.partitions)
  const cursors = ranges
    .filter(({ start, end }) => start < end)
    .slice(0, SAMPLE.partitions)
    .map(range => ({ ...range, offset: Math.max(range.start, range.end - SAMPLE.recordsEach) }))

  let fitting = PARTITIONER_NAMES
  const keys = new Set<number>()
  for await (const { key, partition } of readRanges(transport, cursors)) {
    // librdkafka sends an empty key to a random partition, like a missing one.
    if (!key?.length) continue
    keys.add(fnv1a(key))
    fitting = fitting.filter(name => PARTITIONERS[name].choose(Buffer.from(key), count) === partition)
  }
  return { fitting, isProven: fitting.length === 1 && count ** keys.size >= PROOF_ODDS }
}
