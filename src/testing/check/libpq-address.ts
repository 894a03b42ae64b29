/**
 * Finds the servers in a connection string of PostgreSQL, by the rules of libpq, which most other drivers follow.
 * https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-CONNSTRING
 */
import { existsSync, readFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { unescape as decode } from 'node:querystring'
import { parseAddress } from '../../kafka-client/address.js'
import type { Address } from '../../runtime/host-addresses.js'

export type Variables = Readonly<Record<string, string | undefined>>
/** A TCP address, or a Unix socket. */
export type Endpoint = Address | { readonly path: string }

/** One of the servers that a value names. */
export interface Server {
  readonly endpoint: Endpoint
  /** Returns the value with `to` as its only server. */
  redirect(to: Address): string
}

type Settings = Readonly<Record<string, string>>

interface ConnectionString {
  readonly settings: Settings
  /** Returns the string with another host, port and, if given, hostaddr. The rest stays as it is. */
  rewrite(changes: { readonly host: string; readonly port: string; readonly hostaddr?: string }): string
}

const DEFAULT_PORT = '5432'
/** Without a host, libpq uses a socket in a directory that was chosen when it was built. */
const SOCKET_DIRECTORIES = ['/var/run/postgresql', '/tmp']
const ADDRESS_VARIABLES = { host: 'PGHOST', port: 'PGPORT', hostaddr: 'PGHOSTADDR' }
/** Captures the scheme with user and password, the hosts, the database, and the parameters. */
const URI = /^((?:[\w.-]+[:+])*postgres(?:ql)?(?:\+\w+)?:\/\/(?:[^/?]*@|[^/=]*@)?)([^/?]*)([^?]*)(?:\?(.*))?$/is
/** Matches `keyword = value`. The value may be in single quotes, and a backslash escapes the next character. */
const SETTING = /(\w+)(\s*=\s*)(?:'((?:[^'\\]|\\.)*)'|((?:[^\s\\]|\\.)*))/gs
/** A list of settings without any of these is not meant for PostgreSQL. */
const USUAL_KEYWORDS = ['host', 'hostaddr', 'port', 'dbname', 'user', 'service']

export function isForLibpq(value: string): boolean {
  return URI.test(value) || /^\w+\s*=/.test(value)
}

/** Returns the servers in the order in which libpq tries them, or null if `value` is no valid connection string. */
export function libpqServers(value: string, variables: Variables): Server[] | null {
  const parsed = parseUri(value) ?? parseSettings(value)
  if (parsed === null) return null

  // The JDBC driver reads neither libpq's environment variables nor its sockets.
  const inherited = /^jdbc:/i.test(value) ? { host: 'localhost' } : inheritedSettings(parsed.settings, variables)
  const all: Settings = { ...inherited, ...parsed.settings }
  const listOf = (name: string) => (all[name] ?? '').split(',').map(item => item.trim())
  const [hosts, ports, hostaddrs] = [listOf('host'), listOf('port'), listOf('hostaddr')]

  const servers: Server[] = []
  for (let index = 0; index < Math.max(hosts.length, hostaddrs.length); index++) {
    const [host = '', hostaddr = ''] = [hosts[index], hostaddrs[index]]
    const port = (ports.length === 1 ? ports[0] : ports[index]) || DEFAULT_PORT
    const endpoint = endpointOf(hostaddr || host || defaultHost(port), port)
    if (endpoint === null) return null
    // With hostaddr, the host only names the server for TLS, so it can stay.
    const redirect = (to: Address) =>
      parsed.rewrite({
        host: (hostaddr && /^[\w.-]+$/.test(host) && host) || to.host,
        port: String(to.port),
        ...(all.hostaddr && { hostaddr: '127.0.0.1' }),
      })
    servers.push({ endpoint, redirect })
  }
  return servers
}

