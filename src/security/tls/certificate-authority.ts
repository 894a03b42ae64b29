import { createHash, generateKeyPairSync, type KeyObject, randomBytes, sign } from 'node:crypto'
import type { Millis } from '../../runtime/ports.js'
import { EXTENSION, extensionOf, readCertificate, subjectOf, validityOf } from '../../runtime/x509/certificate.js'
import { encode, encodeOid, sequence, TAG } from '../../runtime/x509/der.js'
import { NAME } from '../../runtime/x509/form.js'
import { addressBytes } from '../../runtime/x509/host-name.js'
import { CLIENT_AUTH, SERVER_AUTH } from '../../runtime/x509/purposes.js'
import { DAY_MS, encodeTime } from '../../runtime/x509/validity.js'
import { keyText, pemText, readPemCertificates, readPlainKey } from './pem.js'

const OID = {
  commonName: '2.5.4.3',
  ecdsaWithSha256: '1.2.840.10045.4.3.2',
  rsaWithSha256: '1.2.840.113549.1.1.11',
}
const TRUE = encode(TAG.boolean, Buffer.of(0xff))
/** Key usages as bit strings: the number of unused bits, then the bits. */
const SIGNS_DATA = encode(TAG.bits, Buffer.of(7, 0x80))
const SIGNS_CERTIFICATES = encode(TAG.bits, Buffer.of(1, 0x06))

/** Certificates are backdated by this much, so that peers whose clock is behind accept them. */
const BACKDATE_MS = DAY_MS
const NAME_LENGTH_MAX = 64
const HOST_NAME = /^(?=.{1,253}$)(?![\d.]+$)(\*\.)?[\w-]{1,63}(\.[\w-]{1,63})*$/

export interface Lifetime {
  /** The current wall-clock time, from which the lifetime counts. */
  readonly now: Millis
  readonly days: number
}

export interface CertificateRequest extends Lifetime {
  /** The certificate's common name. Its holder has the principal `User:CN=<name>`. */
  readonly name: string
  /** The host names and addresses of a node. Without any, the certificate is valid only for client authentication. */
  readonly hosts?: readonly string[]
}

/** A private key and its certificate, as PEM text. */
export interface IssuedCertificate {
  readonly key: string
  readonly certificate: string
  /** The issued certificate, followed by the CA certificate. */
  readonly chain: string
}

interface Issuer {
  readonly name: Buffer
  readonly key: KeyObject
  readonly keyId: Buffer | null
  readonly validUntil: Millis
}

/** Issues certificates with P-256 keys, which take a millisecond to make and which all Kafka clients support. */
export class CertificateAuthority {
  /** The authority's own certificate as PEM text, for trust stores. */
  readonly certificate: string
  readonly #issuer: Issuer

  private constructor(certificate: string, issuer: Issuer) {
    this.certificate = certificate
    this.#issuer = issuer
  }

  static create(lifetime: Lifetime): CertificateAuthority {
    const { key, publicKey, keyId } = newKey()
    // Some clients look for an issuer only by its name, so every authority gets a name of its own.
    const name = encodeName(`Ottla CA ${keyId.toString('hex', 0, 4)}`)
    const issuer = { name, key, keyId, validUntil: lifetime.now + lifetime.days * DAY_MS }
    const certificate = signCertificate(issuer, name, publicKey, lifetime, [
      extension(EXTENSION.basicConstraints, sequence(TRUE), true),
      extension(EXTENSION.keyUsage, SIGNS_CERTIFICATES, true),
      extension(EXTENSION.subjectKeyId, encode(TAG.octets, keyId)),
    ])
    return new CertificateAuthority(certificate, issuer)
  }

  /** Loads an authority from its certificate and its EC or RSA key. Throws if they do not match or are not a CA's. */
  static fromPem(certificatePem: string, keyPem: string): CertificateAuthority {
    const key = readPlainKey(keyPem)
    const certificate = readPemCertificates(certificatePem).find(candidate => candidate.checkPrivateKey(key))
    if (certificate === undefined) throw new Error('the certificate does not match the key')
    if (!certificate.ca) throw new Error('the certificate is not that of a certificate authority')
    if (key.asymmetricKeyType !== 'ec' && key.asymmetricKeyType !== 'rsa') throw new Error('the key must be EC or RSA')
    return new CertificateAuthority(certificate.toString(), {
      name: subjectOf(certificate.raw).encoded,
      key,
      keyId: extensionOf(readCertificate(certificate.raw), EXTENSION.subjectKeyId)?.content ?? null,
      validUntil: validityOf(certificate).until,
    })
  }

