/**
 * Reads the options of a node from the environment of its container, like the apache/kafka image. `KAFKA_*` variables
 * set options and override a mounted server.properties. `CLUSTER_ID` is the id of the cluster. Unlike that image, it
 * writes no properties file.
 */

import { isControllerListener, loopbackOfController } from '../../config/binding/addresses.js'
import { closestName } from '../../config/closest-name.js'
import { decodeProperties, parseProperties } from '../../config/properties.js'
import { undoesProtection } from '../../config/security/repeated-lines.js'
import { type ConfigSource, type Environment, fileSource, optionOfVariable } from '../../config/sources.js'
import { JAVA_VARIABLES, systemPropertiesOf } from '../../config/system-properties.js'
import { decodeText } from '../../config/text-file.js'
import { printable } from '../../runtime/text.js'
import type { LogLevelName } from '../node/logger.js'
import { findIgnoredSecurity } from './security-variables.js'

/** The default cluster id, the same as in the apache/kafka image. */
export const CLUSTER_ID_DEFAULT = '5L6g3nShT-eMCtK--X86sw'
/** The folder for a mounted server.properties. */
const MOUNTED_DIRECTORY = '/mnt/shared/config'
/** The folder for mounted key stores and the files with their passwords. */
const SECRETS_DIRECTORY = '/etc/kafka/secrets'

const MOUNTED_PROPERTIES = `${MOUNTED_DIRECTORY}/server.properties`

/** Variables for Java and its logging that hold no system properties. They are ignored with a warning. */
const WITHOUT_EFFECT = ['KAFKA_JMX_HOSTNAME', 'KAFKA_LOG4J_LOGGERS']

/** Prefixes of the Java system properties that Ottla uses even without a JAAS file. */
const SECURITY_PROPERTIES = [
  'javax.net.ssl.trustStore',
  'org.apache.kafka.sasl.oauthbearer.allowed.',
  'org.apache.kafka.allowed.login.modules',
  'org.apache.kafka.disallowed.login.modules',
]

/** Maps the levels of log4j to those of Ottla. */
const LOG_LEVELS: Readonly<Record<string, LogLevelName>> = {
  ALL: 'trace',
  TRACE: 'trace',
  DEBUG: 'debug',
  INFO: 'info',
  WARN: 'warn',
  ERROR: 'error',
  FATAL: 'fatal',
  OFF: 'silent',
}

export interface ImageFiles {
  /** Returns the text of a file, or null if it does not exist. Without `decode`, the file may have any content. */
  read(path: string, decode?: (bytes: Buffer) => string): string | null
}

export type ImageOptions =
  | {
      readonly ok: true
      /** Later sources override earlier ones. */
      readonly sources: readonly ConfigSource[]
      /** The value of KAFKA_ADVERTISED_LISTENERS, if the listeners were derived from it. */
      readonly derivedFrom: string | undefined
      readonly clusterId: string
      /** Whether CLUSTER_ID is set. If not, `clusterId` is a default, and the id of an existing cluster wins. */
      readonly isClusterIdGiven: boolean
      readonly logLevel: LogLevelName
      /** KAFKA_OPTS and the other variables with system properties, which may name a JAAS file. */
      readonly javaVariables: Environment
      /** OTTLA_SEED: the path of a seed file. */
      readonly seed: string | null
      /** OTTLA_DEV: the same as `ottla start --dev`. */
      readonly dev: boolean
      /** OTTLA_CLOCK: the same as `ottla start --clock`. */
      readonly clock: 'real' | 'virtual'
      /** OTTLA_TRANSIENT_ERRORS: the same as `ottla start --transient-errors`. */
      readonly transientErrors: boolean
      /** Messages about ignored variables. */
      readonly warnings: readonly string[]
      /** The warnings about variables of Bitnami's image. If the config is invalid, they are the likely cause. */
      readonly bitnamiWarnings: readonly string[]
    }
  | { readonly ok: false; readonly lines: readonly string[] }

/** The value of a variable, and its origin for messages. */
interface Variable {
  readonly value: string
  readonly origin: string
}

type Variables = Map<string, Variable>

class ImageError extends Error {
  override readonly name = 'ImageError'
}

