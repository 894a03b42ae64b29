/**
 * Decides which cluster and which schema registry a command uses. The first of these names the cluster:
 *
 *   1. --profile
 *   2. --bootstrap-server or --command-config, completed by the variables
 *   3. OTTLA_PROFILE, or the variables OTTLA_BOOTSTRAP_SERVER, OTTLA_COMMAND_CONFIG and OTTLA_REGISTRY
 *   4. the profile in use
 *
 * A profile is used as a whole or not at all, so its credentials reach only its own brokers and its own registry.
 */

import type { ConfigMap } from '../../config/layers.js'
import type { Environment } from '../../config/sources.js'
import type { ClientSettings } from '../../kafka-client/connections.js'
import { usage } from '../../kafka-client/failure.js'
import { addressText } from '../../runtime/host-addresses.js'
import type { RemoteRegistry } from '../../serde/registry/remote-registry.js'
import { loadClientSettings } from './client-settings.js'
import { Profiles } from './profile-store.js'
import { loadRegistrySettings, parseRegistryUrls } from './registry-settings.js'

export interface TargetFlags {
  readonly profile?: string | undefined
  readonly bootstrapServer?: string | undefined
  readonly commandConfig?: string | undefined
  readonly mskIam?: string | undefined
  /** The value of --registry; false for --no-registry. */
  readonly registry?: string | false | undefined
}

export interface Target {
  readonly settings: ClientSettings
  readonly properties: ConfigMap
  readonly profile: string | null
  /** The path of the file from which `properties` came: the profile's file, or the command config. */
  readonly commandConfig: string | undefined
  /**
   * Whether a flag, variable or profile names a registry, which turns decoding on. `schema.registry.url` in a command
   * config does not count: that file often belongs to an application, and scripts that use it expect raw bytes.
   */
  readonly namesRegistry: boolean
  /** Reads the registry settings on demand, so that a mistake in them affects only commands that use the registry. */
  registry(): Promise<RemoteRegistry | null>
}

const REGISTRY_URL = 'schema.registry.url'

export async function resolveTarget(flags: TargetFlags, env: Environment, timeoutMs: number): Promise<Target> {
  const profile = chooseProfile(flags, env)
  if (profile !== null) return targetOfProfile(profile, flags, env, timeoutMs)
  const { bootstrapServer = env.OTTLA_BOOTSTRAP_SERVER, commandConfig = env.OTTLA_COMMAND_CONFIG } = flags
  const { properties, ...settings } = await loadClientSettings({
    bootstrapServer,
    commandConfig,
    mskIam: flags.mskIam,
    timeout: timeoutMs,
  })
  // Ignore OTTLA_REGISTRY if --bootstrap-server differs from OTTLA_BOOTSTRAP_SERVER. That registry belongs to another
  // cluster, so it would map this cluster's schema ids to the wrong schemas.
  const isOtherCluster = bootstrapServer !== (env.OTTLA_BOOTSTRAP_SERVER ?? bootstrapServer)
  const urls = flags.registry ?? ((!isOtherCluster && env.OTTLA_REGISTRY) || undefined)
  const source = flags.registry === undefined ? 'OTTLA_REGISTRY' : '--registry'
  return {
    settings,
    properties,
    profile,
    commandConfig: commandConfig || undefined,
    namesRegistry: typeof urls === 'string',
    registry: async () => (urls === false ? null : loadRegistrySettings(urls, properties, source)),
  }
}

