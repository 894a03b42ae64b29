import { HttpError } from '../../base/http.js'
import { FormatError, type ParsedSchema, unlessInvalid } from '../formats/format.js'
import { ID_HEADERS, readSchemaId, type SchemaId } from '../framing.js'
import { plainBytes } from '../plain.js'
import type { PartChoice, RecordCodec, SchemaEncoder } from '../record-codec.js'
import type { Part, PlainFormat, RecordBytes } from '../types.js'
import { hasEscapedBytes } from './database-cells.js'
import { isJson, isSameJson } from './json-parts.js'
import type { PartInput, RecordInput, TextInput } from './record-input.js'
import { decodesTo, hashSchema, idHeaderOf, type StoredSchema, storedBytes } from './stored-schema.js'

const MOVED_IDS_MAX = 1000
const BINARY_FORMATS: readonly PlainFormat[] = ['bytes', 'hex', 'base64']
const WITHOUT_ID = {
  key: "keys are written without a schema id, which Confluent's deserializers need",
  value: "values are written without a schema id, which Confluent's deserializers need",
}
const ESCAPED_BYTES =
  'a string for Avro bytes has \\x, which is written as these two characters. ' +
  'If it is a blob of DuckDB or PostgreSQL, export CSV, or write it as {"hex": "00ff"}'
