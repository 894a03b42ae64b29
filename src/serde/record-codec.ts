import { HttpError } from '../base/http.js'
import { entryOf } from '../base/lists.js'
import { FormatError, isSchemaType, type ParsedSchema, unlessInvalid } from './formats/format.js'
import type { Value } from './formats/values.js'
import { framed, headerOf, mayBeLong, prefixBytesOf, readSchemaId, type SchemaId } from './framing.js'
import { bufferOf, cut, plainBytes, plainContent, plainText, plainValue, Undecodable } from './plain.js'
import { OwnSchemaIds } from './registry/own-schema-ids.js'
import { NO_REGISTRY } from './registry/registry-calls.js'
import { type SearchedSchemas, searchRelatedSchemas } from './registry/related-schemas.js'
import type { SchemaLookup } from './registry/schema-lookup.js'
import { type Content, type ContentInput, type Decoding, type Part, partIn, type RecordBytes } from './types.js'

/** The largest key or value that is decoded with a schema. This bounds the time and memory for one record. */
export const PARSED_BYTES_MAX = 4 * 1024 * 1024
const REASON_LENGTH_MAX = 400
/**
 * After this many unknown schema ids, only ids from the topic's own subjects are looked up. Otherwise arbitrary binary
 * data could cause one lookup per record.
 */
const UNKNOWN_IDS_MAX = 100
/** `forgetFailures` clears the cache of schemas if it has more entries than this. */
const KEPT_SCHEMAS_MAX = 1000

/** The user's options for encoding and decoding the keys or the values of a topic. */
export interface PartChoice {
  /** The format for reading; 'auto' by default. For writing, each input names its own format. */
  readonly decoding?: Decoding | undefined
  /** A schema from a file. It decodes payloads without a schema id, and is the reader's schema for those with one. */
  readonly schema?: ParsedSchema | undefined
  /** The schema id to write before payloads encoded with `schema`. If unset, no prefix is written. */
  readonly schemaId?: number | undefined
  /** Overrides the default subject, TOPIC-key or TOPIC-value. */
  readonly subject?: string | undefined
  /** The default Protobuf message type, for inputs that do not specify one and payloads without message indexes. */
  readonly message?: string | undefined
}

export interface CodecOptions {
  readonly key?: PartChoice | undefined
  readonly value?: PartChoice | undefined
  /** The user's word that the records with a schema id were written with the schema files. */
  readonly trustsFiles?: boolean
}

/** Encodes JSON with a schema that has been looked up. Throws FormatError. */
export type SchemaEncoder = (json: string, message?: string) => Uint8Array
type SchemaChoice = Pick<ContentInput, 'subject' | 'schemaId'>

/** A payload without its id prefix, and the schema that decodes it. */
interface Payload {
  readonly schema: ParsedSchema
  readonly payload: Uint8Array
  readonly schemaId: number | undefined
}

/**
 * Converts the keys and values of one topic between bytes and the text that people read and write. Reading is
 * synchronous, so that a search does not allocate a promise per record:
 *
 *   const loading = codec.load(record)
 *   if (loading !== undefined) await loading
 *   codec.content(record, 'value')
 */
