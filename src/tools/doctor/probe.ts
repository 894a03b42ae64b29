/** Finds out what listens at an address. Probes trust any certificate, so they never send credentials. */
import type { X509Certificate } from 'node:crypto'
import net from 'node:net'
import tls from 'node:tls'
import { ErrorCode, ProtocolError } from '#protocol/errors.js'
import { decodeResponse, encodeRequest, FRAME_SIZE_BYTES } from '#protocol/frame.js'
import { SaslHandshake } from '#protocol/messages/sasl-handshake.js'
import type { Address } from '../../runtime/host-addresses.js'
import { withTimeout } from '../../runtime/node/real-time.js'
import { CLIENT_ID, type Visit } from './client.js'

/** A host and port, plus the resolved IP address that accepted a connection. */
export interface Resolved extends Address {
  readonly ip: string
}

export type Reply =
  /** The peer speaks Kafka's protocol. `mechanisms` is null if the listener has no SASL. */
  | { readonly kind: 'kafka'; readonly mechanisms: readonly string[] | null }
  | { readonly kind: 'other'; readonly isHttp: boolean }
  /** The connection was closed. `code` is the socket's error code, or ''. */
  | { readonly kind: 'closed'; readonly code: string }
  | { readonly kind: 'silent' }

export interface Probed {
  readonly isTls: boolean
  readonly certificate: X509Certificate | null
  readonly reply: Reply
}

const CORRELATION_ID = 0x6f74
const HEADER_BYTES = FRAME_SIZE_BYTES + 4
const REPLY_BYTES_MAX = 4096

export async function probe(target: Resolved, visit: Visit): Promise<Probed> {
  const plain = await ask(net.connect({ host: target.ip, port: target.port, signal: visit.signal }), visit)
  if (plain.kind === 'kafka' || plain.kind === 'silent') return { isTls: false, certificate: null, reply: plain }
  const socket = openTls(target, visit)
  let certificate: X509Certificate | null = null
  socket.once('secureConnect', () => {
    certificate = socket.getPeerX509Certificate() ?? null
  })
  const reply = await ask(socket, visit)
  const isTls = certificate !== null || (reply.kind === 'closed' && reply.code.includes('_ALERT_'))
  return { isTls, certificate, reply: isTls ? reply : plain }
}

function openTls({ host, ip, port }: Resolved, { signal }: Visit): tls.TLSSocket {
  const options = { host: ip, port, signal, rejectUnauthorized: false }
  return tls.connect(net.isIP(host) === 0 ? { ...options, servername: host } : options)
}

/** Sends a SaslHandshake for an unknown mechanism. The error in the reply shows if the listener uses SASL. */
async function ask(socket: net.Socket, { stepMs }: Visit): Promise<Reply> {
  const header = { version: 1, correlationId: CORRELATION_ID, clientId: CLIENT_ID }
  const replied = new Promise<Reply>(resolve => {
    let received = Buffer.alloc(0)
    socket.on('data', (bytes: Buffer) => {
      received = Buffer.concat([received, bytes])
      const reply = parseReply(received)
      if (reply !== null) resolve(reply)
    })
    socket.on('error', ({ code = '' }: NodeJS.ErrnoException) => resolve({ kind: 'closed', code }))
    socket.on('close', () => resolve({ kind: 'closed', code: '' }))
  })
  socket.write(Buffer.concat(encodeRequest(SaslHandshake, header, { mechanism: 'OTTLA-DOCTOR' })))
  const reply = await withTimeout(stepMs, replied).catch((): Reply => ({ kind: 'silent' }))
  socket.destroy()
  return reply
}

/** Classifies the bytes received so far. Returns null if more are needed. */
export function parseReply(bytes: Buffer): Reply | null {
  if (bytes.length < FRAME_SIZE_BYTES) return null
  const other: Reply = { kind: 'other', isHttp: bytes.toString('latin1', 0, 4) === 'HTTP' }
  const end = FRAME_SIZE_BYTES + bytes.readUInt32BE(0)
  if (end < HEADER_BYTES || end > REPLY_BYTES_MAX) return other
  if (bytes.length < end) return null
  if (bytes.readInt32BE(FRAME_SIZE_BYTES) !== CORRELATION_ID) return other
  try {
    const { errorCode, mechanisms } = decodeResponse(SaslHandshake, 1, bytes.subarray(FRAME_SIZE_BYTES, end)).response
    return { kind: 'kafka', mechanisms: errorCode === ErrorCode.UNSUPPORTED_SASL_MECHANISM ? mechanisms : null }
  } catch (error) {
    if (error instanceof ProtocolError) return other
    throw error
  }
}
