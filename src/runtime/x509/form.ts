/**
 * Rejects the malformed certificates that Java's parser rejects. Nothing else would catch them, because OpenSSL and our
 * own readers parse only the extensions that they need.
 */
import { type Certificate, CertificateRefusal, EXTENSION, nameOf } from './certificate.js'
import { childrenOf, type DerElement, readElement, TAG } from './der.js'

/** Checks the ASN.1 structure of an element. For a mismatch, it returns false or throws. */
type Form = (element: DerElement) => boolean

/** The ASN.1 tag for each kind of GeneralName. */
export const NAME = { other: 0xa0, mail: 0x81, dns: 0x82, directory: 0xa4, uri: 0x86, ip: 0x87, id: 0x88 } as const

const URI_PART = String.raw`([\w.~!$&'()*+,;=:@/?-]|%[\da-f]{2})`
const URI = new RegExp(
  String.raw`^[a-z][a-z\d+.-]*:(?!(//)?(#|$))(//\[[\da-f:.]+\])?${URI_PART}*(#${URI_PART}*)?$`,
  'i',
)

const anything: Form = () => true
const tagged =
  (wanted: number, isValid = (_: Buffer) => true): Form =>
  ({ tag, content }) =>
    tag === wanted && isValid(content)
const count = (tag: number) => tagged(tag, ([first = 0x80, ...rest]) => first < 0x80 && rest.length < 4)
const isOid = (bytes: Buffer) =>
  (bytes.at(-1) ?? 0x80) < 0x80 && bytes.every((byte, at) => byte !== 0x80 || (bytes[at - 1] ?? 0) >= 0x80)
const oid = tagged(TAG.oid, isOid)
const bits = tagged(TAG.bits, ([unused = 8]) => unused < 8)
const either =
  (...forms: Form[]): Form =>
  element =>
    forms.some(form => form(element))

/** Matches a list of one or more entries. */
function list(entry: Form, tag: number = TAG.sequence): Form {
  return element => element.tag === tag && element.content.length > 0 && childrenOf(element).every(entry)
}

function fields(required: readonly Form[], optional: readonly Form[] = [], tag: number = TAG.sequence): Form {
  return element => {
    if (element.tag !== tag) return false
    const rest = childrenOf(element)
    if (rest.length < required.length || !required.every(form => form(rest.shift()!))) return false
    for (const form of optional) if (rest.length > 0 && form(rest[0]!)) rest.shift()
    return rest.length === 0
  }
}

const distinguishedName = either(fields([]), list(list(fields([oid, anything]), TAG.set)))

function generalName(uri: RegExp, addressLengths: readonly number[]): Form {
  return either(
    tagged(NAME.dns),
    tagged(NAME.ip, ({ length }) => addressLengths.includes(length)),
    tagged(NAME.mail, bytes => !/^([^@]*@)?\.?$/.test(bytes.toString('latin1'))),
    tagged(NAME.uri, bytes => uri.test(bytes.toString('latin1'))),
    tagged(NAME.id, isOid),
    fields([distinguishedName], [], NAME.directory),
    fields([oid, fields([anything], [], TAG.explicit)], [], NAME.other),
  )
}

const name = generalName(URI, [4, 8, 16, 32])
/** A GeneralSubtree of name constraints. Java accepts only `minimum` 0, and no `maximum`. */
const subtree = fields(
  [generalName(/^\.?[a-z\d][a-z\d-]*(\.[a-z\d][a-z\d-]*)*$/i, [8, 32])],
  [tagged(TAG.implicit, bytes => bytes.length === 1 && bytes[0] === 0)],
)

const FORMS: Readonly<Record<string, Form>> = {
  [EXTENSION.subjectKeyId]: tagged(TAG.octets),
  [EXTENSION.authorityKeyId]: fields(
    [],
    [tagged(TAG.implicit), list(name, TAG.explicit + 1), tagged(TAG.implicit + 2)],
  ),
  [EXTENSION.keyUsage]: bits,
  [EXTENSION.netscapeType]: bits,
  [EXTENSION.extendedKeyUsage]: list(oid),
  [EXTENSION.alternativeNames]: list(name),
  [EXTENSION.basicConstraints]: fields([], [tagged(TAG.boolean, ({ length }) => length === 1), count(TAG.integer)]),
  [EXTENSION.nameConstraints]: fields([], [list(subtree, TAG.explicit), list(subtree, TAG.explicit + 1)]),
  [EXTENSION.policies]: list(fields([oid], [list(fields([oid, anything]))])),
  [EXTENSION.policyMappings]: list(fields([oid, oid])),
  [EXTENSION.policyConstraints]: fields([], [count(TAG.implicit), count(TAG.implicit + 1)]),
  [EXTENSION.inhibitAnyPolicy]: count(TAG.integer),
}

/** These extensions may be malformed if they are not critical. Java is laxer: it tolerates any non-critical one. */
const TOLERATED: readonly string[] = [EXTENSION.subjectKeyId, EXTENSION.authorityKeyId, EXTENSION.alternativeNames]

export function isMalformed({ extensions }: Certificate, id: string): boolean {
  const [bytes, form] = [extensions.get(id)?.bytes, FORMS[id]]
  if (bytes === undefined || form === undefined) return false
  try {
    const value = readElement(bytes)
    return value.encoded.length !== bytes.length || !form(value)
  } catch {
    return true
  }
}

export function checkForm(certificate: Certificate): void {
  const { version, issuer, subject, extensions } = certificate
  const refuse = (problem: string): never => {
    throw new CertificateRefusal('INVALID_EXTENSION', `the certificate ${nameOf(certificate)} ${problem}`)
  }
  if (version > 3 || (version < 3 && extensions.size > 0)) refuse(`has the version ${version} instead of 3`)
  if (issuer.content.length === 0) refuse('names no issuer')
  if (subject.content.length === 0 && !extensions.get(EXTENSION.alternativeNames)?.isCritical) {
    refuse('has neither a subject nor critical alternative names')
  }
  for (const [id, { isCritical }] of extensions) {
    if ((isCritical || !TOLERATED.includes(id)) && isMalformed(certificate, id))
      refuse(`has a malformed extension ${id}`)
  }
}
