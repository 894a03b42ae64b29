import { valueOr } from '#storage/control-flow.js'
import { countOutsideStrings } from '../../../base/json-scanner.js'
import { isObject } from '../../../base/objects.js'
import { trimText } from '../../../config/java-text.js'
import type { Millis } from '../../../runtime/ports.js'

export type JoseObject = Readonly<Record<string, unknown>>

/** The maximum length of a user name, so that it always fits into a Kafka protocol string. */
const USER_LENGTH_MAX = 4096

/** Parses a JSON object, or returns null. The parser's error is dropped, because it could quote a secret. */
export function parseObject(text: string): JoseObject | null {
  const value: unknown = valueOr(() => JSON.parse(text), null)
  return isObject(value) ? value : null
}

/** Whether an object in valid JSON text has two members with the same name. JSON.parse would keep the last one. */
export function hasRepeatedMember(text: string): boolean {
  let unseen = countOutsideStrings(text, character => character === ':')
  const pending: unknown[] = [JSON.parse(text)]
  while (pending.length > 0) {
    const value = pending.pop()
    if (typeof value !== 'object' || value === null) continue
    const children = Object.values(value)
    if (!Array.isArray(value)) unseen -= children.length
    for (const child of children) pending.push(child)
  }
  return unseen > 0
}

/** Removes the commas after the last item of a list or an object, which Kafka tolerates in a key set. */
export function withoutTrailingCommas(text: string): string {
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"?|,(?=\s*[\]}])/g, found => (found === ',' ? '' : found))
}

export interface DecodedToken {
  readonly header: JoseObject
  readonly claims: JoseObject
  /** Two JSON strings: the token's header and its claims. */
  readonly texts: readonly string[]
  readonly signature: string
}

/** The parts of a JSON Web Token, without any verification; null if it is malformed. */
export function decodeToken(token: string): DecodedToken | null {
  // Like Kafka, this accepts standard base64 as well, and padding after the signature.
  const parts = /^([\w+/-]+)\.([\w+/-]+)\.([\w+/-]*={0,2})$/.exec(token)
  if (parts === null) return null
  const texts = [parts[1]!, parts[2]!].map(part => Buffer.from(part, 'base64').toString())
  const [header = null, claims = null] = texts.map(parseObject)
  return header && claims && { header, claims, texts, signature: parts[3]! }
}

/** Whether a JSON value is a string or missing. As in Kafka, null counts as missing. */
export function isAbsentOrText(value: unknown): boolean {
  return typeof (value ?? '') === 'string'
}

/** Converts a time claim from seconds to milliseconds. Returns null unless the claim is a non-negative number. */
export function readTimeClaim(claim: unknown): Millis | null {
  return typeof claim === 'number' && claim >= 0 ? Math.min(Math.round(claim * 1000), Number.MAX_SAFE_INTEGER) : null
}

export function isUserName(claim: unknown): claim is string {
  return typeof claim === 'string' && trimText(claim) !== '' && claim.length <= USER_LENGTH_MAX
}

/** Lists the scopes in a claim, with '' for each non-string item. As in Kafka, a string is not split at spaces. */
export function readScopes(claim: unknown): readonly string[] {
  if (typeof claim === 'string') return [trimText(claim)]
  return Array.isArray(claim) ? claim.map(item => (typeof item === 'string' ? trimText(item) : '')) : []
}
