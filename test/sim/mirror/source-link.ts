/** Connects a command with the model of the source, and answers the requests that only a mirror sends. */
import { requestCodec, responseCodec } from '#protocol/codec.js'
import { ErrorCode } from '#protocol/errors.js'
import type { DescribeProducers } from '#protocol/messages/describe-producers.js'
import { Fetch, type FetchRequest, type FetchResponse } from '#protocol/messages/fetch.js'
import type { OffsetForLeaderEpoch } from '#protocol/messages/offset-for-leader-epoch.js'
import { batchPositions } from '#protocol/records/batch.js'
import type { Api, RequestOf } from '#protocol/schema.js'
import type { Client } from '#src/kafka-client/client.js'
import { lastOffsetAt } from '#storage/segment/any-batch.js'
import { findMarkers, isMarker } from '../backup/batches.js'
import { SourceBroker } from '../backup/source/broker.js'
import { chooseVersion, createClient, type Link, lostConnection, transmit } from '../backup/source/client.js'
import { BROKERS } from '../backup/source/cluster.js'
import type { SourceLog } from '../backup/source/log.js'
import { READ_COMMITTED } from '../client/reader.js'
import type { SimProcess } from '../process.js'
import type { Source } from './source.js'
import type { MirrorWorld } from './world.js'

export function connectSource(world: MirrorWorld, source: Source, process: SimProcess, link: Link): Client {
  const { scheduler } = world.target
  const random = world.target.randomOf(`link of ${process.name}`)
  const brokers = new Map(BROKERS.map(id => [id, new SourceBroker(source.cluster, id, link.fetchBytesMax)]))
  // A few messages are slow, so that the source changes between the answers of two brokers.
  const delayMs = () => random.next() * link.latencyMs * (random.below(20) === 0 ? 10 : 1)
  const client = createClient(source.cluster, (id, api, sent) => {
    const version = chooseVersion(source.cluster, api)
    const request = transmit(requestCodec(api, version), sent)
    const waitsUntil = scheduler.now + (api.key === Fetch.key ? (request as FetchRequest).maxWaitMs : 0)
    const isLost = source.activity.isDisturbed && random.next() * link.failOneIn < 1
    return new Promise((resolve, reject) => {
      const fail = () => reject(lostConnection())
      const serve = (): void => {
        source.waiting.delete(serve)
        scheduler.cancel(next)
        if (process.isDead) return
        if (isLost || source.state !== 'up' || !brokers.has(id))
          return void scheduler.after(
            source.state === 'silent' ? client.timeoutMs : delayMs(),
            process,
            'network',
            fail,
          )
        const response = answer(source, brokers.get(id)!, api, request)
        if (scheduler.now < waitsUntil && mustWait(request, response as FetchResponse)) {
          source.waiting.add(serve)
          next = scheduler.at(waitsUntil, null, 'fetch', serve)
          return
        }
        world.target.debug(process.name, `${api.name} at source ${id}`, [sent, response])
        const received = transmit(responseCodec(api, version), response)
        const lateMs = brokers.get(id)!.takeDelayMs()
        if (lateMs < client.timeoutMs) scheduler.after(delayMs() + lateMs, process, 'network', () => resolve(received))
        else scheduler.after(client.timeoutMs, process, 'network', fail)
      }
      let next = scheduler.after(delayMs(), null, 'network', serve)
    })
  })
  return client
}

function mustWait({ minBytes }: FetchRequest, { responses }: FetchResponse): boolean {
  const all = responses.flatMap(({ partitions }) => partitions)
  return minBytes > 0 && all.every(one => !one.errorCode && !one.records?.length && !one.divergingEpoch)
}

function answer(source: Source, broker: SourceBroker, api: Api, request: never): object {
  if (api.key === Fetch.key) return fetch(source, broker, request)
  if (api.name === 'OffsetForLeaderEpoch') return findEpochEnds(broker, request)
  if (api.name === 'DescribeProducers') return describeProducers(broker, request)
  const handle = broker.handlers[api.name]
  if (handle === undefined) throw new Error(`the model does not answer ${api.name} requests`)
  return handle(request)
}

