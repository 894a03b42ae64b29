import { compact } from '../../base/json-scanner.js'
import { printable } from '../../runtime/text.js'
import { isSchemaType, unlessInvalid } from '../formats/format.js'
import { isNumberFormat } from '../numbers.js'
import { bufferOf, plainBytes } from '../plain.js'
import { type RecordCodec, toInput } from '../record-codec.js'
import type { Content, Part, RecordBytes } from '../types.js'
import { decodesTo, hashSchema, idHeaderOf, storedBytes } from './stored-schema.js'

/** A field of a JSON record, with its JSON text. */
export type JsonMember = readonly [name: string, json: string]

/** A key or a value in a file. */
export interface ExportedPart {
  /** 'base64' is for bytes that have no readable form. */
  readonly kind: 'text' | 'json' | 'base64'
  readonly text: string
  /** Extra fields that tell an import how to encode the text, such as valueSchemaId. */
  readonly marks: readonly JsonMember[]
}

/** Exports a key or value so that an import restores its exact bytes. Call `codec.load` first. */
export function exportedPart(record: RecordBytes, codec: RecordCodec, part: Part): ExportedPart | null {
  const content = codec.content(record, part)
  if (content === null) return null
  const exported = (isSchemaType(content.format) ? withSchema : asPlain)(record, codec, part, content)
  // Content that decodes to JSON null is exported as Base64, because null in a file means a tombstone.
  if (exported !== undefined && !(exported.kind === 'json' && exported.text === 'null')) return exported
  return { kind: 'base64', text: bufferOf(record[part]!).toString('base64'), marks: [] }
}

function withSchema(record: RecordBytes, codec: RecordCodec, part: Part, content: Content): ExportedPart | undefined {
  const bytes = record[part]!
  const { schemaId, message } = content
  const writer = codec.writerOf(record, part)
  const header = idHeaderOf(record.headers, part)
  const isNamed = schemaId !== undefined || header !== undefined
  const schema = (isNamed && writer) || codec.schemaIn(record, part)!
  const stored = { schema, message, schemaId, header }
  // An export cannot express a GUID prefix, or ids in both the prefix and a header. Fall back to Base64 for those.
  if (isNamed ? schemaId !== undefined && stored.header !== undefined : !codec.choiceOf(part).schema) return undefined
  const text = printable(compact(content.text))
  const marks: JsonMember[] = [
    schemaId === undefined ? [`${part}Format`, '"schema"'] : [`${part}SchemaId`, `${schemaId}`],
  ]
  if (isNamed) marks.push([`${part}SchemaHash`, `"${hashSchema(schema)}"`])
  if (message !== undefined) marks.push([`${part}Message`, JSON.stringify(message)])
  if (!unlessInvalid(() => storedBytes(stored, text))?.equals(bytes)) {
    if (decodesTo(stored, bytes, text)) marks.push(original(part, bytes))
    else if (schema === codec.schemaIn(record, part)) return undefined
    // A reader's schema has changed the content, so the id no longer describes it. An import encodes it anew.
    else if (schemaId !== undefined) marks.splice(0, 2, [`${part}Format`, '"schema"'])
  }
  return { kind: 'json', text, marks }
}

function asPlain(record: RecordBytes, codec: RecordCodec, part: Part, content: Content): ExportedPart | undefined {
  const bytes = record[part]!
  const { format } = toInput(content)
  const isGuess = codec.decodingOf(part) === 'auto'
  if (format === 'schema' || (format === 'bytes' && (isGuess || content.problem !== undefined))) return undefined
  // Text and JSON need no format field, unless a re-import would otherwise encode them with the topic's schema.
  const isObvious =
    isGuess && (format === 'text' || format === 'json') && codec.lacksSchema(part) && !idHeaderOf(record.headers, part)
  const marks: JsonMember[] = isObvious ? [] : [[`${part}Format`, `"${format}"`]]
  if (format === 'json') {
    const text = printable(compact(content.text))
    return { kind: 'json', text, marks: Buffer.from(text).equals(bytes) ? marks : [...marks, original(part, bytes)] }
  }
  const { text } = content
  if (!unlessInvalid(() => plainBytes(text, format))?.equals(bytes)) return undefined
  return { kind: isNumberFormat(format) && Number.isFinite(Number(text)) ? 'json' : 'text', text, marks }
}

function original(part: Part, bytes: Uint8Array): JsonMember {
  return [`${part}Original`, `"${bufferOf(bytes).toString('base64')}"`]
}
