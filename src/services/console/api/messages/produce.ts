import { isRetriable } from '#protocol/errors.js'
import type { NewRecord } from '#protocol/records/build.js'
import { HttpError } from '../../../../base/http.js'
import { sum } from '../../../../base/lists.js'
import { Failure } from '../../../../kafka-client/failure.js'
import type { Topic } from '../../../../kafka-client/partitions.js'
import { createKeylessChooser, Producer } from '../../../../kafka-client/producer.js'
import { TopicPartitioner } from '../../../../kafka-client/topic-partitioner.js'
import type { Transport } from '../../../../kafka-client/transport.js'
import { wallTime } from '../../../../runtime/node/real-time.js'
import { PARSED_BYTES_MAX, RecordCodec } from '../../../../serde/record-codec.js'
import type { SchemaLookup } from '../../../../serde/registry/schema-lookup.js'
import { HEADERS_MAX } from './batch-records.js'
import { existingTopic } from './browsed-topic.js'
import { editedRecord } from './edited-record.js'
import { recordAt } from './one-record.js'
import type { ProduceRequest, ProduceResult } from './types.js'

/** Only edits with a schema are decoded again, so the codec need not guess their format. */
const WITH_SCHEMA = { decoding: 'schema' } as const

/** Writes one message with the current time. */
export async function produce(
  client: Transport,
  name: string,
  request: ProduceRequest,
  lookup: SchemaLookup,
): Promise<ProduceResult> {
  expectParsable(request)
  const topic = await existingTopic(client, name, request.partition === undefined ? [] : [request.partition])
  const source = request.source && (await recordAt(client, request.source.topic, request.source))
  if (request.source?.timestamp !== undefined && request.source.timestamp !== source?.record.timestamp) {
    throw new HttpError(409, 'This offset now has another message. Nothing was sent. Reload the page.')
  }
  if (request.headers === undefined && source !== undefined && source.record.headerCount > HEADERS_MAX) {
    throw new HttpError(422, `a message with more than ${HEADERS_MAX} headers cannot be sent again`)
  }
  const codec = new RecordCodec(request.source?.topic ?? name, lookup, { key: WITH_SCHEMA, value: WITH_SCHEMA })
  const record = { ...(await editedRecord(request, codec, source?.record)), timestamp: Math.floor(wallTime()) }
  const { partition, ...remarks } = await choosePartition(client, topic, record, request.partition)
  // Reuse the compression of a resent message. Uncompressed, it might exceed max.message.bytes.
  const producer = await Producer.open(client, topic, source?.batch.header.compressionType ?? 'none')
  producer.add(record, partition)
  await producer.flush().catch(error => {
    if (!(error instanceof Failure) || !isRetriable(error.code)) throw error
    throw new HttpError(503, `The message may or may not have been written: ${error.message}`)
  })
  return { ...producer.lastWritten!, ...remarks }
}

/** Obeys the partition that the user has `chosen`, but warns if the key belongs in another. */
async function choosePartition(client: Transport, topic: Topic, record: NewRecord, chosen: number | undefined) {
  const count = topic.partitions.length
  if (record.key === null) return { partition: chosen ?? createKeylessChooser(count)(record) }
  const partitioner = new TopicPartitioner(topic, count)
  await partitioner.read(client)
  const { partition, doubt } = partitioner.place(record.key)
  if (chosen !== undefined) {
    const warning = `this key belongs in partition ${partition}. A key that is in two partitions loses its order`
    return { partition: chosen, ...(doubt === undefined && chosen !== partition && { warning }) }
  }
  if (!doubt?.isHarmful) return { partition, ...(doubt && { warning: doubt.message }) }
  const remedy = `Enter a partition; Kafka's Java client would choose ${partition}`
  throw new HttpError(409, `Nothing was sent, because ${doubt.message}. ${remedy}.`)
}

/** Limits the total size of the key, value and headers that need parsing, because parsing blocks the thread. */
function expectParsable({ key, value, headers = [] }: ProduceRequest): void {
  const inputs = [key, value, ...headers.map(header => header.value)]
  if (sum(inputs.map(input => (input && input.format !== 'text' ? input.text.length : 0))) > PARSED_BYTES_MAX) {
    throw new HttpError(413, `a message may have at most ${PARSED_BYTES_MAX} characters of JSON, hex and Base64`)
  }
}
