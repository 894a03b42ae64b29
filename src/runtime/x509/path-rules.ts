import type { Millis } from '../ports.js'
import {
  allowsBit,
  type Certificate,
  CertificateRefusal,
  EXTENSION,
  entriesOf,
  isSelfIssued,
  nameOf,
  toX509,
  validityOf,
} from './certificate.js'
import { integerOf, isTrue } from './der.js'
import { checkForm } from './form.js'
import { checkConstraintsAgree, checkNameConstraints } from './name-constraints.js'
import { satisfiesPolicies } from './policies.js'
import { KEY_USAGE } from './purposes.js'
import { checkKeyStrength, checkSignatureStrength } from './strength.js'

/** The extensions that may be critical: Java's path validation understands these and no others. */
const UNDERSTOOD: readonly string[] = [
  EXTENSION.keyUsage,
  EXTENSION.extendedKeyUsage,
  EXTENSION.alternativeNames,
  EXTENSION.basicConstraints,
  EXTENSION.nameConstraints,
  EXTENSION.policies,
  EXTENSION.policyMappings,
  EXTENSION.policyConstraints,
  EXTENSION.inhibitAnyPolicy,
]

/**
 * Validates a certificate path whose signatures are already verified, from the peer's certificate to a trusted one.
 * Throws a CertificateRefusal if a rule is broken. Returns false if OpenSSL must also approve the path, because it has
 * name constraints or an algorithm that is neither weak nor known to be strong.
 *
 * The rules are Java's, except that we also check the trusted certificate's dates and constraints. Java uses only its
 * name and key.
 */
export function checkPath(path: readonly Certificate[], now: Millis): boolean {
  let isDecided = true
  for (const [index, certificate] of path.entries()) {
    const isTrusted = index === path.length - 1
    if (!checkCertificate(certificate, isTrusted, now)) isDecided = false
    if (index === 0) continue
    checkAuthority(certificate, isTrusted, path.slice(1, index))
    if (!certificate.extensions.has(EXTENSION.nameConstraints)) continue
    isDecided = false
    if (!isTrusted) checkNameConstraints(certificate, path.slice(0, index))
  }
  checkConstraintsAgree(path.slice(0, -1))
  if (satisfiesPolicies(path.slice(0, -1).reverse())) return isDecided
  const problem = `the certificate ${nameOf(path[0]!)} does not satisfy the certificate policies of its chain`
  throw new CertificateRefusal('NO_EXPLICIT_POLICY', problem)
}

/** Checks one certificate's structure, dates and strength, or throws. Returns false if OpenSSL must also approve. */
export function checkCertificate(certificate: Certificate, isTrusted: boolean, now: Millis): boolean {
  checkForm(certificate)
  checkDates(certificate, isTrusted, now)
  const hasStrongKey = checkKeyStrength(certificate, toX509(certificate).publicKey)
  if (isTrusted) return hasStrongKey
  checkCriticalExtensions(certificate)
  return checkSignatureStrength(certificate) && hasStrongKey
}

function checkDates(certificate: Certificate, isTrusted: boolean, now: Millis): void {
  const { from, until } = validityOf(certificate)
  if (now >= from && now <= until) return
  const { validFrom, validTo } = toX509(certificate)
  const name = `the certificate ${nameOf(certificate)}${isTrusted ? ' in the trust store' : ''}`
  const hint = isTrusted ? '; unlike Java, Ottla checks the dates of trusted certificates, so renew it' : ''
  if (now < from) throw new CertificateRefusal('CERT_NOT_YET_VALID', `${name} is not valid before ${validFrom}${hint}`)
  throw new CertificateRefusal('CERT_HAS_EXPIRED', `${name} has expired on ${validTo}${hint}`)
}

function checkCriticalExtensions(certificate: Certificate): void {
  for (const [oid, { isCritical }] of certificate.extensions) {
    if (!isCritical || UNDERSTOOD.includes(oid)) continue
    const problem = `the certificate ${nameOf(certificate)} has the critical extension ${oid}, which is not supported`
    throw new CertificateRefusal('UNHANDLED_CRITICAL_EXTENSION', problem)
  }
}

/** Checks that `authority` may issue certificates. `below` has the intermediates between it and the peer. */
function checkAuthority(authority: Certificate, isTrusted: boolean, below: readonly Certificate[]): void {
  const refuse = (code: string, problem: string): never => {
    throw new CertificateRefusal(code, `the issuer ${nameOf(authority)} ${problem}`)
  }
  const [isAuthority, lengthMax] = entriesOf(authority, EXTENSION.basicConstraints)
  // Before version 3, certificates have no CA flag. Such a certificate may issue others only if it is a trusted root.
  const mayIssue = authority.version === 3 ? isTrue(isAuthority) : isTrusted && isSelfIssued(authority)
  if (!mayIssue) refuse('INVALID_CA', 'is not a certificate authority: its basic constraints lack CA:TRUE')
  if (!allowsBit(authority, EXTENSION.keyUsage, KEY_USAGE.keyCertSign)) {
    refuse('INVALID_CA', 'must not sign certificates: its key usage lacks keyCertSign')
  }
  if (lengthMax !== undefined && below.filter(one => !isSelfIssued(one)).length > integerOf(lengthMax)) {
    refuse('PATH_LENGTH_EXCEEDED', `allows only ${integerOf(lengthMax)} authorities below itself`)
  }
}
