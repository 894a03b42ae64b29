import { canonicalHost } from '../../config/ip-address.js'
import type { Random } from '../../runtime/ports.js'

/** The longest member id that a record can store, because strings in records have a 16-bit length. */
const NAME_BYTES_MAX = 32_767

/** Creates a member id from a client id or instance id and a UUID. Returns null if that is too long for a record. */
export function makeMemberId(prefix: string, random: Random): string | null {
  const hex = Buffer.from(random.uuid(), 'base64url').toString('hex')
  const uuid = [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20)].join('-')
  const memberId = `${prefix}-${uuid}`
  return Buffer.byteLength(memberId) > NAME_BYTES_MAX ? null : memberId
}

/**
 * A client address in Java's format, as in DescribeGroups responses and in records: '/127.0.0.1', '/0:0:0:0:0:0:0:1'.
 * IPv4 addresses that are mapped to IPv6 become IPv4.
 */
export function formatClientHost(address: string): string {
  return `/${canonicalHost(address)}`
}
