import tls from 'node:tls'
import type { TlsSettings } from '../ports.js'

/**
 * Bun and Deno implement `node:tls` without OpenSSL, and can silently ignore a cipher suite list. This module detects
 * that case, because the node would otherwise allow suites that its operator has excluded.
 */

/** BoringSSL, the library of Bun, always offers these suites with TLS 1.3. */
const BUN_SUITES = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256']
const isDeno = process.versions.deno !== undefined

/** The options that limit the cipher suites. Throws if this runtime would ignore the limit. */
export function buildCipherOptions({ cipherSuites, maxVersion }: TlsSettings): tls.SecureContextOptions {
  // Like Java, leave out the key exchange RSA by default, because it has no forward secrecy. Deno does not have it.
  if (cipherSuites.length === 0) return isDeno ? {} : { ciphers: `${tls.DEFAULT_CIPHERS}:!kRSA` }
  const ciphers = buildCipherList(cipherSuites)
  if (isDeno) {
    throw new Error('Deno cannot limit the cipher suites; remove ssl.cipher.suites, or run Ottla on Node.js')
  }
  if (process.versions.bun === undefined) return { ciphers, dhparam: 'auto' }
  if (maxVersion === 'TLSv1.3' && !BUN_SUITES.every(name => cipherSuites.includes(name))) {
    throw new Error(
      `Bun cannot limit the cipher suites of TLS 1.3; list all of ${BUN_SUITES.join(', ')} in ssl.cipher.suites ` +
        'or none of them, or run Ottla on Node.js',
    )
  }
  // Omit `dhparam` on Bun, which rejects the option and has no cipher suites that need it.
  return { ciphers }
}

/** Builds OpenSSL's cipher list. Unknown suites are left out, because they could make the whole list fail. */
function buildCipherList(suites: readonly string[]): string {
  const known = suites.filter(name => name.startsWith('TLS_') || tls.getCiphers().includes(name.toLowerCase()))
  return (known.length === 0 ? suites : known).join(':')
}
