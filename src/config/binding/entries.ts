/** The entries of `listeners` as text. Flags and defaults change them before the configs are validated. */
import { commaSeparated } from '../values.js'

export interface Entry {
  readonly name: string
  /** The host name or address; empty for all interfaces. An IPv6 address is in brackets. */
  readonly host: string
  readonly port: string
}

const ENTRY = /^([^:/]+):\/\/(.*):(\d+)$/

/** Parses `listeners` or `advertised.listeners`. Returns null if an entry cannot be read. */
export function entriesOf(listeners: string | undefined): Entry[] | null {
  const matches = commaSeparated(listeners).map(entry => ENTRY.exec(entry))
  if (matches.includes(null)) return null
  return matches.map(match => ({ name: match![1]!, host: match![2]!, port: match![3]! }))
}

export function textOfEntries(entries: readonly Entry[]): string {
  return entries.map(({ name, host, port }) => `${name}://${host}:${port}`).join(',')
}

/** Whether a listener with this host is bound to all interfaces. */
export function isWildcard(host: string | null): boolean {
  return /^(|0\.0\.0\.0|\[?[0:]*::[0:]*\]?)$/.test(host ?? '')
}

export function isLoopback(host: string): boolean {
  return /^(localhost|127(\.\d+){3}|::1|\[::1\])$/i.test(host)
}
