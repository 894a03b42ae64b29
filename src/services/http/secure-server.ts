import type { RequestListener, Server, ServerOptions } from 'node:http'
import { createServer } from 'node:https'
import type { TLSSocket } from 'node:tls'
import { startTimer } from '../../runtime/node/real-time.js'
import { buildTlsOptions } from '../../runtime/node/tls.js'
import { handshakeError } from '../../runtime/node/tls-errors.js'
import { PeerVerifier } from '../../runtime/node/tls-peer.js'
import type { Logger, TlsSettings } from '../../runtime/ports.js'

const HANDSHAKE_MS = 10_000
const STORES_POLL_MS = 5
/** The values of `ssl.client.auth`, weakest first. */
const CLIENT_AUTHS = ['none', 'requested', 'required'] as const

export interface ServerTls {
  /**
   * The value of `ssl.client.auth` at startup. A dynamic config can make it stricter, but never weaker than this,
   * because client certificates may be the console's only authentication.
   */
  readonly clientAuth: TlsSettings['clientAuth']
  /** Returns the TLS settings, or null until the key stores are open. A reload creates a new object. */
  settings(): TlsSettings | null
}

/**
 * Creates an HTTPS server that uses the latest certificate for each new connection, and accepts the same clients as a
 * Kafka listener. In `serve`, `socket.authorized` tells whether the client has a verified certificate.
 */
export function createSecureServer(
  tls: ServerTls,
  options: ServerOptions,
  serve: RequestListener,
  logger: Logger,
): Server {
  let { clientAuth } = tls
  const accepted = new WeakSet<TLSSocket>()
  let applied: { readonly settings: TlsSettings; readonly verifier: PeerVerifier } | null = null
  const accepts = (socket: TLSSocket): boolean => {
    if (clientAuth === 'none' || accepted.has(socket)) return true
    // Reject buffered requests, which Node.js still delivers after the socket is destroyed.
    if (socket.destroyed) return false
    try {
      if (applied === null) throw new Error('the stores are not open yet')
      socket.authorized = applied.verifier.verifyClient(socket) !== null
      accepted.add(socket)
      return true
    } catch (error) {
      const reason = handshakeError(error as Error).message
      logger.info({ address: socket.remoteAddress, reason }, 'refused an HTTPS client')
      socket.destroy()
      return false
    }
  }
  // Node.js must not reject client certificates itself, because `PeerVerifier` decides.
  const clients = { requestCert: clientAuth !== 'none', rejectUnauthorized: false }
  const server = createServer({ ...options, ...clients, handshakeTimeout: HANDSHAKE_MS }, (request, response) => {
    if (accepts(request.socket as TLSSocket)) serve(request, response)
  })
  const applySettings = (): void => {
    const settings = tls.settings()
    if (settings === null || settings === applied?.settings) return
    server.setSecureContext(buildTlsOptions(settings))
    clientAuth = CLIENT_AUTHS.findLast(each => each === tls.clientAuth || each === settings.clientAuth)!
    // Node.js has no method to change `requestCert`, but it reads this property for each new connection.
    Object.assign(server, { requestCert: clientAuth !== 'none' })
    applied = { settings, verifier: new PeerVerifier({ ...settings, clientAuth }) }
  }
  server.prependListener('connection', applySettings)
  // Bun starts the handshake before the listener above can set the certificate. So poll until the key stores are open,
  // and set the certificate in advance.
  const awaitSettings = (): void => {
    applySettings()
    if (applied === null && server.listening) startTimer(STORES_POLL_MS, awaitSettings)
  }
  if (process.versions.bun !== undefined) server.once('listening', awaitSettings)
  server.on('secureConnection', (socket: TLSSocket) => void accepts(socket.unref()))
  return server
}
