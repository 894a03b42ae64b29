import type { ConfigMap } from '../../config/layers.js'
import { type BrokerOptionName, type BrokerValues, brokerOptions, listenerPrefix } from '../../config/options.js'
import { parseValue, splitList } from '../../config/values.js'
import { type ClassOption, isMisspelled, MECHANISM_CLASSES, type MechanismClasses } from './classes.js'
import { type JaasEntry, parseJaasEntry } from './jaas.js'
import { JAAS_FILE, readJaasFile } from './jaas-file.js'
import { SaslConfigError, type SaslPorts } from './mechanism.js'

const ALLOWED_MODULES = 'org.apache.kafka.allowed.login.modules'
const DISALLOWED_MODULES = 'org.apache.kafka.disallowed.login.modules'

export interface SettingsSource {
  readonly options: ConfigMap
  /** The options that the node was started with, without dynamic changes. */
  readonly staticOptions: ConfigMap
  /** The name of the listener, or null if the options are the properties of a client. */
  readonly listenerName: string | null
  readonly mechanism: string
  /** The option that names the mechanism. */
  readonly mechanismOption: string
}

/**
 * The settings of one mechanism on one listener, or of a client. An option is looked up with the prefix
 * `listener.name.<listener>.<mechanism>.`, then with `listener.name.<listener>.`, then without prefix. All methods
 * throw SaslConfigError.
 */
export class SaslSettings {
  readonly mechanism: string
  readonly listenerName: string | null
  /** The options of the login module. */
  readonly jaas: ReadonlyMap<string, string>
  readonly #hasJaas: boolean
  readonly #source: SettingsSource
  readonly #ports: SaslPorts
  readonly #prefixes: readonly string[]
  readonly #classes: MechanismClasses

  constructor(source: SettingsSource, ports: SaslPorts) {
    const { mechanism, listenerName } = source
    this.mechanism = mechanism
    this.listenerName = listenerName
    this.#source = source
    this.#ports = ports
    this.#prefixes = listenerName === null ? [''] : prefixesOf(listenerName, mechanism)
    const classes = MECHANISM_CLASSES.get(mechanism)
    if (classes === undefined) throw unsupportedMechanism(source)
    this.#classes = classes
    const entries = this.#loginModules()
    this.#hasJaas = entries.length > 0
    // If several JAAS login modules set the same option, the first module wins.
    this.jaas = new Map(entries.toReversed().flatMap(entry => [...entry.options]))
  }

