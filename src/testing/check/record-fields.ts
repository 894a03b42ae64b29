/** Edits the texts and numbers in a record's value and headers, however they are spelled and nested. */

import { isUtf8 } from 'node:buffer'
import { valueOr } from '#storage/control-flow.js'
import { kindOf } from '../../base/place.js'
import type { RecordContent, RecordToProduce } from '../controls/data/data-types.js'

/** Returns the new content of a field. `path` has the names of the field and of the objects around it. */
type Edit = (text: string, path: readonly string[]) => string

/** Matches a string with the colon that makes it a name, a number, or a brace. */
const JSON_TOKEN = /("(?:[^"\\]|\\.)*")(\s*:)?|-?\d[\d.eE+-]*|[{}]/g
const DIGITS = /^\d+$/

export function mapFields(record: RecordToProduce, edit: Edit, editHeader = edit): RecordToProduce {
  const value = mapContent(textInBytes(record.value) ?? record.value, [], edit)
  const headers = record.headers && { headers: mapContent(record.headers, [], editHeader) }
  return { ...record, value, ...headers } as RecordToProduce
}

/** Returns a key as text, or null if it is binary or an object. */
export function textOf(content: RecordContent): string | null {
  return typeof content === 'object' ? textInBytes(content) : String(content)
}

function textInBytes(content: unknown): string | null {
  if (!ArrayBuffer.isView(content)) return null
  const bytes = Buffer.from(content as Uint8Array)
  return isUtf8(bytes) ? bytes.toString() : null
}

function mapContent(content: unknown, path: readonly string[], edit: Edit): unknown {
  if (typeof content === 'string') return mapText(content, path, edit)
  if (typeof content === 'number') return Number(mapNumber(String(content), path, edit))
  if (typeof content === 'bigint') return BigInt(mapNumber(String(content), path, edit))
  if (Array.isArray(content)) return content.map(item => mapContent(item, path, edit))
  if (kindOf(content) === 'Object') {
    const fields = Object.entries(content as object)
    return Object.fromEntries(fields.map(([name, field]) => [name, mapContent(field, [...path, name], edit)]))
  }
  const text = textInBytes(content)
  const edited = text === null ? null : mapText(text, path, edit)
  return edited === text ? content : Buffer.from(edited!)
}

/** A number stays a number. JSON may spell 7 as 7.0. */
function mapNumber(token: string, path: readonly string[], edit: Edit): string {
  const [, whole = '', zeros = ''] = /^(.*?)(\.0+)?$/.exec(token)!
  const edited = edit(whole, path)
  return DIGITS.test(edited) ? edited + zeros : token
}

/** Text that holds JSON is edited token by token, because JSON.parse would round large numbers. */
function mapText(text: string, path: readonly string[], edit: Edit): string {
  const edited = edit(text, path)
  if (edited !== text || !/^\s*[{["]/.test(text)) return edited
  const names = [...path]
  return text.replace(JSON_TOKEN, (token, string?: string, colon?: string) => {
    const content = string === undefined ? null : valueOr((): string => JSON.parse(string), null)
    if (token === '{') names.push('')
    else if (token === '}') names.pop()
    else if (string === undefined) return mapNumber(token, names, edit)
    else if (colon !== undefined) names.splice(-1, 1, content ?? '')
    else if (content !== null) {
      const renewed = mapText(content, names, edit)
      return renewed === content ? token : JSON.stringify(renewed)
    }
    return token
  })
}
