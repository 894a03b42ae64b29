import type { X509Certificate } from 'node:crypto'
import { shellWord } from '../../kafka-client/failure.js'
import { type Address, addressText } from '../../runtime/host-addresses.js'
import { dateOf } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { durationText } from '../../runtime/text.js'
import { type Finding, newError, type Step } from './finding.js'

/** Warn 14 days before a certificate expires. For a short-lived one, warn only in the last 10% of its validity. */
const NOTICE_MS = 14 * 86_400_000
const NOTICE_SHARE = 0.1

/** Reports a certificate that is not valid yet, has expired or expires soon. Otherwise returns null. */
export function datesFinding(
  address: Address,
  certificate: X509Certificate,
  now: Millis,
  nodeId?: number,
): Finding | null {
  const [from, until] = [dateOf(certificate.validFrom).getTime(), dateOf(certificate.validTo).getTime()]
  if (now >= from && until - now > Math.min(NOTICE_MS, (until - from) * NOTICE_SHARE)) return null
  const holder = nodeId === undefined ? addressText(address) : `node ${nodeId} (${addressText(address)})`
  const state =
    now < from
      ? `is not valid before ${certificate.validFrom}`
      : `${now > until ? 'expired' : `expires in ${durationText(until - now)},`} on ${certificate.validTo}`
  const problem = `The certificate of ${holder} ${state}.`
  const isValid = now >= from && now <= until
  const more = isValid ? 'From then on, clients cannot connect.' : `The time here is ${dateOf(now).toUTCString()}.`
  const renewal = renewalOf(certificate)
  return {
    id: 'certificate-dates',
    severity: isValid ? 'warning' : 'error',
    problem: `${problem} ${more}`,
    fix:
      `${isValid ? 'Renew' : 'If that time is right, renew'} each such certificate, and put it into the node's key ` +
      'store file. Ottla reloads that file without a restart.',
    ...(renewal !== null && { alternative: renewal }),
    // A certificate that is not valid yet points to a wrong clock, which the runbook for expiry does not cover.
    ...(now < from && { runbook: null }),
    asConsequence: problem,
    asOneOfSeveral: isValid
      ? 'The certificates of several nodes expire soon. From then on, clients cannot connect.'
      : 'The certificates of several nodes are not valid now, or expire soon.',
    // The certificates of a cluster usually expire together, so the first stands for all.
    explains: ['certificates'],
    dependsOn: ['certificates'],
  }
}

/** Builds the command that renews a certificate of `ottla certificates`. Returns null for other certificates. */
function renewalOf({ issuer, subject, subjectAltName = '' }: X509Certificate): Step | null {
  const name = /^CN=(\w[\w.@-]*)$/.exec(subject)?.[1]
  const hosts = subjectAltName.split(', ').map(entry => /^(?:DNS|IP Address):([\w.*:-]+)$/.exec(entry)?.[1])
  if (!issuer?.startsWith('CN=Ottla CA ') || name === undefined || hosts.includes(undefined)) return null
  return {
    text: 'To get the new files, run this in the folder that has certificates/ca.key, or add --out with its folder:',
    commands: [`ottla certificates --renew --node ${shellWord(`${name}=${hosts.join(',')}`)}`],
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
