/**
 * Decides which host names an HTTP server answers to.
 *
 * In DNS rebinding, a web page points its own name at the server's address. The browser then lets the page read the
 * responses. The Host header still has the page's name, so we accept only names that a stranger cannot own.
 */
import { printable } from '../../runtime/text.js'

const IP_ADDRESS = /^(\d+(\.\d+){3}|\[.*\])$/
const LOCALHOST = /(^|\.)localhost$/
/** Matches the names under which containers reach their host, such as host.docker.internal. */
const INTERNAL = /\.internal$/
/** Matches the names that public DNS does not have: those without a dot, and those of private networks. */
const PRIVATE = /^[^.]*$|\.(internal|local|svc|localdomain|lan|home\.arpa|consul)$/
const ENTRY = /^(\*|(\*\.)?[\w-]+(\.[\w-]+)*\.?|\[?[\da-f]*(:[\da-f.]*){2,}\]?)$/i

export interface AllowedHosts {
  /** The names that the user has added, from `parseAllowedHosts`. */
  readonly patterns: readonly string[]
  /** The config or flag that adds names, as a refusal mentions it. */
  readonly setting: string
  /** Whether the node or its machine is known by a name. */
  isOwn(name: string): boolean | Promise<boolean>
}

/** Returns the name in a Host header, in lower case and without the port and a final dot. */
export function hostNameOf(header: string): string {
  return header.toLowerCase().replace(/\.?(:\d*)?$/, '')
}

/** Validates the entries of a config or flag. Throws with a message for the user. */
export function parseAllowedHosts(entries: readonly string[], setting: string): string[] {
  const given = entries.map(entry => entry.trim()).filter(entry => entry !== '')
  const invalid = given.find(entry => !ENTRY.test(entry))
  if (invalid === undefined) return given.map(entry => entry.toLowerCase().replace(/\.$/, ''))
  throw new Error(
    `${setting}: '${printable(invalid)}' is not a host name. Write names without scheme and port, such as ` +
      'kafka.example.com or *.example.com',
  )
}

export interface HostUse {
  readonly isOnLoopback: boolean
  /** Whether the request has an Origin header, as every request has with which a web page could change something. */
  readonly hasOrigin: boolean
}

export async function isAllowedHost(name: string, allowed: AllowedHosts, use: HostUse): Promise<boolean> {
  if (IP_ADDRESS.test(name) || LOCALHOST.test(name)) return true
  // Any machine in the same network can claim a private name, for example by multicast DNS. That gains it nothing if it
  // can connect to the port anyway, but it must not reach loopback or change anything through a browser.
  if (!use.hasOrigin && (use.isOnLoopback ? INTERNAL : PRIVATE).test(name)) return true
  const matches = (pattern: string) => (pattern.startsWith('*') ? name.endsWith(pattern.slice(1)) : name === pattern)
  return allowed.patterns.some(matches) || allowed.isOwn(name)
}