/** Reads the environment. `VARIABLE=value` arguments override it. */
export function readImageOptions(
  environment: Environment,
  assignments: readonly string[],
  files: ImageFiles,
): ImageOptions {
  let bitnamiWarnings: readonly string[] = []
  try {
    const variables = variablesOf(environment, assignments)
    const ignored = findIgnoredSecurity(variables)
    bitnamiWarnings = removeBitnamiVariables(variables)
    if (ignored.length > 0) throw new ImageError(ignored.join('\n'))
    const warnings = [...bitnamiWarnings]
    checkController(variables)
    const derivedFrom = deriveListeners(variables)
    readSecrets(variables, files, warnings)
    const logLevel = logLevelOf(variables, warnings)
    const givenId = variableText(variables, 'CLUSTER_ID')
    const cluster = { clusterId: givenId || CLUSTER_ID_DEFAULT, isClusterIdGiven: givenId !== '' }
    const javaVariables = readJavaVariables(variables, warnings)
    if (files.read(`${MOUNTED_DIRECTORY}/log4j2.yaml`) !== null) {
      warnings.push(`${MOUNTED_DIRECTORY}/log4j2.yaml is ignored: set the log level with KAFKA_LOG4J_ROOT_LOGLEVEL`)
    }
    const own = readOwnVariables(variables, warnings)
    const sources = sourcesOf(variables, files)
    return { ok: true, sources, derivedFrom, logLevel, javaVariables, warnings, bitnamiWarnings, ...cluster, ...own }
  } catch (error) {
    if (error instanceof ImageError) return { ok: false, lines: [...bitnamiWarnings, ...error.message.split('\n')] }
    throw error
  }
}

/**
 * Removes the variables that are named as in Bitnami's image, and returns a warning for each. They are not translated:
 * apache/kafka ignores them too, and a forgotten one could give a working node another id or data directory.
 */
function removeBitnamiVariables(variables: Variables): string[] {
  const warnings: string[] = []
  for (const name of [...variables.keys()].sort()) {
    const ownName = name === 'KAFKA_KRAFT_CLUSTER_ID' ? 'CLUSTER_ID' : name.replace(/^KAFKA_CFG_(?=.)/, 'KAFKA_')
    if (ownName === name) continue
    variables.delete(name)
    const remedy = variables.has(ownName) ? `${ownName} applies instead` : `rename it to ${ownName}`
    warnings.push(printable(`${name} is for Bitnami's image and is ignored: ${remedy}`))
  }
  return warnings
}

/** Collects the environment variables that hold JVM options, and warns about those that Ottla ignores. */
function readJavaVariables(variables: Variables, warnings: string[]): Environment {
  const isSet = (name: string): boolean => variableText(variables, name) !== ''
  const given = Object.fromEntries(
    JAVA_VARIABLES.filter(name => variables.has(name)).map(name => [name, variableText(variables, name)]),
  )
  // With a JAAS file, every system property counts as used, because the file may refer to any of them.
  const hasJaasFile = systemPropertiesOf(given).has('java.security.auth.login.config')
  for (const name of [...JAVA_VARIABLES, ...WITHOUT_EFFECT].filter(isSet)) {
    const properties = [...systemPropertiesOf({ [name]: given[name] }).keys()]
    if (properties.some(property => hasJaasFile || SECURITY_PROPERTIES.some(start => property.startsWith(start))))
      continue
    warnings.push(`${name} is for Java and is ignored`)
  }
  return given
}

function variablesOf(environment: Environment, assignments: readonly string[]): Variables {
  const variables: Variables = new Map()
  for (const [name, value] of Object.entries(environment)) {
    if (value !== undefined) variables.set(name, { value, origin: `environment variable ${name}` })
  }
  for (const assignment of assignments) {
    const at = assignment.indexOf('=')
    if (at <= 0) {
      throw new ImageError(
        `invalid argument ${assignment}: expected VARIABLE=value, for example KAFKA_NUM_PARTITIONS=3`,
      )
    }
    const name = assignment.slice(0, at)
    variables.set(name, { value: assignment.slice(at + 1), origin: `argument ${name}` })
  }
  return variables
}

function variableText(variables: Variables, name: string): string {
  return variables.get(name)?.value ?? ''
}

/** The variables that stand for flags of `ottla start`. */
const OWN_VARIABLES = ['OTTLA_SEED', 'OTTLA_DEV', 'OTTLA_CLOCK', 'OTTLA_CONTROLS', 'OTTLA_TRANSIENT_ERRORS']

