import { childOf, childrenOf, type DerElement, oidOf, TAG } from './der.js'

/** The attributes that RFC 2253 names. All others appear as an object identifier and hexadecimal DER. */
const KEYWORDS = new Map([
  ['2.5.4.3', 'CN'],
  ['2.5.4.6', 'C'],
  ['2.5.4.7', 'L'],
  ['2.5.4.8', 'ST'],
  ['2.5.4.9', 'STREET'],
  ['2.5.4.10', 'O'],
  ['2.5.4.11', 'OU'],
  ['0.9.2342.19200300.100.1.1', 'UID'],
  ['0.9.2342.19200300.100.1.25', 'DC'],
])

/** UTF8String, PrintableString, T61String, IA5String, GeneralString, BMPString. Java 17 reads all of them as UTF-8. */
const TEXT_TAGS = [0x0c, 0x13, 0x14, 0x16, 0x1b, 0x1e]

/** Formats a name exactly like Java's `X500Principal.getName()`, because ACLs and mapping rules match on it. */
export function distinguishedName(name: DerElement): string {
  return childrenOf(name)
    .reverse()
    .map(part => childrenOf(part).map(attributeText).join('+'))
    .join(',')
}

function attributeText(attribute: DerElement): string {
  const oid = oidOf(childOf(attribute, 0))
  const { tag, content, encoded } = childOf(attribute, 1)
  const keyword = KEYWORDS.get(oid)
  if (keyword === undefined || !TEXT_TAGS.includes(tag)) return `${keyword ?? oid}=#${encoded.toString('hex')}`
  const text = content
    .toString()
    .replace(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
    .replace(/[ \r]+/g, (blanks, at: number, all: string) =>
      at === 0 || at + blanks.length === all.length ? blanks.replace(/./gs, '\\$&') : blanks,
    )
  return `${keyword}=${text}`
}

/** Normalizes a name for comparison as Java does, ignoring case, extra spaces and the common ASN.1 string types. */
export function canonicalName(name: DerElement): string {
  return canonicalParts(name).join()
}

/** Normalizes each component (RDN) of a distinguished name for comparison. The most general one comes first. */
export function canonicalParts(name: DerElement): string[] {
  return childrenOf(name).map(part => JSON.stringify(childrenOf(part).map(canonicalAttribute).sort()))
}

function canonicalAttribute(attribute: DerElement): string {
  const oid = oidOf(childOf(attribute, 0))
  const { tag, content, encoded } = childOf(attribute, 1)
  if (!KEYWORDS.has(oid) || (tag !== TAG.utf8 && tag !== TAG.printable)) return `${oid}#${encoded.toString('hex')}`
  return `${oid}=${content.toString().replace(/ +/g, ' ').replace(/^ | $/g, '').toUpperCase().toLowerCase().normalize('NFKD')}`
}
