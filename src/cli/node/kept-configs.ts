/**
 * Keeps the configs of a command line with the data. A restart that forgets --override would otherwise fall back to the
 * defaults: it would serve anonymous clients, and delete the records that a longer retention has kept.
 */
import { existsSync, readFileSync } from 'node:fs'
import { isAbsolute, join, resolve } from 'node:path'
import { isObject } from '../../base/objects.js'
import type { ConfigMap } from '../../config/layers.js'
import { findOption } from '../../config/options.js'
import { decodeText } from '../../config/text-file.js'
import { parseStoreUrl, StoreUrlError } from '../../config/tiering/store-url.js'
import { writeDurableFile } from '../durable-file.js'

export const KEPT_CONFIGS_FILE = 'kept-configs.json'

/** These configs say where the data is, so they cannot be found there. */
const LOCATIONS = ['log.dir', 'log.dirs', 'metadata.log.dir']

export interface KeepingFlags {
  readonly override: Readonly<Record<string, string>>
  readonly unset?: readonly string[] | undefined
  readonly unsetAll?: boolean | undefined
}

export interface KeptConfigs {
  /** The properties file of the last start, if it had one. */
  readonly file?: string
  /** Present if clients had to authenticate at the last start. */
  readonly needsLogin?: boolean
  readonly overrides: Readonly<Record<string, KeptOverride>>
}

interface KeptOverride {
  readonly value: string
  /** The value that the properties file or another flag gave this config when it was overridden. */
  readonly replaced?: string
}

export const NOTHING_KEPT: KeptConfigs = { overrides: {} }

/** Reads the kept configs of a directory. Returns null if it has none. Throws if they are damaged. */
export function readKeptConfigs(directory: string): KeptConfigs | null {
  const path = join(directory, KEPT_CONFIGS_FILE)
  if (!existsSync(path)) return null
  const text = decodeText(readFileSync(path), problem => new Error(`${path}: ${problem}`))
  try {
    const kept = JSON.parse(text) as KeptConfigs
    const isValid =
      isObject(kept.overrides) && Object.values(kept.overrides).every(one => typeof one.value === 'string')
    if (isValid) return kept
  } catch {
    // The parser's message is dropped, because it may quote a password.
  }
  throw new Error(`${path} is damaged. Restore it, or add --unset-all and give all configs again`)
}

/**
 * Applies a command line to the kept configs. `named` has the configs of the properties file and of flags such as
 * --http. If one of those has changed since it was overridden, it is the user's later word, and ends the override.
 * So does an override of the same config in another unit.
 */
export function updateKeptConfigs(
  { overrides: earlier }: KeptConfigs,
  { override, unset = [] }: KeepingFlags,
  named: ConfigMap = new Map(),
  file?: string,
): KeptConfigs {
  const ended = [...unset, ...Object.keys(override).flatMap(name => findOption('broker', name)?.synonyms ?? [])]
  const remaining = Object.entries(earlier).filter(
    ([name, { replaced }]) => !ended.includes(name) && (named.get(name) ?? replaced) === replaced,
  )
  const given = Object.entries(override)
    .filter(([name]) => !LOCATIONS.includes(name))
    .map(([name, value]) => [name, { value: anchored(name, value), replaced: named.get(name) }])
  return { ...(file !== undefined && { file: resolve(file) }), overrides: Object.fromEntries([...remaining, ...given]) }
}

/** Makes the folder of tiered storage absolute, because the next start may have another working directory. */
function anchored(name: string, value: string): string {
  if (name !== 'remote.log.storage.url') return value
  try {
    const location = parseStoreUrl(value)
    return location.kind === 'folder' && !isAbsolute(location.path) ? resolve(location.path) : value
  } catch (error) {
    // The check of all configs reports an invalid location.
    if (error instanceof StoreUrlError) return value
    throw error
  }
}

/** Returns the kept values that the command line lacks. */
export function inheritedValues(kept: KeptConfigs, { override }: KeepingFlags): Record<string, string> {
  return Object.fromEntries(Object.entries(valuesOf(kept)).filter(([name]) => !Object.hasOwn(override, name)))
}

export function valuesOf({ overrides }: KeptConfigs): Record<string, string> {
  return Object.fromEntries(Object.entries(overrides).map(([name, { value }]) => [name, value]))
}

/**
 * Stores the configs. A start that changes none of them writes nothing, so that it also works on a full disk. With
 * `isRequired`, the file is created even if there is nothing to keep.
 */
export function writeKeptConfigs(directory: string, kept: KeptConfigs, isRequired = false): void {
  const path = join(directory, KEPT_CONFIGS_FILE)
  const textOf = (content: KeptConfigs) => `${JSON.stringify(content, null, 2)}\n`
  const stored = existsSync(path) ? readFileSync(path, 'utf8') : isRequired ? '' : textOf(NOTHING_KEPT)
  if (stored !== textOf(kept)) writeDurableFile(path, textOf(kept), 'data')
}

/** Names the configs that apply although the command line lacks them. It omits the values, which may be secrets. */
export function describeKeptConfigs(kept: KeptConfigs, flags: KeepingFlags): string[] {
  const names = Object.keys(inheritedValues(kept, flags))
  return names.length === 0 ? [] : [`kept from an earlier start: ${names.join(', ')} (--unset KEY removes one)`]
}
