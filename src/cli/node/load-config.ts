import { readFileSync } from 'node:fs'
import type { Disk } from '#storage/disk.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import {
  defaultClientHost,
  hasRemoteQuorum,
  hostOptions,
  loopbackOfController,
} from '../../config/binding/addresses.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import type { ConfigMap } from '../../config/layers.js'
import type { Problem } from '../../config/problem.js'
import { noWaitingProfile, singleNodeProfile } from '../../config/profiles.js'
import { decodeProperties, parseProperties } from '../../config/properties.js'
import { undoesProtection } from '../../config/security/repeated-lines.js'
import { singleNodeOptions } from '../../config/single-node.js'
import { type ConfigSource, fileSource, mergeSources } from '../../config/sources.js'
import { brokerConfigFrom, type StartInput } from '../../config/start.js'
import { storeOptionsOf } from '../../config/tiering/tiering-settings.js'
import { nodeProviderSources } from '../../runtime/node/system-properties.js'
import { chooseFileDirectory, chooseOwnDirectory, namesLogDirectory } from './data-directory.js'
import { machineAddress } from './machine-address.js'

/** The defaults of --dev. */
export const devProfile: Readonly<Record<string, string>> = {
  ...noWaitingProfile,
  'group.initial.rebalance.delay.ms': '0',
  'group.streams.initial.rebalance.delay.ms': '0',
}

export interface ConfigChoices {
  readonly override: Readonly<Record<string, string>>
  /** The overrides of earlier starts. They take precedence over the file, but not over flags. */
  readonly kept?: Readonly<Record<string, string>>
  readonly host?: string
  readonly port?: number
  readonly data?: string
  readonly dev?: boolean
  readonly http?: string
  readonly registry?: string
  readonly console?: string
  readonly controls?: boolean
  readonly tieredStorage?: string
}

export type LoadedConfig =
  | {
      readonly ok: true
      readonly config: BrokerConfig
      readonly written: ConfigMap
      readonly warnings: readonly string[]
    }
  | { readonly ok: false; readonly lines: readonly string[]; readonly problems?: readonly Problem[] }

function optionSource(properties: ReadonlyMap<string, string>, origin: string): ConfigSource {
  return { properties, originOf: () => origin }
}

function readFile(path: string): ReturnType<typeof parseProperties> {
  let text: string
  try {
    text = decodeProperties(readFileSync(path))
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const problem = `${path}: ${message}${code === undefined ? '' : '; allowed is the path of a server.properties file'}`
    return { ok: false, problems: [problem] } as ReturnType<typeof parseProperties>
  }
  return parseProperties(text, path, undoesProtection)
}

/** Reads the properties file, and converts the flags that stand for one option. Later sources take precedence. */
function readSources(file: string | undefined, choices: ConfigChoices) {
  const sources: ConfigSource[] = []
  let warnings: readonly string[] = []
  if (file !== undefined) {
    const read = readFile(file)
    if (!read.ok) return { ok: false, lines: read.problems.map(String) } as const
    sources.push(fileSource(file, read))
    warnings = read.warnings
  }
  sources.push(optionSource(new Map(Object.entries(choices.kept ?? {})), 'an earlier --override'))
  if (choices.data !== undefined) sources.push(optionSource(new Map([['log.dirs', choices.data]]), '--data'))
  for (const flag of ['http', 'registry', 'console'] as const) {
    const address = choices[flag]
    if (address !== undefined) sources.push(optionSource(new Map([[`${flag}.listener`, address]]), `--${flag}`))
  }
  if (choices.controls === true) sources.push(optionSource(new Map([['http.controls.enable', 'true']]), '--controls'))
  if (choices.tieredStorage !== undefined) {
    sources.push(optionSource(new Map(Object.entries(storeOptionsOf(choices.tieredStorage))), '--tiered-storage'))
  }
  return { ok: true, sources, warnings } as const
}

/**
 * Returns the options that the file and flags other than --override name, unchecked, and the directory of the metadata
 * log. Returns null if the file cannot be read, or if there is no such directory.
 */
export function readNamedOptions(file: string | undefined, choices: ConfigChoices) {
  const read = readSources(file, choices)
  if (!read.ok) return null
  const { properties } = mergeSources(read.sources)
  const paths = ['metadata.log.dir', 'log.dirs', 'log.dir'].map(name => choices.override[name] ?? properties.get(name))
  const named = paths.find(Boolean)
  if (named !== undefined) return { properties, metadataLogDir: named.split(',')[0]!.trim() }
  const choice = file === undefined ? chooseOwnDirectory(nodeDisk(), properties) : null
  return choice?.ok ? { properties, metadataLogDir: choice.path } : null
}

/**
 * Reads the options of a node. --override takes precedence over the other flags, and flags over the file. Without a
 * file, the defaults of a single node apply.
 */
