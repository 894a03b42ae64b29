/** Parses a JSON record from json-writer.ts, kcat, rpk or a user. Errors never quote values, as they may be secret. */

import { compact, splitItems, unquote } from '../../base/json-scanner.js'
import { listed, shown, suggestion } from '../../base/place.js'
import { unicodeProblem } from '../formats/exact-values.js'
import { FormatError } from '../formats/format.js'
import { plainBytes } from '../plain.js'
import { type Part, PLAIN_FORMATS, type RecordBytes } from '../types.js'
import type { Note } from './entries.js'
import { splitObject } from './json-parts.js'
import { refuseRoundedNumbers } from './long-numbers.js'
import { doubtAboutRecord, fromRpk, isOfRpk } from './other-dumps.js'
import { inField, NO_HEADERS, type PartInput, parseTime, type RecordInput } from './record-input.js'

/** The fields of a record, each as JSON text. */
type Members = ReadonlyMap<string, string>
type Header = RecordBytes['headers'][number]

const MAIN_FIELDS = ['key', 'value', 'headers', 'partition', 'timestamp']
const IN_EACH_RECORD = ['key', 'value', 'partition', 'timestamp']
const MARKS = ['Format', 'Subject', 'SchemaId', 'SchemaHash', 'Message', 'Original', 'Digits'] as const
/** The names of each part's optional fields. They are made once, because a new string is slow to look up. */
const FIELDS_OF = { key: fieldsOf('key'), value: fieldsOf('value') }
const PART_FIELDS = new Set(['Base64', ...MARKS].flatMap(suffix => [`key${suffix}`, `value${suffix}`]))
const FIELDS = new Set([
  ...MAIN_FIELDS,
  ...PART_FIELDS,
  ...['headersBase64', 'headerOrder', 'topic', 'offset', 'schemaCluster'],
])
/** Maps kcat's field names to ours, or to null if an import ignores the field. */
const KCAT_FIELDS = new Map([
  ['payload', 'value'],
  ['ts', 'timestamp'],
  ['key_schema_id', 'keySchemaId'],
  ['value_schema_id', 'valueSchemaId'],
  ['tstype', null],
  ['broker', null],
])
const FORMATS = ['schema', ...PLAIN_FORMATS] as const
const CHOOSE_JSONL = 'To write each JSON object as the value of a record, choose the format jsonl'
const INT32_MAX = 2 ** 31 - 1

function fieldsOf(part: Part) {
  const names = ['Base64', ...MARKS].map(suffix => [suffix, part + suffix])
  return Object.fromEntries(names) as Readonly<Record<'Base64' | (typeof MARKS)[number], string>>
}

/** Whether an object has the fields of a record printed by `consume --json`, `kcat -J` or `rpk topic consume`. */
export function isExportedRecord(members: Members): boolean {
  const isKnown = (name: string) => FIELDS.has(name) || KCAT_FIELDS.has(name)
  return ['topic', 'partition', 'offset'].every(name => members.has(name)) && [...members.keys()].every(isKnown)
}

/**
 * Parses a record from valid JSON. Throws FormatError. kcat prints binary data unescaped, so a line may not be UTF-8.
 * The caller then decodes the line as Latin-1 and sets `isLatin1`. It passes the `members` if it has them already.
 */
export function parseRecord(
  json: string,
  note: Note = () => {},
  isLatin1 = false,
  members: Members = splitRecord(json),
): RecordInput {
  if (members.has('payload')) return buildRecord(fromKcat(members, isLatin1))
  const record = buildRecord(isOfRpk(members) ? fromRpk(members) : members)
  const doubt = doubtAboutRecord(members)
  if (doubt !== undefined) note(doubt)
  return record
}

