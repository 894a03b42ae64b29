import type { KeyObject } from 'node:crypto'
import { type Certificate, CertificateRefusal, nameOf } from './certificate.js'
import { childOf, childrenOf, oidOf, TAG } from './der.js'

/**
 * Checks the strength of signatures and keys. Weak ones, and those that Java does not support, are refused. Borderline
 * ones, such as 1024-bit RSA or SHA-224, are left to OpenSSL's security level, which varies by Node.js version.
 */

const RSA_PSS = '1.2.840.113549.1.1.10'
const SHA1 = '1.3.14.3.2.26'
/** The names of weak digests, keyed by the OID of the signature algorithm or, for RSA-PSS, of its digest. */
const WEAK_DIGESTS = new Map([
  ['1.2.840.113549.1.1.2', 'MD2'],
  ['1.2.840.113549.1.1.3', 'MD4'],
  ['1.2.840.113549.1.1.4', 'MD5'],
  ['1.2.840.113549.1.1.5', 'SHA-1'],
  ['1.2.840.10040.4.3', 'SHA-1'],
  ['1.2.840.10045.4.1', 'SHA-1'],
  ['1.3.14.3.2.29', 'SHA-1'],
  [SHA1, 'SHA-1'],
])
const STRONG_SIGNATURES = new Set([
  // RSA, ECDSA and RSA-PSS, each with SHA-256, SHA-384 and SHA-512.
  ...[11, 12, 13].map(last => `1.2.840.113549.1.1.${last}`),
  ...[2, 3, 4].map(last => `1.2.840.10045.4.3.${last}`),
  ...[1, 2, 3].map(last => `2.16.840.1.101.3.4.2.${last}`),
  // Ed25519 and Ed448.
  '1.3.101.112',
  '1.3.101.113',
])
/** RSA and ECDSA with SHA-224, and DSA with SHA-224 and SHA-256. */
const RARE_SIGNATURES = [
  '1.2.840.113549.1.1.14',
  '1.2.840.10045.4.3.1',
  '2.16.840.1.101.3.4.3.1',
  '2.16.840.1.101.3.4.3.2',
]
const EC_KEY = '1.2.840.10045.2.1'
/** The OIDs of the elliptic curves P-256, P-384 and P-521. */
const CURVES = ['1.2.840.10045.3.1.7', '1.3.132.0.34', '1.3.132.0.35']
const WEAK_BELOW_BITS = { modulus: 1024, curve: 224 }
const STRONG_MODULUS_BITS = 2048

function signatureIdOf({ signatureAlgorithm }: Certificate): string {
  const oid = oidOf(childOf(signatureAlgorithm, 0))
  if (oid !== RSA_PSS) return oid
  const digest = childrenOf(childOf(signatureAlgorithm, 1)).find(({ tag }) => tag === TAG.explicit)
  return digest === undefined ? SHA1 : oidOf(childOf(childOf(digest, 0), 0))
}

/** Throws a CertificateRefusal for a weak signature. Returns whether the signature is known to be strong. */
export function checkSignatureStrength(certificate: Certificate): boolean {
  const id = signatureIdOf(certificate)
  const digest = WEAK_DIGESTS.get(id)
  if (STRONG_SIGNATURES.has(id) || RARE_SIGNATURES.includes(id)) return STRONG_SIGNATURES.has(id)
  const cause = digest === undefined ? `${id}, which is not supported` : `${digest}, which can be forged`
  const problem = `the certificate ${nameOf(certificate)} is signed with ${cause}`
  throw new CertificateRefusal('CA_MD_TOO_WEAK', `${problem}; issue it again with SHA-256`)
}

/** Throws a CertificateRefusal for a weak key. Returns whether the key is known to be strong. */
export function checkKeyStrength(certificate: Certificate, key: KeyObject): boolean {
  const { modulusLength, namedCurve = '' } = key.asymmetricKeyDetails ?? {}
  const curveBits = Number(/\d{3}/.exec(namedCurve)?.[0])
  if ((modulusLength ?? Infinity) < WEAK_BELOW_BITS.modulus || curveBits < WEAK_BELOW_BITS.curve) {
    const problem = `the key of the certificate ${nameOf(certificate)} has only ${modulusLength ?? curveBits} bits`
    throw new CertificateRefusal('EE_KEY_TOO_SMALL', `${problem}; use RSA with 2048 bits or the curve P-256`)
  }
  const type = key.asymmetricKeyType ?? ''
  if (type.startsWith('rsa')) return (modulusLength ?? 0) >= STRONG_MODULUS_BITS
  if (type === 'dsa') return false
  if (type === 'ed25519' || type === 'ed448') return true
  // Read the curve from the certificate: Java refuses explicit curve parameters, which `key` does not reveal.
  const [algorithm, curve] = childrenOf(certificate.keyAlgorithm)
  if (oidOf(algorithm) === EC_KEY && curve?.tag === TAG.oid && CURVES.includes(oidOf(curve))) return true
  const problem = `the kind of key in the certificate ${nameOf(certificate)} is not supported`
  throw new CertificateRefusal('CERT_REJECTED', `${problem}; use RSA with 2048 bits or the named curve P-256`)
}
