/**
 * The messages of SCRAM (RFC 5802), without channel binding:
 *
 *   client first   n,[a=authorization id],n=user,r=client nonce[,tokenauth=true]
 *   server first   r=both nonces,s=salt,i=iterations
 *   client final   c=biws,r=both nonces,p=proof
 *   server final   v=signature
 *
 * The parsers return null for a malformed message.
 */
import { decodeSaslName } from '../login-steps.js'

/** The largest SCRAM message. It bounds the memory of an unfinished login. */
const MESSAGE_BYTES_MAX = 8192

const NONCE = '[!-+\\--~]+'
const BASE64 = '(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{3}=|[A-Za-z0-9+/]{2}==)?'
const EXTENSIONS = '(?:,[A-Za-z]+=[\\x01-+\\--\\x7f]+)*'
const CLIENT_FIRST = new RegExp(`^n,(?:a=([^,]+))?,(n=([^,]+),r=(${NONCE})(${EXTENSIONS}))$`)
const SERVER_FIRST = new RegExp(`^r=(${NONCE}),s=(${BASE64}),i=(\\d+)${EXTENSIONS}$`)
/** The client's final message. It must have no extensions: Kafka also fails such a login, when checking the proof. */
const CLIENT_FINAL = new RegExp(`^(c=${BASE64},r=(${NONCE})),p=(${BASE64})$`)
const SERVER_FINAL = new RegExp(`^v=(${BASE64})${EXTENSIONS}$`)

export interface ClientFirst {
  /** The authorization id, or '' if there is none. As in Kafka, it is compared with the user name without decoding. */
  readonly authorizationId: string
  readonly user: string
  readonly nonce: string
  /** Whether `user` is the id of a delegation token. */
  readonly isToken: boolean
  /** The message without its header (client-first-message-bare in RFC 5802). The proof is computed over this part. */
  readonly bare: string
}

function match(pattern: RegExp, message: Buffer): RegExpExecArray | null {
  return message.length > MESSAGE_BYTES_MAX ? null : pattern.exec(message.toString())
}

export function parseClientFirst(message: Buffer): ClientFirst | null {
  const found = match(CLIENT_FIRST, message)
  if (found === null) return null
  const authorizationId = found[1] ?? ''
  const user = decodeSaslName(found[3]!)
  if (user === null || decodeSaslName(authorizationId) === null) return null
  const isToken = /,tokenauth=([^,]+)/.exec(found[5]!)?.[1]?.toLowerCase() === 'true'
  return { authorizationId, user, nonce: found[4]!, isToken, bare: found[2]! }
}

export function parseServerFirst(message: Buffer): { nonce: string; salt: Buffer; iterations: number } | null {
  const found = match(SERVER_FIRST, message)
  return found && { nonce: found[1]!, salt: Buffer.from(found[2]!, 'base64'), iterations: Number(found[3]) }
}

export function parseClientFinal(message: Buffer): { withoutProof: string; nonce: string; proof: Buffer } | null {
  const found = match(CLIENT_FINAL, message)
  return found && { withoutProof: found[1]!, nonce: found[2]!, proof: Buffer.from(found[3]!, 'base64') }
}

/** Returns the signature in the server's final message, or null if the message is malformed. */
export function parseServerFinal(message: Buffer): Buffer | null {
  const found = match(SERVER_FINAL, message)
  return found && Buffer.from(found[1]!, 'base64')
}