  /** Returns an option's name as configured, with any listener or mechanism prefix. If it is unset, both are added. */
  nameOf(name: string): string {
    const names = this.#prefixes.map(prefix => prefix + name)
    return names.find(full => this.#source.options.has(full)) ?? this.#fullName(name)
  }

  /** Returns the configured text of an option, or null if it is not set or empty. Defaults do not apply. */
  text(name: string): string | null {
    return this.#source.options.get(this.nameOf(name))?.trim() || null
  }

  get<N extends BrokerOptionName>(name: N): BrokerValues[N] {
    const option = brokerOptions[name]
    const text = this.text(name) ?? option.defaultText
    if (text === null) return null as BrokerValues[N]
    const parsed = parseValue(this.nameOf(name), option, text)
    if (!parsed.ok) throw new SaslConfigError(parsed.message)
    return parsed.value as BrokerValues[N]
  }

  /**
   * Checks an option that names a Java class. An unknown class is an error if Kafka would load it, or if it looks like
   * a misspelled Kafka class. Otherwise it causes a warning. `isUsed` is false if the option is irrelevant to the
   * caller, as a client option is to a listener.
   */
  checkClass(name: ClassOption, isUsed: boolean): void {
    const given = this.text(name)
    const hasFullName = this.#source.options.has(this.#fullName(name))
    // An option without a mechanism prefix applies to all mechanisms, so accept the class of any of them.
    const candidates = hasFullName ? [this.#classes] : [...MECHANISM_CLASSES.values()]
    if (given === null || candidates.some(classes => classes[name].includes(given))) return
    // Kafka ignores a class option unless it is prefixed with both the listener and the mechanism. The only exception
    // is the client callback handler.
    const isRead = hasFullName || name === 'sasl.client.callback.handler.class'
    // A server handler decides who gets in, so the listener must not fall back to its own check of passwords.
    const isNeeded = isUsed && (isRead || name === 'sasl.server.callback.handler.class')
    if (isNeeded || isMisspelled(given, name)) this.oneOf(name, this.#classes[name])
    const why = isRead
      ? `has no effect on the authentication of clients: Ottla cannot load the Java class ${given}`
      : `is ignored, as in Kafka: its name lacks the listener or the mechanism`
    this.#ports.logger.warn({}, `config ${this.nameOf(name)} ${why}`)
  }

  /** Returns the class that an option names, or null if it is not set. Throws if the class is not in `classes`. */
  oneOf(name: BrokerOptionName, classes: readonly string[]): string | null {
    const given = this.text(name)
    if (given === null || classes.includes(given)) return given
    throw this.error(name, `cannot use the Java class ${given}. Remove the config, or use ${classes.join(' or ')}`)
  }

  /**
   * Returns the URL or path that a required option names. As in Kafka, the value must be on an allowlist in a system
   * property. Otherwise a client could use AlterConfigs to make the broker read any file or URL. Without an allowlist,
   * only the value from the static configuration is accepted.
   */
  location(name: BrokerOptionName, kind: 'urls' | 'files'): string {
    const value = this.text(name)
    if (value === null) throw this.error(name, 'this config is required')
    const property = `org.apache.kafka.sasl.oauthbearer.allowed.${kind}`
    const listed = this.#ports.systemProperties.get(property)
    const isAllowed =
      listed === undefined
        ? this.#source.staticOptions.get(this.nameOf(name))?.trim() === value
        : splitList(listed.trim()).includes(kind === 'files' ? this.#ports.disk.absolute(value) : value)
    if (!isAllowed) throw this.error(name, `the value is not allowed. Add it to -D${property} in KAFKA_OPTS`)
    return value
  }

  /** Returns the login module's options that begin with `prefix`, with the prefix removed from their names. */
  jaasWithPrefix(prefix: string): ReadonlyMap<string, string> {
    const options = [...this.jaas].filter(([key]) => key.startsWith(prefix))
    return new Map(options.map(([key, value]) => [key.slice(prefix.length), value]))
  }

  requireJaas(): void {
    if (this.#hasJaas) return
    const sections = this.#sectionNames.join(' or ')
    throw this.jaasError(
      `${this.mechanism} needs a login module. Set this config to "${this.#classes.module} required ...;", ` +
        `or name a file with the section ${sections} by -D${JAAS_FILE} in KAFKA_OPTS`,
    )
  }

  error(name: string, message: string): SaslConfigError {
    return new SaslConfigError(`${this.nameOf(name)}: ${message}`)
  }

  jaasError(message: string): SaslConfigError {
    const option = this.#fullName('sasl.jaas.config')
    const file = this.#source.options.has(option) ? undefined : this.#ports.systemProperties.get(JAAS_FILE)
    return new SaslConfigError(`${option}${file === undefined ? '' : ` (or ${file})`}: ${message}`)
  }

  #fullName(name: string): string {
    return this.#prefixes[0] + name
  }

  get #sectionNames(): readonly string[] {
    if (this.listenerName === null) return ['KafkaClient']
    return [`${this.listenerName.toLowerCase()}.KafkaServer`, 'KafkaServer']
  }

  /** Returns this mechanism's JAAS entries. As in Kafka, another mechanism's entry may supply the credentials. */
  #loginModules(): readonly JaasEntry[] {
    const entries = this.#jaasEntries()
    for (const entry of entries) this.#checkAllowed(entry.module)
    const { module } = this.#classes
    const own = entries.filter(entry => entry.module === module)
    const known = [...MECHANISM_CLASSES.values()].map(classes => classes.module)
    if (own.length === 0 && entries.some(entry => !known.includes(entry.module))) {
      throw this.jaasError(`cannot load this login module. Use ${module} for ${this.mechanism}`)
    }
    if (this.mechanism === 'OAUTHBEARER') return own
    const others = entries.filter(entry => entry.module !== module && known.includes(entry.module))
    const credentials = others.map(({ options }) => ({
      module,
      options: new Map([...options].filter(([key]) => key === 'username' || key === 'password')),
    }))
    return [...own, ...credentials]
  }

  #checkAllowed(module: string): void {
    const isListed = (property: string): boolean | undefined => {
      const listed = this.#ports.systemProperties.get(property)
      return listed === undefined ? undefined : splitList(listed.trim()).includes(module)
    }
    const isAllowed = isListed(ALLOWED_MODULES)
    if (isAllowed ?? !isListed(DISALLOWED_MODULES)) return
    throw this.jaasError(`-D${isAllowed === false ? ALLOWED_MODULES : DISALLOWED_MODULES} forbids a login module here`)
  }

  #jaasEntries(): readonly JaasEntry[] {
    const option = this.#fullName('sasl.jaas.config')
    const inline = this.#source.options.get(option)
    if (inline !== undefined) return [parseJaasEntry(inline, option)]
    const other = this.nameOf('sasl.jaas.config')
    // Refuse a misplaced list of users, because the users of the JAAS file would get in instead.
    if (this.mechanism === 'PLAIN' && /\s"?user_/.test(this.#source.options.get(other) ?? '')) {
      throw new SaslConfigError(`${other}: its users would be ignored. Name it ${option}`)
    }
    if (other !== option) this.#ports.logger.warn({}, `config ${other} is ignored, as in Kafka: name it ${option}`)
    return readJaasFile(this.#sectionNames, this.#ports)
  }
}

/** The prefixes under which a mechanism finds its options, with the highest precedence first. */
export function prefixesOf(listenerName: string, mechanism: string): readonly string[] {
  const ofListener = listenerPrefix(listenerName)
  return [`${ofListener}${mechanism.toLowerCase()}.`, ofListener, '']
}

export function unsupportedMechanism(
  source: Pick<SettingsSource, 'mechanism' | 'mechanismOption' | 'listenerName'>,
): SaslConfigError {
  const { mechanism, mechanismOption, listenerName } = source
  const what = mechanism === 'GSSAPI' ? "GSSAPI (Kerberos), which is Kafka's default," : `the mechanism '${mechanism}'`
  const where = listenerName === null ? '' : ` for listener ${listenerName}`
  return new SaslConfigError(
    `${mechanismOption}${where}: ${what} is not supported. ` +
      `Use ${[...MECHANISM_CLASSES.keys()].join(', ')}, or mTLS (client certificates)`,
  )
}