/** The name of the profile that applies, if any. */
function chooseProfile(flags: TargetFlags, env: Environment): string | null {
  if (flags.profile !== undefined) return flags.profile
  if (flags.bootstrapServer !== undefined || flags.commandConfig !== undefined) return null
  // An empty OTTLA_BOOTSTRAP_SERVER counts as set, so that a faulty script fails instead of using the active profile.
  const variable =
    env.OTTLA_BOOTSTRAP_SERVER === undefined
      ? ['OTTLA_COMMAND_CONFIG', 'OTTLA_REGISTRY'].find(name => env[name])
      : 'OTTLA_BOOTSTRAP_SERVER'
  if (env.OTTLA_PROFILE && variable)
    throw usage(`OTTLA_PROFILE and ${variable} are both set; unset one, or use --profile`)
  if (env.OTTLA_PROFILE !== undefined || variable) return env.OTTLA_PROFILE || null
  return new Profiles(env).chosen()
}

/**
 * Returns `env`, or no variables if an address argument or a command config names the cluster of `console`, `doctor` or
 * `health`. `flags` has that address as its `bootstrapServer`.
 */
export function withoutVariablesIfNamed(flags: TargetFlags, env: Environment): Environment {
  const isNamed = flags.profile === undefined && (flags.bootstrapServer ?? flags.commandConfig) !== undefined
  return isNamed ? {} : env
}

/** Resolves the target of a command with an address argument. With --bootstrap-server, the usual rules apply. */
export function resolveAddressed(address: string | undefined, flags: TargetFlags, env: Environment, timeoutMs: number) {
  if (address === undefined && flags.bootstrapServer !== undefined) return resolveTarget(flags, env, timeoutMs)
  const named = { ...flags, bootstrapServer: address }
  return resolveTarget(named, withoutVariablesIfNamed(named, env), timeoutMs)
}

/** Returns the servers and the command config for `doctor` and `health`, which connect to each server by themselves. */
export async function resolveServers(address: string | undefined, flags: TargetFlags, env: Environment) {
  if (address !== undefined && flags.profile === undefined)
    return { servers: address, commandConfig: flags.commandConfig }
  const { settings, properties, commandConfig } = await resolveAddressed(address, flags, env, 0)
  // A command config may hold only credentials. The variable then supplies the servers, as for the other commands.
  const isNamed = flags.bootstrapServer !== undefined || properties.has('bootstrap.servers')
  const variable = isNamed ? undefined : env.OTTLA_BOOTSTRAP_SERVER
  return { servers: variable ?? settings.bootstrap.map(addressText).join(','), commandConfig }
}

async function targetOfProfile(profile: string, flags: TargetFlags, env: Environment, timeoutMs: number) {
  if (flags.commandConfig !== undefined) throw usage('--profile cannot be used with --command-config')
  if (flags.mskIam !== undefined)
    throw usage(`--msk-iam cannot be used with profile '${profile}', which has its own credentials`)
  const commandConfig = new Profiles(env).existing(profile)
  const { properties, ...own } = await loadClientSettings({ commandConfig, timeout: timeoutMs })
  if (!properties.has('bootstrap.servers')) throw usage(`${commandConfig}: a profile needs bootstrap.servers`)
  const { bootstrapServer, registry: urls } = flags
  const { bootstrap } =
    bootstrapServer === undefined ? own : await loadClientSettings({ bootstrapServer, timeout: timeoutMs })
  const foreign = bootstrap.map(addressText).find(text => !own.bootstrap.map(addressText).includes(text))
  if (foreign) throw usage(`${foreign} is not a bootstrap server of profile '${profile}'; leave out one of the two`)
  const registry = async () => {
    if (urls === false) return null
    if (urls === undefined) return loadRegistrySettings(undefined, properties)
    const ownUrls = properties.has(REGISTRY_URL) ? parseRegistryUrls(properties.get(REGISTRY_URL)!, REGISTRY_URL) : []
    const isOwn = parseRegistryUrls(urls, '--registry').every(url => ownUrls.includes(url))
    return loadRegistrySettings(urls, isOwn ? properties : new Map())
  }
  const namesRegistry = urls === undefined ? properties.has(REGISTRY_URL) : urls !== false
  return { settings: { ...own, bootstrap }, properties, profile, commandConfig, namesRegistry, registry }
}
