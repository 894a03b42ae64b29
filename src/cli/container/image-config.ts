import { readFileSync } from 'node:fs'
import { singleNodeProfile } from '../../config/profiles.js'
import type { ConfigSource, Environment } from '../../config/sources.js'
import { decodeText } from '../../config/text-file.js'
import { buildConfig, devProfile, type LoadedConfig } from '../node/load-config.js'
import { type ImageOptions, readImageOptions } from './image-environment.js'

/** Where the apache/kafka image keeps its data by default. */
const DATA_DIRECTORY = '/tmp/kraft-combined-logs'

export interface ImageConfig {
  readonly options: ImageOptions & { readonly ok: true }
  readonly loaded: LoadedConfig & { readonly ok: true }
}

/** Returns the options of a node in a container, or messages about invalid ones. */
export function loadImageConfig(
  environment: Environment,
  assignments: readonly string[],
): { readonly ok: true; readonly config: ImageConfig } | { readonly ok: false; readonly lines: readonly string[] } {
  const options = readImageOptions(environment, assignments, { read: readIfThere })
  if (!options.ok) return options
  // As in the apache/kafka image, the image's defaults apply only if the user sets no Kafka option at all.
  const usesDefaults = options.sources.every(isOnlyForServers) && options.bitnamiWarnings.length === 0
  const profile = usesDefaults ? { ...singleNodeProfile, 'log.dirs': DATA_DIRECTORY } : {}
  const loaded = buildConfig(options.sources, options.dev ? { ...profile, ...devProfile } : profile)
  if (!loaded.ok) return { ok: false, lines: [...options.bitnamiWarnings, ...loaded.lines] }
  return { ok: true, config: { options, loaded } }
}

/**
 * Reads the options of the node that is already running in this container. Tools such as Testcontainers set
 * KAFKA_ADVERTISED_LISTENERS only for the node's process. If we cannot see it, we substitute localhost addresses,
 * because listeners on 0.0.0.0 would fail validation without it.
 */
export function loadRunningConfig(environment: Environment): ReturnType<typeof loadImageConfig> {
  const { KAFKA_LISTENERS: listeners = '', KAFKA_ADVERTISED_LISTENERS: advertised = '' } = environment
  if (listeners === '' || advertised !== '' || environment.KAFKA_PROCESS_ROLES === 'controller') {
    return loadImageConfig(environment, [])
  }
  const reachable = listeners.replaceAll('://0.0.0.0:', '://localhost:')
  return loadImageConfig(environment, [`KAFKA_ADVERTISED_LISTENERS=${reachable}`])
}

function isOnlyForServers({ properties }: ConfigSource): boolean {
  return (
    properties.size > 0 && [...properties.keys()].every(name => /^(http|registry|console|metrics\.otlp)\./.test(name))
  )
}

function readIfThere(path: string): string | null {
  try {
    return decodeText(readFileSync(path))
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    // A missing file is normal. Any other error is reported.
    if (code === 'ENOENT' || code === 'ENOTDIR') return null
    throw new Error(`cannot read ${path}: ${(error as Error).message}`, { cause: error })
  }
}
