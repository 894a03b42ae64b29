import { messageCodec } from '#protocol/codec.js'
import { DefaultPrincipalData } from '#protocol/internal/principal-data.js'
import { Reader } from '#protocol/reader.js'
import { Writer } from '#protocol/writer.js'

/** The authenticated identity of a client. ACLs and quotas refer to clients by their principal. */
export interface Principal {
  /** 'User', unless a Kafka broker with a custom principal builder forwarded the request. */
  readonly type: string
  readonly name: string
  /** Whether the client logged in with a delegation token of this user. */
  readonly tokenAuthenticated: boolean
}

export function userPrincipal(name: string): Principal {
  return { type: 'User', name, tokenAuthenticated: false }
}

/** The principal of a client without login and without certificate. */
export const ANONYMOUS: Principal = userPrincipal('ANONYMOUS')

/** Formats a principal as in ACLs and `super.users`, for example 'User:alice'. */
export function principalText({ type, name }: Pick<Principal, 'type' | 'name'>): string {
  return `${type}:${name}`
}

/** Encodes a principal for an Envelope request: a version number, then the fields. */
export function encodePrincipal(principal: Principal): Buffer {
  const writer = new Writer()
  writer.int16(0)
  messageCodec(DefaultPrincipalData, 0).write(writer, principal)
  return Buffer.concat(writer.finish())
}

/** Decodes the principal of an Envelope request. Throws if the bytes are malformed. */
export function decodePrincipal(bytes: Uint8Array): Principal {
  const reader = new Reader(Buffer.from(bytes))
  return messageCodec(DefaultPrincipalData, reader.int16()).read(reader)
}