  /** The private key as PEM text. */
  get key(): string {
    return keyText(this.#issuer.key)
  }

  /** Issues a new key and a certificate that expires no later than the authority. Throws if a name is invalid. */
  issue(request: CertificateRequest): IssuedCertificate {
    const { name, hosts = [] } = request
    const issuer = this.#issuer
    if (issuer.validUntil <= request.now) throw new Error('the certificate authority has expired')
    const { key, publicKey, keyId } = newKey()
    const purposes = hosts.length === 0 ? [CLIENT_AUTH] : [SERVER_AUTH, CLIENT_AUTH]
    const certificate = signCertificate(issuer, encodeName(name), publicKey, request, [
      extension(EXTENSION.basicConstraints, sequence(), true),
      extension(EXTENSION.keyUsage, SIGNS_DATA, true),
      extension(EXTENSION.extendedKeyUsage, sequence(...purposes.map(encodeOid))),
      extension(EXTENSION.subjectKeyId, encode(TAG.octets, keyId)),
      ...(issuer.keyId === null
        ? []
        : [extension(EXTENSION.authorityKeyId, sequence(encode(TAG.implicit, issuer.keyId)))]),
      ...(hosts.length === 0
        ? []
        : [extension(EXTENSION.alternativeNames, sequence(...[...new Set(hosts)].map(encodeHost)))]),
    ])
    return { key: keyText(key), certificate, chain: certificate + this.certificate }
  }
}

function newKey(): { key: KeyObject; publicKey: Buffer; keyId: Buffer } {
  const pair = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const publicKey = pair.publicKey.export({ type: 'spki', format: 'der' })
  return { key: pair.privateKey, publicKey, keyId: createHash('sha256').update(publicKey).digest().subarray(0, 20) }
}

function encodeName(name: string): Buffer {
  if (name === '' || name.length > NAME_LENGTH_MAX) {
    throw new Error(`the name '${name}' must have 1 to ${NAME_LENGTH_MAX} characters`)
  }
  return sequence(encode(TAG.set, sequence(encodeOid(OID.commonName), encode(TAG.utf8, Buffer.from(name)))))
}

function encodeHost(host: string): Buffer {
  const address = addressBytes(host.replace(/^\[(.*)\]$/, '$1'))
  if (address !== null) return encode(NAME.ip, address)
  if (!HOST_NAME.test(host)) throw new Error(`'${host}' is not a host name or an IP address`)
  return encode(NAME.dns, Buffer.from(host))
}

function extension(oid: string, value: Buffer, isCritical = false): Buffer {
  return sequence(encodeOid(oid), ...(isCritical ? [TRUE] : []), encode(TAG.octets, value))
}

function signCertificate(
  issuer: Issuer,
  subject: Buffer,
  publicKey: Buffer,
  { now, days }: Lifetime,
  extensions: readonly Buffer[],
): string {
  const algorithm =
    issuer.key.asymmetricKeyType === 'ec'
      ? sequence(encodeOid(OID.ecdsaWithSha256))
      : sequence(encodeOid(OID.rsaWithSha256), encode(TAG.null))
  const version3 = encode(TAG.explicit, encode(TAG.integer, Buffer.of(2)))
  const serialNumber = encode(TAG.integer, Buffer.of(1), randomBytes(16))
  const validity = sequence(encodeTime(now - BACKDATE_MS), encodeTime(Math.min(now + days * DAY_MS, issuer.validUntil)))
  const extensionList = encode(TAG.explicit + 3, sequence(...extensions))
  const signed = sequence(version3, serialNumber, algorithm, issuer.name, validity, subject, publicKey, extensionList)
  const signature = encode(TAG.bits, Buffer.of(0), sign('sha256', signed, issuer.key))
  return pemText('CERTIFICATE', sequence(signed, algorithm, signature))
}
