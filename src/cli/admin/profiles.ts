/** `ottla profiles`. These commands open no connection, so they work even if the active profile is broken. */
import { resolve } from 'node:path'
import type { ConfigMap } from '../../config/layers.js'
import { Failure, usage } from '../../kafka-client/failure.js'
import { addressText } from '../../runtime/host-addresses.js'
import { loadClientSettings } from '../connection/client-settings.js'
import type { Profiles } from '../connection/profile-store.js'
import { loadRegistrySettings } from '../connection/registry-settings.js'
import { table } from './table.js'

/** The output of a command: `data` is printed with --json, and `lines` otherwise. */
export interface Output {
  readonly data: unknown
  readonly lines: readonly string[]
}

interface AddOptions {
  readonly bootstrapServer?: string
  readonly commandConfig?: string
  readonly mskIam?: string
  readonly registry?: string
  readonly replace?: boolean
  readonly use?: boolean
}

/** Only the values of these options are shown. Any other may be a secret. */
const SHOWN =
  /^(bootstrap\.servers|schema\.registry\.url|client\.id|sasl\.mechanism)$|\.(protocol|location|type|file|region)$/
/**
 * Matches the option names that are safe to print. If a password was broken across two lines, its second half parses as
 * an option name, so unfamiliar names stay hidden.
 */
const OPTION_NAME = /^(ssl|sasl|security|bootstrap|client|schema|basic|bearer)(\.[a-z\d]+)+$/
const PATH_OPTION = /(ssl|sasl)\..*\.(location|file)$/

export function list(profiles: Profiles): Output {
  const chosen = profiles.chosen()
  const rows = profiles.names().map(name => {
    const properties = readIfValid(profiles, name)
    const { 'bootstrap.servers': bootstrapServer = null, 'schema.registry.url': registry = null } = shown(properties)
    return { name, inUse: name === chosen, bootstrapServer, registry }
  })
  const lines = table(rows, {
    PROFILE: 'name',
    'IN USE': row => (row.inUse ? 'yes' : 'no'),
    BROKERS: 'bootstrapServer',
    REGISTRY: 'registry',
  })
  return { data: rows, lines }
}

/** One damaged profile must not hide the others. `profiles show` says what is wrong with it. */
function readIfValid(profiles: Profiles, name: string): ConfigMap {
  try {
    return profiles.read(name)
  } catch (error) {
    if (error instanceof Failure) return new Map()
    throw error
  }
}

export function show(profiles: Profiles, _options: unknown, given?: string): Output {
  const name = given ?? profiles.chosen()
  if (name === null) throw usage('no profile is in use; name one')
  const [properties, file] = [profiles.read(name), profiles.pathOf(name)]
  const settings = shown(properties)
  const others = properties.size - Object.keys(settings).length
  const lines = Object.entries(settings).map(([option, value]) => `  ${option}=${value}`)
  const data = { name, inUse: name === profiles.chosen(), file, settings }
  return { data, lines: [`Profile ${name}`, ...lines, ...(others > 0 ? [`  and ${others} more`] : []), `File ${file}`] }
}

function shown(properties: ConfigMap): Record<string, string> {
  const known = [...properties].filter(([name]) => OPTION_NAME.test(name))
  // Hide everything before an '@', because a URL in a hand-edited file may contain a password.
  const textOf = (name: string, value: string) => (SHOWN.test(name) ? value.replace(/^.*@/s, '...@') : '(hidden)')
  return Object.fromEntries(known.map(([name, value]) => [name, textOf(name, value)]))
}

/** Saves a profile. It copies the settings, so later edits of the source file cannot point it to another cluster. */
export async function add(profiles: Profiles, options: AddOptions, name: string): Promise<Output> {
  const { bootstrapServer, commandConfig, mskIam, replace = false, use = false } = options
  const exists = profiles.has(name)
  if (exists && !replace) throw new Failure(`profile '${name}' exists already; add --replace to replace all of it`)
  const { bootstrap, properties: given } = await loadClientSettings({
    bootstrapServer,
    commandConfig,
    mskIam,
    timeout: 0,
  })
  if (bootstrapServer === undefined && !given.has('bootstrap.servers'))
    throw usage('a profile needs --bootstrap-server')
  const registry = await loadRegistrySettings(options.registry, given)
  const properties = new Map(given)
  // Make paths absolute, because the profile is also used from other working directories.
  for (const [option, value] of given) {
    if (PATH_OPTION.test(option) && value.trim() !== '') properties.set(option, resolve(value.trim()))
  }
  properties.set('bootstrap.servers', bootstrap.map(addressText).join(','))
  if (registry !== null) properties.set('schema.registry.url', registry.urls.join(','))
  profiles.write(name, properties)
  if (use) profiles.choose(name)
  const inUse = profiles.chosen() === name
  const line = `${exists ? 'Replaced' : 'Added'} profile ${name}${inUse ? ', which is in use' : ''}.`
  return { data: { name, inUse, file: profiles.pathOf(name) }, lines: [line] }
}

export function use(profiles: Profiles, { none = false }: { readonly none?: boolean }, name?: string): Output {
  if (none === (name !== undefined)) throw usage('name a profile, or use --none')
  if (name !== undefined) profiles.existing(name)
  profiles.choose(name ?? null)
  return { data: { name: name ?? null }, lines: [none ? 'No profile is in use.' : `Profile ${name} is in use.`] }
}

export function remove(profiles: Profiles, _options: unknown, name: string): Output {
  profiles.remove(name)
  const wasInUse = profiles.chosen() === name
  if (wasInUse) profiles.choose(null)
  return { data: { name, wasInUse }, lines: [`Removed profile ${name}.${wasInUse ? ' No profile is in use.' : ''}`] }
}
