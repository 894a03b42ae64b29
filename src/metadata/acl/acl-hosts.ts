/** The hosts of ACLs: '*', an address, or a range of addresses in CIDR notation (KIP-1276). */

import { unmappedIpBytes } from '../../config/ip-address.js'

/** A CIDR range: all addresses whose first `length` bits equal those of `bits`. */
export interface AddressRange {
  /** The address as a string of binary digits: 32 for IPv4, 128 for IPv6. */
  readonly bits: string
  readonly length: number
}

const IPV4_BITS = 32
const IPV6_BITS = 128
const IPV4 = /^\d{1,3}(\.\d{1,3}){3}$/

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
  return { bits: addressBits(address)!, length }
}

/** Builds a canonical key for an address range, whatever its notation. The key never equals a valid host. */
export function rangeKey({ bits, length }: AddressRange): string {
  return `${bits.length}/${bits.slice(0, length)}`
}

/** The binary digits of an address; null if the text is not an address. */
export function addressBits(text: string): string | null {
  const bytes = unmappedIpBytes(text)
  return bytes && Array.from(bytes, byte => byte.toString(2).padStart(8, '0')).join('')
}
