import { ipBytes } from '../../config/ip-address.js'
import { type Certificate, EXTENSION, entriesOf } from './certificate.js'
import { childOf, childrenOf, oidOf } from './der.js'
import { isMalformed, NAME } from './form.js'

/**
 * Host name verification by Java's rules. Node.js differs in two ways: it requires two labels after a wildcard, which
 * rules out `*.kafka-headless`, and it tries every common name instead of only the last one.
 */

const COMMON_NAME = '2.5.4.3'
const UNIVERSAL_STRING = 0x1c
const BMP_STRING = 0x1e
/** One label of a host name. Unlike Java, this allows underscores, which container names often have. */
const LABEL = /^(?!-)[\w*-]{1,63}(?<!-)$/

/** Parses the IP address of a certificate. It has no zone, and no leading zeros, which a resolver reads as octal. */
export function addressBytes(host: string): Buffer | null {
  return /%|\b0\d+\.|\.0\d/.test(host) ? null : ipBytes(host)
}

/**
 * Whether the certificate is valid for a host. An IP address must appear in the subject alternative names (SANs). The
 * common name is used only if there is no DNS SAN.
 */
export function coversHost(certificate: Certificate, host: string): boolean {
  const name = host.replace(/^\[(.*)\]$/, '$1').replace(/\.$/, '')
  const address = addressBytes(name)
  // If one SAN is malformed, Java 25 accepts the certificate for no host.
  if (isMalformed(certificate, EXTENSION.alternativeNames)) return false
  if (address === null) return hostNamesOf(certificate).some(pattern => matches(name, pattern))
  return alternativeNames(certificate, NAME.ip).some(bytes => bytes.equals(address))
}

/** The DNS names of a certificate, or else its most specific common name. */
function hostNamesOf(certificate: Certificate): string[] {
  const names = alternativeNames(certificate, NAME.dns)
  return names.length > 0 ? names.map(bytes => bytes.toString('latin1')) : [commonNameOf(certificate)]
}

/** The most specific common name; empty if there is none. */
export function commonNameOf(certificate: Certificate): string {
  const commonName = childrenOf(certificate.subject)
    .map(part => childrenOf(part).find(attribute => oidOf(childOf(attribute, 0)) === COMMON_NAME))
    .findLast(attribute => attribute !== undefined)
  if (commonName === undefined) return ''
  const { tag, content } = childOf(commonName, 1)
  const width = tag === UNIVERSAL_STRING ? 4 : tag === BMP_STRING ? 2 : 1
  const codes = Array.from({ length: content.length / width }, (_, at) => content.readUIntBE(at * width, width))
  return codes.map(code => String.fromCharCode(Math.min(code, 0xffff))).join('')
}

function alternativeNames(certificate: Certificate, kind: number): Buffer[] {
  return entriesOf(certificate, EXTENSION.alternativeNames)
    .filter(({ tag }) => tag === kind)
    .map(({ content }) => content)
}

/** Matches a host against a certificate name. Wildcards work only in the first label of a multi-label name. */
function matches(host: string, pattern: string): boolean {
  if (host.includes('*') || ![host, pattern].every(name => name.split('.').every(label => LABEL.test(label)))) {
    return false
  }
  const [label = '', ...domain] = host.toLowerCase().split('.')
  const [patternLabel = '', ...patternDomain] = pattern.toLowerCase().split('.')
  if (domain.join('.') !== patternDomain.join('.')) return false
  if (!patternLabel.includes('*')) return label === patternLabel
  // A partial wildcard such as `x*` never matches a Punycode label (`xn--`), since its letters are encoded text.
  return domain.length > 0 && (patternLabel === '*' || (!label.startsWith('xn--') && matchesParts(label, patternLabel)))
}

function matchesParts(label: string, pattern: string): boolean {
  const [first = '', ...middle] = pattern.split('*')
  const last = middle.pop()!
  if (!label.startsWith(first)) return false
  let rest = label.slice(first.length)
  for (const part of middle) {
    if (!rest.includes(part)) return false
    rest = rest.slice(rest.indexOf(part) + part.length)
  }
  return rest.endsWith(last)
}
