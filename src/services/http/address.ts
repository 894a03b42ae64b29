import { PORT_MAX } from '../../kafka-client/address.js'
import { addressText } from '../../runtime/host-addresses.js'

export interface HttpAddress {
  /** The host to listen on, or the empty string for every interface. */
  readonly host: string
  /** The port, or 0 for any free port. */
  readonly port: number
}

/** Parses `port`, `:port` or `host:port`. Returns null for anything else. */
export function parseAddress(text: string, defaultHost: string): HttpAddress | null {
  const match = /^(?:\[([\w:.%]+)\]:|([\w.-]*):)?(\d{1,5})$/.exec(text)
  if (match === null || Number(match[3]) > PORT_MAX) return null
  return { host: match[1] ?? match[2] ?? defaultHost, port: Number(match[3]) }
}

/** The host at which programs on the same machine reach a server that listens on `host`. */
export function reachableHost(host: string): string {
  return host === '' || host === '0.0.0.0' ? '127.0.0.1' : host === '::' ? '::1' : host
}

/** The URL at which programs on the same machine reach a server. */
export function urlOf({ host, port }: HttpAddress, scheme = 'http'): string {
  const reachable = reachableHost(host)
  return `${scheme}://${addressText({ host: reachable, port })}`
}
