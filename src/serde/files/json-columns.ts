/** Takes a record's key and timestamp from fields of its JSON value, as the CSV import takes them from columns. */
import { compact, unquote } from '../../base/json-scanner.js'
import { FormatError, unlessInvalid } from '../formats/format.js'
import { describeMissing, findName, hasField } from './column-names.js'
import type { ColumnOptions } from './csv-columns.js'
import { joinObject, splitObject } from './json-parts.js'
import { inField, parseColumnTime, type RecordInput, type TextInput } from './record-input.js'

/**
 * Builds a record whose value is the valid JSON in `text`. Throws FormatError if the value lacks the field that
 * `keyColumn` or `timestampColumn` names.
 */
export function recordWithColumns(text: string, options: ColumnOptions): RecordInput {
  const chosen = [options.keyColumn, options.timestampColumn]
  if (text[0] !== '{') throw new FormatError('--key-column and --timestamp-column need a JSON object')
  const members = splitObject(text)
  const [key, time] = chosen.map(name => (name === undefined ? null : findField(members, name)))
  const timestamp = time ? inField(options.timestampColumn!, () => parseColumnTime(time.text)) : undefined

  // The fields that supply the record's key and timestamp normally stay in the value too. We remove them only if the
  // value's schema lacks these fields, and the value cannot be encoded with them.
  const { schema, message } = options.schemaOf('value')
  const lacking = chosen.map(name => {
    const member = name && schema && memberName(members, name)
    return member && !hasField(schema, member, message, [...members.keys()]) && member
  })
  const isRefused = schema !== null && lacking.some(Boolean) && !unlessInvalid(() => schema.encode(text, message))
  const value = isRefused ? joinObject([...members].filter(([name]) => !lacking.includes(name))) : text
  return { key: key ?? null, value: { kind: 'json', text: value }, headers: [], timestamp }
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