export function loadConfig(file: string | undefined, choices: ConfigChoices, disk: Disk = nodeDisk()): LoadedConfig {
  const read = readSources(file, choices)
  if (!read.ok) return read
  const { sources, warnings } = read
  const overrides = optionSource(new Map(Object.entries(choices.override)), '--override')
  const dev = choices.dev === true ? devProfile : {}
  if (file === undefined && choices.port !== undefined && choices.kept?.listeners !== undefined) {
    // Kept listeners replace the default ones, so --port must change them instead.
    const known = new Map([...Object.entries(singleNodeProfile), ...mergeSources(sources).properties])
    const moved = [...portOptions(choices.port, known)].filter(([name]) => name in choices.kept!)
    sources.push(optionSource(new Map(moved), '--port'))
  }
  const { properties, origins } = mergeSources([...sources, overrides])
  const writtenListeners = properties.get('listeners') ?? ''
  if (file === undefined) {
    const choice = namesLogDirectory(properties) ? null : chooseOwnDirectory(disk, properties)
    if (choice?.ok === false) return choice
    const data = choice === null ? {} : { 'log.dirs': choice.path }
    const profile = { ...singleNodeProfile, ...dev, ...listenersProfile(properties, choices.port), ...data }
    // --host must know the default listeners and their roles. The other defaults then follow from its result.
    const defaults = singleNodeOptions(properties, profile).profile
    const known = ['listeners', 'node.id', 'controller.listener.names'].map(name => [name, defaults[name]!] as const)
    const bound = new Map([...properties, ...optionsOfHost(new Map([...known, ...properties]), choices)])
    return checked({ ...singleNodeOptions(bound, profile), origins, writtenListeners })
  }
  const asWritten = [...sources, overrides]
  if (choices.port !== undefined) {
    const known = mergeSources(sources).properties
    sources.push(optionSource(portOptions(choices.port, known), '--port'))
  }
  sources.push(overrides)
  const listeners = defaultClientListener(properties)
  const beforeHost = new Map([['listeners', listeners], ...mergeSources(sources).properties])
  sources.push(optionSource(optionsOfHost(beforeHost, choices), '--host'))
  const choice = namesLogDirectory(properties) ? null : chooseFileDirectory(disk, properties, file)
  const profile = { ...dev, listeners, ...(choice?.ok && { 'log.dirs': choice.path }) }
  const loaded = buildConfig(sources, profile, writtenListeners)
  if (loaded.ok && choice?.ok === false) return choice
  if (loaded.ok) return { ...loaded, warnings: [...warnings, ...loaded.warnings] }
  // --host and --port rewrite the listeners. If those are wrong without the flags too, show them as they were written.
  const plain = buildConfig(asWritten, dev)
  if (plain.ok) return loaded
  const rewritten = mergeSources(sources).origins
  const lines = loaded.problems!.map(({ option }, at) => {
    const isRewritten = ['--host', '--port'].includes(rewritten.get(option)!)
    const own = isRewritten ? plain.lines[plain.problems!.findIndex(found => found.option === option)] : undefined
    return own ?? loaded.lines[at]!
  })
  return { ok: false, lines }
}

/** Merges and validates options. Later sources override earlier ones, and `profile` supplies the defaults. */
export function buildConfig(
  sources: readonly ConfigSource[],
  profile: Readonly<Record<string, string>>,
  writtenListeners?: string,
): LoadedConfig {
  const { properties, origins } = mergeSources(sources)
  return checked({ properties, origins, profile, writtenListeners })
}

function checked(input: StartInput): LoadedConfig {
  return brokerConfigFrom({ ...input, sources: nodeProviderSources() })
}

/** The listener of a broker that has none in its configs. */
function defaultClientListener(options: ConfigMap, port = 9092): string {
  return `PLAINTEXT://${isInImage() ? '' : defaultClientHost(options)}:${port}`
}

/** The default listeners. With --port, the controller gets any free port, so that local nodes do not conflict. */
function listenersProfile(given: ConfigMap, port: number | undefined): Readonly<Record<string, string>> {
  const options = new Map([['node.id', '1'], ['controller.listener.names', 'CONTROLLER'], ...given])
  const host = hasRemoteQuorum(options) ? '' : (loopbackOfController(options) ?? 'localhost')
  const controller = port === undefined ? `${host}:9093` : 'localhost:0'
  return { listeners: `${defaultClientListener(options, port)},CONTROLLER://${controller}` }
}

/** Applies --port to a properties file: sets the port of the first client listener and its advertised address. */
function portOptions(port: number, known: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  if (!known.has('listeners')) {
    const { profile } = singleNodeOptions(known, { ...singleNodeProfile, ...listenersProfile(known, port) })
    const names = ['listeners', 'advertised.listeners', 'controller.quorum.voters']
    return new Map(names.flatMap(name => (known.has(name) || !(name in profile) ? [] : [[name, profile[name]!]])))
  }
  const controllers = (known.get('controller.listener.names') ?? '').split(',').map(name => name.trim())
  const isForClients = (endpoint: string) => !controllers.includes(endpoint.split('://')[0]!.trim())
  const options = new Map<string, string>()
  for (const name of ['listeners', 'advertised.listeners']) {
    const endpoints = known.get(name)?.split(',')
    if (endpoints === undefined) continue
    const first = endpoints.findIndex(isForClients)
    if (first >= 0) endpoints[first] = endpoints[first]!.replace(/:\d*\s*$/, `:${port}`)
    options.set(name, endpoints.join(','))
  }
  return options
}

/** Whether this process runs in Ottla's image, whose Dockerfile sets the variable. No client reaches loopback there. */
export function isInImage(): boolean {
  return process.env.OTTLA_IN_CONTAINER === 'true'
}

/** Returns the address to advertise for this wildcard --host. The image's clients come through a published port. */
export function advertisedForWildcard(host: string): string {
  return isInImage() ? 'localhost' : machineAddress(host !== '0.0.0.0')
}

function optionsOfHost(options: ConfigMap, { host, override, kept }: ConfigChoices): ConfigMap {
  if (host === undefined) return new Map()
  const keepsAdvertised = 'advertised.listeners' in { ...kept, ...override }
  return hostOptions(options, { host, keepsAdvertised, machineAddress: () => advertisedForWildcard(host) })
}
