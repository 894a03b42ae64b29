import { createHash } from 'node:crypto'
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls'
import type { TlsSettings } from '../ports.js'
import { printable } from '../text.js'
import {
  type Certificate,
  CertificateRefusal,
  isSelfIssued,
  nameOf,
  readCertificate,
  toX509,
} from '../x509/certificate.js'
import { coversHost } from '../x509/host-name.js'
import { checkCertificate } from '../x509/path-rules.js'
import { type CertificateRole, checkPurposes } from '../x509/purposes.js'
import { CHAIN_LENGTH_MAX, NO_ISSUER, TrustStore } from '../x509/trust-store.js'
import { wallTime } from './real-time.js'
import { reasonOfCode } from './tls-errors.js'

const KNOWN_PEERS_MAX = 1000
const NAMES_LENGTH_MAX = 500

/**
 * Verifies the peer after the TLS handshake. No data may be read or written until the peer is accepted.
 *
 * The handshake proves that the peer owns its certificate's key. OpenSSL also checks the chain, but its rules differ
 * from Java's. We cannot safely override individual OpenSSL errors, because it reports only the last one. So this class
 * verifies the whole chain itself. OpenSSL must also approve when `TrustStore` requires that, and chains to public CAs
 * are left to OpenSSL.
 */
export class PeerVerifier {
  readonly #settings: TlsSettings
  #store: TrustStore | null = null
  /** Digests of already verified chains. Our own check is skipped for these, as long as OpenSSL accepts them. */
  readonly #known = new Set<string>()

  constructor(settings: TlsSettings) {
    this.#settings = settings
  }

  /** Returns the client's certificate, or null if it has none and needs none. Throws if the client is refused. */
  verifyClient(socket: TLSSocket, verdict: Error | null = verdictOf(socket)): Buffer | null {
    const { clientAuth } = this.#settings
    if (clientAuth === 'none') return null
    const certificate = readPeerCertificate(socket)
    if (certificate === null && clientAuth === 'requested') return null
    if (certificate === null) throw new Error('the client sent no certificate, but ssl.client.auth is required')
    this.#verify(socket, certificate, 'client', verdict)
    return certificate.raw
  }

  /** Checks the server's certificate chain and host name. Throws if the server is refused. */
  verifyServer(socket: TLSSocket, host: string): void {
    const certificate = readPeerCertificate(socket)
    if (certificate === null) throw new Error('the server sent no certificate')
    const role = socket.getCipher()?.standardName?.startsWith('TLS_RSA_') ? 'decryptingServer' : 'server'
    this.#verify(socket, certificate, role, verdictOf(socket))
    if (!this.#settings.checksHost || coversHost(certificate, host)) return
    const names = printable(toX509(certificate).subjectAltName?.slice(0, NAMES_LENGTH_MAX) ?? 'no alternative names')
    const problem = `the certificate ${nameOf(certificate)} (${names}) does not cover the host ${printable(host)}`
    throw new CertificateRefusal('ERR_TLS_CERT_ALTNAME_INVALID', problem)
  }

  #verify(socket: TLSSocket, certificate: Certificate, role: CertificateRole, verdict: Error | null): void {
    const { trusted } = this.#settings
    if (trusted === null) {
      if (verdict !== null) throw verdict
      checkCertificate(certificate, isSelfIssued(certificate), wallTime())
    } else {
      this.#store ??= new TrustStore(trusted)
      this.#verifyChain(this.#store, socket, certificate, verdict)
      // Java allows every purpose for a certificate that is itself in the trust store.
      if (this.#store.has(certificate)) return
    }
    checkPurposes(certificate, role)
  }

  #verifyChain(store: TrustStore, socket: TLSSocket, certificate: Certificate, verdict: Error | null): void {
    const linked = readLinkedChain(socket, certificate)
    const digest = createHash('sha256')
      .update(Buffer.concat(linked.map(({ raw }) => raw)))
      .digest('base64')
    if (verdict === null && this.#known.has(digest)) return
    try {
      if (!store.verify(linked, wallTime()) && verdict !== null) throw verdict
      if (this.#known.size >= KNOWN_PEERS_MAX) this.#known.clear()
      this.#known.add(digest)
    } catch (error) {
      if (verdict !== null || !(error instanceof CertificateRefusal) || error.code !== NO_ISSUER) throw error
      // OpenSSL found a trust path and we did not, so Node.js may have hidden part of the chain. Retry with the chain
      // that the peer sent. If Node.js exposes no issuer at all, rely on OpenSSL's check of the issuers.
      const sent = readSentChain(socket, certificate)
      if (sent.length > 1 || linked.length > 1 || isSelfIssued(certificate)) store.verify(sent, wallTime())
      else checkCertificate(certificate, false, wallTime())
    }
  }
}

/** Returns OpenSSL's verification error for the peer, or null if OpenSSL accepts it. */
function verdictOf({ authorized, authorizationError }: TLSSocket): Error | null {
  if (authorized) return null
  // `authorizationError` is declared as an Error, but is really the error code.
  const code = String(authorizationError)
  return new CertificateRefusal(code, reasonOfCode(code) ?? "the peer's certificate is not valid")
}

function readPeerCertificate(socket: TLSSocket): Certificate | null {
  const raw = socket.getPeerCertificate()?.raw
  return raw === undefined ? null : readCertificate(Buffer.from(raw))
}

/**
 * Returns all certificates that the peer sent. Use it only as a last resort: `getPeerX509Certificate` removes them from
 * the connection, and some Node.js versions then leak them.
 */
function readSentChain(socket: TLSSocket, certificate: Certificate): Certificate[] {
  const chain = [certificate]
  let next = socket.getPeerX509Certificate()?.issuerCertificate
  for (; next !== undefined && chain.length < CHAIN_LENGTH_MAX; next = next.issuerCertificate) {
    chain.push(readCertificate(Buffer.from(next.raw)))
  }
  return chain
}

/** The peer's certificate and its possible issuers. Node.js may miss some if the peer sent them out of order. */
function readLinkedChain(socket: TLSSocket, certificate: Certificate): Certificate[] {
  const chain = [certificate]
  let next: Partial<DetailedPeerCertificate> | undefined = socket.getPeerCertificate(true)?.issuerCertificate
  for (; next?.raw !== undefined && chain.length < CHAIN_LENGTH_MAX; next = next.issuerCertificate) {
    const raw = Buffer.from(next.raw)
    // Stop at a repeated certificate, because a root is its own issuer.
    if (chain.some(one => one.raw.equals(raw))) break
    chain.push(readCertificate(raw))
  }
  return chain
}
