import type { Millis } from '../ports.js'
import {
  type Certificate,
  CertificateRefusal,
  EXTENSION,
  entriesOf,
  extensionOf,
  nameOf,
  nameText,
  readCertificate,
  toX509,
} from './certificate.js'
import { TAG } from './der.js'
import { canonicalName } from './distinguished-name.js'
import { checkPath } from './path-rules.js'

/** The longest accepted chain, as in Java. It also bounds how many signatures a peer can make us verify. */
export const CHAIN_LENGTH_MAX = 10
export const NO_ISSUER = 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'

/**
 * Finds the path from a peer's certificate to a trusted one.
 *
 * OpenSSL picks an issuer by its name and key id, and gives up if the signature then does not fit. So it cannot tell
 * two authorities with the same name apart unless the certificates have key ids. Like Java, this class tries them all.
 */
export class TrustStore {
  /** The trusted certificates, keyed by the canonical name of their subject. */
  readonly #trusted = new Map<string, Certificate[]>()

  /** Builds the store from PEM texts, each of which may contain several certificates. */
  constructor(pemTexts: readonly string[]) {
    for (const text of pemTexts) {
      for (const [, body] of text.matchAll(/-----BEGIN CERTIFICATE-----([^-]+)-----END/g)) {
        this.#add(Buffer.from(body!, 'base64'))
      }
    }
  }

  #add(raw: Buffer): void {
    try {
      const certificate = readCertificate(raw)
      const name = canonicalName(certificate.subject)
      this.#trusted.set(name, [...(this.#trusted.get(name) ?? []), certificate])
    } catch {
      // Skip a damaged certificate, and keep the rest of the store.
    }
  }

  /** Whether this exact certificate is in the store. */
  has({ subject, raw }: Certificate): boolean {
    return this.#trusted.get(canonicalName(subject))?.some(one => one.raw.equals(raw)) ?? false
  }

  /** The trusted certificates that have signed this one. */
  #issuersOf(certificate: Certificate): Certificate[] {
    const named = this.#trusted.get(canonicalName(certificate.issuer)) ?? []
    return named.filter(issuer => fitsKeyId(certificate, issuer) && isSignedBy(certificate, issuer))
  }

  /**
   * Verifies that `chain[0]` has a valid path to a trusted certificate, using the rest of `chain` as intermediates.
   * Throws a CertificateRefusal if not. Returns true if our checks are conclusive. Returns false if the caller must
   * also require OpenSSL's approval, for example because of name constraints.
   */
  verify(chain: readonly Certificate[], now: Millis): boolean {
    const peer = chain[0]!
    const paths = this.has(peer) ? [[peer]] : this.#pathsFrom([peer], this.#linked(chain.slice(1, CHAIN_LENGTH_MAX)))
    let refusal: unknown = null
    let isValid = false
    for (const path of paths) {
      try {
        if (checkPath(path, now)) return true
        isValid = true
      } catch (error) {
        refusal ??= error
      }
    }
    if (isValid) return false
    throw refusal ?? this.#noIssuer(chain)
  }

  /**
   * Returns the peer's certificates that chain to a trusted certificate. The search starts from the trust store, so it
   * never verifies a signature with an untrusted key. An attacker could craft such a key to be very slow.
   */
  #linked(sent: readonly Certificate[]): Set<Certificate> {
    const others = sent.filter(one => !this.has(one))
    const linked = new Set(others.filter(one => this.#issuersOf(one).length > 0))
    for (const issuer of linked) {
      for (const one of others) if (!linked.has(one) && hasIssuer(one, issuer)) linked.add(one)
    }
    return new Set(others.filter(one => linked.has(one)))
  }

  /**
   * Yields the ways to extend the partial chain `start` to a trusted certificate. `unused` holds the available
   * intermediate certificates. Each is tried only once, to bound the work.
   */
  *#pathsFrom(start: readonly Certificate[], unused: Set<Certificate>): Iterable<Certificate[]> {
    const last = start.at(-1)!
    for (const issuer of this.#issuersOf(last)) yield [...start, issuer]
    for (const issuer of unused) {
      if (!hasIssuer(last, issuer)) continue
      unused.delete(issuer)
      yield* this.#pathsFrom([...start, issuer], unused)
    }
  }

  #noIssuer(chain: readonly Certificate[]): CertificateRefusal {
    const namesake = chain.find(({ issuer }) => this.#trusted.has(canonicalName(issuer)))
    const hint = namesake === undefined ? '' : '; a trusted certificate has that name, but another key or key id'
    const issuer = nameText((namesake ?? chain.at(-1)!).issuer)
    const problem = `the trust store has no issuer of the certificate ${nameOf(chain[0]!)}, whose chain leads to ${issuer}`
    return new CertificateRefusal(NO_ISSUER, problem + hint)
  }
}

function hasIssuer(certificate: Certificate, issuer: Certificate): boolean {
  return canonicalName(issuer.subject) === canonicalName(certificate.issuer) && isSignedBy(certificate, issuer)
}

function isSignedBy(certificate: Certificate, issuer: Certificate): boolean {
  try {
    return toX509(certificate).verify(toX509(issuer).publicKey)
  } catch {
    // The key has an algorithm that this runtime does not know.
    return false
  }
}

/** Whether `issuer` matches the key id and serial number in the certificate's authority key identifier, if any. */
function fitsKeyId(certificate: Certificate, issuer: Certificate): boolean {
  const fields = entriesOf(certificate, EXTENSION.authorityKeyId)
  const [keyId, serialNumber] = [0, 2].map(field => fields.find(({ tag }) => tag === TAG.implicit + field)?.content)
  const ownId = extensionOf(issuer, EXTENSION.subjectKeyId)?.content
  if (keyId !== undefined && ownId !== undefined && !keyId.equals(ownId)) return false
  return serialNumber === undefined || serialNumber.equals(issuer.serialNumber)
}