/** Reads a host as libpq does: a name, an IP address without brackets, or the directory of a Unix socket. */
export function endpointOf(host: string, port: string): Endpoint | null {
  const isSocket = /^[/@]/.test(host)
  const address = parseAddress(
    isSocket ? `socket:${port}` : host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`,
  )
  // An @ stands for Linux's abstract namespace.
  return isSocket && address !== null ? { path: socketPath(host.replace(/^@/, '\0'), port) } : address
}

function socketPath(directory: string, port: string): string {
  return `${directory}/.s.PGSQL.${Number(port)}`
}

function defaultHost(port: string): string {
  return SOCKET_DIRECTORIES.find(directory => existsSync(socketPath(directory, port))) ?? 'localhost'
}

function parseUri(value: string): ConnectionString | null {
  const [, start, authority = '', database = '', query] = URI.exec(value) ?? []
  if (start === undefined) return null
  const servers = authority.split(',').map(server => /^(?:\[(.*)\]|([^:]*))(?::(.*))?$/s.exec(server)!)
  const inAuthority = Object.entries({
    host: servers.map(([, ipv6, name]) => decode(ipv6 ?? name!)).join(),
    port: servers.map(([, , , port = '']) => decode(port)).join(),
  })

  // A parameter overrides the same setting in the authority.
  const parameters = (query ? query.split('&') : []).map(text => {
    const [name = '', content = ''] = text.split('=').map(part => decode(part).trim())
    return { text, name, content }
  })
  const settings = Object.fromEntries([
    ...inAuthority.filter(([, content]) => content !== ''),
    ...parameters.map(({ name, content }) => [name, content]),
  ])
  const others = parameters.filter(({ name }) => !Object.hasOwn(ADDRESS_VARIABLES, name)).map(({ text }) => text)
  return {
    settings,
    rewrite({ host, port, hostaddr }) {
      const rest = [...others, ...(hostaddr === undefined ? [] : [`hostaddr=${hostaddr}`])].join('&')
      return `${start}${host}:${port}${database}${rest && `?${rest}`}`
    },
  }
}

function parseSettings(value: string): ConnectionString | null {
  if (value.replace(SETTING, '').trim() !== '') return null
  const nameOf = (keyword: string) => keyword.toLowerCase().replace(/^server$/, 'host')
  const settings: Settings = Object.fromEntries(
    Array.from(value.matchAll(SETTING), ([, keyword, , quoted, plain]) => [
      nameOf(keyword!),
      (quoted ?? plain!).replace(/\\(.)/gs, '$1'),
    ]),
  )
  if (!USUAL_KEYWORDS.some(name => name in settings)) return null
  return {
    settings,
    rewrite(changes) {
      const contents = new Map(Object.entries(changes))
      const edited = value.replace(SETTING, (text, keyword: string, equals: string) =>
        contents.has(nameOf(keyword)) ? `${keyword}${equals}${contents.get(nameOf(keyword))}` : text,
      )
      // New settings go first, because they would become the value of a final `password=`.
      const added = [...contents].filter(([name]) => !(name in settings)).map(([name, text]) => `${name}=${text}`)
      return [...added, edited].join(' ')
    },
  }
}

/** The settings that apply unless the string has its own: those of its service, and then those of the environment. */
function inheritedSettings(own: Settings, variables: Variables): Settings {
  const fromVariables = Object.entries(ADDRESS_VARIABLES).map(([name, variable]) => [name, variables[variable] ?? ''])
  const service = own.service ?? variables.PGSERVICE
  return Object.fromEntries([...fromVariables, ...(service ? serviceSettings(service, variables) : [])])
}

function serviceSettings(service: string, variables: Variables): string[][] {
  const files = [
    variables.PGSERVICEFILE ?? join(variables.HOME ?? homedir(), '.pg_service.conf'),
    join(variables.PGSYSCONFDIR ?? '/etc/postgresql-common', 'pg_service.conf'),
  ]
  const sections = files.filter(existsSync).flatMap(file => readFileSync(file, 'utf8').split(/^\s*\[/m))
  const section = sections.find(text => text.startsWith(`${service}]`)) ?? ''
  return Array.from(section.matchAll(/^\s*(\w+)=(.*)$/gm), ([, name, content]) => [name!, content!])
}
