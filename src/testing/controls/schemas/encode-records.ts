/** Completes pending records with the reader and the encoder of `ottla produce`. */
import { yieldToOthers } from '../../../base/concurrency.js'
import type { Place } from '../../../base/place.js'
import { buildRecord } from '../../../serde/files/json-record.js'
import { RecordEncoder } from '../../../serde/files/record-encoder.js'
import type { PartInput, RecordInput, TextInput } from '../../../serde/files/record-input.js'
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

/** After this many records, the broker and the clients of the process get their turn. */
export const RECORDS_PER_TURN = 200

/** How one key or value is written. */
export interface Plan {
  readonly input: TextInput
  /** Plans that share this object share an encoder. Null writes the input as if there were no codec. */
  readonly choice: PartChoice | null
}

/** `hasIdHeader`: a header names the schema. May throw FormatError. */
export type Planner = (input: TextInput, part: Part, hasIdHeader: boolean) => Plan

export function isMarked({ format, subject, schemaId, message, original }: TextInput): boolean {
  return (format ?? subject ?? schemaId ?? message ?? original) !== undefined
}

/** Replaces the schema that an input names. An input that names none gets the id from the choice of its plan. */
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

/** `topics` and `records` have the names of topics, so people give these to `schemas` too. */
export function misnamedSubject(topic: string): FormatError {
  const remedy = `name it ${topic}-value, or set valueSubject or valueFormat`
  return new FormatError(`value: the subject ${topic} does not apply to the topic of that name: ${remedy}`)
}

/** Rejects with a TypeError that names the record and the field. */
export async function encodeRecords(input: TopicRecords, lookup: SchemaLookup, plan: Planner): Promise<TopicRecords> {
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

/** The message of the reader or the encoder may begin with a field, whose position the place knows. */
function errorAt(place: Place, message: string): TypeError {
  const [, field, rest] = /^(\w+): (.*)/s.exec(message) ?? []
  return field === undefined ? place.error(message) : place.at(field).error(rest!)
}

class PendingEncoder {
  readonly #topic: string
  readonly #lookup: SchemaLookup
  readonly #plan: Planner
  readonly #encoders = { key: new Map<PartChoice, PartEncoder>(), value: new Map<PartChoice, PartEncoder>() }

  constructor(topic: string, lookup: SchemaLookup, plan: Planner) {
    this.#topic = topic
    this.#lookup = lookup
    this.#plan = plan
  }

  async encode({ pending, ...record }: InputRecord): Promise<InputRecord> {
    const members = new Map(pending!.fields)
    for (const part of PARTS) if (pending![part]) members.set(part, jsonOfPieces(pending![part].json))
    const read = buildRecord(members)
    const encoded = { key: record.key, value: record.value, headers: [...record.headers, ...read.headers] }
    for (const part of PARTS) {
      const input = read[part]
      if (input instanceof Uint8Array) encoded[part] = bufferOf(input)
      else if (input !== null) Object.assign(encoded, await this.#encode(input, pending![part]!, part, encoded.headers))
      // `toJSON` has returned null.
      else if (pending![part]) encoded[part] = plainOf(pending![part])
    }
    return { ...record, ...encoded, timestamp: read.timestamp ?? record.timestamp }
  }

  async #encode(given: TextInput, content: PendingContent, part: Part, headers: RecordBytes['headers']) {
    // YAML does not tell whether 42 is meant as a number or as text, so the schema decides.
    const kind = given.kind === 'json' && !/^[[{]/.test(given.text) ? 'text' : given.kind
    const { input, choice } = this.#plan({ ...given, kind }, part, idHeaderOf(headers, part) !== undefined)
    if (choice === null) return { [part]: plainOf(content) }
    const { codec, encoder } = this.#encoders[part].get(choice) ?? (await this.#open(part, choice))
    if (choice.decoding === 'auto' && !isMarked(input) && encoder.isVerbatim(part)) return { [part]: plainOf(content) }
    const hasBytes = content.json.length > 1 && (input.format ?? 'schema') === 'schema'
    const isAvro = hasBytes && (await this.#schemaOf(input, part, codec, encoder))?.type === 'AVRO'
    const own: PartInput = isAvro ? { ...input, text: jsonOfPieces(content.json, 'hex') } : input
    const alone: RecordInput = { key: null, value: null, headers, [part]: own }
    const result = await encoder.encode(alone)
    return { [part]: bufferOf(result[part]!), headers: result.headers }
  }

  async #open(part: Part, choice: PartChoice): Promise<PartEncoder> {
    // With the format 'text' for the other part, the encoder does not look for its subject.
    const codec = new RecordCodec(this.#topic, this.#lookup, { key: AS_TEXT, value: AS_TEXT, [part]: choice })
    const opened = { codec, encoder: await RecordEncoder.open(codec) }
    this.#encoders[part].set(choice, opened)
    return opened
  }

  /** A failure gives null, because the encoder will report it. */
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
  if (plain instanceof Error) throw plain
  return plain
}
