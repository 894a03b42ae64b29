/** Converts JavaScript values to JSON. Unlike `JSON.stringify`, it keeps 64-bit integers, exact digits and bytes. */
import { kindOf } from '../../../base/place.js'

/** JSON text that is written as it is, like the result of `JSON.rawJSON`. */
export class RawJson {
  readonly rawJSON: string
  readonly #value: number | undefined

  /**
   * `value` is the parsed number, if `JSON.stringify` should write that instead of `text`. For example, 9.90 in a YAML
   * seed reaches a schema's encoder as 9.90, but is written as 9.9 in plain JSON.
   */
  constructor(text: string, value?: number) {
    this.rawJSON = text
    this.#value = value
  }

  toJSON(): unknown {
    return this.#value ?? this
  }
}

/** JSON text with its binary values left as Buffers. They become hex or Base64 once the schema type is known. */
export type JsonPieces = readonly (string | Buffer)[]

export const JSON_NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/
/** The types that JSON.stringify would silently write as {}. */
export const EMPTIED = /^(Map|Set|Promise|Blob)$/
/** The types that JSON.stringify omits. */
export const LEFT_OUT = /^(Symbol|\w*Function)$/
/** A deeper value may be circular. */
const SIMPLE_DEPTH_MAX = 16

/** Returns the exact JSON text of a bigint, a RawJson or a `{ rawJSON }` number; undefined for other values. */
export function exactTextOf(value: unknown): string | undefined {
  if (typeof value === 'bigint') return String(value)
  const text = (value as Partial<RawJson> | null | undefined)?.rawJSON
  if (typeof text !== 'string') return undefined
  return value instanceof RawJson || (Object.keys(value!).length === 1 && JSON_NUMBER.test(text)) ? text : undefined
}

/** A copy of a buffer or a view. Undefined for other values. */
export function copyOfBytes(value: unknown): Buffer | undefined {
  if (ArrayBuffer.isView(value)) return Buffer.from(new Uint8Array(value.buffer, value.byteOffset, value.byteLength))
  return kindOf(value).endsWith('ArrayBuffer') ? Buffer.from(new Uint8Array(value as ArrayBuffer)) : undefined
}

/** Whether a value has only what `JSON.stringify` writes faithfully. Most values do, and it is five times as fast. */
export function isSimpleJson(value: unknown, depth = 0): boolean {
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0)
  if (typeof value !== 'object') return typeof value === 'string' || typeof value === 'boolean'
  if (value === null) return true
  if (depth === SIMPLE_DEPTH_MAX || 'toJSON' in value || 'rawJSON' in value) return false
  if (!Array.isArray(value) && Object.prototype.toString.call(value) !== '[object Object]') return false
  return Object.values(value).every(member => isSimpleJson(member, depth + 1))
}

/** Serializes a value to `JsonPieces`. Throws a TypeError with the path of any field that JSON cannot represent. */
export function toJsonPieces(root: unknown): JsonPieces {
  const pieces: (string | Buffer)[] = []
  const parents = new Set<unknown>()
  let text = ''
  const write = (given: unknown, path: string): void => {
    const refusal = (what: string) => new TypeError(`${path === '' ? 'it' : path} is ${what}`)
    const bytes = typeof given === 'object' ? copyOfBytes(given) : undefined
    if (bytes !== undefined) {
      pieces.push(text, bytes)
      text = ''
      return
    }
    if (kindOf(given) === 'Date' && Number.isNaN(Number(given))) throw refusal('an invalid Date')
    const { toJSON } = Object(given)
    const value: unknown = typeof given === 'object' && typeof toJSON === 'function' ? toJSON.call(given) : given
    const scalar = exactTextOf(given) ?? exactTextOf(value) ?? scalarTextOf(value)
    if (scalar !== undefined) {
      text += scalar
      return
    }
    const kind = kindOf(value)
    if (parents.has(value)) throw refusal('a circular reference')
    if (kind !== 'Map' && (EMPTIED.test(kind) || LEFT_OUT.test(kind))) throw refusal(`of type ${kind}`)
    parents.add(value)
    text += kind === 'Array' ? '[' : '{'
    let comma = ''
    for (const [name, member] of kind === 'Array' || kind === 'Map'
      ? (value as []).entries()
      : Object.entries(value!)) {
      if (kind !== 'Array' && (member === undefined || typeof member === 'function')) continue
      text += kind === 'Array' ? comma : `${comma}${JSON.stringify(String(name))}:`
      comma = ','
      write(member, `${path}/${name}`)
    }
    text += kind === 'Array' ? ']' : '}'
    parents.delete(value)
  }
  write(root, '')
  return [...pieces, text]
}

function scalarTextOf(value: unknown): string | undefined {
  if (value === null || value === undefined) return 'null'
  if (typeof value === 'string' || typeof value === 'boolean') return JSON.stringify(value)
  if (typeof value !== 'number') return undefined
  return Object.is(value, -0) ? '-0.0' : Number.isFinite(value) ? String(value) : `"${value}"`
}

export function jsonOfPieces(pieces: JsonPieces, bytesAs: 'hex' | 'base64' = 'base64'): string {
  if (pieces.length === 1) return pieces[0] as string
  const textOf = (bytes: Buffer) =>
    bytesAs === 'hex' ? `{"hex":"${bytes.toString('hex')}"}` : `"${bytes.toString('base64')}"`
  return pieces.map(piece => (typeof piece === 'string' ? piece : textOf(piece))).join('')
}
