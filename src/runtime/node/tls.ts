import { constants } from 'node:crypto'
import net from 'node:net'
import tls from 'node:tls'
import type { Connection, Millis, TlsEngine, TlsSettings } from '../ports.js'
import { startTimer } from './real-time.js'
import { buildCipherOptions } from './tls-ciphers.js'
import { type Handshake, TlsConnection } from './tls-connection.js'
import { handshakeError, tlsReason } from './tls-errors.js'
import { PeerVerifier } from './tls-peer.js'
import { TlsReadBuffers } from './tls-reader.js'

/** The options of `tls.createSecureContext` for these settings. */
export function buildTlsOptions(settings: TlsSettings): tls.SecureContextOptions {
  const { identities, trusted, minVersion, maxVersion } = settings
  return {
    key: identities.map(({ key }) => key),
    cert: identities.map(({ chain }) => chain),
    // Like Java, trust every certificate in the trust store, even one that is not a root.
    ...(trusted === null ? {} : { ca: [...trusted], allowPartialTrustChain: true }),
    ...buildCipherOptions(settings),
    minVersion,
    maxVersion,
    honorCipherOrder: true,
    // Disable session tickets, so that no session is resumed and every connection needs a currently valid certificate.
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION | constants.SSL_OP_NO_TICKET,
    sessionIdContext: 'ottla',
  }
}

/**
 * Opens a TLS connection, or starts TLS on `options.socket`. Calls `onSecure` if the server is accepted, or else
 * destroys the socket with the reason. The caller must not write before `onSecure`.
 */
export function connectVerified(
  options: tls.ConnectionOptions & { readonly host: string },
  verifier: PeerVerifier,
  onSecure: () => void,
): tls.TLSSocket {
  const { host } = options
  const name = net.isIP(host) === 0 ? { servername: host.replace(/\.$/, '') } : {}
  // Turn off the rejection by Node.js, because `verifier` checks the certificate below.
  const socket = tls.connect({ ...options, ...name, rejectUnauthorized: false, checkServerIdentity: () => undefined })
  return socket.once('secureConnect', () => {
    try {
      verifier.verifyServer(socket, host)
    } catch (error) {
      socket.destroy(error as Error)
      return
    }
    onSecure()
  })
}

/** Creates the Node.js TLS engine. With `sharedBuffer`, all TLS records are decrypted into one reused buffer. */
export function createTlsEngine(socketOf: (connection: Connection) => net.Socket, sharedBuffer: boolean): TlsEngine {
  const buffers = new TlsReadBuffers(sharedBuffer)
  return {
    cipherSuites: new Set(tls.getCiphers().map(name => name.toUpperCase())),
    createContext: settings => {
      const secureContext = createSecureContext(settings)
      const verifier = new PeerVerifier(settings)
      const asServer = serverHandshake(secureContext, settings, verifier)
      return {
        accept: plain => new TlsConnection(plain, socketOf(plain), buffers, asServer),
        connect: (plain, host, timeoutMs) => {
          const asClient: Handshake = (socket, onSecure) =>
            connectVerified({ socket, host, secureContext }, verifier, () => onSecure(null))
          return connectWithin(new TlsConnection(plain, socketOf(plain), buffers, asClient), timeoutMs)
        },
      }
    },
  }
}

function createSecureContext(settings: TlsSettings): tls.SecureContext {
  try {
    return tls.createSecureContext(buildTlsOptions(settings))
  } catch (cause) {
    throw new Error(tlsReason(cause as Error), { cause })
  }
}

function serverHandshake(
  secureContext: tls.SecureContext,
  { clientAuth }: TlsSettings,
  verifier: PeerVerifier,
): Handshake {
  const requestCert = clientAuth !== 'none'
  const rejectUnauthorized = clientAuth === 'required'
  return (plain, onSecure) => {
    const socket = new tls.TLSSocket(plain, { isServer: true, secureContext, requestCert, rejectUnauthorized })
    // Outside of a tls.Server, a socket reports damaged records only with this event.
    socket.on('_tlsError', error => socket.destroy(error))
    socket.once('secure', () => {
      let certificate: Buffer | null
      try {
        certificate = requestCert ? verifier.verifyClient(socket, verifyError(socket)) : null
      } catch (error) {
        socket.destroy(error as Error)
        return
      }
      onSecure(certificate)
    })
    return socket
  }
}

/** Returns OpenSSL's verification error for the client's certificate, or null. The handshake succeeds either way. */
export function verifyError(socket: tls.TLSSocket): Error | null {
  const { ssl } = socket as unknown as { ssl?: { verifyError?(): Error | string | null | undefined } }
  if (ssl?.verifyError === undefined)
    return new Error('this version of Node.js does not say whether it trusts the client')
  const verdict = ssl.verifyError() ?? null
  if (typeof verdict !== 'string') return verdict
  // Deno returns only the code of the error, and an empty text if there is none.
  return verdict === '' ? null : Object.assign(new Error("the peer's certificate is not valid"), { code: verdict })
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
