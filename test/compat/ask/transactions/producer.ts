import { buildBatch } from '#protocol/records/build.js'
import { createTopics, saveTopicId } from '../requests.js'
import { ask, NOW, type Step } from '../step.js'

/**
 * Requests of transactional producers. The producer id that a broker gave to the transactional id `ID` is `$ID`. Epochs
 * are the same on both brokers, so the script contains them as numbers.
 */

/** Kafka builds these lists from hash tables. */
const UNORDERED = [
  'resultsByTransaction',
  'resultsByTopicV3AndBelow',
  'topicResults',
  'resultsByPartition',
  'transactionStates',
  'markers',
]

/** Partitions of a topic, as several requests name them. */
export const of = (name: string, ...partitions: number[]) => ({ name, partitions })

/** Builds an InitProducerId step. The timeout is longer than the script, so no transaction expires in a slow run. */
export const init = (version: number, id: string | null, more: object = {}, step: Step = {}): Step =>
  ask('InitProducerId', version, { transactionalId: id, transactionTimeoutMs: 800_000, ...more }, step)

/** InitProducerId that succeeds, if necessary after a previous transaction was aborted. Saves the producer id. */
export const start = (id: string, more: object = {}, step: Step = {}): Step =>
  init(4, id, more, { save: { [id]: '/producerId' }, retry: { pointer: '/errorCode', until: 0 }, ...step })

export interface AddOptions {
  readonly producerId?: number | string
  readonly verifyOnly?: boolean
}

/** AddPartitionsToTxn: from a producer up to version 3, from a broker above. */
export function add(
  version: number,
  id: string,
  epoch: number,
  topics: readonly object[],
  { producerId = `$${id}`, verifyOnly = false }: AddOptions = {},
  step: Step = {},
): Step {
  const request =
    version < 4
      ? {
          v3AndBelowTransactionalId: id,
          v3AndBelowProducerId: producerId,
          v3AndBelowProducerEpoch: epoch,
          v3AndBelowTopics: topics,
        }
      : { transactions: [{ transactionalId: id, producerId, producerEpoch: epoch, verifyOnly, topics }] }
  return ask('AddPartitionsToTxn', version, request, { sort: UNORDERED, ...step })
}

export const addOffsets = (version: number, id: string, epoch: number, groupId: string, more: object = {}): Step =>
  ask('AddOffsetsToTxn', version, { transactionalId: id, producerId: `$${id}`, producerEpoch: epoch, groupId, ...more })

export const end = (
  version: number,
  id: string,
  epoch: number,
  result: 'commit' | 'abort',
  more: object = {},
  step: Step = {},
): Step =>
  ask(
    'EndTxn',
    version,
    { transactionalId: id, producerId: `$${id}`, producerEpoch: epoch, committed: result === 'commit', ...more },
    step,
  )

export const describe = (ids: readonly string[], step: Step = {}): Step =>
  ask(
    'DescribeTransactions',
    0,
    { transactionalIds: ids },
    { ignore: ['transactionStartTimeMs'], sort: ['topics', 'partitions'], ...step },
  )

/** Waits until a transaction is in a state. Markers are written after the response to EndTxn. */
export const untilState = (id: string, state: string): Step =>
  describe([id], {
    retry: { pointer: '/transactionStates/0/transactionState', until: state },
    // Partitions leave a prepared transaction one by one.
    ignore: state.startsWith('Prepare') ? ['transactionStartTimeMs', 'topics'] : ['transactionStartTimeMs'],
  })

export interface ProduceOptions {
  readonly topic: string
  readonly index?: number
  readonly acks?: number
  readonly transactionalId?: string | null
  readonly producerId?: string | number
  readonly isTransactional?: boolean
  /** Where the response has an error code that is not final. */
  readonly step?: Step
}

/** A batch of a producer, with the producer id that the broker gave it. */
export function batchOf(
  producerId: string | number,
  producerEpoch: number,
  baseSequence: number,
  values: readonly string[],
  isTransactional = true,
): object {
  const records = values.map(value => ({ timestamp: NOW, key: null, value: Buffer.from(value) }))
  const bytes = buildBatch({ records, producerId: 0, producerEpoch, baseSequence, isTransactional })
  return { hex: Buffer.from(bytes).toString('hex'), producerId }
}

/** Produce with one transactional batch. The topic id of version 13 is `$TOPIC`. */
export function produce(
  version: number,
  id: string,
  epoch: number,
  sequence: number,
  values: readonly string[],
  options: ProduceOptions,
): Step {
  const { topic, index = 0, acks = -1, transactionalId = id, producerId = `$${id}`, isTransactional, step } = options
  const records = batchOf(producerId, epoch, sequence, values, isTransactional)
  const name = version >= 13 ? { topicId: `$${topic}` } : { name: topic }
  const topicData = [{ ...name, partitionData: [{ index, records }] }]
  // Messages contain the producer id.
  const more = { ...step, ignore: ['errorMessage', ...(step?.ignore ?? [])] }
  return ask('Produce', version, { transactionalId, acks, timeoutMs: 10_000, topicData }, more)
}

export const UNCOMMITTED = 0
export const COMMITTED = 1
/** ListOffsets: the record with the highest timestamp. */
export const MAX_TIMESTAMP = -3

/** Fetch of one partition, with its batches as JSON. */
export function fetch(version: number, topic: string, isolationLevel: number, partition = 0, fetchOffset = 0): Step {
  const name = version >= 13 ? { topicId: `$${topic}` } : { topic }
  return ask(
    'Fetch',
    version,
    {
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: 1_000_000,
      isolationLevel,
      ...(version >= 7 ? { sessionEpoch: -1 } : {}),
      topics: [{ ...name, partitions: [{ partition, fetchOffset, partitionMaxBytes: 1_000_000 }] }],
    },
    { batches: true, ignore: ['nodeEndpoints'] },
  )
}

/** ListOffsets of one partition. Markers have the time of the broker, so the time of a marker is not compared. */
export const listOffsets = (
  version: number,
  name: string,
  isolationLevel: number,
  timestamp: number,
  partitionIndex = 0,
): Step =>
  ask(
    'ListOffsets',
    version,
    { replicaId: -1, isolationLevel, topics: [{ name, partitions: [{ partitionIndex, timestamp }] }] },
    { ignore: timestamp === MAX_TIMESTAMP ? ['timestamp'] : [] },
  )

export const producersOf = (name: string, ...partitionIndexes: number[]): Step =>
  ask(
    'DescribeProducers',
    0,
    { topics: [{ name, partitionIndexes }] },
    { ignore: ['lastTimestamp'], sort: ['activeProducers'] },
  )

/** Creates topics with one replica and saves their ids. */
export function topicsOf(topics: Readonly<Record<string, number>>, configs: readonly object[] = []): Step[] {
  const names = Object.keys(topics)
  return [
    createTopics(names.map(name => ({ name, numPartitions: topics[name], replicationFactor: 1, configs }))),
    ...names.map(name => saveTopicId(name)),
  ]
}
