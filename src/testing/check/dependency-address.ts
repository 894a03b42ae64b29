/** Finds the address of a dependency in environment variables. No message quotes a value, which may hold a password. */
import { type Place, shown } from '../../base/place.js'
import { parseAddress } from '../../kafka-client/address.js'
import type { Address } from '../../runtime/host-addresses.js'

type Variables = Readonly<Record<string, string | undefined>>

export interface Dependency {
  /** The name of the variable, or the names of two variables as 'HOST:PORT'. */
  readonly name: string
  readonly address: Address
  /** Returns the variables with another address. The rest of each value stays as it is. */
  redirect(to: Address): Record<string, string>
}

const DEFAULT_PORTS = new Map(
  Object.entries({
    ...{ http: 80, ws: 80, https: 443, wss: 443, amqp: 5672, amqps: 5671, nats: 4222 },
    ...{ postgres: 5432, postgresql: 5432, mysql: 3306, mariadb: 3306, sqlserver: 1433 },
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
/** The settings in a connection string of libpq ('host=db port=5432') or .NET ('Host=db;Port=5432'). */
const SETTINGS = { host: /(?<=(?:^|[;\s])(?:host|server)=)[^;\s]+/i, port: /(?<=(?:^|[;\s])port=)\d+/i }

/** Reads the variable `name`. Throws TypeError unless it holds exactly one TCP address. */
export function parseDependency(name: string, variables: Variables, place: Place): Dependency {
  if (!/^[A-Za-z_][\w.-]*(:[A-Za-z_][\w.-]*)?$/.test(name)) {
    throw place.error('expected the name of a variable, such as DATABASE_URL or DB_HOST:DB_PORT, not its value')
  }
  const names = name.split(':')
  const values = names.map(each => {
    if (typeof variables[each] === 'string' && variables[each] !== '') return variables[each].trim()
    throw place.error(`the variable ${shown(each)} is not set. Export it: the check does not read .env files`)
  })

  const value = values.join(':')
  const inSettings = parseAddress(`${SETTINGS.host.exec(value) ?? ''}:${SETTINGS.port.exec(value)}`)
  if (inSettings !== null) {
    const redirect = ({ host, port }: Address) => ({
      [name]: value.replace(SETTINGS.host, host).replace(SETTINGS.port, String(port)),
    })
    return { name, address: inSettings, redirect }
  }

  const [, before = '', authority = '', after = ''] = FORMS.find(form => form.test(value))!.exec(value)!
  const scheme = /(\w+)(?:\+\w+)?:\/\//.exec(before)?.[1]?.toLowerCase() ?? ''
  const address = parseAddress(authority) ?? parseAddress(`${authority}:${DEFAULT_PORTS.get(scheme)}`)
  if (address === null || before.includes('+srv:')) {
    const pair = 'If host and port have a variable each, name both, as in DB_HOST:DB_PORT'
    throw place.error(`${shown(name)} must be HOST:PORT, or a URL with one host and its port. ${pair}`)
  }
  const redirect = ({ host, port }: Address) =>
    names.length === 1
      ? { [name]: `${before}${host}:${port}${after}` }
      : { [names[0]!]: `${before}${host}`, [names[1]!]: String(port) }
  return { name, address, redirect }
}
