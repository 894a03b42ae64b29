/** Finds the address of a dependency in environment variables. No message quotes a value, which may hold a password. */
import { type Place, shown } from '../../base/place.js'
import { parseAddress } from '../../kafka-client/address.js'
import type { Address } from '../../runtime/host-addresses.js'
import { type Endpoint, endpointOf, isForLibpq, libpqServers, type Server, type Variables } from './libpq-address.js'

export interface Dependency {
  /** The name of the variable, or the names of two variables as 'HOST:PORT'. */
  readonly name: string
  /** The servers, in the order in which a client tries them. Only PostgreSQL may have more than one. */
  readonly servers: readonly {
    readonly endpoint: Endpoint
    /** Returns the variables with another address. The rest of each value stays as it is. */
    redirect(to: Address): Record<string, string>
  }[]
}

const DEFAULT_PORTS = new Map(
  Object.entries({
    ...{ http: 80, ws: 80, https: 443, wss: 443, amqp: 5672, amqps: 5671, nats: 4222 },
    ...{ mysql: 3306, mariadb: 3306, sqlserver: 1433 },
    ...{ redis: 6379, rediss: 6379, mongodb: 27_017 },
  }),
)
/** Each form captures the text before the address, the address, and the text after it. */
const FORMS = [
  // The data source name of Go's MySQL driver.
  /^(.*\btcp\()([^)]+)(\).*)$/s,
  // A URL whose properties follow a semicolon, and may contain an @, as for SQL Server.
  /^([\w+.:-]+:\/\/)([\w.-]+(?::\d+)?)(;.*)$/s,
  /^([\w+.:-]+:\/\/(?:[^/?]*@)?)([^/?#]*)(.*)$/s,
  /^()([^/]*)(.*)$/s,
]
/** The settings in a connection string of .NET ('Host=db;Port=5432') or PHP ('pgsql:host=db;port=5432'). */
const SETTINGS = {
  host: /(?<=(?:^|^\w+:|;)\s*(?:host|server)\s*=\s*)[^;\s]+(?=\s*(?:;|$))/i,
  port: /(?<=(?:^|^\w+:|;)\s*port\s*=\s*)\d+/i,
}

/** Reads the variable `name`. Throws TypeError unless it holds an address that a relay can take the place of. */
export function parseDependency(name: string, variables: Variables, place: Place): Dependency {
  if (!/^[A-Za-z_][\w.-]*(:[A-Za-z_][\w.-]*)?$/.test(name)) {
    throw place.error('expected the name of a variable, such as DATABASE_URL or DB_HOST:DB_PORT, not its value')
  }
  const names = name.split(':')
  const [value = '', port] = names.map(each => {
    if (typeof variables[each] === 'string' && variables[each] !== '') return variables[each].trim()
    throw place.error(`the variable ${shown(each)} is not set. Export it: the check does not read .env files`)
  })

  if (port === undefined) {
    const servers = serversIn(value, variables)?.map(({ endpoint, redirect }) => ({
      endpoint,
      redirect: (to: Address) => ({ [name]: redirect(to) }),
    }))
    if (servers !== undefined) return { name, servers }
  } else {
    const [, before = '', host = ''] = /^(.*\/\/(?:.*@)?)?(.*)$/s.exec(value)!
    const endpoint = endpointOf(host.replace(/^\[(.*)\]$/, '$1'), port)
    const redirect = (to: Address) => ({ [names[0]!]: `${before}${to.host}`, [names[1]!]: String(to.port) })
    if (endpoint !== null) return { name, servers: [{ endpoint, redirect }] }
  }
  const forms = 'HOST:PORT, a URL with one host and its port, or a connection string of PostgreSQL'
  const pair = 'If host and port have a variable each, name both, as in DB_HOST:DB_PORT'
  throw place.error(`${shown(name)} must be ${forms}. ${pair}`)
}

function serversIn(value: string, variables: Variables): Server[] | null {
  if (value.includes(';') && SETTINGS.host.test(value)) {
    const endpoint = parseAddress(`${SETTINGS.host.exec(value)}:${SETTINGS.port.exec(value)}`)
    const redirect = ({ host, port }: Address) =>
      value.replace(SETTINGS.host, host).replace(SETTINGS.port, String(port))
    return endpoint && [{ endpoint, redirect }]
  }
  return isForLibpq(value) ? libpqServers(value, variables) : serversInUrl(value)
}

function serversInUrl(value: string): Server[] | null {
  const [, before = '', authority = '', after = ''] = FORMS.find(form => form.test(value))!.exec(value)!
  const scheme = /(\w+)(?:\+\w+)?:\/\//.exec(before)?.[1]?.toLowerCase() ?? ''
  const endpoint = parseAddress(authority) ?? parseAddress(`${authority}:${DEFAULT_PORTS.get(scheme)}`)
  if (endpoint === null || before.includes('+srv:')) return null
  return [{ endpoint, redirect: ({ host, port }) => `${before}${host}:${port}${after}` }]
}
