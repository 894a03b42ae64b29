/** Builds the key, value and headers of a new message, or of a message that is edited and resent. */
import type { RecordHeader } from '#protocol/records/record.js'
import { HttpError } from '../../../../base/http.js'
import { idHeaderOf, storedBytes } from '../../../../serde/files/stored-schema.js'
import { FormatError, isSchemaType } from '../../../../serde/formats/format.js'
import { ID_HEADERS, prefixBytesOf, readSchemaId } from '../../../../serde/framing.js'
import { bufferOf } from '../../../../serde/plain.js'
import { type RecordCodec, toInput } from '../../../../serde/record-codec.js'
import type { RecordBytes } from '../../../../serde/types.js'
import { exactBytes, exactText } from './stored-form.js'
import type { Content, ContentInput, EditableContent, EditedInput, Part, ProduceRequest } from './types.js'

const PARTS = ['key', 'value'] as const
const NOTHING: RecordBytes = { key: null, value: null, headers: [] }
const BINARY_FORMATS: readonly unknown[] = ['bytes', 'hex', 'base64']

/** Encodes the key, value and headers of `request`. A part that is not edited keeps the bytes of `source`. */
export async function editedRecord(request: ProduceRequest, codec: RecordCodec, source = NOTHING) {
  const record = await encodeRecord(request, codec, source)
  for (const part of PARTS) {
    const input = request[part]
    if (input?.format !== 'schema' || source[part] === null) continue
    record[part] = (await inStoredForm(record, part, input, codec, source)) ?? record[part]
  }
  return record
}

/** Adds the stored form to the decoded key or value of a record. */
export async function editablePart(
  content: Content | null,
  record: RecordBytes,
  part: Part,
  codec: RecordCodec,
): Promise<EditableContent | null> {
  if (content === null || content.isCut) return content
  if (content.format === 'JSON') return withExactText(content, record[part]!.subarray(prefixLength(record, part)))
  if (!isSchemaType(content.format)) return withExactText(content, record[part]!)
  const encoded = await encodeAgain(content, record, part, codec)
  return encoded?.equals(record[part]!) ? content : { ...content, isForeign: true }
}

export function withExactText(content: Content, bytes: Uint8Array): EditableContent {
  if (content.isCut || !['text', 'json', 'JSON'].includes(content.format)) return content
  const exact = exactText(bytes)
  return exact === content.text ? content : { ...content, exact }
}

/**
 * Restores two things that a schema's encoder leaves out: the spelling of JSON, and the lack of Protobuf's message
 * indexes, on which the readers of @kafkajs/confluent-schema-registry rely. Returns undefined unless the result means
 * exactly the same.
 */
async function inStoredForm(
  record: RecordBytes,
  part: Part,
  input: EditedInput,
  codec: RecordCodec,
  source: RecordBytes,
) {
  const decode = async (one: RecordBytes) => {
    await codec.load(one)
    const content = codec.content(one, part)!
    return isSchemaType(content.format) ? content : undefined
  }
  const [original, wanted, encoded] = [await decode(source), await decode(record), record[part]!]
  if (original === undefined || wanted?.format !== original.format) return undefined

  const start = prefixLength(record, part)
  let payload: Uint8Array | undefined
  if (wanted.format === 'JSON' && input.isExact) payload = Buffer.from(input.text)
  else if (start > 0 && lacksIndexes(source, part, original, codec))
    payload = encoded.subarray(start + codec.writerOf(record, part)!.indexesOf!(wanted.message).length)
  if (payload === undefined) return undefined

  const bytes = Buffer.concat([encoded.subarray(0, start), payload])
  const result = await decode({ ...record, [part]: bytes })
  return (['text', 'schemaId', 'message'] as const).every(name => result?.[name] === wanted[name]) ? bytes : undefined
}

/** Whether the fields of a Protobuf message follow its schema id directly. A field's tag is at least 8. */
function lacksIndexes(record: RecordBytes, part: Part, { message }: Content, codec: RecordCodec): boolean {
  const [start, indexes] = [prefixLength(record, part), codec.writerOf(record, part)?.indexesOf?.(message)]
  const first = record[part]![start] ?? Infinity
  return start > 0 && indexes !== undefined && first >= 8 && first !== indexes[0]
}