/** Takes names or topic ids, and remembers what it has served. */
function fetch(source: Source, broker: SourceBroker, request: FetchRequest): object {
  const { cluster } = source
  const known = [...cluster.topics, cluster.offsetsTopic, cluster.shareTopic]
  const topics = request.topics.map(one => ({
    ...one,
    topic: one.topic || (known.find(({ id }) => id === one.topicId)?.name ?? ''),
  }))
  const { responses } = broker.handlers.Fetch!({ ...request, topics, isolationLevel: 0 } as never) as FetchResponse
  for (const [at, { topic, partitions }] of responses.entries()) {
    for (const [index, one] of partitions.entries()) {
      const records = one.records as Buffer
      const count = [...batchPositions(records)].length
      if (count === 0) continue
      const log = cluster.topic(topic!)!.logs[one.partitionIndex]!
      const { fetchOffset } = topics[at]!.partitions[index]!
      source.served(log, log.batches.filter(({ endOffset }) => endOffset > fetchOffset).slice(0, count))
      if (request.isolationLevel === READ_COMMITTED) Object.assign(one, isolate(log, fetchOffset, records))
    }
  }
  return {
    responses: responses.map(({ topic, partitions }, at) => ({
      topic,
      topicId: topics[at]!.topicId,
      partitions: topic ? partitions : partitions.map(one => ({ ...one, errorCode: ErrorCode.UNKNOWN_TOPIC_ID })),
    })),
  }
}

/** Cuts the records at the last stable offset, and lists the aborted transactions. */
function isolate({ stableOffset, batches }: SourceLog, fetchOffset: number, records: Buffer): object {
  const end = [...batchPositions(records)].find(at => lastOffsetAt(records, at) >= stableOffset)
  // The batches come in descending order, so each marker keeps the first one of its transaction.
  const firstBatches = new Map([...findMarkers(batches)].map(([batch, marker]) => [marker, batch]))
  const abortedTransactions = [...firstBatches]
    .filter(([{ kind, baseOffset }]) => kind === 'ABORT' && baseOffset >= fetchOffset)
    .map(([, { producerId, baseOffset }]) => ({ producerId, firstOffset: baseOffset }))
  return { records: records.subarray(0, end), abortedTransactions: abortedTransactions.reverse() }
}

function findEpochEnds(broker: SourceBroker, request: RequestOf<typeof OffsetForLeaderEpoch>): object {
  const topics = request.topics.map(({ topic, partitions }) => ({
    topic,
    partitions: partitions.map(({ partition, currentLeaderEpoch, leaderEpoch }) => {
      const log = broker.lead(topic, partition, currentLeaderEpoch)
      if (typeof log === 'number') return { partition, errorCode: log }
      const { epoch, endOffset } = log.endOfEpoch(leaderEpoch)
      return { partition, errorCode: 0, leaderEpoch: epoch, endOffset }
    }),
  }))
  return { topics }
}

function describeProducers(broker: SourceBroker, request: RequestOf<typeof DescribeProducers>): object {
  const topics = request.topics.map(({ name, partitionIndexes }) => ({
    name,
    partitions: partitionIndexes.map(partitionIndex => {
      const log = broker.lead(name, partitionIndex, -1)
      if (typeof log === 'number') return { partitionIndex, errorCode: log, activeProducers: [] }
      return { partitionIndex, errorCode: 0, activeProducers: listProducers(log) }
    }),
  }))
  return { topics }
}

/** As in Kafka, the state of a producer outlives its records. */
function listProducers(log: SourceLog): object[] {
  const producers = new Map<number, { currentTxnStartOffset: number }>()
  for (const batch of log.branch.value) {
    const { producerId, producerEpoch, timestamp: lastTimestamp, baseOffset } = batch
    if (producerId < 0) continue
    const open = producers.get(producerId)?.currentTxnStartOffset ?? -1
    const currentTxnStartOffset = isMarker(batch) ? -1 : open < 0 ? baseOffset : open
    const producer = { producerId, producerEpoch, lastTimestamp, coordinatorEpoch: 0, currentTxnStartOffset }
    producers.set(producerId, producer)
  }
  return [...producers.values()]
}
