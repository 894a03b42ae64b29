/** Splits and joins JSON without parsing the values, because JSON.parse would round numbers and reorder keys. */

import { compact, splitItems, unquote } from '../../base/json-scanner.js'
import { shown } from '../../base/place.js'
import { FormatError } from '../formats/format.js'

export function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

/** Whether two texts differ at most in white space and escapes. */
export function isSameJson(left: string, right: string): boolean {
  const respell = (string: string) => (string.includes('\\') ? JSON.stringify(JSON.parse(string)) : string)
  return left === right || compact(left, respell) === compact(right, respell)
}

/** The members of an object, each as JSON text. Throws FormatError for a repeated name. */
export function splitObject(json: string): Map<string, string> {
  const items = splitItems(json)
  const members = new Map<string, string>()
  for (let at = 0; at < items.length; at += 2) {
    const name = unquote(items[at]!)
    if (members.has(name)) throw new FormatError(`${shown(name)}: this name appears twice`)
    members.set(name, items[at + 1]!)
  }
  return members
}

/** Builds a JSON object from names and JSON texts. It is the inverse of `splitObject`. */
export function joinObject(members: Iterable<readonly [name: string, json: string]>): string {
  let text = ''
  for (const [name, json] of members) text += `${text && ','}${JSON.stringify(name)}:${json}`
  return `{${text}}`
}