/** Encodes the decoded key or value of a record, as an edit without changes would. Undefined if that is refused. */
async function encodeAgain(content: Content, record: RecordBytes, part: Part, codec: RecordCodec) {
  try {
    return bufferOf((await editedRecord({ [part]: toInput(content) }, codec, record))[part]!)
  } catch (error) {
    if (error instanceof HttpError) return undefined
    throw error
  }
}

/** The number of bytes before the payload of a key or value that has a schema. */
function prefixLength(record: RecordBytes, part: Part): number {
  return idHeaderOf(record.headers, part) ? 0 : prefixBytesOf(readSchemaId(record[part]!)!)
}

/** Encodes the parts that `request` has, and copies the others from `source`. */
async function encodeRecord(request: ProduceRequest, codec: RecordCodec, source: RecordBytes) {
  const record = { key: source.key, value: source.value, headers: await encodeHeaders(request, codec, source) }
  for (const part of PARTS) {
    const input = request[part]
    if (input === undefined) continue
    const header = idHeaderOf(record.headers, part)
    const oldHeader = idHeaderOf(source.headers, part)
    const namesNoSchema = input?.format === 'schema' && input.subject === undefined && input.schemaId === undefined
    const prefix = namesNoSchema ? (header ?? oldHeader ?? guidPrefixOf(source[part])) : undefined
    record[part] = await withErrorPrefix(part, async () => {
      if (input?.format === 'schema' && input.text.trim() === '') {
        throw new FormatError('it is empty. Enter its fields as JSON, or choose the format Null')
      }
      return prefix === undefined ? encode(input, part, codec) : withId(prefix, input!, part, codec, header)
    })
    // Remove a schema id header that no longer matches the content, because deserializers would trust it.
    const isInherited = header !== undefined && oldHeader !== undefined && bufferOf(header).equals(oldHeader)
    const editsPayload = input?.isExact || BINARY_FORMATS.includes(input?.format)
    const isStale = input?.format === 'schema' || (isInherited && !editsPayload)
    if (isStale && prefix === undefined) record.headers = record.headers.filter(({ key }) => key !== ID_HEADERS[part])
  }
  return record
}

async function encode(input: EditedInput | null, part: Part, codec: RecordCodec): Promise<Uint8Array | null> {
  if (input?.isExact && (input.format === 'text' || input.format === 'json'))
    return exactBytes(input.text, input.format)
  return input && codec.encode(input, part)
}

async function encodeHeaders(
  { headers }: ProduceRequest,
  codec: RecordCodec,
  source: RecordBytes,
): Promise<RecordHeader[]> {
  if (headers === undefined) return [...source.headers]
  const result: RecordHeader[] = []
  for (const { name: key, value } of headers) {
    result.push({
      key,
      value: await withErrorPrefix(`header ${result.length + 1}`, () => encode(value, 'value', codec)),
    })
  }
  return result
}

function guidPrefixOf(bytes: Uint8Array | null): Uint8Array | undefined {
  return bytes !== null && typeof readSchemaId(bytes) === 'string' ? bytes : undefined
}

/**
 * Encodes `input` with the schema whose id is at the start of `prefix`. If the record has a schema id header, pass it
 * as `header`. Otherwise the id is prepended to the result.
 */
async function withId(prefix: Uint8Array, input: ContentInput, part: Part, codec: RecordCodec, header?: Uint8Array) {
  const id = readSchemaId(prefix)!
  const schema = await codec.schemaById(id, part)
  const { text, message } = input
  if (header !== undefined) return storedBytes({ schema, message, header, schemaId: undefined }, text)
  return Buffer.concat([prefix.subarray(0, prefixBytesOf(id)), schema.encode(text, message)])
}

/** Runs `encode`, and prefixes its error message with `what`, such as "key" or "header 2". */
async function withErrorPrefix<T>(what: string, encode: () => Promise<T>): Promise<T> {
  try {
    return await encode()
  } catch (error) {
    if (error instanceof FormatError) throw new HttpError(400, `${what}: ${error.message}`)
    throw error instanceof HttpError ? new HttpError(error.status, `${what}: ${error.message}`) : error
  }
}
