import type { X509Certificate } from 'node:crypto'
import type { Millis } from '../../runtime/ports.js'
import {
  buildChain,
  isIssuedBy,
  nameOf,
  readCertificate,
  subjectOf,
  validityOf,
} from '../../runtime/x509/certificate.js'
import { distinguishedName } from '../../runtime/x509/distinguished-name.js'
import { coversHost } from '../../runtime/x509/host-name.js'
import { DAY_MS } from '../../runtime/x509/validity.js'
import { usedIdentities } from './settings.js'
import type { SslValues } from './ssl-values.js'
import { matchesKey, type Stores, type TlsIdentity } from './stores.js'

/** How long before a certificate expires the warnings begin. Capped at a quarter of the certificate's lifetime. */
const SOON_MS = 30 * DAY_MS

function invalidity(certificate: X509Certificate, now: Millis): string | null {
  const { from, until } = validityOf(certificate)
  if (now < from) return `the certificate ${nameOf(certificate)} is not valid before ${certificate.validFrom}`
  return now > until ? `the certificate ${nameOf(certificate)} expired on ${certificate.validTo}` : null
}

function mismatch(identity: TlsIdentity): string | null {
  return matchesKey(identity) ? null : `the certificate ${nameOf(identity.chain[0]!)} does not match its private key`
}

/** Returns warnings for this node's certificates and their issuers if they are not valid now or expire soon. */
export function expiryWarnings(stores: Stores, now: Millis): string[] {
  return usedIdentities(stores)
    .flatMap(({ chain }) => buildChain(chain[0]!, [...(stores.trusted ?? []), ...chain]))
    .flatMap(certificate => {
      const { from, until } = validityOf(certificate)
      const isSoon = until - now < Math.min(SOON_MS, (until - from) / 4)
      const soon = `the certificate ${nameOf(certificate)} expires soon, on ${certificate.validTo}`
      return invalidity(certificate, now) ?? (isSoon ? soon : [])
    })
}

/** Tells why peers would refuse this node's certificate now, or returns null. */
export function findUnusableIdentity(stores: Stores, now: Millis): string | null {
  const used = usedIdentities(stores)
  const problems =
    used.length === 0 ? stores.identities.map(mismatch) : used.map(({ chain }) => invalidity(chain[0]!, now))
  return problems.find(problem => problem !== null) ?? null
}

/** Warnings about certificates that peers will refuse. */
export function identityWarnings({ identities }: Stores, advertisedHost: string | null): string[] {
  return identities.flatMap(identity => {
    const certificate = identity.chain[0]!
    const problem = mismatch(identity)
    if (problem !== null) return `${problem}; TLS handshakes fail until the key store is replaced`
    if (advertisedHost === null || coversHost(readCertificate(certificate.raw), advertisedHost)) return []
    const names = certificate.subjectAltName ?? 'no alternative names'
    return `the certificate ${nameOf(certificate)} (${names}) does not cover the advertised host ${advertisedHost}`
  })
}

/** Predicts whether a peer with the `trusted` certificates would accept those in `own`. For config checks only. */
export function isTrustedBy(own: Stores, { trusted }: Stores): boolean {
  if (trusted === null) return true
  return usedIdentities(own).every(({ chain }) =>
    buildChain(chain[0]!, chain).some(link =>
      trusted.some(anchor => anchor.raw.equals(link.raw) || isIssuedBy(link, anchor)),
    ),
  )
}

/**
 * Returns why nodes with the `current` stores and nodes with the `next` ones would refuse each other, or null. Other
 * nodes probably still use stores like the current ones. Those tell nothing if they do not even trust themselves.
 */
export function trustProblem(current: Stores, next: Stores): string | null {
  if (!isTrustedBy(current, current)) return null
  if (!isTrustedBy(next, current)) {
    return 'the current trust store does not accept the new certificate; first add its authority on all nodes'
  }
  if (isTrustedBy(current, next)) return null
  return 'the new trust store does not accept the current certificate; first replace it on all nodes'
}

/** Returns why the `next` stores must not replace the `current` stores on a running node, or null if they may. */
export function replacementProblem(current: Stores, next: Stores, values: SslValues, now: Millis): string | null {
  if (current.identities.length === 0 && next.identities.length > 0) {
    return 'Cannot add SSL keystore to an existing listener for which no keystore was configured.'
  }
  if (current.identities.length > 0 && next.identities.length === 0) {
    return 'Cannot remove the SSL keystore from an existing listener for which a keystore was configured.'
  }
  if (current.trusted === null && next.trusted !== null) {
    return 'Cannot add SSL truststore to an existing listener for which no truststore was configured.'
  }
  const [before, after] = [usedIdentities(current), usedIdentities(next)]
  const added = after.filter(({ chain }) => !before.some(old => old.chain[0]!.raw.equals(chain[0]!.raw)))
  const problems = [
    ...next.identities.map(mismatch),
    ...added.map(({ chain }) => invalidity(chain[0]!, now)),
    ...added.map(identity => {
      const old = before.find(({ key }) => key.asymmetricKeyType === identity.key.asymmetricKeyType) ?? before[0]
      return old === undefined ? null : nameProblem(old, identity, values)
    }),
  ]
  return problems.find(problem => problem !== null) ?? null
}

function nameProblem(old: TlsIdentity, next: TlsIdentity, values: SslValues): string | null {
  const both = (field: string, textOf: (identity: TlsIdentity) => string): string =>
    ` existing={alias=${old.alias}, ${field}=${textOf(old)}}, new={alias=${next.alias}, ${field}=${textOf(next)}}`
  const subject = ({ chain }: TlsIdentity) => distinguishedName(subjectOf(chain[0]!.raw))
  if (!values['ssl.allow.dn.changes'] && subject(old).toLowerCase() !== subject(next).toLowerCase()) {
    return `Keystore DistinguishedName does not match: ${both('DN', subject)}`
  }
  const names = ({ chain }: TlsIdentity) => chain[0]!.subjectAltName?.split(', ') ?? []
  if (values['ssl.allow.san.changes'] || names(old).every(name => names(next).includes(name))) return null
  return `Keystore SubjectAltNames do not match: ${both('SAN', identity => `[${names(identity).join(', ')}]`)}`
}
