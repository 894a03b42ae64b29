/** The hosts of ACLs: '*', an address, or a range of addresses in CIDR notation (KIP-1276). */

/** A CIDR range: all addresses whose first `length` bits equal those of `bits`. */
export interface AddressRange {
  /** The address as a string of binary digits: 32 for IPv4, 128 for IPv6. */
  readonly bits: string
  readonly length: number
}

const IPV4_BITS = 32
const IPV6_BITS = 128
const IPV4 = /^\d{1,3}(\.\d{1,3}){3}$/
/** The first bits of an IPv4-mapped IPv6 address. */
const MAPPED_IPV4 = '0'.repeat(80) + '1'.repeat(16)

/** Parses a range. If the text is not a valid range, returns Kafka's error message. */
export function parseRange(text: string): AddressRange | string {
  const unreadable = `Could not parse [${text}]`
  const slash = text.indexOf('/')
  if (slash === -1) return unreadable
  const address = text.slice(0, slash)
  const lengthText = text.slice(slash + 1)
  const length = Number(lengthText)
  if (text.includes(':')) {
    if (!/^[+-]?\d{1,9}$/.test(lengthText)) return `${unreadable} - invalid prefix length`
    if (length < 0 || length > IPV6_BITS) return `${unreadable} - prefix length must be between 0 and ${IPV6_BITS}`
    const bits = addressBits(address.replace(/^\[(.*)\]$/, '$1'))
    if (bits === null) return `Could not parse [${address}]`
    return bits.length === IPV6_BITS ? { bits, length } : `Could not parse [${address}] - not an IPv6 address`
  }
  if (!IPV4.test(address) || !/^\d{1,2}$/.test(lengthText)) return unreadable
  const tooLarge = address.split('.').find(part => Number(part) > 255)
  if (tooLarge !== undefined) return `Value [${tooLarge}] not in range [0,255]`
  if (length > IPV4_BITS) return `Value [${length}] not in range [0,${IPV4_BITS}]`
  return { bits: ipv4Bits(address)!, length }
}

/** Builds a canonical key for an address range, whatever its notation. The key never equals a valid host. */
export function rangeKey({ bits, length }: AddressRange): string {
  return `${bits.length}/${bits.slice(0, length)}`
}

/** The binary digits of an address; null if the text is not an address. */
export function addressBits(text: string): string | null {
  if (!text.includes(':')) return ipv4Bits(text)
  const bits = ipv6Bits(text.split('%')[0]!)
  return bits?.startsWith(MAPPED_IPV4) ? bits.slice(MAPPED_IPV4.length) : bits
}

/** Formats an address as Java does, such as '0:0:0:0:0:0:0:1' for '::1'. ACL hosts must use exactly this form. */
export function hostText(bits: string): string {
  const numbers = (part: RegExp) => bits.match(part)!.map(digits => Number.parseInt(digits, 2))
  if (bits.length === IPV4_BITS) return numbers(/.{8}/g).join('.')
  return numbers(/.{16}/g)
    .map(group => group.toString(16))
    .join(':')
}

/** Converts an IP address to the form that ACLs need. Any other text stays as it is. */
export function canonicalHost(text: string): string {
  const bits = addressBits(text)
  return bits === null ? text : hostText(bits)
}

function ipv4Bits(text: string): string | null {
  if (!IPV4.test(text)) return null
  const parts = text.split('.').map(Number)
  return parts.some(part => part > 255) ? null : parts.map(part => part.toString(2).padStart(8, '0')).join('')
}

function ipv6Bits(text: string): string | null {
  const [head = '', tail, ...more] = text.split('::')
  const left = groupBits(head, tail === undefined)
  const right = groupBits(tail ?? '', true)
  if (left === null || right === null || more.length > 0) return null
  const gap = IPV6_BITS - left.length - right.length
  return (tail === undefined ? gap === 0 : gap > 0) ? left + '0'.repeat(gap) + right : null
}

/** Converts groups of an IPv6 address to binary digits. If `isEnd` is true, the last group may be an IPv4 address. */
function groupBits(text: string, isEnd: boolean): string | null {
  const groups = text === '' ? [] : text.split(':')
  const bits = groups.map((group, i) => {
    if (/^[0-9a-f]{1,4}$/i.test(group)) return Number.parseInt(group, 16).toString(2).padStart(16, '0')
    return isEnd && i === groups.length - 1 ? ipv4Bits(group) : null
  })
  return bits.includes(null) ? null : bits.join('')
}