const CONTAINER_START = /^\s*[[{]/

/** What the user's options and the registry say about the keys, or about the values. */
interface PartRules {
  readonly part: Part
  readonly choice: PartChoice
  /** The schemaless format that the user has chosen. */
  readonly format: PlainFormat | undefined
  /** The schema for input that names neither a schema nor a format. */
  readonly schema: ParsedSchema | null
  /** Whether all input is encoded with the subject's latest version. */
  readonly isForced: boolean
  readonly isVerbatim: boolean
  /** Encodes with `schema`. It is looked up for the first record that needs it. */
  encoder: SchemaEncoder | undefined
  /** What the schema ids of exported records have turned out to mean here. */
  readonly exportedIds: Map<number, FoundSchema & { readonly schemaHash: string | undefined }>
}

type FoundSchema = Pick<StoredSchema, 'schema' | 'schemaId'>

/** Only a lookup in the registry needs a promise. One for each record would double the time of an import. */
type Encoded<T> = T | Promise<T>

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
  readonly #rules: Readonly<Record<Part, PartRules>>
  readonly #warn: (message: string) => void
  readonly #warned = new Set<string>()
  readonly #checkedSchemas = new WeakSet<ParsedSchema>()
  /** Maps an exported schema, keyed by `part/hash`, to its id in the target registry. */
  readonly #movedIds = new Map<string, Promise<number | undefined>>()

  private constructor(codec: RecordCodec, rules: Record<Part, PartRules>, warn: (text: string) => void) {
    this.#codec = codec
    this.#rules = rules
    this.#warn = warn
  }

  /** Looks up the topic's schemas and creates an encoder. Rejects with HttpError if the lookup fails. */
  static async open(codec: RecordCodec, warn: (message: string) => void = () => {}): Promise<RecordEncoder> {
    const rules = { key: await readRules(codec, 'key'), value: await readRules(codec, 'value') }
    return new RecordEncoder(codec, rules, warn)
  }

  /** The schema for input that names neither a schema nor a format. */
  schemaOf(part: Part): ParsedSchema | null {
    return this.#rules[part].schema
  }

  /** Whether input is written unchanged when it specifies no schema or format. */
  isVerbatim(part: Part): boolean {
    return this.#rules[part].isVerbatim
  }

  /** Encodes a record. Throws FormatError for invalid input, or rejects with it. */
  encode(input: RecordInput): Encoded<RecordBytes> {
    const headers = this.#withoutOldId(input.headers, input.key, this.#rules.key)
    const key = this.#encodePart(input.key, this.#rules.key, headers)
    if (key instanceof Promise) return key.then(key => this.#withValue(key, input.value, headers))
    return this.#withValue(key, input.value, headers)
  }

  #withValue(key: Uint8Array | null, input: PartInput, given: RecordBytes['headers']): Encoded<RecordBytes> {
    const headers = this.#withoutOldId(given, input, this.#rules.value)
    const value = this.#encodePart(input, this.#rules.value, headers)
    return value instanceof Promise ? value.then(value => ({ key, value, headers })) : { key, value, headers }
  }

  /** Removes the header with the old schema id, because a deserializer would prefer it to the new id. */
  #withoutOldId(headers: RecordBytes['headers'], input: PartInput, { part, isForced }: PartRules) {
    return isForced && input !== null ? headers.filter(({ key }) => key !== ID_HEADERS[part]) : headers
  }

  #encodePart(input: PartInput, rules: PartRules, headers: RecordBytes['headers']): Encoded<Uint8Array | null> {
    if (input === null) return null
    if (input instanceof Uint8Array && rules.isVerbatim) return input
    try {
      const bytes = this.#encode(input, rules, headers.length === 0 ? undefined : idHeaderOf(headers, rules.part))
      return bytes instanceof Promise ? bytes.catch(error => failIn(rules.part, error)) : bytes
    } catch (error) {
      return failIn(rules.part, error)
    }
  }

  #encode(input: NonNullable<PartInput>, rules: PartRules, header: Uint8Array | undefined): Encoded<Uint8Array> {
    if (input instanceof Uint8Array) return this.#unchanged(input, rules)
    const { kind, text, format } = input
    const own = format === 'schema' ? undefined : format
    if (own !== undefined && BINARY_FORMATS.includes(own)) return this.#unchanged(plainBytes(text, own), rules)
    const namesSchema = format === 'schema' || (input.schemaId ?? input.subject ?? input.message) !== undefined
    const chosen = rules.format
    // A string with a schema id (a leading zero byte, or a header) is already encoded, as in kcat's output.
    const isPayload = kind === 'string' && !namesSchema && !format && (text[0] === '\0' || header !== undefined)
    if (isPayload && chosen === undefined) return this.#unchanged(plainBytes(text, 'text'), rules)
    if (rules.isForced) return this.#withDefault(input, rules)
    if (own !== undefined) return plain(input, own)
    if (chosen !== undefined) return plain(namesSchema ? { kind, text } : input, chosen)
    const hasDefault = rules.schema !== null
    if (namesSchema || (hasDefault && header !== undefined)) return this.#withOwnSchema(input, rules, header)
    return hasDefault ? this.#withDefault(input, rules) : plain(input, 'text')
  }

  #unchanged(bytes: Uint8Array, { part, schema, isForced }: PartRules): Uint8Array {
    if (isForced) {
      const subject = this.#codec.subjectOf(part)
      throw new FormatError(`the input has only its bytes, which cannot be encoded with the subject ${subject}`)
    }
    if (schema !== null) {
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

  async #openEncoder(rules: PartRules): Promise<void> {
    const { part, choice, schema } = rules
    this.#warnOfSchema(schema)
    if (choice.schema !== undefined && choice.schemaId === undefined) this.#warnOnce(WITHOUT_ID[part])
    rules.encoder = await this.#codec.encoderOf({}, part)
  }

  #withDefault(input: TextInput, rules: PartRules): Encoded<Uint8Array> {
    const { part, schema, encoder: encode } = rules
    if (encode === undefined) return this.#openEncoder(rules).then(() => this.#withDefault(input, rules))
    const message = rules.choice.message ?? input.message
    const { kind, text } = input
    const isString = kind === 'string' && (input.schemaId !== undefined || input.format === 'schema')
    // Treat input that starts with `{` or `[` as JSON, unless the schema expects a plain string.
    const isWhole =
      kind === 'json' ||
      (!isString &&
        CONTAINER_START.test(text) &&
        (kind === 'text' || isJson(text)) &&
        schema?.fieldType([], message)?.kind !== 'text')
    if (isWhole) {
      if (!this.#warned.has(ESCAPED_BYTES) && hasEscapedBytes(schema, text)) this.#warnOnce(ESCAPED_BYTES)
      return encode(text, message)
    }

    // Try both readings: the input `42` is a number for the schema "long", but a string for the schema "string".
    const hasTwoReadings = !isString && isJson(text)
    const quoted = JSON.stringify(text)
    const [first, second] = hasTwoReadings && kind === 'text' ? [text, quoted] : [quoted, text]
    try {
      return encode(first, message)
    } catch (error) {
      const bytes = hasTwoReadings ? unlessInvalid(() => encode(second, message)) : undefined
      if (bytes !== undefined) return bytes
      if (!(error instanceof FormatError) || rules.isForced) throw error
      if (kind === 'text' && text === 'null' && part === 'value') {
        throw new FormatError(`${error.message}. A tombstone needs a JSON record, as \`consume --json\` prints it`)
      }
      throw new FormatError(`${error.message}. To write plain text despite the schema, choose the ${part} format text`)
    }
  }

  #withOwnSchema(input: TextInput, rules: PartRules, header: Uint8Array | undefined): Encoded<Uint8Array> {
    const { subject, original } = input
    const json = input.kind === 'string' ? JSON.stringify(input.text) : input.text
    const message = rules.choice.message ?? input.message
    const encode = (found: FoundSchema | undefined) => {
      if (found === undefined) return this.#codec.encode({ format: 'schema', text: json, subject, message }, rules.part)
      const stored = { schema: found.schema, message, schemaId: found.schemaId, header }
      return original !== undefined && decodesTo(stored, original, json) ? original : storedBytes(stored, json)
    }
    const known = header === undefined ? rules.exportedIds.get(input.schemaId ?? -1) : undefined
    if (known !== undefined && known.schemaHash === input.schemaHash) return encode(known)
    return this.#findOwnSchema(input, rules, header).then(encode)
  }

  /** Finds the schema that the input or its header names by an id, or else the user's file. */
  async #findOwnSchema(
    input: TextInput,
    rules: PartRules,
    header: Uint8Array | undefined,
  ): Promise<FoundSchema | undefined> {
    const { part, choice, exportedIds } = rules
    const { schemaHash, subject } = input
    const schemaId = input.schemaId === undefined ? undefined : await this.#idHere(input.schemaId, schemaHash, part)
    const id = schemaId ?? (header && readSchemaId(header)!)
    if (header !== undefined && (schemaId ?? subject) !== undefined) {
      throw new FormatError(`the header ${ID_HEADERS[part]} names a schema too`)
    }
    const schema = choice.schema ?? (id === undefined ? undefined : await this.#schemaById(id, part))
    if (schema === undefined) return undefined
    if (id !== undefined && schemaHash !== undefined && schemaHash !== hashSchema(schema)) {
      throw new FormatError(
        `schema ${id} was another schema when this record was exported. ${this.#adviceFor(part)}, ` +
          `or remove ${part}SchemaHash if the id is right`,
      )
    }
    this.#warnOfSchema(schema)
    const found = { schema, schemaId, schemaHash }
    if (input.schemaId !== undefined && exportedIds.size < MOVED_IDS_MAX) exportedIds.set(input.schemaId, found)
    return found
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

async function readRules(codec: RecordCodec, part: Part): Promise<PartRules> {
  const [choice, decoding] = [codec.choiceOf(part), codec.decodingOf(part)]
  const format = decoding === 'auto' || decoding === 'schema' ? undefined : decoding
  const schema = format === undefined ? await codec.schemaOf(part) : null
  if (format === undefined && schema === null && (decoding === 'schema' || choice.message !== undefined)) {
    throw new FormatError(`the registry has no subject ${codec.subjectOf(part)}`)
  }
  const isForced = choice.subject !== undefined || (decoding === 'schema' && choice.schema === undefined)
  const isVerbatim = schema === null && (format ?? 'text') === 'text'
  return { part, choice, format, schema, isForced, isVerbatim, encoder: undefined, exportedIds: new Map() }
}

/** Throws the error again. If it is about the input, its message then names the part. */
function failIn(part: Part, error: unknown): never {
  if (!(error instanceof FormatError || error instanceof HttpError)) throw error
  // Drop "line 1" from the message, because the caller adds the line number in the file.
  throw new FormatError(`${part}: ${error.message.replace(/^(Invalid JSON at )line 1, column/, '$1character')}`)
}

function plain({ kind, text, format: own, original }: TextInput, format: PlainFormat): Uint8Array {
  // If the record explicitly sets the format 'json', keep a string's JSON quotes.
  const content = kind === 'string' && own === 'json' ? JSON.stringify(text) : text
  const bytes = plainBytes(content, format)
  if (original === undefined || (format !== 'json' && format !== 'text')) return bytes
  const before = Buffer.from(original).toString()
  return isJson(before.replace(/^\ufeff/, '')) && isJson(content) && isSameJson(before, content) ? original : bytes
}
