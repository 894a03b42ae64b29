import type { SystemProperties } from '../../config/system-properties.js'
import { fileExists } from '../sasl/small-file.js'
import type { SslValues } from './ssl-values.js'
import type { StoreDisk } from './store-files.js'

/* The system properties, such as those in KAFKA_OPTS, that change the TLS of a Java process. */

const TRUST_STORE = 'javax.net.ssl.trustStore'
const CHECKS_REVOCATION = 'com.sun.net.ssl.checkRevocation'
const WITHOUT_EFFECT = [
  'java.security.properties',
  'jdk.tls.client.protocols',
  'jdk.tls.server.protocols',
  'jdk.tls.client.cipherSuites',
  'jdk.tls.server.cipherSuites',
  'jdk.tls.namedGroups',
]

/**
 * Converts `-Djavax.net.ssl.trustStore` to `ssl.truststore.*` options, which serve as defaults. As in Java, the
 * property is ignored if its file does not exist.
 */
export function jvmTrustStore(properties: SystemProperties, disk: StoreDisk): Partial<SslValues> {
  const path = properties.get(TRUST_STORE)
  if (!path || !fileExists(disk, path)) return {}
  return {
    'ssl.truststore.type': properties.get(`${TRUST_STORE}Type`) || 'JKS',
    'ssl.truststore.location': path,
    'ssl.truststore.password': properties.get(`${TRUST_STORE}Password`) || null,
  }
}

export function withDefaultTrustStore(values: SslValues, store: Partial<SslValues>): SslValues {
  const names = ['ssl.truststore.location', 'ssl.truststore.certificates', 'ssl.truststore.password'] as const
  return names.every(name => values[name] === null) ? { ...values, ...store } : values
}

/** Throws if revocation checks are turned on. Ottla has none, and must not silently accept revoked certificates. */
export function checkRevocationIsOff(properties: SystemProperties): void {
  if (properties.get(CHECKS_REVOCATION)?.toLowerCase() !== 'true') return
  throw new Error(`-D${CHECKS_REVOCATION}=true is not supported: Ottla checks neither revocation lists nor OCSP`)
}

export function jvmWarnings(properties: SystemProperties, disk: StoreDisk): string[] {
  const names = WITHOUT_EFFECT.filter(name => properties.get(name) !== undefined)
  const warnings = names.map(name => `-D${name} has no effect on TLS; use the ssl.* configs`)
  const path = properties.get(TRUST_STORE)
  if (path && !fileExists(disk, path)) warnings.push(`-D${TRUST_STORE} has no effect, because ${path} does not exist`)
  return warnings
}
