import { constants } from 'node:crypto'
import net from 'node:net'
import tls from 'node:tls'
import type { Connection, Millis, TlsEngine, TlsSettings } from '../ports.js'
import { startTimer } from './real-time.js'
import { type Handshake, TlsConnection } from './tls-connection.js'
import { handshakeError } from './tls-errors.js'
import { TlsReadBuffers } from './tls-reader.js'

/** The options of `tls.connect` and `https.request` for these settings. */
export function tlsOptionsOf(settings: TlsSettings): tls.ConnectionOptions {
  const { identities, trusted, minVersion, maxVersion, cipherSuites } = settings
  return {
    key: identities.map(({ key }) => key),
    cert: identities.map(({ chain }) => chain),
    // Java trusts every certificate of a trust store, also one that is not a root.
    ...(trusted === null ? {} : { ca: [...trusted], allowPartialTrustChain: true }),
    ...(cipherSuites.length === 0 ? {} : { ciphers: cipherSuites.join(':'), dhparam: 'auto' }),
    minVersion,
    maxVersion,
    honorCipherOrder: true,
    // Without tickets no session is resumed, so every connection shows a certificate that is valid now.
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION | constants.SSL_OP_NO_TICKET,
    sessionIdContext: 'ottla',
    ...verificationOf(settings),
  }
}

/** `rejectUnauthorized` is explicit, so that NODE_TLS_REJECT_UNAUTHORIZED has no effect. */
function verificationOf({ checksHost }: TlsSettings): tls.ConnectionOptions {
  return { rejectUnauthorized: true, checkServerIdentity: checksHost ? tls.checkServerIdentity : () => undefined }
}

/** TLS of Node.js. `sharedBuffer`: whether records are decrypted into one buffer instead of a new one each. */
export function createTlsEngine(socketOf: (connection: Connection) => net.Socket, sharedBuffer: boolean): TlsEngine {
  const buffers = new TlsReadBuffers(sharedBuffer)
  return {
    cipherSuites: new Set(tls.getCiphers().map(name => name.toUpperCase())),
    createContext: settings => {
      const secureContext = tls.createSecureContext(tlsOptionsOf(settings))
      const asServer = serverHandshake(secureContext, settings)
      return {
        accept: plain => new TlsConnection(plain, socketOf(plain), buffers, asServer),
        connect: (plain, host, timeoutMs) => {
          const asClient = clientHandshake(secureContext, settings, host)
          return connectWithin(new TlsConnection(plain, socketOf(plain), buffers, asClient), timeoutMs)
        },
      }
    },
  }
}

function serverHandshake(secureContext: tls.SecureContext, { clientAuth }: TlsSettings): Handshake {
  const requestCert = clientAuth !== 'none'
  const rejectUnauthorized = clientAuth === 'required'
  return (plain, onSecure) => {
    const socket = new tls.TLSSocket(plain, { isServer: true, secureContext, requestCert, rejectUnauthorized })
    // Outside of a tls.Server, a socket reports damaged records only with this event.
    socket.on('_tlsError', error => socket.destroy(error))
    socket.once('secure', () => {
      const certificate = requestCert ? socket.getPeerX509Certificate() : undefined
      const error = certificate === undefined && !rejectUnauthorized ? null : verifyError(socket, certificate)
      if (error === null) onSecure(certificate?.raw ?? null)
      else socket.destroy(error)
    })
    return socket
  }
}

/** Node.js completes the handshake with any client certificate, and keeps OpenSSL's verdict for this call. */
function verifyError(socket: tls.TLSSocket, certificate: object | undefined): Error | null {
  if (certificate === undefined) return new Error('the client sent no certificate')
  const { ssl } = socket as unknown as { ssl?: { verifyError?(): Error | null | undefined } }
  if (ssl?.verifyError === undefined) return new Error('this version of Node.js cannot verify client certificates')
  return ssl.verifyError() ?? null
}

function clientHandshake(secureContext: tls.SecureContext, settings: TlsSettings, host: string): Handshake {
  const name = net.isIP(host) === 0 ? { servername: host } : {}
  return (socket, onSecure) =>
    tls.connect({ socket, host, secureContext, ...name, ...verificationOf(settings) }, () => onSecure(null))
}

function connectWithin(connection: TlsConnection, timeoutMs: Millis): Promise<Connection> {
  return new Promise((resolve, reject) => {
    const cancelTimeout = startTimer(timeoutMs, () => {
      reject(handshakeError(new Error('the server did not respond in time')))
      connection.destroy()
    })
    connection.shakeHands(error => {
      cancelTimeout()
      if (error === null) resolve(connection)
      else reject(error)
    })
  })
}
