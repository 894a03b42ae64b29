import type { KeyObject, X509Certificate } from 'node:crypto'
import { TAG } from '../../runtime/x509/der.js'
import { JKS_MAGIC, readJks } from './jks.js'
import { UnsupportedAlgorithm } from './password-ciphers.js'
import { readPemCertificates, readPemKey } from './pem.js'
import { LockedCertificates, readPkcs12 } from './pkcs12.js'
import type { SslValues } from './ssl-values.js'

export interface KeyEntry {
  readonly alias: string
  /** The certificate chain, which starts with the key's own certificate. */
  readonly chain: readonly X509Certificate[]
  unlock(password: string | null): KeyObject
}

/** The content of a JKS or PKCS12 file. */
export interface Store {
  readonly keys: readonly KeyEntry[]
  readonly trusted: readonly X509Certificate[]
}

export interface TlsIdentity {
  readonly alias: string
  readonly key: KeyObject
  readonly chain: readonly X509Certificate[]
}

export interface Stores {
  /** The keys and certificate chains in the key store. Empty if there is no key store. */
  readonly identities: readonly TlsIdentity[]
  /** The certificates in the trust store, or null if there is no trust store. */
  readonly trusted: readonly X509Certificate[] | null
}

export type ReadFile = (path: string) => Buffer

const CONVERT_STORE =
  'convert the store with: keytool -importkeystore -srckeystore OLD -destkeystore NEW.p12 -deststoretype PKCS12'

/**
 * Reads the key store and the trust store. Errors name the option, and contain no secret. If `verifiesPeers` is false,
 * an encrypted trust store without a password counts as empty, as in Kafka.
 */
export function openStores(values: SslValues, readFile: ReadFile, verifiesPeers = true): Stores {
  const identities = openKeyStore(values, readFile)
  try {
    return { identities, trusted: openTrustStore(values, readFile) }
  } catch (error) {
    if (verifiesPeers || !((error as Error).cause instanceof LockedCertificates)) throw error
    return { identities, trusted: [] }
  }
}

export function matchesKey({ chain, key }: TlsIdentity): boolean {
  return chain[0]!.checkPrivateKey(key)
}

function loading<T>(what: string, load: () => T): T {
  try {
    return load()
  } catch (cause) {
    const hint = cause instanceof UnsupportedAlgorithm ? `; ${CONVERT_STORE}` : ''
    throw new Error(`cannot load ${what}: ${(cause as Error).message}${hint}`, { cause })
  }
}

/** Reads the type, path and password of a key store or trust store. Throws for combinations that Kafka refuses. */
function readStoreOptions(values: SslValues, store: 'ssl.keystore' | 'ssl.truststore', inline: keyof SslValues) {
  const type = values[`${store}.type`].toUpperCase()
  const path = values[`${store}.location`]
  const password = values[store === 'ssl.keystore' ? 'ssl.keystore.password' : 'ssl.truststore.password']
  if (values[inline] !== null && type !== 'PEM') throw new Error(`${inline} needs ${store}.type=PEM`)
  if (values[inline] !== null && path !== null) throw new Error(`set either ${inline} or ${store}.location, not both`)
  if (password !== null && type === 'PEM') throw new Error(`${store}.password cannot be used with ${store}.type=PEM`)
  if (password !== null && path === null) throw new Error(`${store}.password is set, but ${store}.location is not`)
  if (path !== null && !['PEM', 'PKCS12', 'JKS'].includes(type)) {
    const hint = type === 'JCEKS' ? `; ${CONVERT_STORE}` : ''
    throw new Error(`${store}.type=${type} is not supported; use PEM, PKCS12 or JKS${hint}`)
  }
  return { isPem: type === 'PEM', path, password }
}

function openKeyStore(values: SslValues, readFile: ReadFile): TlsIdentity[] {
  const { isPem, path, password } = readStoreOptions(values, 'ssl.keystore', 'ssl.keystore.key')
  const { 'ssl.keystore.key': key, 'ssl.keystore.certificate.chain': chain, 'ssl.key.password': keyPassword } = values
  if (key !== null && chain !== null) {
    return loading('ssl.keystore.key and ssl.keystore.certificate.chain', () => [pemIdentity(key, chain, keyPassword)])
  }
  if (key !== chain) throw new Error('ssl.keystore.key and ssl.keystore.certificate.chain must be set together')
  if (path === null) return []
  return loading(`ssl.keystore.location ${path}`, () => {
    const bytes = readFile(path)
    if (isPem) return [pemIdentity(bytes.toString(), bytes.toString(), keyPassword)]
    const read = detectFormat(bytes, 'ssl.keystore.type')
    if (password === null) throw new Error('ssl.keystore.password is not set')
    const { keys } = read(bytes, password)
    if (keys.length === 0) throw new Error('the store contains no private key')
    return keys.map(entry => ({ alias: entry.alias, chain: entry.chain, key: entry.unlock(keyPassword ?? password) }))
  })
}

function pemIdentity(keyPem: string, chainPem: string, password: string | null): TlsIdentity {
  const key = readPemKey(keyPem, password)
  const certificates = readPemCertificates(chainPem)
  const own = certificates.find(certificate => certificate.checkPrivateKey(key)) ?? certificates[0]!
  return { alias: 'kafka', key, chain: [own, ...certificates.filter(other => other !== own)] }
}

function openTrustStore(values: SslValues, readFile: ReadFile): X509Certificate[] | null {
  const { isPem, path, password } = readStoreOptions(values, 'ssl.truststore', 'ssl.truststore.certificates')
  const inline = values['ssl.truststore.certificates']
  if (inline !== null) return loading('ssl.truststore.certificates', () => readPemCertificates(inline))
  if (path === null) return null
  return loading(`ssl.truststore.location ${path}`, () => {
    const bytes = readFile(path)
    if (isPem) return readPemCertificates(bytes.toString())
    const { keys, trusted } = detectFormat(bytes, 'ssl.truststore.type')(bytes, password)
    // As in Java, a private key entry in a trust store makes its own certificate trusted, but not its issuers.
    return [...trusted, ...keys.map(({ chain }) => chain[0]!)]
  })
}

/** Detects a store's format from its content. As in Java, the store types JKS and PKCS12 each accept both formats. */
function detectFormat(bytes: Buffer, typeOption: string): (bytes: Buffer, password: string | null) => Store {
  if (bytes.toString('hex', 0, 4) === JKS_MAGIC) return readJks
  if (bytes[0] === TAG.sequence) return readPkcs12
  const isPem = bytes.includes('-----BEGIN ')
  throw new Error(isPem ? `the file is PEM; set ${typeOption}=PEM` : 'the file is neither JKS nor PKCS12')
}
