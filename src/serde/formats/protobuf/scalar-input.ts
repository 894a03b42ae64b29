/** Converts JSON values to Protobuf scalars. Numbers and booleans may be strings, as in CSV cells and map keys. */

import { ScalarType } from '@bufbuild/protobuf'
import { floatProblem, labelledBytes, NON_FINITE, numberOf, scaledInteger, unicodeProblem } from '../exact-values.js'
import type { Json } from '../json-text.js'
import { LISTED_NAMES_MAX } from './limits.js'
import type { ProtoEnum, Scalar } from './message-types.js'
import { SCALARS } from './syntax-tree.js'

type IntegerType = readonly [bits: 32 | 64, isSigned: boolean]

const INTEGERS = new Map<ScalarType, IntegerType>(
  [...SCALARS]
    .filter(([name]) => /32|64/.test(name))
    .map(([name, type]) => [type, [name.endsWith('64') ? 64 : 32, !/^(uint|fixed)/.test(name)]]),
)
const INTEGER_DIGITS_MAX = 20

/** Why a value does not fit its type. */
export class Mismatch {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

export function scalarValue(scalar: ScalarType, json: Json): Scalar | Mismatch {
  switch (scalar) {
    case ScalarType.STRING: {
      const problem = typeof json === 'string' ? unicodeProblem(json) : 'expected a string'
      return problem === undefined ? (json as string) : new Mismatch(problem)
    }
    case ScalarType.BYTES: {
      const bytes = typeof json === 'string' ? base64Bytes(json) : labelledBytes(json, true)
      if (typeof bytes === 'object') return bytes
      return new Mismatch(bytes ?? 'expected {"text": "..."}, {"hex": "..."} or Base64')
    }
    case ScalarType.BOOL:
      if (typeof json === 'string' && /^(true|false)$/i.test(json)) return json.length === 'true'.length
      return typeof json === 'boolean' ? json : new Mismatch('expected true or false')
    case ScalarType.FLOAT:
      return floatValue(json, 'float')
    case ScalarType.DOUBLE:
      return floatValue(json, 'double')
    default:
      return integerValue(json, INTEGERS.get(scalar)!)
  }
}

/** Parses an enum name or number. Unknown numbers are accepted, because a newer schema may define them. */
export function enumNumber({ numbers }: ProtoEnum, json: Json): Scalar | Mismatch {
  if (json === null) return 0
  const number = (typeof json === 'string' ? numbers.get(json) : undefined) ?? scalarValue(ScalarType.INT32, json)
  if (!(number instanceof Mismatch)) return number
  const names = [...numbers.keys()].slice(0, LISTED_NAMES_MAX)
  return new Mismatch(`expected one of ${names.join(', ')}${numbers.size > names.length ? ', ...' : ''}`)
}

function integerValue(json: Json, [bits, isSigned]: IntegerType): Scalar | Mismatch {
  const number = numberOf(json)
  const isShort = number !== undefined && number.text.length <= INTEGER_DIGITS_MAX && number.isInteger
  const value = isShort ? BigInt(number.text) : number && scaledInteger(number, 0, INTEGER_DIGITS_MAX)
  if (value === undefined || (isSigned ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value)) !== value) {
    return new Mismatch(`expected ${isSigned ? 'a signed' : 'an unsigned'} integer of ${bits} bits`)
  }
  return bits === 64 ? value : Number(value)
}

function floatValue(json: Json, kind: 'float' | 'double'): number | Mismatch {
  if (NON_FINITE.includes(json)) return Number(json)
  const number = numberOf(json)
  if (number === undefined) return new Mismatch('expected a number')
  const problem = floatProblem(number, kind)
  if (problem !== undefined) return new Mismatch(problem)
  return kind === 'float' ? Math.fround(number.value) : number.value
}

/** Decodes standard or URL-safe Base64, with optional padding and line breaks. Returns undefined if invalid. */
function base64Bytes(text: string): Buffer | undefined {
  const unpadded = text.replace(/[\r\n]/g, '').replace(/==?$/, '')
  const bytes = Buffer.from(unpadded, 'base64')
  return bytes.toString('base64url') === unpadded.replaceAll('+', '-').replaceAll('/', '_') ? bytes : undefined
}