export class RecordCodec {
  readonly topic: string
  /** The first schema decoding error. The affected key or value was shown as plain data instead. */
  problem: string | undefined
  readonly #lookup: SchemaLookup
  readonly #choices: Readonly<Record<Part, PartChoice>>
  /** For each id that was looked up, the schema or the error message. */
  readonly #schemas = {
    key: new Map<SchemaId, ParsedSchema | string>(),
    value: new Map<SchemaId, ParsedSchema | string>(),
  }
  readonly #unknownIds = { key: 0, value: 0 }
  readonly #ownIds: Readonly<Record<Part, OwnSchemaIds>>
  /** With `trustsFiles`, the schema id for which each file stands. */
  readonly #trustedIds: Map<Part, SchemaId> | null
  readonly #withoutSchema = new Set<Part>()
  readonly #writers = new Map<string, Promise<{ readonly id: number; readonly schema: ParsedSchema }>>()

  constructor(topic: string, lookup: SchemaLookup, { key = {}, value = {}, trustsFiles }: CodecOptions = {}) {
    this.topic = topic
    this.#lookup = lookup
    this.#choices = { key, value }
    this.#trustedIds = trustsFiles ? new Map() : null
    const ownIds = (part: Part) => new OwnSchemaIds(lookup, topic, this.subjectOf(part))
    this.#ownIds = { key: ownIds('key'), value: ownIds('value') }
  }

  choiceOf(part: Part): PartChoice {
    return partIn(this.#choices, part)
  }

  decodingOf(part: Part): Decoding {
    return this.choiceOf(part).decoding ?? 'auto'
  }

  /** Loads a record's schemas. Returns undefined if they are cached. Errors show up as `problem` when decoding. */
  load(record: RecordBytes): Promise<unknown> | undefined {
    const key = this.#load(record, 'key')
    const value = this.#load(record, 'value')
    return key && value ? Promise.all([key, value]) : (key ?? value)
  }

  /** The error that marked the registry as down, or null. While set, no requests are sent until `forgetFailures`. */
  get outage(): HttpError | null {
    const { failure } = this.#lookup
    return failure instanceof HttpError && failure.status >= 500 ? failure : null
  }

  /** Lets `load` retry failed lookups. A consumer that follows a topic calls this periodically. */
  forgetFailures(): void {
    this.#lookup.renew()
    for (const part of ['key', 'value'] as const) {
      const schemas = partIn(this.#schemas, part)
      if (schemas.size > KEPT_SCHEMAS_MAX) schemas.clear()
      for (const [id, found] of schemas) if (typeof found === 'string') schemas.delete(id)
      this.#unknownIds[part] = 0
      partIn(this.#ownIds, part).forgetFailure()
    }
  }

  /** Decodes the key or value to at most `length` characters, and sets `problem` on failure. Call `load` first. */
  content(record: RecordBytes, part: Part, length = Infinity): Content | null {
    const bytes = partIn(record, part)
    if (bytes === null) return null
    const result = this.#withSchema(record, part, ({ schema, payload, schemaId }): Content => {
      const { json, message } = schema.decode(payload, this.choiceOf(part).message)
      return { format: schema.type, text: json, size: bytes.length, schemaId, message }
    })
    if (typeof result === 'object') return cut(result, length)
    const plain = plainContent(bufferOf(bytes), this.decodingOf(part), length)
    return result === undefined ? plain : { ...plain, problem: result }
  }

  /**
   * Decodes the key or value to a typed value. Call `load` first. `fields` names the top-level fields that the caller
   * needs, so that the decoder may skip the others. Pass the same unchanged set for each record.
   */
  value(record: RecordBytes, part: Part, fields?: ReadonlySet<string>): Value | Undecodable {
    const bytes = partIn(record, part)
    if (bytes === null) return null
    const result = this.#withSchema(record, part, ({ schema, payload }) => ({
      value: schema.read(payload, fields, this.choiceOf(part).message),
    }))
    if (result === undefined) return plainValue(bufferOf(bytes), this.decodingOf(part), fields)
    return typeof result === 'object' ? result.value : new Undecodable(result)
  }

  /** Returns a key or value as searchable text. Call `load` first. Much faster than `content` for schemaless data. */
  text(record: RecordBytes, part: Part): string | null {
    const bytes = partIn(record, part)
    if (bytes === null) return null
    const { message } = this.choiceOf(part)
    const result = this.#withSchema(record, part, ({ schema, payload }) => schema.decode(payload, message))
    return typeof result === 'object' ? result.json : plainText(bufferOf(bytes), this.decodingOf(part))
  }

  /** The subject of the topic's keys or values. */
  subjectOf(part: Part): string {
    return this.choiceOf(part).subject ?? `${this.topic}-${part}`
  }

  /** Returns the default schema for input without `subject` or `schemaId`, or null if the topic has none. */
  async schemaOf(part: Part): Promise<ParsedSchema | null> {
    const { schema, subject } = this.choiceOf(part)
    if (schema !== undefined) return schema
    try {
      return (await this.#writer({}, part)).schema
    } catch (error) {
      if (error instanceof HttpError && error.status === 404 && subject === undefined) return null
      throw error
    }
  }

  /** Asks the registry whether the topic has subjects, for `lacksSchema`. Errors of the registry are ignored. */
  async loadSubjects(): Promise<void> {
    for (const part of ['key', 'value'] as const) {
      if ((await this.schemaOf(part).catch(reasonOf)) === null) this.#withoutSchema.add(part)
    }
  }

  /** Whether `loadSubjects` has found that the topic's keys or values have no schema. */
  lacksSchema(part: Part): boolean {
    return this.#withoutSchema.has(part)
  }

  /** Returns the schema that `content` uses to decode the key or value. Call `load` first. */
  schemaIn(record: RecordBytes, part: Part): ParsedSchema | undefined {
    return this.choiceOf(part).schema ?? this.writerOf(record, part)
  }

  /** Returns the registry's schema for the id of the key or value, if it has one. Call `load` first. */
  writerOf(record: RecordBytes, part: Part): ParsedSchema | undefined {
    const found = partIn(this.#schemas, part).get(this.#idOf(record, part) ?? -1)
    return typeof found === 'string' ? undefined : found
  }

  /** Searches the other schemas of the topic, for a record that has a schema. A schema from a file has no others. */
  async searchRelatedSchemas(
    record: RecordBytes,
    part: Part,
    isEnough: (schema: ParsedSchema) => boolean,
  ): Promise<SearchedSchemas> {
    if (this.choiceOf(part).schema !== undefined) return 'topic'
    const [id, schema] = [this.#idOf(record, part)!, this.schemaIn(record, part)!]
    const use = { topic: this.topic, subject: this.subjectOf(part), id, schema }
    return searchRelatedSchemas(this.#lookup.fork(), use, isEnough)
  }

  /** Returns the schema ids registered under the topic's subjects, newest first. */
  async ownIds(part: Part): Promise<number[]> {
    const own = partIn(this.#ownIds, part)
    if (!own.isCurrent) await own.update()
    return [...own.ids].reverse()
  }

  /** Returns the schema with this id. Rejects with FormatError if the lookup fails. */
  async schemaById(id: SchemaId, part: Part): Promise<ParsedSchema> {
    if (!partIn(this.#schemas, part).has(id)) await this.#find(id, part)
    const found = partIn(this.#schemas, part).get(id)!
    if (typeof found === 'string') throw new FormatError(`schema ${id}: ${found}`)
    return found
  }

  /** Encodes a key or value. Rejects with FormatError for invalid input, and with HttpError if a lookup fails. */
  async encode(input: ContentInput, part: Part): Promise<Uint8Array> {
    if (input.format !== 'schema') return plainBytes(input.text, input.format)
    return (await this.encoderOf(input, part))(input.text, input.message)
  }

  /** Looks up the schema that `encode` would use for the input, so that many records need only one promise. */
  async encoderOf(input: SchemaChoice, part: Part): Promise<SchemaEncoder> {
    const choice = this.choiceOf(part)
    const { id, schema } =
      choice.schema === undefined
        ? await this.#writer(input, part)
        : { id: input.schemaId ?? choice.schemaId, schema: choice.schema }
    const prefix = id !== undefined && schema.writesPrefix ? framed(id, new Uint8Array()) : undefined
    return (text, message = choice.message) => {
      const payload = schema.encode(text[0] === '\ufeff' ? text.slice(1) : text, message, prefix)
      if (prefix !== undefined) return payload
      return id === undefined ? payload.subarray(schema.indexesOf?.(message).length ?? 0) : framed(id, payload)
    }
  }

  /** Looks up the schema for writing. The result is cached, so all records of an import use the same version. */
  #writer({ subject: given, schemaId }: SchemaChoice, part: Part) {
    const subject = given ?? this.subjectOf(part)
    return entryOf(this.#writers, `${schemaId}/${subject}`, () =>
      schemaId === undefined
        ? this.#lookup.latest(subject)
        : this.#lookup.byId(schemaId, subject).then(schema => ({ id: schemaId, schema })),
    )
  }

  #load(record: RecordBytes, part: Part): Promise<void> | undefined {
    if (this.#lookup.failure !== null) return undefined
    const id = this.#idOf(record, part)
    if (id === null) return undefined
    const own = partIn(this.#ownIds, part)
    const isDoubtful = partIn(this.#unknownIds, part) >= UNKNOWN_IDS_MAX && !partIn(this.#schemas, part).has(id)
    if ((isDoubtful || this.#mayBeNumber(record, part)) && !own.ids.has(id as number)) {
      return own.isCurrent ? undefined : own.update().then(() => this.#load(record, part))
    }
    return partIn(this.#schemas, part).has(id) ? undefined : this.#find(id, part)
  }

  async #find(id: SchemaId, part: Part): Promise<void> {
    const found = await this.#lookup.byId(id, this.subjectOf(part)).catch(reasonOf)
    partIn(this.#schemas, part).set(id, found)
    if (typeof found === 'string') this.#unknownIds[part]++
  }

  /** Whether the bytes could be a plain long or double that only happens to start like a schema id prefix. */
  #mayBeNumber(record: RecordBytes, part: Part): boolean {
    if (this.choiceOf(part).schema !== undefined) return false
    return mayBeLong(partIn(record, part)!) && this.decodingOf(part) === 'auto' && !headerOf(record, part)
  }

  #idOf(record: RecordBytes, part: Part): SchemaId | null {
    const bytes = partIn(record, part)
    const decoding = this.decodingOf(part)
    if (bytes === null || (decoding !== 'auto' && decoding !== 'schema')) return null
    const header = headerOf(record, part)
    const id = header ? readSchemaId(header) : bytes[0] === 0 || decoding === 'schema' ? readSchemaId(bytes) : null
    // When guessing the format, ignore id 0, because every small 64-bit integer starts with the same bytes.
    return decoding === 'auto' && id === 0 ? null : id
  }

  /** Calls `use` with the record's schema. Returns its result, an error message, or undefined if there is no schema. */
  #withSchema<T extends object>(record: RecordBytes, part: Part, use: (reading: Payload) => T): T | string | undefined {
    const decoding = this.decodingOf(part)
    if (decoding !== 'auto' && decoding !== 'schema') return undefined
    const { schema } = this.choiceOf(part)
    const result = schema ? this.#withFile(schema, record, part, use) : this.#withRegistry(record, part, use)
    if (typeof result === 'string') this.problem ??= result
    return result
  }

  #withRegistry<T>(record: RecordBytes, part: Part, use: (reading: Payload) => T): T | string | undefined {
    const bytes = partIn(record, part)!
    const isGuess = this.decodingOf(part) === 'auto'
    const id = this.#idOf(record, part)
    if (id === null) return isGuess ? undefined : 'It does not begin with a schema id.'
    const own = partIn(this.#ownIds, part)
    if (this.#mayBeNumber(record, part) && !own.ids.has(id as number))
      return own.failure && `Schema ${id}: ${own.failure}`
    const header = headerOf(record, part)
    const found = this.#loaded(id, part)
    if (typeof found === 'string') return `Schema ${id}: ${found}`
    if (bytes.length > PARSED_BYTES_MAX) return `Schema ${id}: more than ${PARSED_BYTES_MAX} bytes are not decoded.`
    try {
      const payload = (header ? Buffer.concat([header, bytes]) : bytes).subarray(prefixBytesOf(id))
      return use({ schema: found, payload, schemaId: typeof id === 'number' && !header ? id : undefined })
    } catch (error) {
      return `Schema ${id}: ${reasonOf(error)}`
    }
  }

  /** Returns the schema that `load` has found for an id, or the reason why there is none. */
  #loaded(id: SchemaId, part: Part): ParsedSchema | string {
    const reason =
      partIn(this.#unknownIds, part) < UNKNOWN_IDS_MAX ? 'it was not looked up' : "the topic's subjects do not have it"
    return partIn(this.#schemas, part).get(id) ?? this.#lookup.failure?.message ?? reason
  }

  #withFile<T>(schema: ParsedSchema, record: RecordBytes, part: Part, use: (reading: Payload) => T): T | string {
    const bytes = partIn(record, part)!
    if (bytes.length > PARSED_BYTES_MAX) return `More than ${PARSED_BYTES_MAX} bytes are not decoded.`
    const { message } = this.choiceOf(part)
    const id = this.#idOf(record, part)
    const header = headerOf(record, part)
    let problem: string | undefined
    if (id) {
      const payload = (header ? Buffer.concat([header, bytes]) : bytes).subarray(prefixBytesOf(id))
      const schemaId = typeof id === 'number' && !header ? id : undefined
      try {
        const result = use({ schema, payload: this.#resolve(schema, id, payload, part), schemaId })
        this.#trustedIds?.set(part, id)
        return result
      } catch (error) {
        problem = `Schema ${id}: ${reasonOf(error)}`
      }
      // A payload without an id may happen to begin like one. That is ruled out if the id's schema decodes the rest.
      if (header || unlessInvalid(() => this.writerOf(record, part)?.decode(payload, message))) return problem
    }
    try {
      const indexes = schema.indexesOf?.(message)
      return use({ schema, payload: indexes ? Buffer.concat([indexes, bytes]) : bytes, schemaId: undefined })
    } catch (error) {
      return problem ?? reasonOf(error)
    }
  }

  /** Converts a payload of the schema with this id to one of the reader's schema. Throws FormatError. */
  #resolve(reader: ParsedSchema, id: SchemaId, payload: Uint8Array, part: Part): Uint8Array {
    const writer = this.#loaded(id, part)
    if (typeof writer !== 'string') {
      if (writer.type !== reader.type) throw new FormatError(`it is ${writer.type}, but the file is ${reader.type}`)
      return reader.resolve?.(writer, payload, this.choiceOf(part).message) ?? payload
    }
    if (writer !== NO_REGISTRY) throw new FormatError(writer)
    // JSON names its fields. Avro and Protobuf have only positions and numbers, so another version of the schema may
    // show other fields or values without any error.
    if (reader.type === 'JSON') return payload
    if (this.#trustedIds === null) throw new FormatError(`the file may be another version, and ${NO_REGISTRY}`)
    const trusted = this.#trustedIds.get(part) ?? id
    if (trusted !== id) throw new FormatError(`the file already stands for schema ${trusted}, and ${NO_REGISTRY}`)
    return payload
  }
}

/** Converts decoded content to the input for `encode`. */
export function toInput({ format, text, schemaId, message }: Content): ContentInput {
  return isSchemaType(format) ? { format: 'schema', text, schemaId, message } : { format, text }
}

function reasonOf(error: unknown): string {
  if (error instanceof FormatError || error instanceof HttpError) return error.message.slice(0, REASON_LENGTH_MAX)
  throw error
}
