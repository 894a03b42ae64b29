import { allowsBit, type Certificate, CertificateRefusal, EXTENSION, entriesOf, nameOf } from './certificate.js'
import { oidOf } from './der.js'

/**
 * Checks certificate purposes as Java does: only on the peer's own certificate. OpenSSL differs, because it also checks
 * the issuing CAs and does not support anyExtendedKeyUsage.
 */

export const KEY_USAGE = { digitalSignature: 0, keyEncipherment: 2, keyCertSign: 5 } as const
export const SERVER_AUTH = '1.3.6.1.5.5.7.3.1'
export const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2'
const ANY_PURPOSE = '2.5.29.37.0'
/** Netscape's and Microsoft's legacy OIDs for Server Gated Cryptography. */
const SERVER_GATED = ['2.16.840.1.113730.4.1', '1.3.6.1.4.1.311.10.3.3']

const SERVER = { purposes: [SERVER_AUTH, ANY_PURPOSE, ...SERVER_GATED], purposeName: 'serverAuth', netscapeBit: 1 }
const ROLES = {
  client: {
    usage: 'digitalSignature',
    purposes: [CLIENT_AUTH, ANY_PURPOSE],
    purposeName: 'clientAuth',
    netscapeBit: 0,
  },
  server: { usage: 'digitalSignature', ...SERVER },
  /** With the cipher suites TLS_RSA_*, the server decrypts with its key and signs nothing. */
  decryptingServer: { usage: 'keyEncipherment', ...SERVER },
} as const

export type CertificateRole = keyof typeof ROLES

/** Throws a CertificateRefusal if the certificate must not be used in this role. */
export function checkPurposes(certificate: Certificate, role: CertificateRole): void {
  const { usage, purposes, purposeName, netscapeBit } = ROLES[role]
  const refuse = (what: string, lacks: string): never => {
    throw new CertificateRefusal(
      'INVALID_PURPOSE',
      `the ${what} of the certificate ${nameOf(certificate)} lacks ${lacks}`,
    )
  }
  if (!allowsBit(certificate, EXTENSION.keyUsage, KEY_USAGE[usage])) refuse('key usage', usage)
  const listed = entriesOf(certificate, EXTENSION.extendedKeyUsage).map(oidOf)
  if (certificate.extensions.has(EXTENSION.extendedKeyUsage) && !purposes.some(oid => listed.includes(oid))) {
    refuse('extended key usage', purposeName)
  }
  if (!allowsBit(certificate, EXTENSION.netscapeType, netscapeBit)) {
    refuse('Netscape type', role === 'client' ? 'SSL client' : 'SSL server')
  }
}
