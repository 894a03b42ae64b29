import { isIPv6 } from 'node:net'
import { type Address, isLoopback } from '../runtime/host-addresses.js'

export const PORT_MAX = 65_535
/** Matches host:port. A prefix such as PLAINTEXT:// is ignored, as in Kafka's clients. */
const ADDRESS = /^(?:\w+:\/\/)?(?:([\w.-]+)|\[([^\]]+)\]):(\d{1,5})$/

/** Parses host:port. Returns null for any other text. */
export function parseAddress(text: string): Address | null {
  const [, name, ipv6, digits] = ADDRESS.exec(text.trim()) ?? []
  const port = Number(digits)
  if (!(port >= 1 && port <= PORT_MAX) || (ipv6 !== undefined && !isIPv6(ipv6))) return null
  return { host: name ?? ipv6!, port }
}

export function isLocal({ host }: { readonly host: string | null }): boolean {
  return host !== null && isLoopback(host)
}
