/** Encodes the records that need a format or schema, with the same code as `ottla produce`. */
import { yieldToOthers } from '../../../base/concurrency.js'
import type { Place } from '../../../base/place.js'
import { buildRecord } from '../../../serde/files/json-record.js'
import { RecordEncoder } from '../../../serde/files/record-encoder.js'
import type { TextInput } from '../../../serde/files/record-input.js'
import { idHeaderOf } from '../../../serde/files/stored-schema.js'
import { FormatError } from '../../../serde/formats/format.js'
import { framed, prefixBytesOf } from '../../../serde/framing.js'
import { bufferOf } from '../../../serde/plain.js'
import { type PartChoice, RecordCodec } from '../../../serde/record-codec.js'
import type { SchemaLookup } from '../../../serde/registry/schema-lookup.js'
import type { Part, RecordBytes } from '../../../serde/types.js'
import { jsonOfPieces } from '../data/json-input.js'
import type { InputRecord, PendingContent, TopicRecords } from '../data/record-input.js'
import { PARTS } from './choices.js'

/** Yield to the event loop after this many records, so that the broker and clients in this process can run. */
export const RECORDS_PER_TURN = 200

/** How one key or value is written. */
export interface EncodingPlan {
  readonly input: TextInput
  /** The format or schema; null writes plain text or JSON. Encoders are cached by the identity of this object. */
  readonly choice: PartChoice | null
}

/** Chooses how to encode a key or value, or throws FormatError. `hasIdHeader`: the schema id is in a header. */
export type EncodingPlanner = (input: TextInput, part: Part, hasIdHeader: boolean) => EncodingPlan

export function isMarked({ format, subject, schemaId, message, original }: TextInput): boolean {
  return (format ?? subject ?? schemaId ?? message ?? original) !== undefined
}

/** If a key or value specifies its own schema, replaces that with `schemaId`. Otherwise returns it unchanged. */
export function withSchemaId(input: TextInput, schemaId: number): TextInput {
  if (!namesSchema(input)) return input
  const { original, schemaId: before } = input
  const moved =
    original && before !== undefined ? framed(schemaId, original.subarray(prefixBytesOf(before))) : undefined
  return { ...input, schemaId, subject: undefined, schemaHash: undefined, original: moved }
}

export function namesSchema({ format, subject, schemaId, message }: TextInput): boolean {
  return format === 'schema' || (subject ?? schemaId ?? message) !== undefined
}

/** The error for a common mistake: a subject in `schemas` is named TOPIC instead of TOPIC-value. */
export function misnamedSubject(topic: string): FormatError {
  const remedy = `name it ${topic}-value, or set valueSubject or valueFormat`
  return new FormatError(`value: the subject ${topic} does not apply to the topic of that name: ${remedy}`)
}

/** Encodes all pending records. Rejects with a TypeError that names the record and the field. */
export async function encodeRecords(
  input: TopicRecords,
  lookup: SchemaLookup,
  plan: EncodingPlanner,
): Promise<TopicRecords> {
  const encoder = new PendingEncoder(input.topic, lookup, plan)
  const records: InputRecord[] = []
  for (const record of input.records) {
    try {
      records.push(record.pending === undefined ? record : await encoder.encode(record))
    } catch (error) {
      throw error instanceof FormatError ? errorAt(input.place.at(record.index), error.message) : error
    }
    if (records.length % RECORDS_PER_TURN === 0) await yieldToOthers()
  }
  return { ...input, records }
}

/** Creates the error for a record. If the message begins with "field: ", the error points to that field. */
function errorAt(place: Place, message: string): TypeError {
  const [, field, rest] = /^(\w+): (.*)/s.exec(message) ?? []
  return field === undefined ? place.error(message) : place.at(field).error(rest!)
}

class PendingEncoder {
  readonly #topic: string
  readonly #lookup: SchemaLookup
  readonly #plan: EncodingPlanner
  readonly #encoders = { key: new Map<PartChoice, PartEncoder>(), value: new Map<PartChoice, PartEncoder>() }

