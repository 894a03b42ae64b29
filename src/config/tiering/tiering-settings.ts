import type { BrokerConfig } from '../broker-config.js'
import { tieredOptions } from '../broker-options/tiered.js'
import type { ConfigMap } from '../layers.js'
import { isWithin } from '../paths.js'
import { type Problem, problem } from '../problem.js'
import { AIVEN_PLUGIN, BACKEND_OPTION, expectPlainSegments, readAivenLocation, whyUnused } from './aiven-options.js'
import { PluginOptions, UnusableOption } from './plugin-options.js'
import { brokerRetentionProblem } from './remote-retention.js'
import { parseStoreUrl, type StoreLocation, StoreUrlError } from './store-url.js'

/** The topic that records which segments are in the object store. Metadata responses do not mark it as internal. */
export const REMOTE_METADATA_TOPIC = '__remote_log_metadata'

export const REMOTE_METADATA_WARNING =
  `${REMOTE_METADATA_TOPIC} says which segments the object store has. If it loses records, tiered topics lose their ` +
  'remote records for good.'

const ENABLE = 'remote.log.storage.system.enable'
const URL_OPTION = 'remote.log.storage.url'

/** Tiered storage settings, resolved from Ottla's own options and plugin options. They cannot change at runtime. */
export interface TieringSettings {
  readonly location: StoreLocation
  readonly metadataTopic: {
    readonly partitions: number
    /** Null if the user has not set it, as for `minInsyncReplicas`. */
    readonly replicationFactor: number | null
    readonly minInsyncReplicas: number | null
    readonly retentionMs: number
  }
  /** How long a broker waits to read back a record that it has written to `__remote_log_metadata`. */
  readonly consumeWaitMs: number
  /** How long `__remote_log_metadata` may be unreachable after the broker starts. */
  readonly initializationTimeoutMs: number
  /** The interval between searches for orphaned objects; -1 turns them off. */
  readonly sweepIntervalMs: number
  readonly sweepMinAgeMs: number
}

interface Reading {
  readonly settings: TieringSettings | null
  /** If tiered storage is enabled but cannot work, the option that is to blame. Otherwise null. */
  readonly unusable: UnusableOption | null
  /** The full names of the plugin options that are set but have no effect. */
  readonly unused: readonly string[]
}

const OFF: Reading = { settings: null, unusable: null, unused: [] }
const readings = new WeakMap<ConfigMap, Reading>()

/** Returns the settings of tiered storage; null if it is disabled, or if Ottla cannot use the configured store. */
export function tieringSettingsOf(config: BrokerConfig): TieringSettings | null {
  return readingOf(config).settings
}

/** The options that turn tiered storage on with this store. */
export function storeOptionsOf(url: string): Readonly<Record<string, string>> {
  return { [ENABLE]: 'true', [URL_OPTION]: url }
}

/** Explains why tiered storage is unusable although it is enabled. Returns null if there is no such problem. */
export function whyNoStore(config: BrokerConfig): string | null {
  const { unusable } = readingOf(config)
  return unusable === null ? null : `${unusable.option} ${unusable.message}`
}

function readingOf(config: BrokerConfig): Reading {
  if (!config.get(ENABLE) && config.get(URL_OPTION) === null) return OFF
  const reading = readings.get(config.staticConfig) ?? read(config)
  readings.set(config.staticConfig, reading)
  return reading
}

function read(config: BrokerConfig): Reading {
  const [storage, metadata] = prefixesOf(config).map(prefix => new PluginOptions(config.staticConfig, prefix))
  try {
    if (!config.get(ENABLE)) {
      // Validate the URL even though it is unused: DescribeConfigs shows it, so it must not contain secrets.
      locationOfUrl(config.get(URL_OPTION)!)
      return OFF
    }
    const settings: TieringSettings = {
      location: locationOf(config, storage!),
      ...metadataSettingsOf(config, metadata!),
      sweepIntervalMs: config.get('remote.log.sweep.interval.ms'),
      sweepMinAgeMs: config.get('remote.log.sweep.min.age.ms'),
    }
    return { settings, unusable: null, unused: [...storage!.unused, ...metadata!.unused] }
  } catch (error) {
    if (!(error instanceof UnusableOption)) throw error
    return { ...OFF, unusable: error }
  }
}

function prefixesOf(config: BrokerConfig): readonly [storage: string, metadata: string] {
  return [config.get('remote.log.storage.manager.impl.prefix'), config.get('remote.log.metadata.manager.impl.prefix')]
}

