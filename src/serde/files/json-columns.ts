/** Takes a record's key and timestamp from fields of its JSON value, as the CSV import takes them from columns. */
import { compact, unquote } from '../../base/json-scanner.js'
import { memberPattern } from '../formats/flat-objects.js'
import { FormatError, unlessInvalid } from '../formats/format.js'
import { describeMissing, findName, hasField } from './column-names.js'
import type { ColumnOptions } from './csv-columns.js'
import { joinObject, splitObject } from './json-parts.js'
import {
  inField,
  NO_HEADERS,
  type PartInput,
  parseColumnTime,
  type RecordInput,
  type TextInput,
} from './record-input.js'

/**
 * Builds the record of a `value` whose text is the valid JSON in `text`. Pass its `members` if they are known. Throws
 * FormatError if the value lacks the field that `keyColumn` or `timestampColumn` names.
 */
export function recordWithColumns(
  text: string,
  value: PartInput,
  options: ColumnOptions,
  members = splitColumns(text),
): RecordInput {
  const { keyColumn, timestampColumn } = options
  const key = keyColumn === undefined ? null : findField(members, keyColumn)
  const time = timestampColumn === undefined ? null : findField(members, timestampColumn)
  const timestamp = time ? inField(timestampColumn!, () => parseColumnTime(time.text)) : undefined
  const { schema, message } = options.schemaOf('value')
  if (schema === null) return { key, value, headers: NO_HEADERS, timestamp }

  // The fields that supply the record's key and timestamp normally stay in the value too. We remove them only if the
  // value's schema lacks these fields, and the value cannot be encoded with them.
  const lacking = [keyColumn, timestampColumn].map(name => {
    const member = name && memberName(members, name)
    return member && !hasField(schema, member, message, [...members.keys()]) && member
  })
  const isRefused = lacking.some(Boolean) && !unlessInvalid(() => schema.encode(text, message))
  const rest = isRefused ? joinObject([...members].filter(([name]) => !lacking.includes(name))) : text
  return { key, value: { kind: 'json', text: rest }, headers: NO_HEADERS, timestamp }
}

/**
 * Wraps `split`, which checks a JSON object and returns its members, with a fast path for objects that have the names
 * of an earlier one. The fast path returns only what `recordWithColumns` needs, in a map that the next call reuses.
 */
export function columnSplitter(options: ColumnOptions, split: (text: string) => Map<string, string> | undefined) {
  const columns = [options.keyColumn, options.timestampColumn].filter(name => name !== undefined)
  const found = new Map<string, string>()
  let wanted: string[] = []
  let pattern: RegExp | undefined
  let misses = 0
  return (text: string): ReadonlyMap<string, string> | undefined => {
    const match = pattern?.exec(text)
    if (match) {
      for (let at = 0; at < wanted.length; at++) found.set(wanted[at]!, match[at + 1]!)
      return found
    }
    const members = split(text)
    // Compile ever more rarely, because the lines may have no common names.
    if (members === undefined || !Number.isInteger(Math.log2(++misses))) return members
    const [names, used] = [[...members.keys()], columns.map(name => unlessInvalid(() => memberName(members, name)))]
    const needsAll = used.includes(undefined) || options.schemaOf('value').schema !== null
    wanted = needsAll ? names : names.filter(name => used.includes(name))
    pattern = memberPattern(names, wanted)
    found.clear()
    return members
  }
}

function splitColumns(text: string): ReadonlyMap<string, string> {
  if (text[0] !== '{') throw new FormatError('--key-column and --timestamp-column need a JSON object')
  return splitObject(text)
}

function memberName(members: ReadonlyMap<string, string>, name: string): string | undefined {
  if (members.has(name)) return name
  // The exact start of a path wins over a whole name in another case.
  return members.has(name.split('.')[0]!) ? undefined : findName(name, [...members.keys()])
}

/** Finds a field by its whole name, or else by a path such as `customer.id`. Returns null if the field is null. */
function findField(members: ReadonlyMap<string, string>, name: string): TextInput | null {
  const json = members.get(memberName(members, name) ?? name)
  if (json === undefined) {
    const [first = '', ...rest] = name.split('.')
    const inner = members.get(memberName(members, first) ?? first)
    if (inner === 'null') return null
    if (inner?.[0] === '{') return inField(first, () => findField(splitObject(inner), rest.join('.')))
    throw new FormatError(describeMissing('field', name, [...members.keys()]))
  }
  if (json === 'null') return null
  return json[0] === '"' ? { kind: 'string', text: unquote(json) } : { kind: 'text', text: compact(json) }
}
