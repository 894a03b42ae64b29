/**
 * Checks name constraints by Java's rules, in addition to OpenSSL's own check. OpenSSL alone is not enough: it skips
 * most common names (CNs), and it may have checked a different certificate path.
 */
import { type Certificate, CertificateRefusal, EXTENSION, entriesOf, isSelfIssued, nameOf } from './certificate.js'
import { childOf, childrenOf, type DerElement, oidOf, readElement, TAG } from './der.js'
import { canonicalParts } from './distinguished-name.js'
import { isMalformed, NAME } from './form.js'
import { addressBytes, commonNameOf } from './host-name.js'

type Name = Pick<DerElement, 'tag' | 'content'>

const MAIL_ADDRESS = '1.2.840.113549.1.9.1'
const HOST_NAME = /^[a-z\d][a-z\d-]*(\.[a-z\d][a-z\d-]*)*$/i
/** The maximum number of name-to-constraint comparisons, so that a huge certificate cannot stall the node. */
const COMPARISONS_MAX = 20_000

/**
 * Checks a CA's name constraints, and throws a CertificateRefusal for a violation. `below` lists the certificates under
 * the CA in the chain, starting with the peer's.
 */
export function checkNameConstraints(authority: Certificate, below: readonly Certificate[]): void {
  const [permitted, excluded] = [readSubtrees(authority, 0), readSubtrees(authority, 1)]
  const isAllowed = (name: Name): boolean => {
    const compare = (bases: readonly Name[]) =>
      bases.filter(({ tag }) => tag === name.tag).map(base => isWithin(name, base))
    const [inside, outside] = [compare(permitted), compare(excluded)]
    return (
      outside.every(one => one === false) && !inside.includes(null) && (inside.length === 0 || inside.includes(true))
    )
  }
  for (const certificate of below) {
    if (certificate !== below[0] && isSelfIssued(certificate)) continue
    const names = isMalformed(certificate, EXTENSION.alternativeNames) ? null : readNames(certificate)
    if (
      names !== null &&
      names.length * (permitted.length + excluded.length) <= COMPARISONS_MAX &&
      names.every(isAllowed)
    )
      continue
    const problem = `the name constraints of ${nameOf(authority)} do not permit the certificate ${nameOf(certificate)}`
    throw new CertificateRefusal('PERMITTED_VIOLATION', problem)
  }
}

/**
 * Throws if Java could not merge the name constraints of a path: if two subtrees cannot be compared, or if the
 * permitted subtrees of one kind do not overlap. `path` does not include the trusted certificate.
 */
export function checkConstraintsAgree(path: readonly Certificate[]): void {
  const permitted = path.map(one => readSubtrees(one, 0))
  const excluded = path.flatMap(one => readSubtrees(one, 1))
  const agree = (kind: number): boolean => {
    const select = (bases: readonly Name[]) => bases.filter(({ tag }) => tag === kind)
    const lists = permitted.map(select).filter(bases => bases.length > 0)
    const all = [...lists.flat(), ...select(excluded)]
    if (all.length > 1 && !all.every(base => isSubtree(base, base))) return false
    if (lists.length < 2) return true
    const isCommon = (base: Name): boolean =>
      lists.every(bases => bases.some(outer => isSubtree(base, outer))) &&
      !select(excluded).some(outer => isSubtree(base, outer))
    return all.length ** 2 <= COMPARISONS_MAX && all.some(isCommon)
  }
  if (Object.values(NAME).every(agree)) return
  const problem = `the name constraints in the chain of the certificate ${nameOf(path[0]!)} cannot be combined`
  throw new CertificateRefusal('PERMITTED_VIOLATION', problem)
}

function isSubtree({ tag, content }: Name, outer: Name): boolean {
  // URI constraints are hosts or domains, so compare them like mail constraints.
  if (tag !== NAME.ip) return isWithin({ tag: tag === NAME.uri ? NAME.mail : tag, content }, outer) === true
  const half = content.length / 2
  const hasLongerMask = outer.content.every((byte, at) => at < half || (byte & content[at]!) === byte)
  return hasLongerMask && isWithin({ tag, content: content.subarray(0, half) }, outer) === true
}

/** Reads a CA's name constraints. `field` is 0 for the permitted subtrees, and 1 for the excluded ones. */
function readSubtrees(authority: Certificate, field: number): Name[] {
  return entriesOf(authority, EXTENSION.nameConstraints)
    .filter(({ tag }) => tag === TAG.explicit + field)
    .flatMap(childrenOf)
    .map(subtree => childOf(subtree, 0))
}

/** Lists the names that constraints apply to. The common name stands in for a missing DNS name or IP address. */
function readNames(certificate: Certificate): Name[] {
  const { subject } = certificate
  const names: Name[] = entriesOf(certificate, EXTENSION.alternativeNames)
  for (const attribute of names.length > 0 ? [] : childrenOf(subject).flatMap(childrenOf)) {
    if (oidOf(childOf(attribute, 0)) === MAIL_ADDRESS) names.push({ ...childOf(attribute, 1), tag: NAME.mail })
  }
  const commonName = commonNameOf(certificate)
  const address = addressBytes(commonName)
  const implied = { tag: address === null ? NAME.dns : NAME.ip, content: address ?? Buffer.from(commonName) }
  if ((address !== null || HOST_NAME.test(commonName)) && !names.some(({ tag }) => tag === implied.tag))
    names.push(implied)
  return subject.content.length === 0 ? names : [...names, { tag: NAME.directory, content: subject.encoded }]
}

/** Whether the first name lies within the subtree of the second. Returns null if Java cannot compare them. */
function isWithin({ tag, content: name }: Name, { content: base }: Name): boolean | null {
  const [text = '', end = ''] = [name, base].map(bytes => bytes.toString('latin1').toLowerCase())
  if (text === '' || end === '') return null
  switch (tag) {
    case NAME.dns:
      return text === end || text.endsWith(end.startsWith('.') ? end : `.${end}`)
    case NAME.mail:
      return text === end || (!end.includes('@') && text.endsWith(end.startsWith('.') ? end : `@${end}`))
    case NAME.uri: {
      const host = /^[^:]+:\/\/(?:[^/?#@]*@)?([^/?#:]+)(?::\d*)?(?:[/?#]|$)/.exec(text)?.[1] ?? ''
      return HOST_NAME.test(host) ? host === end || (end.startsWith('.') && host.endsWith(end)) : null
    }
    case NAME.ip:
      if (name.length !== 4 && name.length !== 16) return null
      return base.length === 2 * name.length && name.every((byte, at) => (byte & base[name.length + at]!) === base[at])
    case NAME.directory: {
      const parts = canonicalParts(readElement(name))
      return canonicalParts(readElement(base)).every((part, at) => part === parts[at])
    }
    default:
      return null
  }
}
