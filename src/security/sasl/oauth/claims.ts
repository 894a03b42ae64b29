import type { Millis } from '../../../runtime/ports.js'

export type JsonObject = Readonly<Record<string, unknown>>

/** A user name must fit into the strings of the protocol. */
const USER_LENGTH_MAX = 4096

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Null if the text is no JSON object. The error of the parser is dropped, because it quotes the text. */
export function parseObject(text: string): JsonObject | null {
  try {
    const value: unknown = JSON.parse(text)
    return isObject(value) ? value : null
  } catch {
    return null
  }
}

/** The parts of a JSON Web Token, without any verification; null if it is malformed. */
export function decodeToken(token: string): { header: JsonObject; claims: JsonObject; signature: string } | null {
  const parts = /^([\w-]+)\.([\w-]+)\.([\w-]*)$/.exec(token)
  if (parts === null) return null
  const header = parseObject(Buffer.from(parts[1]!, 'base64url').toString())
  const claims = parseObject(Buffer.from(parts[2]!, 'base64url').toString())
  return header && claims && { header, claims, signature: parts[3]! }
}

/** The time in a claim, which counts seconds; null if it is none. */
export function timeOf(claim: unknown): Millis | null {
  return typeof claim === 'number' && claim >= 0 ? Math.min(Math.round(claim * 1000), Number.MAX_SAFE_INTEGER) : null
}

export function isUserName(claim: unknown): claim is string {
  return typeof claim === 'string' && claim.trim() !== '' && claim.length <= USER_LENGTH_MAX
}

/** The items of a scope claim; '' for one that is no text. As in Kafka, a string is one item, even with spaces. */
export function scopesOf(claim: unknown): readonly string[] {
  if (typeof claim === 'string') return [claim.trim()]
  return Array.isArray(claim) ? claim.map(item => (typeof item === 'string' ? item.trim() : '')) : []
}
