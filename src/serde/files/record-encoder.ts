import { HttpError } from '../../base/http.js'
import { FormatError, type ParsedSchema } from '../formats/format.js'
import { ID_HEADERS, readSchemaId, type SchemaId } from '../framing.js'
import { plainBytes } from '../plain.js'
import type { RecordCodec } from '../record-codec.js'
import type { Part, PlainFormat, RecordBytes } from '../types.js'
import { hasEscapedBytes } from './database-cells.js'
import { isJson, isSameJson } from './json-parts.js'
import type { PartInput, RecordInput, TextInput } from './record-input.js'
import { decodesTo, hashSchema, idHeaderOf, storedBytes } from './stored-schema.js'

const MOVED_IDS_MAX = 1000
const PARTS = ['key', 'value'] as const
const BINARY_FORMATS: readonly unknown[] = ['bytes', 'hex', 'base64']
const WITHOUT_ID = {
  key: "keys are written without a schema id, which Confluent's deserializers need",
  value: "values are written without a schema id, which Confluent's deserializers need",
}
const ESCAPED_BYTES =
  'a string for Avro bytes has \\x, which is written as these two characters. ' +
  'If it is a blob of DuckDB or PostgreSQL, export CSV, or write it as {"hex": "00ff"}'
const CONTAINER_START = /^\s*[[{]/

/**
 * Encodes a file's records for one topic. The first item that applies decides how a key or value is written:
 *
 *   1. the user's subject option, or the format option 'schema': everything is re-encoded with the latest version
 *   2. the record's own schemaless format, or its raw bytes
 *   3. the user's format option, if it is a schemaless format
 *   4. the record's own schema id or subject
 *   5. the user's schema file, or else the topic's subject
 *   6. the unchanged text
 */
export class RecordEncoder {
  readonly #codec: RecordCodec
  readonly #defaults: Readonly<Record<Part, ParsedSchema | null>>
  readonly #warn: (message: string) => void
  readonly #warned = new Set<string>()
  readonly #checkedSchemas = new WeakSet<ParsedSchema>()
  /** Maps an exported schema, keyed by `part/hash`, to its id in the target registry. */
  readonly #movedIds = new Map<string, Promise<number | undefined>>()

  private constructor(codec: RecordCodec, defaults: Record<Part, ParsedSchema | null>, warn: (text: string) => void) {
    this.#codec = codec
    this.#defaults = defaults
    this.#warn = warn
  }

  /** Looks up the topic's schemas and creates an encoder. Rejects with HttpError if the lookup fails. */
  static async open(codec: RecordCodec, warn: (message: string) => void = () => {}): Promise<RecordEncoder> {
    const schemaOf = async (part: Part) => {
      if (chosenFormat(codec, part) !== undefined) return null
      const schema = await codec.schemaOf(part)
      const { decoding, message } = codec.choiceOf(part)
      if (schema !== null || (decoding !== 'schema' && message === undefined)) return schema
      throw new FormatError(`the registry has no subject ${codec.subjectOf(part)}`)
    }
    return new RecordEncoder(codec, { key: await schemaOf('key'), value: await schemaOf('value') }, warn)
  }

  /** The schema for input that names neither a schema nor a format. */
  schemaOf(part: Part): ParsedSchema | null {
    return this.#defaults[part]
  }

  /** Whether input is written unchanged when it specifies no schema or format. */
  isVerbatim(part: Part): boolean {
    return this.#defaults[part] === null && (chosenFormat(this.#codec, part) ?? 'text') === 'text'
  }

  /** Encodes a record. Returns no promise if nothing needs encoding. Rejects with FormatError for invalid input. */
  encode(input: RecordInput): RecordBytes | Promise<RecordBytes> {
    const { key, value, headers } = input
    const isKeyDone = key === null || (key instanceof Uint8Array && this.isVerbatim('key'))
    const isValueDone = value === null || (value instanceof Uint8Array && this.isVerbatim('value'))
    return isKeyDone && isValueDone ? { key, value, headers } : this.#encodeParts(input)
  }

  async #encodeParts(input: RecordInput): Promise<RecordBytes> {
    const record = { key: null as Uint8Array | null, value: null as Uint8Array | null, headers: input.headers }
    for (const part of PARTS) {
      if (input[part] === null) continue
      // Remove the header with the old schema id, because a deserializer would prefer it to the new id.
      if (this.#isForced(part)) record.headers = record.headers.filter(({ key }) => key !== ID_HEADERS[part])
      try {
        const bytes = this.#encode(input[part], part, idHeaderOf(record.headers, part))
        record[part] = bytes instanceof Uint8Array ? bytes : await bytes
      } catch (error) {
        if (!(error instanceof FormatError || error instanceof HttpError)) throw error
        // Drop "line 1" from the message, because the caller adds the line number in the file.
        throw new FormatError(`${part}: ${error.message.replace(/^(Invalid JSON at )line 1, column/, '$1character')}`)
      }
    }
    return record
  }

  #isForced(part: Part): boolean {
    const { subject, decoding, schema } = this.#codec.choiceOf(part)
    return subject !== undefined || (decoding === 'schema' && schema === undefined)
  }

  #encode(input: NonNullable<PartInput>, part: Part, header: Uint8Array | undefined): Uint8Array | Promise<Uint8Array> {
    if (input instanceof Uint8Array) return this.#unchanged(input, part)
    const { kind, text, format } = input
    if (BINARY_FORMATS.includes(format)) return this.#unchanged(plainBytes(text, format as PlainFormat), part)
    const namesSchema = format === 'schema' || (input.schemaId ?? input.subject ?? input.message) !== undefined
    const chosen = chosenFormat(this.#codec, part)
    // A string with a schema id (a leading zero byte, or a header) is already encoded, as in kcat's output.
    const isPayload = kind === 'string' && !namesSchema && !format && (text[0] === '\0' || header !== undefined)
    if (isPayload && chosen === undefined) return this.#unchanged(plainBytes(text, 'text'), part)
    if (this.#isForced(part)) return this.#withDefault(input, part)
    if (format !== undefined && format !== 'schema') return plain(input, format)
    if (chosen !== undefined) return plain(namesSchema ? { kind, text } : input, chosen)
    const hasDefault = this.#defaults[part] !== null
    if (namesSchema || (hasDefault && header !== undefined)) return this.#withOwnSchema(input, part, header)
    return hasDefault ? this.#withDefault(input, part) : plain(input, 'text')
  }

  #unchanged(bytes: Uint8Array, part: Part): Uint8Array {
    if (this.#isForced(part)) {
      const subject = this.#codec.subjectOf(part)
      throw new FormatError(`the input has only its bytes, which cannot be encoded with the subject ${subject}`)
    }
    if (this.#defaults[part] !== null) {
      this.#warnOnce(
        `${part}s that the input has only as bytes are written unchanged, with any schema id that they have`,
      )
    }
    return bytes
  }

  #warnOnce(message: string): void {
    if (!this.#warned.has(message)) this.#warn(message)
    this.#warned.add(message)
  }

  #warnOfSchema(schema: ParsedSchema | null): void {
    if (schema === null || this.#checkedSchemas.has(schema)) return
    this.#checkedSchemas.add(schema)
    for (const warning of schema.warnings?.() ?? []) this.#warnOnce(warning)
  }

  async #withDefault(input: TextInput, part: Part): Promise<Uint8Array> {
    this.#warnOfSchema(this.#defaults[part])
    const codec = this.#codec
    const message = codec.choiceOf(part).message ?? input.message
    const encode = (text: string) => codec.encode({ format: 'schema', text, message }, part)
    const { schema, schemaId } = codec.choiceOf(part)
    if (schema !== undefined && schemaId === undefined) this.#warnOnce(WITHOUT_ID[part])
    const { kind, text } = input
    const isString = kind === 'string' && (input.schemaId !== undefined || input.format === 'schema')
    const isContainer = !isString && CONTAINER_START.test(text) && (kind === 'text' || isJson(text))
    // Treat input that starts with `{` or `[` as JSON, unless the schema expects a plain string.
    if (kind === 'json' || (isContainer && this.#defaults[part]?.fieldType([], message)?.kind !== 'text')) {
      if (!this.#warned.has(ESCAPED_BYTES) && hasEscapedBytes(this.#defaults[part], text)) this.#warnOnce(ESCAPED_BYTES)
      return encode(text)
    }
    try {
      // Try both readings: the input `42` is a number for the schema "long", but a string for the schema "string".
      if (!isString && isJson(text)) {
        const [first, second] = kind === 'text' ? [text, JSON.stringify(text)] : [JSON.stringify(text), text]
        return await encode(first).catch(error => encode(second).catch(() => Promise.reject(error)))
      }
      return await encode(JSON.stringify(text))
    } catch (error) {
      if (!(error instanceof FormatError) || this.#isForced(part)) throw error
      if (kind === 'text' && text === 'null' && part === 'value') {
        throw new FormatError(`${error.message}. A tombstone needs a JSON record, as \`consume --json\` prints it`)
      }
      throw new FormatError(`${error.message}. To write plain text despite the schema, choose the ${part} format text`)
    }
  }

  async #withOwnSchema(input: TextInput, part: Part, header: Uint8Array | undefined): Promise<Uint8Array> {
    const codec = this.#codec
    const { schemaHash, subject, original } = input
    const schemaId = input.schemaId === undefined ? undefined : await this.#idHere(input.schemaId, schemaHash, part)
    const json = input.kind === 'string' ? JSON.stringify(input.text) : input.text
    const message = codec.choiceOf(part).message ?? input.message
    const id = schemaId ?? (header && readSchemaId(header)!)
    if (header !== undefined && (schemaId ?? subject) !== undefined) {
      throw new FormatError(`the header ${ID_HEADERS[part]} names a schema too`)
    }
    const schema = codec.choiceOf(part).schema ?? (id === undefined ? undefined : await this.#schemaById(id, part))
    if (schema === undefined) return codec.encode({ format: 'schema', text: json, subject, message }, part)
    if (id !== undefined && schemaHash !== undefined && schemaHash !== hashSchema(schema)) {
      throw new FormatError(
        `schema ${id} was another schema when this record was exported. ${this.#adviceFor(part)}, ` +
          `or remove ${part}SchemaHash if the id is right`,
      )
    }
    this.#warnOfSchema(schema)
    const stored = { schema, message, schemaId, header }
    return original !== undefined && decodesTo(stored, original, json) ? original : storedBytes(stored, json)
  }

  async #schemaById(id: SchemaId, part: Part): Promise<ParsedSchema> {
    try {
      return await this.#codec.schemaById(id, part)
    } catch (error) {
      if (!(error instanceof FormatError) || !/not found\.?$/i.test(error.message)) throw error
      throw new FormatError(`this registry has no schema ${id}. ${this.#adviceFor(part)}`)
    }
  }

  #adviceFor(part: Part): string {
    const subject = this.#codec.subjectOf(part)
    return `Register the record's schema in the subject ${subject}, or choose a ${part} subject to encode it anew`
  }

  /** Translates an exported schema id to the id in this registry, by comparing the hashes of the schemas. */
  async #idHere(id: number, hash: string | undefined, part: Part): Promise<number> {
    const { schema, schemaId } = this.#codec.choiceOf(part)
    if (schema !== undefined) return schemaId ?? id
    if (hash === undefined) return id
    if (await this.#hasHash(id, hash, part)) return id
    const name = `${part}/${hash}`
    if (!this.#movedIds.has(name)) {
      if (this.#movedIds.size === MOVED_IDS_MAX) this.#movedIds.clear()
      this.#movedIds.set(name, this.#findByHash(id, hash, part))
    }
    return (await this.#movedIds.get(name)) ?? id
  }

  async #findByHash(before: number, hash: string, part: Part): Promise<number | undefined> {
    for (const id of await this.#codec.ownIds(part)) {
      if (!(await this.#hasHash(id, hash, part))) continue
      this.#warn(`schema ${before} of the export has the id ${id} in this registry, so ${part}s get that id`)
      return id
    }
    return undefined
  }

  async #hasHash(id: number, hash: string, part: Part): Promise<boolean> {
    try {
      return hashSchema(await this.#codec.schemaById(id, part)) === hash
    } catch (error) {
      if (error instanceof FormatError) return false
      throw error
    }
  }
}

function chosenFormat(codec: RecordCodec, part: Part): PlainFormat | undefined {
  const decoding = codec.decodingOf(part)
  return decoding === 'auto' || decoding === 'schema' ? undefined : decoding
}

function plain({ kind, text, format: own, original }: TextInput, format: PlainFormat): Uint8Array {
  // If the record explicitly sets the format 'json', keep a string's JSON quotes.
  const content = kind === 'string' && own === 'json' ? JSON.stringify(text) : text
  const bytes = plainBytes(content, format)
  if (original === undefined || (format !== 'json' && format !== 'text')) return bytes
  const before = Buffer.from(original).toString()
  return isJson(before.replace(/^\ufeff/, '')) && isJson(content) && isSameJson(before, content) ? original : bytes
}
