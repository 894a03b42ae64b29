/**
 * The profiles in the user's config folder. Each is a command config of its own, so two commands that add profiles at
 * the same time cannot lose one, and people can edit it or give it to Kafka's tools.
 *
 *   profiles/NAME.properties
 *   profile                    the name of the profile in use
 */

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join, posix, win32 } from 'node:path'
import type { ConfigMap } from '../../config/layers.js'
import { decodeProperties, parseProperties, renderProperties } from '../../config/properties.js'
import type { Environment } from '../../config/sources.js'
import { decodeText } from '../../config/text-file.js'
import { suggestion, usage } from '../../kafka-client/failure.js'
import { removeDurably, writeDurableFile } from '../durable-file.js'

const EXTENSION = '.properties'
/** Valid profile names, which must be file names on every system. Windows reserves device names such as con. */
const NAME = /^(?!(con|prn|aux|nul|com\d|lpt\d)(\.|$))[a-z\d][\w.-]{0,63}$/i

export function configFolderOf(env: Environment, platform: NodeJS.Platform = process.platform): string {
  if (env.OTTLA_CONFIG_DIR) return env.OTTLA_CONFIG_DIR
  if (platform === 'win32') return win32.join(env.APPDATA || win32.join(homedir(), 'AppData', 'Roaming'), 'ottla')
  if (env.XDG_CONFIG_HOME?.startsWith('/')) return posix.join(env.XDG_CONFIG_HOME, 'ottla')
  return posix.join(env.HOME || homedir(), platform === 'darwin' ? 'Library/Application Support' : '.config', 'ottla')
}

export class Profiles {
  readonly #env: Environment

  constructor(env: Environment) {
    this.#env = env
  }

  names(): string[] {
    const files = unlessAbsent(() => readdirSync(this.#path('profiles'))) ?? []
    const names = files.filter(file => file.endsWith(EXTENSION)).map(file => file.slice(0, -EXTENSION.length))
    return names.filter(name => NAME.test(name)).sort()
  }

  /** The file of a profile, which need not exist. */
  pathOf(name: string): string {
    if (NAME.test(name)) return this.#path('profiles', name + EXTENSION)
    throw usage(`profile '${name}': allowed are up to 64 letters, digits, '.', '_' and '-', such as staging`)
  }

  has(name: string): boolean {
    return existsSync(this.pathOf(name))
  }

  /** Returns the file of a profile, or throws. The name must match exactly, even if the file system ignores case. */
  existing(name: string): string {
    const [path, names] = [this.pathOf(name), this.names()]
    if (names.includes(name)) return path
    throw usage(`profile '${name}' does not exist${suggestion(name, names) || '; see `ottla profiles list`'}`)
  }

  /** Reads a profile, or throws Failure. The parser's messages are dropped, as they may quote passwords. */
  read(name: string): ConfigMap {
    const path = this.existing(name)
    const refusal = (problem: string) => usage(`${path}: ${problem}`)
    const file = parseProperties(decodeProperties(readFileSync(path), refusal), name)
    if (file.ok) return file.properties
    throw refusal('not a properties file; write a backslash as \\\\')
  }

  write(name: string, properties: ConfigMap): void {
    const text = renderProperties(properties, ['A profile of Ottla. It may contain passwords.'])
    writeDurableFile(this.pathOf(name), text, 'secret')
  }

  remove(name: string): void {
    removeDurably(this.existing(name))
  }

  /** The name of the profile in use. */
  chosen(): string | null {
    const path = this.#path('profile')
    return unlessAbsent(() => decodeText(readFileSync(path), problem => usage(`${path}: ${problem}`)).trim()) || null
  }

  choose(name: string | null): void {
    if (name === null) removeDurably(this.#path('profile'))
    else writeDurableFile(this.#path('profile'), `${name}\n`, 'secret')
  }

  #path(...parts: string[]): string {
    return join(configFolderOf(this.#env), ...parts)
  }
}

/** Calls `read`, and returns null if the path is missing or inaccessible, as a container's home folder often is. */
function unlessAbsent<T>(read: () => T): T | null {
  try {
    return read()
  } catch (error) {
    const { code = '', name, path } = error as NodeJS.ErrnoException
    const isHidden = (code === 'EACCES' || code === 'EPERM') && !existsSync(path ?? '')
    if (isHidden || ['ENOENT', 'ENOTDIR', 'ERR_SYSTEM_ERROR'].includes(code) || name === 'NotCapable') return null
    throw error
  }
}