  constructor(topic: string, lookup: SchemaLookup, plan: EncodingPlanner) {
    this.#topic = topic
    this.#lookup = lookup
    this.#plan = plan
  }

  async encode({ index, key, value, headers, partition, timestamp, pending }: InputRecord): Promise<InputRecord> {
    const members = new Map(pending!.fields)
    for (const part of PARTS) if (pending![part]) members.set(part, jsonOfPieces(pending![part].json))
    const read = buildRecord(members, 'To write this object as the value, wrap it: { value: { ... } }')
    const all = read.headers.length === 0 ? headers : headers.concat(read.headers)
    const record = { index, key, value, headers: all, partition, timestamp: read.timestamp ?? timestamp }
    for (const part of PARTS) {
      const [input, content] = [read[part], pending![part]]
      if (input instanceof Uint8Array) record[part] = bufferOf(input)
      else if (content !== undefined) {
        // `input` is null if the object's `toJSON` has returned null. Write that as plain JSON.
        const encoded = input && (await this.#encode(input, content, part, record.headers))
        record[part] = encoded ? bufferOf(encoded[part]!) : plainOf(content)
        record.headers = encoded?.headers ?? record.headers
      }
    }
    return record
  }

  /** Encodes one part, as a record without the other. Returns null if no format or schema applies. */
  async #encode(given: TextInput, content: PendingContent, part: Part, headers: RecordBytes['headers']) {
    // Pass scalars as text and let the schema decide, because in YAML 42 may be meant as a number or as a string.
    const isScalar = given.kind === 'json' && !/^[[{]/.test(given.text)
    const hasIdHeader = idHeaderOf(headers, part) !== undefined
    const { input, choice } = this.#plan(isScalar ? { ...given, kind: 'text' } : given, part, hasIdHeader)
    if (choice === null) return null
    const { codec, encoder } = this.#encoders[part].get(choice) ?? (await this.#open(part, choice))
    if (choice.decoding === 'auto' && !isMarked(input) && encoder.isVerbatim(part)) return null
    const hasBytes = content.json.length > 1 && (input.format ?? 'schema') === 'schema'
    const isAvro = hasBytes && (await this.#schemaOf(input, part, codec, encoder))?.type === 'AVRO'
    const own = isAvro ? { ...input, text: jsonOfPieces(content.json, 'hex') } : input
    return encoder.encode({ key: part === 'key' ? own : null, value: part === 'value' ? own : null, headers })
  }

  async #open(part: Part, choice: PartChoice): Promise<PartEncoder> {
    // This codec encodes only `part`. The other part is set to 'text', so that its subject is not looked up.
    const codec = new RecordCodec(this.#topic, this.#lookup, { key: AS_TEXT, value: AS_TEXT, [part]: choice })
    const opened = { codec, encoder: await RecordEncoder.open(codec) }
    this.#encoders[part].set(choice, opened)
    return opened
  }

  /** Finds the schema that an input will be encoded with. Lookup errors are left for the encoder to report. */
  async #schemaOf({ schemaId, subject }: TextInput, part: Part, codec: RecordCodec, encoder: RecordEncoder) {
    const choice = codec.choiceOf(part)
    if (choice.schema !== undefined || choice.subject !== undefined) return encoder.schemaOf(part)
    if (schemaId !== undefined) return codec.schemaById(schemaId, part).catch(() => null)
    if (subject === undefined) return encoder.schemaOf(part)
    return (await this.#lookup.latest(subject).catch(() => null))?.schema
  }
}

interface PartEncoder {
  readonly codec: RecordCodec
  readonly encoder: RecordEncoder
}

const AS_TEXT: PartChoice = { decoding: 'text' }

function plainOf({ plain }: PendingContent): Buffer {
  if (typeof plain !== 'string') throw plain
  return Buffer.from(plain)
}
