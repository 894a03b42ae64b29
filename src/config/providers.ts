import { join, resolve, sep } from 'node:path'
import type { ConfigMap } from './layers.js'
import { LISTENER_PREFIX } from './listener-options.js'
import { brokerOptionOf } from './options.js'
import { type Problem, problem } from './problem.js'
import { decodeProperties, parseProperties } from './properties.js'
import { isSecurityConfig } from './security/names.js'
import type { Environment } from './sources.js'
import { decodeText } from './text-file.js'
import { splitList } from './values.js'

/** Where the providers find values. */
export interface ProviderSources {
  readonly environment: Environment
  readFile(path: string): Buffer
}

interface Lookup {
  readonly path: string
  readonly key: string
  readonly sources: ProviderSources
  /** Returns the option `config.providers.<provider>.param.<name>`. */
  parameter(name: string): string | undefined
}

const PACKAGE = 'org.apache.kafka.common.config.provider.'
/** Matches ${provider:path:key}, where the path is optional. A path may have a colon only after a Windows drive. */
const VARIABLE = /\$\{([^{}:]*):(?:((?:[A-Za-z]:[\\/])?[^{}:]*):)?([^{}]*)\}/g
/** Matches a variable of a provider or a shell that is a whole value, also within a JAAS config or a list. */
const WHOLE_VARIABLE = /(?<=^|["'=:;\s])\$\{[A-Za-z_][\w.-]*(:[^{}]+)?\}(?=$|["';\s])/
/** Matches the start of a variable whose provider has one of the usual names. */
const USUAL_VARIABLE = /\$\{(file|dir|directory|env|vault|secrets?):/i

/** Implements Kafka's built-in config providers, by class name. Each returns undefined for a missing value. */
const PROVIDERS: ReadonlyMap<string, (lookup: Lookup) => string | undefined> = new Map([
  [`${PACKAGE}FileConfigProvider`, fromProperties],
  [`${PACKAGE}DirectoryConfigProvider`, lookup => readAllowed(join(lookup.path, lookup.key), lookup)],
  [`${PACKAGE}EnvVarConfigProvider`, fromEnvironment],
])

const UNRESOLVED =
  `its value has a \${...} that no config provider replaces, so that text itself would be used. For \${file:PATH:KEY}, ` +
  `set config.providers=file and config.providers.file.class=${PACKAGE}FileConfigProvider. ` +
  'If a password really has such text, read it through a provider'

/**
 * Replaces the variables of `config.providers` in option values (KIP-421). A variable without a value is an error.
 * Kafka keeps the placeholder instead, which could then silently serve as a password.
 */
export function resolveVariables(
  given: ConfigMap,
  sources: ProviderSources,
): { readonly config: ConfigMap; readonly problems: readonly Problem[] } {
  const names = providerNames(given)
  const problems = [...given].flatMap(([option, text]) => {
    const rest = text.replace(VARIABLE, (variable, name: string) => (names.includes(name) ? 'value' : variable))
    // Leave the value out, because it may contain a password.
    return hasPlaceholder(option, rest) ? problem(option, null, UNRESOLVED) : []
  })
  const resolved = (option: string, text: string): string =>
    text.replace(VARIABLE, (variable, name: string, path: string | undefined, key: string) => {
      if (!names.includes(name)) return variable
      try {
        const provider = PROVIDERS.get(given.get(`config.providers.${name}.class`)?.trim() ?? '')
        if (provider === undefined)
          throw new Error(`config.providers.${name}.class must be ${[...PROVIDERS.keys()].join(' or ')}`)
        const parameter = (suffix: string) => given.get(`config.providers.${name}.param.${suffix}`)
        const value = provider({ path: path ?? '', key, sources, parameter })
        if (value === undefined) throw new Error('the variable has no value')
        return value
      } catch (error) {
        problems.push(problem(option, variable, (error as Error).message))
        return variable
      }
    })
  return { config: new Map([...given].map(([option, text]) => [option, resolved(option, text)])), problems }
}

/** Finds an option that refers to one of the configured `config.providers`, or a security config with any variable. */
export function optionWithVariable(options: ConfigMap, staticConfig: ConfigMap): string | undefined {
  const names = providerNames(staticConfig)
  return [...options].find(
    ([option, text]) => hasPlaceholder(option, text) || names.some(name => text.includes(`\${${name}:`)),
  )?.[0]
}

/** Whether a security config has text that is meant to be replaced. A random password may contain `${` too. */
function hasPlaceholder(name: string, text: string): boolean {
  if (!WHOLE_VARIABLE.test(text) && !USUAL_VARIABLE.test(text)) return false
  const option = brokerOptionOf(name)
  // Kerberos is never enabled, so its leftovers are not read.
  if (option === null || option.effective === false || name.includes('.gssapi.')) return false
  return option.type === 'PASSWORD' || name.startsWith(LISTENER_PREFIX) || isSecurityConfig(name)
}

function providerNames(config: ConfigMap): readonly string[] {
  return splitList(config.get('config.providers')?.trim() ?? '')
}

function fromProperties(lookup: Lookup): string | undefined {
  const file = parseProperties(readAllowed(lookup.path, lookup, decodeProperties), lookup.path)
  // Leave the parse errors out of the message, because they could quote a secret.
  if (!file.ok) throw new Error(`${lookup.path} is not a properties file`)
  return file.properties.get(lookup.key)
}

function fromEnvironment({ key, sources: { environment }, parameter }: Lookup): string | undefined {
  if (!new RegExp(`^(?:${parameter('allowlist.pattern') ?? '.*'})$`).test(key))
    throw new Error(`${key} does not match allowlist.pattern`)
  return Object.hasOwn(environment, key) ? environment[key] : undefined
}

function readAllowed(path: string, { sources, parameter }: Lookup, decode = decodeText): string {
  const allowed = splitList(parameter('allowed.paths')?.trim() ?? '')
  const isWithin = (folder: string): boolean => join(resolve(path), sep).startsWith(join(resolve(folder), sep))
  if (allowed.length > 0 && !allowed.some(isWithin)) throw new Error(`${path} is not in allowed.paths`)
  return decode(sources.readFile(path), problem => new Error(`${path}: ${problem}`))
}
