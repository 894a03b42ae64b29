import { CertificateRefusal } from '../x509/certificate.js'

/** Maps Node.js and OpenSSL error codes to explanations for operators. The first match wins. */
const REASONS: readonly (readonly [RegExp, string])[] = [
  [/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|HTTP_REQUEST/, 'the peer does not use TLS; check security.protocol'],
  [/PEER_DID_NOT_RETURN_A_CERTIFICATE/, 'the client sent no certificate, but ssl.client.auth is required'],
  [/ALERT_CERTIFICATE_REQUIRED/, 'the server requires a client certificate'],
  [/ALERT_(UNKNOWN_CA|\w*CERTIFICATE)/, 'the peer does not accept our certificate'],
  [
    /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY)|CERT_SIGNATURE/,
    "the trust store has no issuer of the peer's certificate",
  ],
  [/CERT_HAS_EXPIRED/, "the peer's certificate has expired"],
  [/CERT_NOT_YET_VALID/, "the peer's certificate is not valid yet"],
  [/MD_TOO_WEAK/, 'a certificate is signed with SHA-1 or MD5, which can be forged; issue it again with SHA-256'],
  [/[EA]_KEY_TOO_SMALL/, 'the key of a certificate is too short; use RSA with 2048 bits or the curve P-256'],
  [/INVALID_PURPOSE/, "the key usage of the peer's certificate does not allow this connection"],
  [
    /(UNSUPPORTED|UNKNOWN)_PROTOCOL|PROTOCOL_VERSION|VERSION_TOO_LOW/,
    'no common TLS version; check ssl.enabled.protocols',
  ],
  [
    /NO_SHARED_|NO_SUITABLE_SIGNATURE/,
    'no common cipher suite that fits the key; check ssl.cipher.suites and the key store',
  ],
  // Node.js reports UNSPECIFIED for verification errors of OpenSSL that it has no name for.
  [
    /^UNSPECIFIED$/,
    "the peer's chain breaks a name constraint, or has a key or signature that is too weak for OpenSSL",
  ],
  [/ECONNRESET|EPIPE/, 'the peer closed the connection'],
]

export function reasonOfCode(code: string): string | undefined {
  return REASONS.find(([codes]) => codes.test(code))?.[1]
}

/** Describes a TLS error in one line, instead of OpenSSL's stack of errors. */
export function tlsReason(error: Error): string {
  const { code, reason } = error as { code?: string; reason?: string }
  if (error instanceof CertificateRefusal) return `${error.message} (${code})`
  const text = reasonOfCode(code ?? '') ?? reason ?? error.message
  return code === undefined ? text : `${text} (${code})`
}

/** Creates the error for a failed handshake. `cause` is null if the peer closed the connection without an alert. */
export function handshakeError(cause: Error | null): Error {
  const reason = cause === null ? 'the peer closed the connection; it may not accept our certificate' : tlsReason(cause)
  return new Error(`TLS handshake failed: ${reason}`, { cause })
}
