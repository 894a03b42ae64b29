import { HttpError } from '../../../../base/http.js'
import { type FieldPath, fieldText, listFieldPaths, parseFieldPath } from '../../../../serde/fields.js'
import { FormatError } from '../../../../serde/formats/format.js'
import { bufferOf, plainContent } from '../../../../serde/plain.js'
import { RecordCodec } from '../../../../serde/record-codec.js'
import type { SchemaLookup } from '../../../../serde/registry/schema-lookup.js'
import type { Batch, BatchRecord } from './batch-records.js'
import { editablePart, withExactText } from './edited-record.js'
import type { MessageDetails, MessageRow, ScanRequest } from './types.js'

/** The lengths of a preview and of a field in a column, in characters. */
const PREVIEW_LENGTH = 400
const FIELD_LENGTH = 200
const DETAIL_LENGTH = 2 * 1024 * 1024
const HEADERS_SHOWN_MAX = 500
const HEADERS_LENGTH = 1024 * 1024
/** How many bytes of messages a scan request inspects to find field paths for the column chooser. */
const SAMPLED_BYTES = 256 * 1024
const PATHS_MAX = 300

export type DecoderRequest = Pick<ScanRequest, 'keyAs' | 'valueAs' | 'columns'> & { readonly topic: string }

/** Turns the records of a topic into the messages of the page. */
export class Decoder {
  readonly codec: RecordCodec
  /** The paths of the fields found in the previewed messages. */
  readonly paths = new Set<string>()
  readonly #columns: readonly FieldPath[]
  #sampledBytes = 0

  constructor({ topic, keyAs, valueAs, columns = [] }: DecoderRequest, lookup: SchemaLookup) {
    this.codec = new RecordCodec(topic, lookup, { key: { decoding: keyAs }, value: { decoding: valueAs } })
    try {
      this.#columns = columns.map(column => parseFieldPath(column))
    } catch (error) {
      throw error instanceof FormatError ? new HttpError(400, `columns: ${error.message}`) : error
    }
  }

  async preview(batch: Batch, record: BatchRecord): Promise<MessageRow> {
    const message = await this.#message(batch, record, PREVIEW_LENGTH)
    this.#sample(record)
    if (this.#columns.length === 0) return message
    return { ...message, fields: this.#columns.map(path => shortened(fieldText(record, this.codec, path))) }
  }

  async details(batch: Batch, record: BatchRecord): Promise<MessageDetails> {
    const message = await this.#message(batch, record, DETAIL_LENGTH)
    const shown = record.headers.slice(0, HEADERS_SHOWN_MAX)
    const length = Math.floor(HEADERS_LENGTH / shown.length)
    const headers = shown.map(({ key, value }) => ({
      name: key.slice(0, length),
      value: value && withExactText(plainContent(bufferOf(value), 'auto', length), value),
    }))
    const isComplete =
      shown.length === record.headerCount &&
      shown.every(({ key }) => key.length <= length) &&
      ![message.key, message.value, ...headers.map(({ value }) => value)].some(content => content?.isCut)
    return {
      ...message,
      key: await editablePart(message.key, record, 'key', this.codec),
      value: await editablePart(message.value, record, 'value', this.codec),
      headers,
      isComplete,
      compression: batch.header.compressionType,
      timestampType: batch.header.timestampType,
    }
  }

  async #message({ transaction }: Batch, record: BatchRecord, length: number): Promise<MessageRow> {
    const { partition, offset, timestamp, headerCount } = record
    await this.codec.load(record)
    const key = this.codec.content(record, 'key', length)
    const value = this.codec.content(record, 'value', length)
    return { partition, offset, timestamp, key, value, headerCount, ...(transaction && { transaction }) }
  }

  #sample(record: BatchRecord): void {
    const bytes = record.headers.reduce(
      (total, { key, value }) => total + key.length + (value?.length ?? 0) + 1,
      (record.key?.length ?? 0) + (record.value?.length ?? 0),
    )
    if (this.#sampledBytes >= SAMPLED_BYTES) return
    this.#sampledBytes += bytes
    for (const path of listFieldPaths(record, this.codec)) if (this.paths.size < PATHS_MAX) this.paths.add(path)
  }
}

function shortened(json: string | null): string | null {
  if (json === null || json.length <= FIELD_LENGTH) return json
  // Copy the string through a Buffer, because a V8 string slice would keep the whole text in memory.
  return `${Buffer.from(json.slice(0, FIELD_LENGTH).replace(/[\ud800-\udbff]$/, ''))}…`
}