function readOwnVariables(variables: Variables, warnings: string[]) {
  for (const name of variables.keys()) {
    // Warn only of likely typos. Kubernetes itself sets OTTLA_PORT and others if a Service is named ottla.
    const closest = name.startsWith('OTTLA_') ? closestName(name, OWN_VARIABLES) : null
    if (closest !== null && closest !== name) warnings.push(`${printable(name)} is ignored: did you mean ${closest}?`)
  }
  const isOn = (name: string): boolean => ['true', '1'].includes(choiceOf(variables, name, ['false', 'true', '0', '1']))
  if (isOn('OTTLA_CONTROLS')) {
    variables.set('KAFKA_HTTP_CONTROLS_ENABLE', { ...variables.get('OTTLA_CONTROLS')!, value: 'true' })
  }
  return {
    seed: variableText(variables, 'OTTLA_SEED').trim() || null,
    dev: isOn('OTTLA_DEV'),
    clock: choiceOf(variables, 'OTTLA_CLOCK', ['real', 'virtual']),
    transientErrors: isOn('OTTLA_TRANSIENT_ERRORS'),
  }
}

/** Reads a variable that must be one of `choices`. If it is not set, returns the first choice. */
function choiceOf<const T extends string>(variables: Variables, name: string, choices: readonly T[]): T {
  const given = variableText(variables, name).trim()
  const choice = choices.find(one => given === '' || one === given.toLowerCase())
  if (choice === undefined) throw new ImageError(`${name}=${printable(given)}: expected one of ${choices.join(', ')}`)
  return choice
}

/** Refuses KAFKA_ADVERTISED_LISTENERS on a controller-only node. */
function checkController(variables: Variables): void {
  if (variableText(variables, 'KAFKA_PROCESS_ROLES') !== 'controller') return
  if (variableText(variables, 'KAFKA_ADVERTISED_LISTENERS') !== '') {
    throw new ImageError(
      'KAFKA_ADVERTISED_LISTENERS is not supported on a KRaft controller: leave it out where KAFKA_PROCESS_ROLES is ' +
        'controller',
    )
  }
  variables.delete('KAFKA_ADVERTISED_LISTENERS')
}

/**
 * If KAFKA_LISTENERS is not set, sets it to the advertised ports on all interfaces, and returns the advertised
 * listeners. A controller that is known only under a loopback address stays there.
 */
function deriveListeners(variables: Variables): string | undefined {
  const advertised = variableText(variables, 'KAFKA_ADVERTISED_LISTENERS')
  const isController = variableText(variables, 'KAFKA_PROCESS_ROLES') === 'controller'
  if (variableText(variables, 'KAFKA_LISTENERS') !== '' || isController || advertised === '') return undefined
  const options = new Map([...variables].map(([name, { value }]) => [optionOfVariable(name) ?? '', value]))
  const hostOf = (name: string) => (isControllerListener(options, name) && loopbackOfController(options)) || '0.0.0.0'
  variables.set('KAFKA_LISTENERS', {
    value: advertised.replace(/([^\s,]*):\/\/(\[[^\]]*\]|[^:,]*):/g, (_, name) => `${name}://${hostOf(name)}:`),
    origin: 'from KAFKA_ADVERTISED_LISTENERS, as KAFKA_LISTENERS is not set',
  })
  return advertised
}

/**
 * Each key is a variable that names a file in SECRETS_DIRECTORY. The file's path (for a store) or its content (for a
 * password) is assigned to the corresponding variable on the right.
 */
const SECRET_VARIABLES: ReadonlyMap<string, string> = new Map([
  ['KAFKA_SSL_KEYSTORE_FILENAME', 'KAFKA_SSL_KEYSTORE_LOCATION'],
  ['KAFKA_SSL_KEY_CREDENTIALS', 'KAFKA_SSL_KEY_PASSWORD'],
  ['KAFKA_SSL_KEYSTORE_CREDENTIALS', 'KAFKA_SSL_KEYSTORE_PASSWORD'],
  ['KAFKA_SSL_TRUSTSTORE_FILENAME', 'KAFKA_SSL_TRUSTSTORE_LOCATION'],
  ['KAFKA_SSL_TRUSTSTORE_CREDENTIALS', 'KAFKA_SSL_TRUSTSTORE_PASSWORD'],
])

/** Options with secrets or certificates. Their values may have several lines, and never appear in messages. */
const SECRET_OPTION = /(password|secret|^(http|console)\.token|\.key|jaas\.config|certificate\.chain|\.certificates)$/