function splitRecord(json: string): Members {
  if (!/^\s*\{/.test(json)) throw new FormatError('a record must be a JSON object such as {"key":"a","value":"b"}')
  return splitObject(json)
}

/**
 * Builds a record from its JSON fields, or throws FormatError. If the object looks like a record's value and not like a
 * whole record, the error message ends with the advice in `remedy`.
 */
export function buildRecord(given: Members, remedy = CHOOSE_JSONL): RecordInput {
  const members = withoutEmptyFields(given)
  let hasMarks = false
  for (const name of members.keys()) {
    if (!FIELDS.has(name)) {
      if (![...members.keys()].some(other => /^(key|value)(Base64)?$/.test(other))) {
        throw new FormatError(`${shown(name)}: unknown name; a record has the field value. ${remedy}`)
      }
      const hint = suggestion(name, FIELDS) || `; a record has ${listed(MAIN_FIELDS)}`
      throw new FormatError(`${shown(name)}: unknown name${hint}`)
    }
    hasMarks ||= PART_FIELDS.has(name)
  }
  if (!members.has('value') && !members.has('valueBase64')) {
    throw new FormatError('a record needs a value; null is a tombstone')
  }
  const record = {
    key: readPart(members, 'key', hasMarks),
    value: readPart(members, 'value', hasMarks),
    headers: readHeaders(members),
    partition: field(members, 'partition', readInteger),
    timestamp: field(members, 'timestamp', json => parseTime(json[0] === '"' ? unquote(json) : `${Number(json)}`)),
  }
  const cluster = members.get('schemaCluster')
  return cluster?.[0] === '"' ? { ...record, schemaCluster: unquote(cluster) } : record
}

/** Drops optional fields that are null. Tools such as pandas add them if any other record has the field. */
function withoutEmptyFields(members: Members): Members {
  let kept: Map<string, string> | undefined
  for (const [name, json] of members) {
    if (json !== 'null' || IN_EACH_RECORD.includes(name) || !FIELDS.has(name)) continue
    if (name === 'valueBase64' && !members.has('value')) continue
    kept ??= new Map(members)
    kept.delete(name)
  }
  return kept ?? members
}

function fromKcat(given: Members, isLatin1: boolean): Members {
  const members = new Map<string, string>()
  for (const [name, json] of given) {
    if (name === 'key_error' || name === 'payload_error') {
      throw new FormatError(`${name}: kcat could not decode this record; print it without -s`)
    }
    const ours = KCAT_FIELDS.get(name)
    if (ours && given.has(ours)) throw new FormatError(`${name} and ${ours} cannot be combined`)
    // Skip missing timestamps. Old versions of kcat print 0 for them, so check the timestamp type too.
    if (ours === null || (name === 'ts' && (given.get('tstype') === '"unknown"' || json === '-1'))) continue
    members.set(ours ?? name, json)
  }
  if (!isLatin1) return members
  const base64 = (json: string) => (json[0] === '"' ? `"${latin1Bytes(unquote(json)).toString('base64')}"` : json)
  const utf8 = (json: string) => Buffer.from(json, 'latin1').toString()
  for (const name of ['key', 'value', 'headers']) {
    const json = members.get(name)
    if (json === undefined) continue
    if (name !== 'headers' && (json[0] !== '"' || members.has(`${name}SchemaId`))) members.set(name, utf8(json))
    else {
      const items = name === 'headers' ? readPairs(json).map(([key, value]) => `${utf8(key)},${base64(value)}`) : null
      members.delete(name)
      members.set(`${name}Base64`, items === null ? base64(json) : `[${items}]`)
    }
  }
  return members
}

function latin1Bytes(text: string): Buffer {
  if (/[\u0100-\uffff]/.test(text)) throw new FormatError('the text has both escaped characters and raw bytes')
  return Buffer.from(text, 'latin1')
}

function readPart(members: Members, part: Part, hasMarks: boolean): PartInput {
  const json = members.get(part)
  const names = FIELDS_OF[part]
  if (hasMarks && members.has(names.Base64)) {
    const other = ['', ...MARKS].find(suffix => members.has(part + suffix))
    if (other !== undefined) throw new FormatError(`${part}${other} and ${part}Base64 cannot be combined`)
    return field(members, names.Base64, readBase64)!
  }
  if (json === undefined || json === 'null') return null
  const [kind, text] = json[0] === '"' ? (['string', unquote(json)] as const) : (['json', compact(json)] as const)
  if (!hasMarks) return { kind, text }

  const input = {
    kind,
    text,
    format: field(members, names.Format, readFormat),
    subject: field(members, names.Subject, readName),
    schemaId: field(members, names.SchemaId, readInteger),
    schemaHash: field(members, names.SchemaHash, readName),
    message: field(members, names.Message, readName),
    original: field(members, names.Original, readBase64) ?? undefined,
  }
  const { format = 'schema', subject, schemaId, message } = input
  if (format !== 'schema' && (subject ?? schemaId ?? message) !== undefined) {
    throw new FormatError(`${part}Format: ${format} cannot be combined with a subject, a schema id or a message`)
  }
  if (kind === 'json') field(members, names.Digits, digits => refuseRoundedNumbers(json, readTexts(digits)))
  return input
}

function readHeaders(members: Members): readonly Header[] {
  if (!members.has('headers') && !members.has('headersBase64')) return NO_HEADERS
  const read = (name: string, bytesOf: (json: string) => Buffer | null) =>
    (field(members, name, readPairs) ?? []).map(([keyJson, json]) => {
      const key = unquote(keyJson)
      return { key, value: inField(`${name}.${shown(key)}`, () => bytesOf(json)) }
    })
  const texts = read('headers', headerBytes)
  const binaries = read('headersBase64', readBase64)
  const names = new Set(binaries.length === 0 ? [] : texts.map(({ key }) => key))
  const twice = binaries.find(({ key }) => names.has(key))
  if (twice) throw new FormatError(`headersBase64.${shown(twice.key)}: this name is also in headers`)
  const headers = texts.concat(binaries)
  return field(members, 'headerOrder', json => inOrder(headers, json)) ?? headers
}

/** Parses headers into pairs of JSON texts, from an object, a list of pairs, or kcat's `[name, value, name, …]`. */
function readPairs(json: string): (readonly [string, string])[] {
  if (json[0] === '{') {
    return [...splitObject(json)].flatMap(([name, values]) =>
      (values[0] === '[' ? splitItems(values) : [values]).map(value => [JSON.stringify(name), value] as const),
    )
  }
  const items = json[0] === '[' ? splitItems(json) : null
  if (items?.every(item => item[0] === '{' || item[0] === '[')) return items.map(readPair)
  if (items === null || items.length % 2 === 1 || items.some((item, at) => at % 2 === 0 && item[0] !== '"')) {
    throw new FormatError('expected an object such as { "source": "test" }')
  }
  return items.flatMap((item, at) => (at % 2 === 0 ? [[item, items[at + 1]!] as const] : []))
}

/** Parses one header of a list: rpk's `{ key, value }`, `{ name, value }`, or `[name, value]` as in Python. */
function readPair(json: string): readonly [string, string] {
  const members = json[0] === '{' ? splitObject(json) : null
  const items = members ? [members.get('key') ?? members.get('name'), members.get('value')] : splitItems(json)
  const [name, value] = items
  if ((members?.size ?? items.length) === 2 && name?.[0] === '"' && value !== undefined) return [name, value]
  throw new FormatError('expected headers such as { "key": "source", "value": "test" } in the list')
}

function headerBytes(json: string): Buffer | null {
  if (json === 'null') return null
  const text = json[0] === '"' ? unquote(json) : compact(json)
  const problem = unicodeProblem(text)
  if (problem !== undefined) throw new FormatError(problem)
  return Buffer.from(text)
}

/** Sorts the headers by the list `headerOrder`. Headers that are not in the list come last. */
function inOrder(headers: readonly Header[], json: string): Header[] {
  const names = readTexts(json)
  const places = new Map<string | undefined, number[]>()
  for (let at = names.length - 1; at >= 0; at--) {
    if (places.get(names[at])?.push(at) === undefined) places.set(names[at], [at])
  }
  return headers
    .map(header => ({ header, place: places.get(header.key)?.pop() ?? names.length }))
    .sort((a, b) => a.place - b.place)
    .map(({ header }) => header)
}

function field<T>(members: Members, name: string, read: (json: string) => T): T | undefined {
  const json = members.get(name)
  return json === undefined ? undefined : inField(name, () => read(json))
}

function readInteger(json: string): number {
  const number = Number(json[0] === '"' ? json.replace(/^"(\d+)"$/, '$1') : json)
  if (Number.isInteger(number) && number >= 0 && number <= INT32_MAX) return number
  throw new FormatError(`expected an integer from 0 to ${INT32_MAX}`)
}

function readName(json: string): string {
  if (json[0] !== '"' || json === '""') throw new FormatError('expected text that is not empty')
  return unquote(json)
}

function readTexts(json: string): string[] {
  const texts: unknown = JSON.parse(json)
  if (Array.isArray(texts) && texts.every(text => typeof text === 'string')) return texts
  throw new FormatError('expected a list of strings')
}

function readFormat(json: string): (typeof FORMATS)[number] {
  const format = FORMATS.find(name => json === `"${name}"`)
  if (format === undefined) throw new FormatError(`expected one of ${listed(FORMATS)}`)
  return format
}

function readBase64(json: string): Buffer | null {
  if (json === 'null') return null
  if (json[0] !== '"') throw new FormatError('expected Base64')
  return plainBytes(unquote(json), 'base64')
}
