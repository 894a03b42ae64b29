import type { RequestListener, Server, ServerOptions } from 'node:http'
import { createServer } from 'node:https'
import type { TLSSocket } from 'node:tls'
import { tlsOptionsOf } from '../runtime/node/tls.js'
import type { TlsSettings } from '../runtime/ports.js'

const HANDSHAKE_MS = 10_000

export interface ServerTls {
  readonly clientAuth: TlsSettings['clientAuth']
  /** The same object until the stores are reloaded; null while they are not open. */
  settings(): TlsSettings | null
}

/** An HTTPS server whose new connections get the current certificate. */
export function createSecureServer(tls: ServerTls, options: ServerOptions, serve: RequestListener): Server {
  const clients = { requestCert: tls.clientAuth !== 'none', rejectUnauthorized: tls.clientAuth === 'required' }
  const server = createServer({ ...options, ...clients, handshakeTimeout: HANDSHAKE_MS }, serve)
  let applied: TlsSettings | null = null
  server.prependListener('connection', () => {
    const settings = tls.settings()
    if (settings === null || settings === applied) return
    server.setSecureContext(tlsOptionsOf(settings))
    applied = settings
  })
  server.on('secureConnection', (socket: TLSSocket) => {
    socket.unref()
    // As on the Kafka listener, a certificate may be missing but not wrong.
    if (!socket.authorized && socket.getPeerCertificate()?.raw) socket.destroy()
  })
  return server
}
