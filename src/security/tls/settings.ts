import type { X509Certificate } from 'node:crypto'
import type { TlsSettings, TlsVersion } from '../../runtime/ports.js'
import { buildChain, isSelfIssued, readCertificate } from '../../runtime/x509/certificate.js'
import { checkKeyStrength, checkSignatureStrength } from '../../runtime/x509/strength.js'
import { keyText } from './pem.js'
import type { SslValues } from './ssl-values.js'
import { matchesKey, type Stores, type TlsIdentity } from './stores.js'

const VERSIONS: readonly TlsVersion[] = ['TLSv1.2', 'TLSv1.3']
/** Obsolete protocol versions. Many configurations still list them, so they are tolerated but never enabled. */
const OLD_VERSIONS = ['TLSv1.1', 'TLSv1', 'SSLv3', 'SSLv2Hello']

/** Options that select Java's TLS implementation. Only these standard values, which OpenSSL can match, are allowed. */
const STANDARD_VALUES = {
  'ssl.engine.factory.class': ['org.apache.kafka.common.security.ssl.DefaultSslEngineFactory'],
  'ssl.provider': ['SunJSSE'],
  'ssl.keymanager.algorithm': ['SunX509', 'NewSunX509', 'PKIX'],
  'ssl.trustmanager.algorithm': ['PKIX', 'SunPKIX', 'SunX509', 'X509', 'X.509'],
  'ssl.protocol': ['TLSv1.3', 'TLSv1.2', 'TLS', 'SSL', 'TLSv1.1', 'TLSv1', 'SSLv3'],
} as const

const HOST_CHECK = 'ssl.endpoint.identification.algorithm'
/** The default values of the options that affect only outgoing connections. */
export const OUTGOING_DEFAULTS = { [HOST_CHECK]: 'https', 'ssl.protocol': 'TLSv1.3' }

/**
 * Converts Kafka's `ssl.*` options to TLS settings, and leaves out cipher suites that are not `available`. Throws for a
 * value that cannot take effect.
 */
export function buildSettings(
  values: SslValues,
  stores: Stores,
  side: 'server' | 'client',
  available: ReadonlySet<string> | null,
): TlsSettings {
  checkStandardValues(values)
  const problem = side === 'client' ? outgoingProblem(values) : null
  if (problem !== null) throw new Error(problem)
  const listed = values['ssl.cipher.suites']
  const cipherSuites = listed.map(openSslName).filter(name => available?.has(name) ?? true)
  const versions = chooseVersions(values, side).filter(
    version => listed.length === 0 || cipherSuites.some(name => name.startsWith('TLS_') === (version === 'TLSv1.3')),
  )
  if (versions.length === 0) {
    throw new Error('ssl.cipher.suites has no available suite for the versions in ssl.enabled.protocols')
  }
  return {
    identities: usedIdentities(stores).map(identity => ({
      key: keyText(identity.key),
      chain: sentChain(identity, stores).join(''),
    })),
    trusted: stores.trusted?.map(String) ?? null,
    minVersion: versions[0]!,
    maxVersion: versions.at(-1)!,
    cipherSuites,
    clientAuth: values['ssl.client.auth'] as TlsSettings['clientAuth'],
    checksHost: values[HOST_CHECK] !== '',
  }
}

/** Returns why these options make outgoing connections impossible, or null if they are usable. */
export function outgoingProblem(values: SslValues): string | null {
  const { [HOST_CHECK]: value, 'ssl.protocol': protocol } = values
  if (OLD_VERSIONS.some(name => name.toLowerCase() === protocol.toLowerCase())) {
    return `ssl.protocol=${protocol} is not supported; use TLSv1.2 or TLSv1.3`
  }
  if (/^(https|ldaps?|)$/i.test(value)) return null
  return `${HOST_CHECK}=${value} is not supported; use https, or an empty value to skip the check of host names`
}

/**
 * Returns the certificate chain to send to peers. Throws a helpful error if a certificate is too weak, because
 * OpenSSL's own message is cryptic ("ca md too weak").
 */
function sentChain({ chain }: TlsIdentity, { trusted }: Stores): readonly X509Certificate[] {
  for (const { raw, publicKey } of chain) {
    const certificate = readCertificate(raw)
    checkKeyStrength(certificate, publicKey)
    // Skip the signature of a root certificate, because peers do not verify it.
    if (!isSelfIssued(certificate)) checkSignatureStrength(certificate)
  }
  // If the key store has only the leaf certificate, add its issuers from the trust store. OpenSSL would do that too,
  // but it matches issuers by name and might pick the wrong one.
  return chain.length === 1 ? buildChain(chain[0]!, trusted ?? []) : chain
}

/** Selects one key per algorithm from the key store: the first that matches its certificate. */
export function usedIdentities({ identities }: Stores): TlsIdentity[] {
  const working = identities.filter(matchesKey)
  const algorithms = working.map(({ key }) => key.asymmetricKeyType)
  return working.filter(({ key }, index) => algorithms.indexOf(key.asymmetricKeyType) === index)
}

function checkStandardValues(values: SslValues): void {
  for (const [name, allowed] of Object.entries(STANDARD_VALUES)) {
    const value = values[name as keyof typeof STANDARD_VALUES] ?? ''
    if (value === '' || allowed.some(known => known.toLowerCase() === value.toLowerCase())) continue
    throw new Error(`${name}=${value} is not supported; remove the config, or set it to ${allowed[0]}`)
  }
}

function chooseVersions(values: SslValues, side: 'server' | 'client'): TlsVersion[] {
  const listed = values['ssl.enabled.protocols']
  const versions = VERSIONS.filter(version => listed.length === 0 || listed.includes(version))
  if (versions.length === 0 || listed.some(name => ![...VERSIONS, ...OLD_VERSIONS].includes(name))) {
    throw new Error(`ssl.enabled.protocols=${listed} is not supported; use TLSv1.2, TLSv1.3 or both`)
  }
  // As in Java, `ssl.protocol=TLSv1.2` disables TLS 1.3 for clients, but not for servers.
  return side === 'client' && values['ssl.protocol'].toLowerCase() === 'tlsv1.2' ? versions.slice(0, 1) : versions
}

/** Converts Java's name of a cipher suite to OpenSSL's. The suites of TLS 1.3 have the same name in both. */
export function openSslName(name: string): string {
  if (!/^(TLS|SSL)_\w+$/.test(name)) {
    throw new Error(`ssl.cipher.suites: '${name}' is not a standard name such as TLS_AES_256_GCM_SHA384`)
  }
  if (/^TLS_(AES|CHACHA20)_/.test(name)) return name
  return name
    .slice('TLS_'.length)
    .replace(/^RSA_WITH_|WITH_|CBC_|(?<=POLY1305)_SHA256/g, '')
    .replace('AES_', 'AES')
    .replaceAll('_', '-')
}
