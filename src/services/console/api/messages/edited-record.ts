/** Builds the key, value and headers of a new message, or of a message that is edited and resent. */
import type { RecordHeader } from '#protocol/records/record.js'
import { HttpError } from '../../../../base/http.js'
import { idHeaderOf, storedBytes } from '../../../../serde/files/stored-schema.js'
import { FormatError } from '../../../../serde/formats/format.js'
import { ID_HEADERS, prefixBytesOf, readSchemaId } from '../../../../serde/framing.js'
import { bufferOf, plainContent } from '../../../../serde/plain.js'
import type { RecordCodec } from '../../../../serde/record-codec.js'
import type { RecordBytes } from '../../../../serde/types.js'
import type { ContentInput, Part, ProduceRequest } from './types.js'

const NOTHING: RecordBytes = { key: null, value: null, headers: [] }
const BINARY_FORMATS: readonly unknown[] = ['bytes', 'hex', 'base64']

/** Encodes the key, value and headers of `request`. Omitted parts are copied from `source`. */
export async function editedRecord(request: ProduceRequest, codec: RecordCodec, source = NOTHING) {
  const record = { key: source.key, value: source.value, headers: await encodeHeaders(request, codec, source) }
  for (const part of ['key', 'value'] as const) {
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
      return prefix === undefined ? input && codec.encode(input, part) : withId(prefix, input!, part, codec, header)
    })
    // Remove a schema id header that no longer matches the content, because deserializers would trust it.
    const isInherited = header !== undefined && oldHeader !== undefined && bufferOf(header).equals(oldHeader)
    const isStale = input?.format === 'schema' || (isInherited && !BINARY_FORMATS.includes(input?.format))
    if (isStale && prefix === undefined) record.headers = record.headers.filter(({ key }) => key !== ID_HEADERS[part])
  }
  return record
}

/** Encodes the headers. A JSON header that the user did not edit keeps its original bytes, including escapes. */
async function encodeHeaders(
  { headers }: ProduceRequest,
  codec: RecordCodec,
  source: RecordBytes,
): Promise<RecordHeader[]> {
  if (headers === undefined) return [...source.headers]
  const unchanged = new Map<string, Uint8Array>()
  for (const { key, value } of source.headers) {
    const shown = value && plainContent(bufferOf(value), 'auto')
    if (shown?.format === 'json') unchanged.set(JSON.stringify([key, shown.text]), value!)
  }
  const result: RecordHeader[] = []
  for (const { name: key, value } of headers) {
    const kept = value?.format === 'json' ? unchanged.get(JSON.stringify([key, value.text])) : undefined
    const encode = async () => kept ?? (value && codec.encode(value, 'value'))
    result.push({ key, value: await withErrorPrefix(`header ${result.length + 1}`, encode) })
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
