import { createPrivateKey, type KeyObject } from 'node:crypto'
import { buildChain, parseCertificate } from '../../runtime/x509/certificate.js'
import { childOf, childrenOf, type DerElement, octetsOf, oidOf, readElement } from '../../runtime/x509/der.js'
import { decrypt, decryptKey, verifyMac } from './password-ciphers.js'
import type { KeyEntry, Store } from './stores.js'

/**
 * Reads PKCS #12 stores (RFC 7292). Node's own `pfx` option is not enough: it rejects trust stores and files written by
 * Java 8, and it wrongly trusts the CA certificates in a key store.
 */
const OID = {
  data: '1.2.840.113549.1.7.1',
  keyBag: '1.2.840.113549.1.12.10.1.1',
  encryptedKeyBag: '1.2.840.113549.1.12.10.1.2',
  certificateBag: '1.2.840.113549.1.12.10.1.3',
  alias: '1.2.840.113549.1.9.20',
  keyId: '1.2.840.113549.1.9.21',
  trustedByJava: '2.16.840.1.113894.746875.1.1',
}

/** Thrown if a store's certificates are encrypted but no password is set. Java treats such a trust store as empty. */
export class LockedCertificates extends Error {}

interface Bag {
  readonly type: string
  readonly value: DerElement
  readonly alias: string | null
  /** An id that a key and its certificate have in common. */
  readonly keyId: string | null
  readonly isTrusted: boolean
}

/** Reads a PKCS #12 store. As in Java, its MAC is verified only if a password is given. */
export function readPkcs12(bytes: Buffer, password: string | null): Store {
  const [, outer, macData] = childrenOf(readElement(bytes))
  const content = octetsOf(contentOf(outer))
  if (macData !== undefined && password !== null) verifyMac(macData, content, password)
  const bags = childrenOf(readElement(content)).flatMap(part => readBags(part, password))
  const certificates = bags
    .filter(({ type }) => type === OID.certificateBag)
    .map(bag => ({ ...bag, certificate: parseCertificate(octetsOf(contentOf(bag.value))) }))
  const all = certificates.map(({ certificate }) => certificate)
  const keys = bags
    .filter(({ type }) => type === OID.keyBag || type === OID.encryptedKeyBag)
    .map((bag): KeyEntry => {
      const own = certificates.find(({ keyId, alias }) =>
        bag.keyId === null ? alias === bag.alias : keyId === bag.keyId,
      )
      if (own === undefined) throw new Error('a private key has no certificate')
      return { alias: bag.alias ?? '1', chain: buildChain(own.certificate, all), unlock: secret => unlock(bag, secret) }
    })
  const marked = certificates.filter(({ isTrusted }) => isTrusted).map(({ certificate }) => certificate)
  // `openssl pkcs12 -nokeys` writes files with neither keys nor trust marks. Trust every certificate in such a file.
  return { keys, trusted: keys.length + marked.length === 0 ? all : marked }
}

/** Returns the value of an ASN.1 sequence that consists of a type OID and a tagged value. */
function contentOf(pair: DerElement | undefined): DerElement {
  return childOf(childOf(pair, 1), 0)
}

function readBags(part: DerElement, password: string | null): Bag[] {
  const content = contentOf(part)
  if (oidOf(childOf(part, 0)) === OID.data) return childrenOf(readElement(octetsOf(content))).map(readBag)
  if (password === null) {
    throw new LockedCertificates('the certificates are encrypted, but the password of the store is not set')
  }
  const encrypted = childOf(content, 1)
  return childrenOf(readElement(decrypt(childOf(encrypted, 1), octetsOf(childOf(encrypted, 2)), password))).map(readBag)
}

function readBag(element: DerElement): Bag {
  const [type, , list] = childrenOf(element)
  const pairs = list === undefined ? [] : childrenOf(list)
  const attributes = new Map(pairs.map(pair => [oidOf(childOf(pair, 0)), childrenOf(childOf(pair, 1))[0]?.content]))
  const alias = attributes.get(OID.alias)
  return {
    type: oidOf(type),
    value: contentOf(element),
    alias: alias === undefined ? null : new TextDecoder('utf-16be').decode(alias),
    keyId: attributes.get(OID.keyId)?.toString('hex') ?? null,
    isTrusted: attributes.has(OID.trustedByJava),
  }
}

function unlock({ type, value }: Bag, password: string | null): KeyObject {
  if (type === OID.encryptedKeyBag) return decryptKey(value, password ?? '')
  return createPrivateKey({ key: value.encoded, format: 'der', type: 'pkcs8' })
}
