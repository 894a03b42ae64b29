import { readFileSync } from 'node:fs'
import type { Disk } from '#storage/disk.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { BrokerConfig } from '../../config/broker-config.js'
import { imageProfile } from '../../config/profiles.js'
import { type ConfigSource, type Environment, mergeSources } from '../../config/sources.js'
import { addressText } from '../../runtime/host-addresses.js'
import { widestHostOf } from '../../services/http/settings.js'
import { chooseImageDirectory, IMAGE_VOLUME, namesLogDirectory } from '../node/data-directory.js'
import { buildConfig, devProfile, type LoadedConfig } from '../node/load-config.js'
import { type ImageOptions, readImageOptions } from './image-environment.js'

/** The options that keep the image's default node: those of the HTTP servers, the audit log and the log directory. */
const BESIDE_DEFAULTS = /^((audit|http|registry|console|metrics\.otlp)\.|log\.dirs?$)/

export interface ImageConfig {
  readonly options: ImageOptions & { readonly ok: true }
  readonly loaded: LoadedConfig & { readonly ok: true }
}

/** Returns the options of a node in a container, or messages about invalid ones. */
export function loadImageConfig(
  environment: Environment,
  assignments: readonly string[],
  disk: Disk = nodeDisk(),
): { readonly ok: true; readonly config: ImageConfig } | { readonly ok: false; readonly lines: readonly string[] } {
  const options = readImageOptions(environment, assignments, { read: readIfThere })
  if (!options.ok) return options
  // As in the apache/kafka image, the image's defaults apply only if the user does not configure the node.
  const usesDefaults = options.sources.every(keepsDefaults) && options.bitnamiWarnings.length === 0
  const { properties } = mergeSources(options.sources)
  const choice = namesLogDirectory(properties) ? null : chooseImageDirectory(disk, properties)
  if (choice?.ok === false) return { ok: false, lines: [...options.bitnamiWarnings, ...choice.lines] }
  const profile = { ...(usesDefaults && imageProfile), ...(choice !== null && { 'log.dirs': choice.path }) }
  const loaded = buildConfig(
    options.sources,
    options.dev ? { ...profile, ...devProfile } : profile,
    options.derivedFrom,
  )
  if (!loaded.ok) return { ok: false, lines: [...options.bitnamiWarnings, ...loaded.lines] }
  return { ok: true, config: { options, loaded: { ...loaded, config: withRegistryHost(loaded.config) } } }
}

/** Adds the host to a bare port of the registry, so that DescribeConfigs shows the doctor who can reach it. */
function withRegistryHost(config: BrokerConfig): BrokerConfig {
  const port = config.get('registry.listener') ?? ''
  if (!/^\d+$/.test(port)) return config
  const address = addressText({ host: widestHostOf(config), port: Number(port) })
  return BrokerConfig.ofStatic(config.node, new Map([...config.staticConfig, ['registry.listener', address]]))
}

/**
 * Reads the options of the node that is already running in this container. Tools such as Testcontainers set
 * KAFKA_ADVERTISED_LISTENERS only for the node's process. If we cannot see it, we substitute localhost addresses,
 * because listeners on 0.0.0.0 would fail validation without it.
 */
export function loadRunningConfig(environment: Environment): ReturnType<typeof loadImageConfig> {
  const { KAFKA_LISTENERS: listeners = '', KAFKA_ADVERTISED_LISTENERS: advertised = '' } = environment
  // The node may have got its log directory in the same way. Do not search for one, because that could be refused.
  const known = environment.KAFKA_LOG_DIR === undefined ? [`KAFKA_LOG_DIR=${IMAGE_VOLUME}`] : []
  if (listeners === '' || advertised !== '' || environment.KAFKA_PROCESS_ROLES === 'controller') {
    return loadImageConfig(environment, known)
  }
  const reachable = listeners.replaceAll('://0.0.0.0:', '://localhost:')
  return loadImageConfig(environment, [...known, `KAFKA_ADVERTISED_LISTENERS=${reachable}`])
}

function keepsDefaults({ properties }: ConfigSource): boolean {
  return properties.size > 0 && [...properties.keys()].every(name => BESIDE_DEFAULTS.test(name))
}

function readIfThere(path: string, decode: (bytes: Buffer) => string = () => ''): string | null {
  try {
    return decode(readFileSync(path))
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    // A missing file is normal. Any other error is reported.
    if (code === 'ENOENT' || code === 'ENOTDIR') return null
    throw new Error(`cannot read ${path}: ${(error as Error).message}`, { cause: error })
  }
}
