import { readFileSync } from 'node:fs'
import { EOL, homedir, userInfo } from 'node:os'
import { delimiter, join, sep } from 'node:path'
import { valueOr } from '#storage/control-flow.js'
import type { ProviderSources } from '../../config/providers.js'
import { type SystemProperties, systemPropertiesOf } from '../../config/system-properties.js'

/** The system properties that the JVM and Kafka's scripts predefine. Each is computed only on demand. */
const PREDEFINED = new Map<string, () => string | undefined>([
  ['user.home', () => account()?.homedir ?? homedir()],
  ['user.name', () => account()?.username ?? '?'],
  ['user.dir', () => process.cwd()],
  ['file.separator', () => sep],
  ['path.separator', () => delimiter],
  ['line.separator', () => EOL],
  ['java.io.tmpdir', () => (process.platform === 'linux' ? '/tmp' : (process.env.TMPDIR ?? process.env.TEMP))],
  ['java.home', () => process.env.JAVA_HOME],
  ['kafka.logs.dir', () => process.env.LOG_DIR ?? join(process.cwd(), 'logs')],
])

/** The system properties that Kafka would have in the environment of this process. */
export function processProperties(): SystemProperties {
  const given = systemPropertiesOf(process.env)
  // A predefined property is missing if the process has no home or working directory, or may not read it.
  return { get: name => given.get(name) ?? valueOr(() => PREDEFINED.get(name)?.(), undefined) }
}

/** Reads the OS user entry, which Java prefers over `HOME`. Returns null if there is none, as in many containers. */
function account(): { readonly homedir: string; readonly username: string } | null {
  return valueOr(() => userInfo(), null)
}

/** The files and variables of this process, for `config.providers`. */
export function nodeProviderSources(): ProviderSources {
  return { environment: process.env, readFile: path => readFileSync(path) }
}
