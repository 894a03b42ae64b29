import { isRetriable } from '#protocol/errors.js'
import { HttpError } from '../../../../base/http.js'
import { sum } from '../../../../base/lists.js'
import { Failure } from '../../../../kafka-client/failure.js'
import { KeyPlacement } from '../../../../kafka-client/imports/key-placement.js'
import type { Topic } from '../../../../kafka-client/partitions.js'
import { Producer } from '../../../../kafka-client/producer.js'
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
  // Reuse the compression of a resent message. Uncompressed, it might exceed max.message.bytes.
  const producer = await Producer.open(client, topic, source?.batch.header.compressionType ?? 'none')
  producer.add(record, request.partition)
  await producer.flush().catch(error => {
    if (!(error instanceof Failure) || !isRetriable(error.code)) throw error
    throw new HttpError(503, `The message may or may not have been written: ${error.message}`)
  })
  const misfit = findMisfit(topic, request, record.key)
  return { ...producer.lastWritten!, ...(misfit !== null && { warning: misfit }) }
}

function findMisfit(topic: Topic, { partition, source, key: edited }: ProduceRequest, key: Uint8Array | null) {
  if (partition === undefined) return null
  // A key that returns to its own partition may have been put there by any client's partitioner.
  const isInPlace = source?.topic === topic.name && source.partition === partition && edited === undefined
  return new KeyPlacement(topic.partitions.length, isInPlace ? undefined : 'murmur2').add(key, partition)
}

/** Limits the total size of the key, value and headers that need parsing, because parsing blocks the thread. */
function expectParsable({ key, value, headers = [] }: ProduceRequest): void {
  const inputs = [key, value, ...headers.map(header => header.value)]
  if (sum(inputs.map(input => (input && input.format !== 'text' ? input.text.length : 0))) > PARSED_BYTES_MAX) {
    throw new HttpError(413, `a message may have at most ${PARSED_BYTES_MAX} characters of JSON, hex and Base64`)
  }
}
