/** Detects producer mistakes that tests usually miss, because the mistakes do harm only when something fails. */
import { BATCH_HEADER_BYTES, producerId, recordsCount } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import { entryOf } from '../../base/lists.js'
import { counted, printable } from '../../runtime/text.js'
import { type ClientRequest, passes, type RequestFilter, readRequestBody } from './client-request.js'
import type { TracedTopicNames } from './topic-names.js'
import { shortened } from './trace-text.js'

/** The maximum number of writers that we track. A writer is a combination of client id and topic. */
const WRITERS_MAX = 1000
/** Limits the batches that we keep as samples. Their keys are compared when the trace is read. */
const SAMPLE_BYTES_MAX = { ofWriter: 2 * 1024 * 1024, ofAll: 8 * 1024 * 1024 }
const SAMPLES_MAX = 10_000
const KEYS_MAX = 100_000
const INFLATED_BYTES_MAX = 16 * 1024 * 1024

/** Tells whether a Produce request has got an error, or has lost its connection before the response. */
export type HasFailed = () => boolean

/** What we know about the writes of one client id to one topic. */
interface Writer {
  readonly clientId: string | null
  readonly topic: string
  /** The latest batch without a producer id, by partition. */
  readonly latest: Map<number, { readonly hasFailed: HasFailed; readonly count: number }>
  weakAcks: number | null
  hasRetried: boolean
  sampleBytes: number
}

interface Sample {
  readonly writer: Writer
  /** Tells apart producers that have the same client id. */
  readonly producerId: number
  readonly partition: number
  /** The topic's partition count when the batch was written. If it changes, a key may move to another partition. */
  readonly partitions: number
  /** The batch as a Latin-1 string. A small Buffer would keep the whole of Node's shared pool slab in memory. */
  readonly batch: string
}

export class ProducerWarnings {
  readonly #writers = new Map<string, Writer>()
  readonly #samples: Sample[] = []
  #sampleBytes = 0

  onProduce(request: ClientRequest, frame: Buffer, hasFailed: HasFailed, topics: TracedTopicNames): void {
    const { clientId } = request
    const { acks, topicData = [] } = readRequestBody(request, frame) ?? {}
    for (const { name, topicId, partitionData } of topicData) {
      const topic: string = name || (topics.nameOf(topicId) ?? '')
      const id = `${topic} ${clientId}`
      if (this.#writers.size >= WRITERS_MAX && !this.#writers.has(id)) continue
      const fresh = () => ({ clientId, topic, latest: new Map(), weakAcks: null, hasRetried: false, sampleBytes: 0 })
      const writer = entryOf<string, Writer>(this.#writers, id, fresh)
      if (acks === 0 || acks === 1) writer.weakAcks = acks
      const partitions = topics.partitionsOf(request.nodeId, topic)
      for (const { index, records } of partitionData) {
        if (records === null || records.length < BATCH_HEADER_BYTES || index < 0 || index >= partitions) continue
        if (producerId(records, 0) < 0 && acks !== 0) noteRetry(writer, index, hasFailed, recordsCount(records, 0))
        if (partitions > 1) this.#keep(writer, index, partitions, records)
      }
    }
  }

  read({ apis, group, topic, clientId }: RequestFilter): string[] {
    if (apis?.has('Produce') === false || group !== undefined) return []
    const writers = [...this.#writers.values()].filter(
      one => passes(topic, one.topic) && passes(clientId, one.clientId),
    )
    const warnings = writers.flatMap(writer => {
      const subject = `The producer ${nameOfWriter(writer)}`
      const acks =
        `${subject} writes to ${shortened(writer.topic)} with acks=${writer.weakAcks}, ` +
        'so a failing leader can lose its records. Set acks=all.'
      const retry =
        `${subject} has retried a write to ${shortened(writer.topic)} without idempotence, ` +
        'which can duplicate and reorder records. Turn on idempotence.'
      return [...(writer.weakAcks === null ? [] : [acks]), ...(writer.hasRetried ? [retry] : [])]
    })
    const topics = new Set(writers.map(writer => writer.topic))
    return [...warnings, ...[...topics].flatMap(name => this.#findSplitKeys(name))].map(printable)
  }

  #keep(writer: Writer, partition: number, partitions: number, records: Buffer): void {
    const { ofWriter, ofAll } = SAMPLE_BYTES_MAX
    if (writer.sampleBytes + records.length > ofWriter || this.#sampleBytes + records.length > ofAll) return
    if (this.#samples.length >= SAMPLES_MAX) return
    writer.sampleBytes += records.length
    this.#sampleBytes += records.length
    const batch = records.toString('latin1')
    this.#samples.push({ writer, producerId: producerId(records, 0), partition, partitions, batch })
  }

  /** Finds keys that two producers have written to different partitions. */
  #findSplitKeys(topic: string): string[] {
    const samples = this.#samples.filter(({ writer }) => writer.topic === topic)
    const isSameProducer = (a: Sample, b: Sample) => a.writer === b.writer && a.producerId === b.producerId
    if (samples.every(sample => isSameProducer(sample, samples[0]!))) return []
    const firsts = new Map<string, Sample>()
    const split = new Set<string>()
    let example = ''
    for (const sample of samples) {
      for (const key of firsts.size < KEYS_MAX ? keysOf(sample) : []) {
        const first = entryOf(firsts, `${sample.partitions} ${key}`, () => sample)
        if (first.partition === sample.partition || isSameProducer(first, sample)) continue
        split.add(key)
        const [one, other] = [first, sample].map(each => `${nameOfWriter(each.writer)} to partition ${each.partition}`)
        example ||= `${one} and ${other}`
      }
    }
    if (split.size === 0) return []
    return [
      `Producers write ${counted(split.size, 'key')} of ${shortened(topic)} to different partitions, for example ` +
        `${example}. The records of such a key have no order. Use one partitioner: librdkafka and confluent-kafka ` +
        'agree with Java and kafkajs only with partitioner=murmur2_random.',
    ]
  }
}

/**
 * Remembers a batch, and sets `writer.hasRetried` if the batch looks like a retry: the previous batch for the partition
 * has failed, and this one has at least as many records.
 */
function noteRetry(writer: Writer, partition: number, hasFailed: HasFailed, count: number): void {
  const before = writer.latest.get(partition)
  writer.latest.set(partition, { hasFailed, count })
  if (writer.hasRetried || before === undefined || before.count > count) return
  writer.hasRetried = before.hasFailed()
}

function keysOf({ batch }: Sample): string[] {
  try {
    const records = readRecords(Buffer.from(batch, 'latin1'), 0, INFLATED_BYTES_MAX)
    return [...records].flatMap(({ key }) => (key === null ? [] : Buffer.from(key).toString('latin1')))
  } catch {
    // The batch is corrupt, so the broker has rejected it too, or it is too large to decompress here.
    return []
  }
}

function nameOfWriter({ clientId }: Writer): string {
  return `'${shortened(clientId ?? '')}'`
}