function locationOf(config: BrokerConfig, options: PluginOptions): StoreLocation {
  const url = config.get(URL_OPTION)
  const hasBackend = options.text(BACKEND_OPTION) !== undefined
  expectPlainSegments(options)
  const pluginOption = 'remote.log.storage.manager.class.name'
  const plugin = config.get(pluginOption) ?? AIVEN_PLUGIN
  if (plugin !== AIVEN_PLUGIN) {
    const reason = plugin.endsWith('.LocalTieredStorage')
      ? `is LocalTieredStorage, whose files Ottla cannot read. Remove it, and set ${URL_OPTION} to another folder`
      : `names a Java class that Ottla cannot load. It knows only the objects and configs of ${AIVEN_PLUGIN}`
    throw new UnusableOption(pluginOption, reason)
  }
  if (url === null && hasBackend) return readAivenLocation(options)
  if (url === null) throw new UnusableOption(URL_OPTION, 'must name a folder or a bucket')
  if (hasBackend) options.refuse(BACKEND_OPTION, `must not be set together with ${URL_OPTION}`)
  return locationOfUrl(url)
}

function locationOfUrl(url: string): StoreLocation {
  try {
    return parseStoreUrl(url)
  } catch (error) {
    throw error instanceof StoreUrlError ? new UnusableOption(URL_OPTION, `is invalid: ${error.message}`) : error
  }
}

function metadataSettingsOf(config: BrokerConfig, options: PluginOptions) {
  const pluginOption = 'remote.log.metadata.manager.class.name'
  if (config.get(pluginOption) !== tieredOptions[pluginOption].defaultText) {
    throw new UnusableOption(pluginOption, `names a Java class, but Ottla knows only ${REMOTE_METADATA_TOPIC}`)
  }
  const integer = (name: string, min: number, max?: number) => options.integer(`remote.log.metadata.${name}`, min, max)
  return {
    metadataTopic: {
      partitions: integer('topic.num.partitions', 1, 2 ** 31 - 1) ?? 50,
      replicationFactor: integer('topic.replication.factor', 1, 2 ** 15 - 1) ?? null,
      minInsyncReplicas: integer('topic.min.isr', 1, 2 ** 15 - 1) ?? null,
      retentionMs: integer('topic.retention.ms', -1) ?? -1,
    },
    consumeWaitMs: integer('consume.wait.ms', 0) ?? 120_000,
    initializationTimeoutMs: integer('initialization.retry.max.timeout.ms', 0) ?? 120_000,
  }
}

/**
 * Returns the tiering errors that prevent the start. An unusable store is an error only if remote.log.storage.url is
 * set. Unusable plugin options only cause a warning, so that existing Kafka configurations still start.
 */
export function tieringProblems(config: BrokerConfig): readonly Problem[] {
  const { settings, unusable } = readingOf(config)
  // Leave the option's value out of the error, because an invalid URL may contain a secret.
  if (unusable !== null && config.get(URL_OPTION) !== null)
    return [problem(unusable.option, null, `It ${unusable.message}`)]
  if (settings === null) return []
  const found = [
    brokerRetentionProblem(config.values),
    config.node.roles.broker ? (listenerProblem(config) ?? folderProblem(config, settings.location)) : null,
    settings.sweepIntervalMs === 0 ? problem('remote.log.sweep.interval.ms', '0', 'It must be positive, or -1') : null,
  ]
  return found.filter(candidate => candidate !== null)
}

function listenerProblem(config: BrokerConfig): Problem | null {
  const option = 'remote.log.metadata.manager.listener.name'
  const name = config.get(option)
  const names = config.node.brokerListeners.map(listener => listener.name)
  if (name === null || names.includes(name.toUpperCase())) return null
  return problem(option, name, `Should be set as a listener name within valid broker listener name list: ${names}`)
}

function folderProblem(config: BrokerConfig, location: StoreLocation): Problem | null {
  if (location.kind !== 'folder') return null
  const directory = [...config.node.logDirs, config.node.metadataLogDir].find(path => isWithin(path, location.path))
  if (directory === undefined) return null
  const option = config.get(URL_OPTION) === null ? `${prefixesOf(config)[0]}storage.root` : URL_OPTION
  return problem(option, location.path, `The folder must be outside of the log directory ${directory}`)
}

/** Whether `tieringWarning` is responsible for this option. */
export function isTieringOption(config: BrokerConfig, name: string): boolean {
  return name === ENABLE || name === URL_OPTION || prefixesOf(config).some(prefix => name.startsWith(prefix))
}

/** Returns a startup warning if this tiered storage option is set but has no effect; otherwise null. */
export function tieringWarning(config: BrokerConfig, name: string): string | null {
  const { unusable, unused } = readingOf(config)
  if (!config.get(ENABLE)) return name === ENABLE ? null : `config ${name} has no effect without ${ENABLE}=true`
  if (name === ENABLE && unusable !== null) {
    return `config ${name} has no effect, and tiered topics are refused: ${whyNoStore(config)}`
  }
  if (!unused.includes(name) || /\.compression\.enabled=\s*false/i.test(`${name}=${config.staticConfig.get(name)}`)) {
    return null
  }
  const [storage] = prefixesOf(config)
  const reason = name.startsWith(storage) ? whyUnused(name.slice(storage.length)) : 'Ottla does not use it'
  return `config ${name} has no effect: ${reason}`
}
