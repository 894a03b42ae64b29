import { createHash } from 'node:crypto'
import { ErrorCode } from '#protocol/errors.js'
import { DescribeProducers } from '#protocol/messages/describe-producers.js'
import { batchPositions } from '#protocol/records/batch.js'
import { describeBatch } from '#protocol/records/reader.js'
import { mapConcurrently, yieldToOthers } from '../../../base/concurrency.js'
import { batchFrom, byPartition, ownProducerId } from '../data/batches.js'
import { existingTopic } from '../data/create-topics.js'
import { NotYet, type Operation } from '../data/operation.js'
import { type PartitionRequests, partitionsOf } from '../data/partition-requests.js'
import type { InputRecord, TopicRecords } from '../data/record-input.js'
import { markOf, type SeedHistory } from './seed-history.js'
import { AFTER_DELETION } from './seed-plan.js'

/*
 * A seed's records are written only once. The progress is read from the log itself:
 *
 * - The producer id is a hash of the records. So all nodes, at every start, act as the same idempotent producer.
 * - A record's sequence number is its position among the seed's records for its partition. So the leader appends a
 *   batch only once, however many nodes send it.
 * - The leader's producer state tells where to continue. If that state has expired, the log's last batch does.
 *
 * A non-empty log is left alone if neither of these has the seed's producer id. Retention or compaction may have
 * removed the seed's records, and writing them again would replace newer values.
 */

/** How many of the seed's records a partition has; null if it has records that cannot be traced to the seed. */
type SeedProgress = number | null

/** Whether the seed must write to this topic: it has never had records, or this seed was only partly written. */
export async function needsRecords(operation: Operation, input: TopicRecords): Promise<boolean> {
  const { partitions, lists, producerId } = await planWrites(operation, input)
  const all = await mapConcurrently(partitions, each => operation.retry(() => readProgress(each, producerId)))
  if (all.includes(null) && all.every(progress => !progress)) return false
  return [...lists].some(([index, { length }]) => index >= all.length || (all[index] ?? length) < length)
}

/**
 * Marks the records of the topics in `writing`, and reports those that a topic has never got. The log cannot tell
 * that, because it forgets the seed's producer.
 */
export async function markRecords(
  operation: Operation,
  history: SeedHistory,
  inputs: readonly TopicRecords[],
  writing: ReadonlySet<string>,
): Promise<void> {
  // Another node may have marked and written the records a moment ago.
  if (inputs.length > writing.size) await operation.catchUp()
  const marks: string[] = []
  for (const { topic, records, place } of inputs) {
    const mark = markOf('records', operation.image.topics.byName(topic)?.id, producerIdOf(records, 0))
    const rule = 'not written: a topic gets records only if it has never had any, and it and its schemas match the seed'
    if (writing.has(topic) || history.has(mark)) marks.push(mark)
    else history.report(place, rule, ['topics', 'delete', topic], AFTER_DELETION)
  }
  await history.add(marks)
}

/**
 * Writes the seed records that a topic still lacks. A partition that holds only other producers' records is skipped,
 * unless this node has just created the topic (`isNew`).
 */
export async function writeRecords(operation: Operation, input: TopicRecords, isNew: boolean): Promise<void> {
  const { partitions, lists, producerId } = await planWrites(operation, input)
  const config = operation.topicConfig(input.topic)
  await mapConcurrently([...lists], async ([index, records]) => {
    const partition = partitions[index]
    if (partition === undefined) throw input.place.at(records[0]!.index).error(`there is no partition ${index}`)
    let next = 0
    const writeBatch = async (): Promise<number> => {
      const start = (await readProgress(partition, producerId)) ?? (isNew || next > 0 ? next : records.length)
      if (start >= records.length) return start
      const { batch, end } = batchFrom(records, start, { producerId, producerEpoch: 0 }, config, operation.wallTime)
      const result = await partition.append(batch)
      if (result.errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER) throw new NotYet('another node writes the seed')
      operation.expect(result, partition.name)
      return end
    }
    while (next < records.length) {
      next = await operation.retry(writeBatch)
      operation.restartTimeout()
      await yieldToOthers()
    }
  })
}

async function planWrites(operation: Operation, { topic, records }: TopicRecords) {
  const partitions = partitionsOf(operation, await operation.retry(() => existingTopic(operation, topic)))
  const { length } = partitions
  return { partitions, lists: byPartition(records, length), producerId: producerIdOf(records, length) }
}

/** Hashes the records to a producer id. The partition count is included, because it decides where each key goes. */
function producerIdOf(records: readonly InputRecord[], partitions: number): number {
  const hash = createHash('sha256').update(`${partitions};`)
  for (const { key, value, headers, partition, timestamp } of records) {
    const parts = [key, value, ...headers.flatMap(header => [header.key, header.value])]
    hash.update(`${partition},${timestamp},${parts.map(part => part?.length)};`)
    for (const part of parts) if (part !== null) hash.update(part)
  }
  return ownProducerId(hash.digest())
}

async function readProgress(partition: PartitionRequests, producerId: number): Promise<SeedProgress> {
  const { operation, topic, index } = partition
  // Read the end offset first, so that the producer state, which is read next, covers all records up to it.
  const end = await partition.offset('end')
  if (end === 0) return 0
  const request = { topics: [{ name: topic.name, partitionIndexes: [index] }] }
  const result = (await operation.toLeader([partition.led], DescribeProducers, request)).topics[0]!.partitions[0]!
  operation.expect(result, partition.name)
  const state = result.activeProducers.find(each => each.producerId === producerId)
  if (state !== undefined) {
    if (state.lastSequence >= end) throw new NotYet(`the records of ${partition.name} are not replicated yet`)
    return state.lastSequence + 1
  }
  const fetched = await partition.fetch(end - 1, true)
  if (fetched?.records.length === 0 && (await partition.offset('local start')) >= end) {
    throw new NotYet(`the last record of ${partition.name} has not come from the object store yet`)
  }
  const bytes = fetched?.records ?? new Uint8Array()
  const [at] = batchPositions(bytes)
  const last = at === undefined ? null : describeBatch(bytes, at)
  return last?.producerId === producerId ? last.lastSequence + 1 : null
}