/**
 * Sets the key store and trust store options from the files that SECRET_VARIABLES name.
 *
 * As in the apache/kafka image, the key store's files are required if the name of an advertised listener ends with SSL.
 * The trust store's files are required if clients are also asked for certificates. A file that is not required never
 * overrides an option, and causes only a warning if it is missing.
 */
function readSecrets(variables: Variables, files: ImageFiles, warnings: string[]): void {
  const advertisesTls = variableText(variables, 'KAFKA_ADVERTISED_LISTENERS').includes('SSL://')
  const checksClients = /required|requested/.test(variableText(variables, 'KAFKA_SSL_CLIENT_AUTH'))
  for (const [name, target] of SECRET_VARIABLES) {
    const file = variableText(variables, name)
    const isNeeded = advertisesTls && (checksClients || !name.includes('TRUSTSTORE'))
    if (file === '' || (!isNeeded && variables.has(target))) continue
    const path = `${SECRETS_DIRECTORY}/${file}`
    const isStore = name.endsWith('FILENAME')
    const text = files.read(path, isStore ? undefined : decodeText)
    if (text === null) {
      if (isNeeded) throw new ImageError(`${name}=${file}: cannot read ${path}`)
      warnings.push(`${name}=${file} is ignored: cannot read ${path}`)
      continue
    }
    // Remove the newline that editors add at the end of a password file.
    const value = isStore ? path : text.replace(/[\r\n]+$/, '')
    variables.set(target, { value, origin: `environment variable ${name}` })
  }
  const hasKey = [...variables.keys()].some(name => /^KAFKA_.*SSL_KEYSTORE_(LOCATION|KEY)$/.test(name))
  if (advertisesTls && !hasKey && files.read(MOUNTED_PROPERTIES) === null) {
    throw new ImageError(
      'KAFKA_SSL_KEYSTORE_FILENAME is not set, but a listener in KAFKA_ADVERTISED_LISTENERS needs it',
    )
  }
}

function logLevelOf(variables: Variables, warnings: string[]): LogLevelName {
  const given = variableText(variables, 'KAFKA_LOG4J_ROOT_LOGLEVEL')
  if (given === '') return 'info'
  const level = LOG_LEVELS[given.toUpperCase()]
  if (level !== undefined) return level
  const allowed = Object.keys(LOG_LEVELS).join(', ')
  warnings.push(`KAFKA_LOG4J_ROOT_LOGLEVEL=${given} is ignored: expected one of ${allowed}`)
  return 'info'
}

function sourcesOf(variables: Variables, files: ImageFiles): readonly ConfigSource[] {
  const sources: ConfigSource[] = []
  const mounted = files.read(MOUNTED_PROPERTIES, decodeProperties)
  if (mounted !== null) {
    const file = parseProperties(mounted, MOUNTED_PROPERTIES, undoesProtection)
    if (!file.ok) throw new ImageError(file.problems.join('\n'))
    sources.push(fileSource(MOUNTED_PROPERTIES, file))
  }
  const fromVariables = variableSource(variables)
  if (fromVariables.properties.size > 0) sources.push(fromVariables)
  return sources
}

/**
 * Parses each variable like a line of a properties file: backslashes are escape characters, and leading blanks are
 * ignored.
 */
function variableSource(variables: Variables): ConfigSource {
  const properties = new Map<string, string>()
  const origins = new Map<string, string>()
  for (const [variable, { value, origin }] of variables) {
    const option = SECRET_VARIABLES.has(variable) ? null : optionOfVariable(variable)
    if (option === null) continue
    const isSecret = SECRET_OPTION.test(option)
    // Escape the line breaks in a secret. Otherwise each further line of a PEM key would be parsed as an option name,
    // and leak into the log in an "unknown option" warning.
    const line = parseProperties(
      `${option}=${isSecret ? value.replace(/[\r\n]+$/, '').replace(/(?<![\\\r])\r?\n/g, '\\n') : value}`,
      origin,
    )
    if (!line.ok && isSecret) throw new ImageError(`${origin}: invalid escape sequence; write a backslash as \\\\`)
    if (!line.ok) throw new ImageError(line.problems.join('\n'))
    for (const [name, text] of line.properties) {
      properties.set(name, text)
      origins.set(name, origin)
    }
  }
  return { properties, originOf: name => origins.get(name) ?? 'environment' }
}
