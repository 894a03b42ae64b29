import { X509Certificate } from 'node:crypto'
import type { Millis } from '../ports.js'
import { printable } from '../text.js'
import { childOf, childrenOf, type DerElement, integerOf, isTrue, octetsOf, oidOf, readElement, TAG } from './der.js'
import { canonicalName, distinguishedName } from './distinguished-name.js'
import { decodeTime } from './validity.js'

/** The object identifiers of extensions. */
export const EXTENSION = {
  subjectKeyId: '2.5.29.14',
  keyUsage: '2.5.29.15',
  alternativeNames: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  nameConstraints: '2.5.29.30',
  policies: '2.5.29.32',
  policyMappings: '2.5.29.33',
  authorityKeyId: '2.5.29.35',
  policyConstraints: '2.5.29.36',
  extendedKeyUsage: '2.5.29.37',
  inhibitAnyPolicy: '2.5.29.54',
  netscapeType: '2.16.840.1.113730.1.1',
} as const

const NAME_LENGTH_MAX = 300

export function parseCertificate(der: Buffer): X509Certificate {
  try {
    return new X509Certificate(der)
  } catch (cause) {
    throw new Error('a certificate is damaged', { cause })
  }
}

/** The signed fields: serial number, algorithm, issuer, validity, subject, public key, optional ones. */
function fieldsOf(der: Buffer): DerElement[] {
  const fields = childrenOf(childOf(readElement(der), 0)).filter(({ tag }) => tag !== TAG.explicit)
  if (fields.length < 6) throw new Error('a certificate is damaged')
  return fields
}

export function subjectOf(der: Buffer): DerElement {
  return fieldsOf(der)[4]!
}

export function validityOf({ raw }: { readonly raw: Buffer }): { readonly from: Millis; readonly until: Millis } {
  const validity = fieldsOf(raw)[3]
  return { from: decodeTime(childOf(validity, 0)), until: decodeTime(childOf(validity, 1)) }
}

export interface CertificateExtension {
  readonly isCritical: boolean
  /** The encoded value. */
  readonly bytes: Buffer
}

/** The certificate fields needed for trust decisions. Parsing only these is much faster than OpenSSL's full parse. */
export interface Certificate {
  readonly raw: Buffer
  /** The X.509 version. Versions 1 and 2 have no extensions. */
  readonly version: number
  readonly serialNumber: Buffer
  readonly signatureAlgorithm: DerElement
  readonly issuer: DerElement
  readonly subject: DerElement
  readonly keyAlgorithm: DerElement
  readonly extensions: ReadonlyMap<string, CertificateExtension>
}

export function readCertificate(raw: Buffer): Certificate {
  const fields = fieldsOf(raw)
  const version = childOf(childOf(readElement(raw), 0), 0)
  const list = fields.find(({ tag }) => tag === TAG.explicit + 3)
  const extensions = new Map<string, CertificateExtension>()
  for (const extension of list === undefined ? [] : childrenOf(childOf(list, 0))) {
    const [id, ...rest] = childrenOf(extension)
    if (extensions.has(oidOf(id))) throw new Error('a certificate has the same extension twice')
    extensions.set(oidOf(id), { isCritical: isTrue(rest[0]), bytes: octetsOf(rest.at(-1)) })
  }
  return {
    raw,
    version: version.tag === TAG.explicit ? integerOf(childOf(version, 0)) + 1 : 1,
    serialNumber: fields[0]!.content,
    signatureAlgorithm: fields[1]!,
    issuer: fields[2]!,
    subject: fields[4]!,
    keyAlgorithm: childOf(fields[5], 0),
    extensions,
  }
}

const parsed = new WeakMap<Certificate, X509Certificate>()

/** Returns the certificate as an X509Certificate of Node.js, which has the public key and verifies signatures. */
export function toX509(certificate: Certificate): X509Certificate {
  if (!parsed.has(certificate)) parsed.set(certificate, parseCertificate(certificate.raw))
  return parsed.get(certificate)!
}

export function isSelfIssued({ issuer, subject }: Certificate): boolean {
  return canonicalName(issuer) === canonicalName(subject)
}

/** The value of an extension, or null. */
export function extensionOf({ extensions }: Certificate, oid: string): DerElement | null {
  const found = extensions.get(oid)
  return found === undefined ? null : readElement(found.bytes)
}

/** Returns the entries of a list-valued extension, or an empty list if the extension is missing. */
export function entriesOf(certificate: Certificate, oid: string): DerElement[] {
  const value = extensionOf(certificate, oid)
  return value === null ? [] : childrenOf(value)
}

/** Whether `bit` is set in a bit-string extension such as key usage. A missing extension allows everything. */
export function allowsBit(certificate: Certificate, oid: string, bit: number): boolean {
  const value = extensionOf(certificate, oid)
  if (value === null) return true
  const [unusedBits = 8, byte = 0] = value.content
  const length = (value.content.length - 1) * 8 - unusedBits
  return value.tag === TAG.bits && bit < length && (byte & (0x80 >> bit)) !== 0
}

/** Names a certificate in messages. The name may come from a peer, so it is shortened and escaped. */
export function nameOf({ raw }: { readonly raw: Buffer }): string {
  return nameText(subjectOf(raw))
}

export function nameText(name: DerElement): string {
  return printable(distinguishedName(name).slice(0, NAME_LENGTH_MAX))
}

export function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)
}

/** Builds a chain from `certificate` towards a root, with issuers taken from `others`. */
export function buildChain(certificate: X509Certificate, others: readonly X509Certificate[]): X509Certificate[] {
  const rest = others.filter(other => !other.raw.equals(certificate.raw))
  const issuer = rest.find(other => isIssuedBy(certificate, other))
  return issuer === undefined ? [certificate] : [certificate, ...buildChain(issuer, rest)]
}

/** The error for a rejected certificate. `code` is the Node.js error code for the same problem. */
export class CertificateRefusal extends Error {
  readonly code: string

  constructor(code: string, message: string) {
    super(message)
    this.code = code
  }
}
