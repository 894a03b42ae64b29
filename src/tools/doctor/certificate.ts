import type { X509Certificate } from 'node:crypto'
import { type Address, addressText } from '../../runtime/host-addresses.js'
import { dateOf } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { type Finding, newError } from './finding.js'

/** Warn 14 days before a certificate expires. For a short-lived one, warn only in the last 10% of its validity. */
const NOTICE_MS = 14 * 86_400_000
const NOTICE_SHARE = 0.1

/** Reports a certificate that is not valid yet, has expired or expires soon. Otherwise returns null. */
export function datesFinding(address: Address, certificate: X509Certificate, now: Millis): Finding | null {
  const [from, until] = [dateOf(certificate.validFrom).getTime(), dateOf(certificate.validTo).getTime()]
  if (now >= from && until - now > Math.min(NOTICE_MS, (until - from) * NOTICE_SHARE)) return null
  const state =
    now < from
      ? `is not valid before ${certificate.validFrom}`
      : `${now > until ? 'expired' : 'expires'} on ${certificate.validTo}`
  return {
    id: 'certificate-dates',
    severity: now < from || now > until ? 'error' : 'warning',
    problem: `The certificate of ${addressText(address)} ${state}. The time here is ${dateOf(now).toUTCString()}.`,
    fix: 'If that time is right, renew the certificate (ottla certificates --renew), and set on the broker:',
    settings: { 'ssl.keystore.location': '<file with the new certificate>' },
  }
}

/** Explains why the client rejected a certificate. Returns null if `code` is not a certificate error. */
export function rejectionFinding(address: Address, certificate: X509Certificate | null, code: string): Finding | null {
  const subject = `The certificate of ${addressText(address)}`
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const names = certificate?.subjectAltName ?? certificate?.subject ?? 'other names'
    return newError('certificate-name', {
      problem: `${subject} is for ${names}, not for ${address.host}.`,
      fix: 'Connect to and advertise a name of the certificate, or set on the broker:',
      settings: { 'ssl.keystore.location': `<file with a certificate for ${address.host}>` },
    })
  }
  if (!/SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY)|CERT_SIGNATURE/.test(code)) return null
  const issuer = certificate?.issuer?.replaceAll('\n', ',') ?? 'an authority'
  return newError('certificate-untrusted', {
    problem: `${subject} was issued by ${issuer}, which the client does not trust.`,
    fix: "Get the certificate of that authority from the cluster's operator, and set in the client:",
    settings: { 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': '<ca.pem>' },
  })
}
