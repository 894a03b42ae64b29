/** Writes a record as one line of JSON, with the same fields as in seed files. json-record.ts is the reader. */
import { isUtf8 } from 'node:buffer'
import { groupBy } from '../../base/lists.js'
import { printable } from '../../runtime/text.js'
import { guessSchemaId } from '../framing.js'
import { bufferOf } from '../plain.js'
import type { RecordCodec } from '../record-codec.js'
import type { Part, PlacedRecord, RecordBytes } from '../types.js'
import { exportedPart, type JsonMember } from './exported-part.js'
import { findLongNumbers } from './long-numbers.js'

/**
 * Formats a record as one JSON line, without the newline. Without a codec, keys and values are text or Base64. With a
 * codec, first call `codec.loadSubjects` once, and `codec.load` for each record. A record with an undecoded schema id
 * also gets the name of its `cluster`, so that an import can tell whether the id is valid in its own.
 */
export function recordToJson(record: PlacedRecord, codec: RecordCodec | null, cluster?: string): string {
  const { topic, partition, offset, timestamp } = record
  let line = `{"topic":${JSON.stringify(topic)},"partition":${partition},"offset":${offset}`
  if (timestamp >= 0) line += `,"timestamp":${record.exactTimestamp ?? timestamp}`
  const members = [...partMembers(record, codec, 'key'), ...partMembers(record, codec, 'value')]
  members.push(...clusterMembers(record, members, cluster))
  for (const [name, json] of members.concat(headerMembers(record.headers))) line += `,"${name}":${json}`
  return printable(`${line}}`)
}

/** Returns the field `schemaCluster` if the record has a schema id that its exported `members` have not decoded. */
export function clusterMembers(record: PlacedRecord, members: readonly JsonMember[], cluster?: string): JsonMember[] {
  const isDecoded = (part: Part) =>
    members.some(([name, json]) => name === `${part}SchemaHash` || (name === `${part}Format` && json === '"schema"'))
  const hasBareId = (part: Part) => typeof guessSchemaId(record, part) === 'number' && !isDecoded(part)
  return cluster && (hasBareId('key') || hasBareId('value')) ? [['schemaCluster', JSON.stringify(cluster)]] : []
}

function partMembers(record: RecordBytes, codec: RecordCodec | null, part: Part): readonly JsonMember[] {
  if (codec === null) {
    const [name, content] = encoded(part, [record[part]])
    return [[name, JSON.stringify(content)]]
  }
  const exported = exportedPart(record, codec, part)
  if (exported === null) return [[part, 'null']]
  const { kind, text, marks } = exported
  if (kind !== 'json') return [[kind === 'base64' ? `${part}Base64` : part, JSON.stringify(text)], ...marks]
  const numbers = findLongNumbers(text)
  return [
    [part, text],
    ...marks,
    ...(numbers.length === 0 ? [] : [[`${part}Digits`, JSON.stringify(numbers)] as const]),
  ]
}

/** Exports the headers, grouped by name. Adds the field `headerOrder` if grouping changes their order. */
export function headerMembers(headers: RecordBytes['headers']): JsonMember[] {
  if (headers.length === 0) return []
  const groups = groupBy(headers, ({ key }) => key)
  const fields: Record<string, object> = {}
  for (const [name, group] of groups) {
    const values = group.map(({ value }) => value)
    const [field, content] = encoded('headers', values)
    // The object has no prototype, because a header may be named __proto__.
    fields[field] = Object.assign(fields[field] ?? Object.create(null), { [name]: content })
  }
  const members = Object.entries(fields).map(([field, names]): JsonMember => [field, JSON.stringify(names)])
  if (headers.length === 1) return members
  const grouped = [fields.headers, fields.headersBase64].flatMap(names =>
    Object.keys(names ?? {}).flatMap(name => groups.get(name)!),
  )
  if (grouped.every((header, at) => header === headers[at])) return members
  return [...members, ['headerOrder', JSON.stringify(headers.map(({ key }) => key))]]
}

/** Returns a JSON field's name and content. The content is text if all values are UTF-8, and otherwise Base64. */
function encoded(name: string, values: readonly (Uint8Array | null)[]): [string, unknown] {
  const isText = values.every(bytes => bytes === null || isUtf8(bytes))
  const texts = values.map(bytes => bytes && bufferOf(bytes).toString(isText ? 'utf8' : 'base64'))
  return [isText ? name : `${name}Base64`, texts.length === 1 ? texts[0] : texts]
}
