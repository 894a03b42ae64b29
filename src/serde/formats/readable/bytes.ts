import { unicodeProblem } from '../exact-values.js'
import { type Json, textOf } from '../json-text.js'

/** Parses `{"hex": …}` or `{"text": …}`. Returns the bytes, an error message, or undefined for other values. */
export function labelledBytes(value: Json, mayBeText: boolean): Buffer | string | undefined {
  if (!(value instanceof Map) || value.size !== 1) return undefined
  const text = mayBeText ? textOf(value, 'text') : undefined
  if (text !== undefined) return unicodeProblem(text) ?? Buffer.from(text)
  const hex = textOf(value, 'hex')
  if (hex === undefined) return undefined
  return hex.length % 2 === 0 && !/[^\da-f]/i.test(hex)
    ? Buffer.from(hex, 'hex')
    : 'expected pairs of hexadecimal digits'
}
