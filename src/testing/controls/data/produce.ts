import { randomBytes } from 'node:crypto'
import { mapConcurrently, yieldToOthers } from '../../../base/concurrency.js'
import { groupBy } from '../../../base/lists.js'
import { Place, suggestion } from '../../../base/place.js'
import { topicConfigOf } from '../../../config/topic-config.js'
import type { ProducerIdentity } from '../../../coordinator/transaction/transaction-coordinator.js'
import { parseTopic } from '../../../tools/apply/file/topic-input.js'
import { batchFrom, checkRecords, ownProducerId } from './batches.js'
import { applyTopics, existingTopic } from './create-topics.js'
import type { RecordPosition } from './data-types.js'
import { keyPlacerOf } from './key-placer.js'
import type { Operation } from './operation.js'
import { PartitionRequests } from './partition-requests.js'
import type { TopicRecords } from './record-input.js'
import { findWarnings } from './record-warnings.js'

const EPOCH_MAX = 0x7ffe
const REMEDIES = { newTimestamps: 'records without a timestamp', repartition: 'records without a partition' }

export type Warn = (text: string, key: string) => void

/**
 * The producer behind `produce`. It is idempotent, so retries write no duplicates. Calls for one topic run in order.
 * Each call uses a new producer epoch and starts at sequence 0, so failed calls and reset logs cannot affect it.
 */
export class OwnProducer {
  /** For each topic with writes in progress, the promise of the latest call. The next call waits for it. */
  readonly #last = new Map<string, Promise<unknown>>()
  #producer: ProducerIdentity = { producerId: -1, producerEpoch: EPOCH_MAX }
  readonly #warn: Warn

  constructor(warn: Warn = () => {}) {
    this.#warn = warn
  }

  /** Writes records after all earlier calls for the topic. If given, `encode` first applies formats and schemas. */
  async produce(
    operation: Operation,
    input: TopicRecords,
    encode?: () => Promise<TopicRecords>,
  ): Promise<RecordPosition[]> {
    const start = () =>
      operation.run(async () => write(operation, (await encode?.()) ?? input, this.#nextEpoch(), this.#warn))
    const written = this.#last.get(input.topic)?.then(start, start) ?? start()
    this.#last.set(input.topic, written)
    try {
      return await written
    } finally {
      if (this.#last.get(input.topic) === written) this.#last.delete(input.topic)
    }
  }

  #nextEpoch(): ProducerIdentity {
    const { producerId, producerEpoch } = this.#producer
    this.#producer =
      producerEpoch < EPOCH_MAX
        ? { producerId, producerEpoch: producerEpoch + 1 }
        : { producerId: ownProducerId(randomBytes(6)), producerEpoch: 0 }
    return this.#producer
  }
}

async function write(
  operation: Operation,
  input: TopicRecords,
  producer: ProducerIdentity,
  warn: Warn,
): Promise<RecordPosition[]> {
  operation.restartTimeout()
  const isMissing = (): boolean => operation.image.topics.byName(input.topic) === undefined
  if (isMissing()) await operation.catchUp()
  if (isMissing()) await autoCreate(operation, input)
  const topic = await operation.retry(() => existingTopic(operation, input.topic))
  const config = operation.topicConfig(topic.name)
  checkRecords(input, topic.partitions.length, config, operation.wallTime)
  if (input.records.some(({ timestamp }) => timestamp !== null)) {
    const target = { partitionCount: topic.partitions.length, rules: config, remedies: REMEDIES }
    const expiry = findWarnings(operation, input, target).find(({ kind }) => kind === 'expiry')
    if (expiry !== undefined) warn(`produce('${topic.name}'): ${expiry.message}`, `expiry in ${topic.name}`)
  }
  const placer = keyPlacerOf(topic)
  const partitionOf = await placer.prepare(operation, input.records, warn)
  operation.restartTimeout()
  const positions = new Array<RecordPosition>(input.records.length)
  await mapConcurrently([...groupBy(input.records, partitionOf)], async ([partition, records]) => {
    const leader = new PartitionRequests(operation, topic, partition)
    for (let next = 0; next < records.length;) {
      const { batch, end } = batchFrom(records, next, producer, config, operation.wallTime)
      const append = async (): Promise<number> => {
        const result = await leader.append(batch)
        operation.expect(result, leader.name)
        return result.baseOffset
      }
      let offset = await operation.retry(append, () => '. Some records may have been written.')
      while (next < end) positions[records[next++]!.index] = { partition, offset: offset++ }
      operation.restartTimeout()
      await yieldToOthers()
    }
    placer.onWritten(partition, records)
  })
  return positions
}

async function autoCreate(operation: Operation, input: TopicRecords): Promise<void> {
  const { config, image } = operation
  if (!config.get('auto.create.topics.enable')) {
    const hint = suggestion(input.topic, image.topics.sortedNames())
    throw operation.error(`the topic does not exist, and auto.create.topics.enable is false${hint}`)
  }
  checkRecords(input, config.get('num.partitions'), topicConfigOf(config, new Map()), operation.wallTime)
  await applyTopics(operation, [parseTopic(input.topic, null, new Place(['topic']))])
}
