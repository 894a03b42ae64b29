import { copyBytes, type StoredRecord } from '#protocol/records/reader.js'
import { mapConcurrently } from '../../../base/concurrency.js'
import { entryOf } from '../../../base/lists.js'
import { listed, shown } from '../../../base/place.js'
import { INTERNAL_TOPICS } from '../../../controller/internal-topics.js'
import { counted } from '../../../runtime/text.js'
import type { RecordDecoder } from '../schemas/record-decoder.js'
import { existingTopic } from './create-topics.js'
import type { RecordMetadata, TopicRecord } from './data-types.js'
import { waitForEndingTransactions } from './ending-transactions.js'
import { RawJson } from './json-input.js'
import { NotYet, type Operation } from './operation.js'
import { PartitionReader } from './partition-reader.js'
import { partitionsOf } from './partition-requests.js'

export const FORMATS = ['text', 'json', 'bytes'] as const

export interface RecordsQuery {
  readonly topic: string
  readonly count: number
  readonly partition: number | null
  readonly fromOffset: number
  readonly format: (typeof FORMATS)[number]
  readonly metadata: boolean
  readonly uncommitted: boolean
  /** Whether the call came over HTTP. JSON values then stay unparsed, so that 64-bit integers are not rounded. */
  readonly isOverHttp: boolean
}

type AnyRecord = TopicRecord<unknown, unknown> & Partial<RecordMetadata>

/** The size limit of a result. Each record and header counts with its bytes plus OBJECT_BYTES. */
const RESULT_BYTES_MAX = 512 * 1024 * 1024
const OBJECT_BYTES = 200
const SHOWN_RECORDS_MAX = 20
const SHOWN_BYTES_MAX = 1024

/** Collects the records of a topic for one call of `records`. */
export class RecordCollector {
  readonly #operation: Operation
  readonly #query: RecordsQuery
  readonly #decoder: RecordDecoder | null
  readonly #partitions = new Map<number, { readonly reader: PartitionReader; readonly records: AnyRecord[] }>()
  /** The first few records as text, to be shown in the timeout error. */
  readonly #lines: string[] = []
  #topicId: string | null = null
  #count = 0
  #bytes = 0

  constructor(operation: Operation, query: RecordsQuery, decoder: RecordDecoder | null) {
    this.#operation = operation
    this.#query = query
    this.#decoder = decoder
  }

  async collect(): Promise<AnyRecord[]> {
    const operation = this.#operation
    if (this.#query.count === 0 && this.#isMissing) {
      await operation.catchUp()
      // A missing topic is an error, because an empty list would let a test with a misspelled name pass.
      if (this.#isMissing) throw operation.error(`the topic does not exist${this.#details()}`)
    }
    await operation.retry(
      () => this.#attempt(),
      () => this.#details(),
    )
    this.#decoder?.expectSomeResult()
    return [...this.#partitions.values()].flatMap(({ records }) => records)
  }

  get #isMissing(): boolean {
    return this.#operation.image.topics.byName(this.#query.topic) === undefined
  }

  get #isBlocked(): boolean {
    return [...this.#partitions.values()].some(({ reader }) => reader.isBlocked)
  }

  async #attempt(): Promise<void> {
    const operation = this.#operation
    const { count, partition, fromOffset, uncommitted } = this.#query
    const topic = existingTopic(operation, this.#query.topic)
    this.#topicId ??= topic.id
    if (topic.id !== this.#topicId) throw operation.error('the topic was deleted')
    const { length } = topic.partitions
    if ((partition ?? 0) >= length) {
      throw operation.error(`there is no partition ${partition}: the topic has ${counted(length, 'partition')}`)
    }
    for (const each of partitionsOf(operation, topic)) {
      if (this.#partitions.has(each.index) || each.index !== (partition ?? each.index)) continue
      this.#partitions.set(each.index, { reader: new PartitionReader(each, fromOffset, uncommitted), records: [] })
    }
    await this.#readNew()
    if (this.#isBlocked) {
      await waitForEndingTransactions(operation)
      await this.#readNew()
    }
    if (this.#count < count) throw new NotYet(`${this.#count} of ${counted(count, 'record')} arrived`)
  }

  async #readNew(): Promise<void> {
    await mapConcurrently([...this.#partitions], async ([index, { reader, records }]) => {
      for await (const batch of reader.read()) {
        for (const record of batch) {
          if (this.#decoder && !(await this.#decoder.accepts(index, record))) continue
          records.push(this.#take(index, record))
        }
      }
    })
  }

  #take(partition: number, record: StoredRecord): AnyRecord {
    const { format, metadata } = this.#query
    const { key, value, headers, offset, timestamp } = record
    for (const part of [record, ...headers])
      this.#bytes += OBJECT_BYTES + (part.key?.length ?? 0) + (part.value?.length ?? 0)
    if (this.#bytes > RESULT_BYTES_MAX) {
      const limit = `${RESULT_BYTES_MAX / (1024 * 1024)} MiB`
      throw this.#operation.error(`the records need more than ${limit}: use partition, fromOffset or a Kafka client`)
    }
    if (this.#count++ < SHOWN_RECORDS_MAX) this.#lines.push(this.#lineOf(partition, record))
    const ownKey = this.#decoder?.decode(partition, record, 'key')
    const ownValue = this.#decoder?.decode(partition, record, 'value')
    const decode = format === 'bytes' ? copyBytes : recordText
    return {
      key: ownKey !== undefined ? ownKey : decode(key),
      value: ownValue !== undefined ? ownValue : format === 'json' ? this.#parse(partition, record) : decode(value),
      ...(headers.length > 0 && { headers: headersOf(record, decode) }),
      ...(metadata && { partition, offset, timestamp }),
    }
  }

  #parse(partition: number, record: StoredRecord): unknown {
    try {
      const text = recordText(record.value) ?? 'null'
      const value = JSON.parse(text)
      return this.#query.isOverHttp ? new RawJson(text) : value
    } catch {
      throw this.#operation.error(`a value is not JSON: ${this.#lineOf(partition, record)}`)
    }
  }

  #lineOf(partition: number, record: StoredRecord): string {
    const show = (part: 'key' | 'value'): string => {
      const bytes = record[part]?.subarray(0, SHOWN_BYTES_MAX)
      return bytes ? `'${shown(this.#decoder?.textOf(record, part) ?? recordText(bytes)!)}'` : 'null'
    }
    return `partition ${partition}, offset ${record.offset}: key ${show('key')}, value ${show('value')}`
  }

  #details(): string {
    if (this.#isMissing) {
      const names = this.#operation.image.topics.sortedNames().filter(name => !INTERNAL_TOPICS.includes(name))
      return `. Topics: ${listed(names)}`
    }
    const lines = [...this.#lines]
    if (this.#count > lines.length) lines.push(`and ${this.#count - lines.length} more`)
    if (this.#isBlocked)
      lines.push('An open transaction holds back more records. The option uncommitted includes them.')
    return [...lines, ...(this.#decoder?.notes ?? [])].map(line => `\n  ${line}`).join('')
  }
}

function headersOf({ headers }: StoredRecord, decode: (bytes: Uint8Array | null) => unknown): Record<string, unknown> {
  const lists = new Map<string, unknown[]>()
  for (const { key, value } of headers) entryOf(lists, key, () => []).push(decode(value))
  return Object.fromEntries([...lists].map(([key, values]) => [key, values.length === 1 ? values[0] : values]))
}

function recordText(bytes: Uint8Array | null): string | null {
  return bytes === null ? null : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString()
}
