import type { BrokerConfig } from './broker-config.js'
import { unitMsOf } from './durations.js'
import { inHashOrder, isInt } from './java-text.js'
import type { ConfigMap } from './layers.js'
import { type AnyOption, longText, type OptionScope } from './option.js'
import { brokerOptionOf, brokerSynonyms, findOption, optionsOf } from './options.js'
import { MIN_ISR, MIN_ISR_DEFAULT, STORED_MIN_ISR_DEFAULT } from './replica-defaults.js'
import { TOPIC_OPTION_NAMES, topicDefaults } from './topic-config.js'
import { CONFIG_TYPE_IDS, validValue } from './values.js'

/** The source of a value, with the codes of DescribeConfigs. */
export const CONFIG_SOURCES = {
  topic: 1,
  dynamicBroker: 2,
  dynamicDefaultBroker: 3,
  staticBroker: 4,
  default: 5,
  dynamicBrokerLogger: 6,
  clientMetrics: 7,
  group: 8,
} as const

/** One source of an option's value, such as the broker's `log.retention.ms` for a topic's `retention.ms`. */
export interface DescribedSynonym {
  readonly name: string
  /** The value; null if it is a secret. */
  readonly value: string | null
  readonly source: number
}

/** One option of a resource, in the shape of DescribeConfigsResponse. */
export interface DescribedConfig {
  readonly name: string
  /** The value; null if the option is unset or secret. */
  readonly value: string | null
  readonly readOnly: boolean
  readonly configSource: number
  readonly isSensitive: boolean
  readonly synonyms: readonly DescribedSynonym[]
  /** The ConfigType code; 0 for an unknown option. */
  readonly configType: number
  readonly documentation: string | null
}

export interface DescribeQuestion {
  /** The names of the options to describe. Null or an empty list means all options. */
  readonly keys: readonly string[] | null
  readonly includeSynonyms: boolean
  readonly includeDocumentation: boolean
}

/**
 * Validates a resource name in DescribeConfigs. Returns Kafka's INVALID_REQUEST message, or null if the name is valid.
 * Topic names are left to the caller.
 */
export function undescribable(resourceType: number, resourceName: string, nodeId: number): string | null {
  switch (resourceType) {
    case 4:
    case 8: {
      const isLogger = resourceType === 8
      if (resourceName === '') return isLogger ? 'Broker id must not be empty' : null
      if (!isInt(resourceName)) return `Broker id must be an integer, but it is: ${resourceName}`
      if (Number(resourceName) === nodeId) return null
      const expected = isLogger ? `${nodeId} but` : `${nodeId} or empty string, but`
      return `Unexpected broker id, expected ${expected} received ${resourceName}`
    }
    case 16:
      return resourceName === '' ? 'Client metrics subscription name must not be empty' : null
    case 32:
      return resourceName === '' ? 'Group name must not be empty' : null
    default:
      return null
  }
}

const NO_SYNONYMS: readonly DescribedSynonym[] = []

/** Whether an option's value must be hidden. An unknown option may be a secret, so it is treated as one. */
export function isSecret(option: AnyOption | null): boolean {
  return option === null || option.type === 'PASSWORD'
}

/** Normalizes a value to the text that Kafka would show. An invalid value is returned unchanged. */
function canonicalText(name: string, option: AnyOption | null, text: string): string {
  return validValue(name, option, text)?.text ?? text
}

/** Returns the options that DescribeConfigs lists even if they are not set, in Kafka's order. */
function shownNames(scope: OptionScope): readonly string[] {
  const names = Object.entries(optionsOf(scope)).filter(([, option]) => !option.internal && !option.dynamicOnly)
  return inHashOrder(names.map(([name]) => name))
}

/** Returns the configured names that are not in `shown`, such as unknown options, in the order that Kafka uses. */
function extraNames(set: Iterable<string>, shown: ReadonlySet<string>): readonly string[] {
  return inHashOrder([...set]).filter(name => !shown.has(name))
}

/** Returns all names that DescribeConfigs lists for a resource on which the options in `config` are set. */
function listedNames(scope: OptionScope, config: ConfigMap): readonly string[] {
  const shown = shownNames(scope)
  return [...extraNames(config.keys(), new Set(shown)), ...shown]
}

function withKeys(entries: readonly DescribedConfig[], question: DescribeQuestion): readonly DescribedConfig[] {
  if (question.keys === null || question.keys.length === 0) return entries
  const keys = new Set(question.keys)
  return entries.filter(described => keys.has(described.name))
}

/** Drops the synonyms and the documentation unless the request asks for them. */
function cut(described: DescribedConfig, question: DescribeQuestion): DescribedConfig {
  if (question.includeSynonyms && question.includeDocumentation) return described
  return {
    ...described,
    synonyms: question.includeSynonyms ? described.synonyms : NO_SYNONYMS,
    documentation: question.includeDocumentation ? described.documentation : null,
  }
}

function requested(entries: readonly DescribedConfig[], question: DescribeQuestion): readonly DescribedConfig[] {
  return withKeys(entries, question).map(described => cut(described, question))
}

/** Lists the values that are set for a broker option under any of its names, highest precedence first. */
function givenValues(broker: BrokerConfig, name: string): { name: string; value: string; source: number }[] {
  const layers = [
    [broker.brokerConfig, CONFIG_SOURCES.dynamicBroker],
    [broker.clusterConfig, CONFIG_SOURCES.dynamicDefaultBroker],
    [broker.staticConfig, CONFIG_SOURCES.staticBroker],
  ] as const
  const names = brokerSynonyms(name)
  return layers.flatMap(([layer, source]) =>
    names.filter(synonym => layer.has(synonym)).map(synonym => ({ name: synonym, value: layer.get(synonym)!, source })),
  )
}

/**
 * Returns the synonyms that DescribeConfigs reports for a broker option: its dynamic, static and default values under
 * any of its names, highest precedence first. As in Kafka, entries before the first one called `name` are dropped.
 */
function brokerMentions(broker: BrokerConfig, name: string, secret: boolean): readonly DescribedSynonym[] {
  const found = givenValues(broker, name)
  for (const synonym of brokerSynonyms(name)) {
    const option = findOption('broker', synonym)
    if (option === null || option.defaultText === null || option.dynamicOnly) continue
    found.push({ name: synonym, value: option.defaultText, source: CONFIG_SOURCES.default })
  }
  const first = found.findIndex(mention => mention.name === name)
  if (first < 0) return NO_SYNONYMS
  return found.slice(first).map(mention => (secret ? { ...mention, value: null } : mention))
}

type Described = Pick<DescribedConfig, 'value' | 'readOnly' | 'synonyms'>

function entry(name: string, option: AnyOption | null, described: Described): DescribedConfig {
  const isSensitive = isSecret(option)
  return {
    name,
    value: isSensitive ? null : described.value,
    readOnly: described.readOnly,
    configSource: described.synonyms[0]?.source ?? CONFIG_SOURCES.default,
    isSensitive,
    synonyms: described.synonyms,
    configType: option === null ? 0 : CONFIG_TYPE_IDS[option.type],
    documentation: option?.doc ?? null,
  }
}

/** The options of this broker, including unknown ones. */
export function describeBroker(broker: BrokerConfig, question: DescribeQuestion): readonly DescribedConfig[] {
  return withKeys(describeCached(broker, 'broker', question, describeWholeBroker).cut, question)
}

function describeWholeBroker(broker: BrokerConfig): readonly DescribedConfig[] {
  return listedNames('broker', broker.effective).map(name => {
    const option = brokerOptionOf(name)
    const exact = findOption('broker', name)
    const text = broker.effective.get(name) ?? exact?.defaultText ?? null
    const canonical = exact !== null && !exact.internal && !exact.dynamicOnly
    return entry(name, option, {
      value: text === null || !canonical ? text : canonicalText(name, exact, text),
      readOnly: exact === null || exact.mode === 'read-only',
      synonyms: brokerMentions(broker, name, isSecret(option)),
    })
  })
}

/** The cluster-wide dynamic options that are set. */
export function describeClusterDefault(broker: BrokerConfig, question: DescribeQuestion): readonly DescribedConfig[] {
  const entries = inHashOrder([...broker.clusterConfig.keys()]).map(name => {
    const option = brokerOptionOf(name)
    const mentions = brokerMentions(broker, name, isSecret(option))
    return entry(name, option, {
      value: broker.clusterConfig.get(name) ?? null,
      readOnly: (findOption('broker', name)?.mode ?? 'read-only') === 'read-only',
      synonyms: mentions.filter(mention => mention.source === CONFIG_SOURCES.dynamicDefaultBroker),
    })
  })
  return requested(entries, question)
}

/** Describes a topic's options for DescribeConfigs. `overrides` holds the options that are set on the topic. */
export function describeTopic(
  broker: BrokerConfig,
  overrides: ConfigMap,
  question: DescribeQuestion,
): readonly DescribedConfig[] {
  const base = describeCached(broker, 'topic', question, describeTopicDefaults)
  // Fast path: most topics have no overrides, and user interfaces describe hundreds of topics at a time.
  if (overrides.size === 0) return withKeys(base.cut, question)
  const extras = [...overrides.keys()].every(name => base.names.has(name))
    ? []
    : extraNames(overrides.keys(), base.names).map(name =>
        cut(overridden(name, null, overrides.get(name) as string), question),
      )
  const entries = base.cut.map((described, index) => {
    const text = overrides.get(described.name)
    if (text === undefined) return described
    return cut(overridden(described.name, base.full[index] as DescribedConfig, text), question)
  })
  return withKeys(extras.length === 0 ? entries : [...extras, ...entries], question)
}

/** Whether the controller has stored this topic config as a default. Tools must not take it for a user's override. */
function isStoredDefault(name: string, text: string | undefined): boolean {
  return name === MIN_ISR && text === STORED_MIN_ISR_DEFAULT
}

/** Describes an option whose default depends on the cluster, and is now `number`. */
export function withDefault(described: DescribedConfig, number: number): DescribedConfig {
  const [value, source] = [longText(number), CONFIG_SOURCES.default]
  const synonyms = described.synonyms.slice(0, 1).map(({ name }) => ({ name, value, source }))
  return { ...described, value, configSource: source, synonyms }
}

function overridden(name: string, base: DescribedConfig | null, text: string): DescribedConfig {
  if (base !== null && isStoredDefault(name, text)) return withDefault(base, MIN_ISR_DEFAULT)
  const option = findOption('topic', name)
  const value = isSecret(option) ? null : canonicalText(name, option, text)
  const own = { name, value, source: CONFIG_SOURCES.topic }
  return entry(name, option, { value, readOnly: false, synonyms: [own, ...(base?.synonyms ?? [])] })
}

function describeTopicDefaults(broker: BrokerConfig): readonly DescribedConfig[] {
  const defaults = new Map<string, { readonly text: string | null }>(topicDefaults(broker))
  return shownNames('topic').map(name => {
    const option = findOption('topic', name)
    const serverName = option?.synonyms[0]
    return entry(name, option, {
      value: defaults.get(name)?.text ?? null,
      readOnly: false,
      synonyms: serverName === undefined ? NO_SYNONYMS : brokerMentions(broker, serverName, false),
    })
  })
}

/** Describes a group's options for DescribeConfigs. Those not in `overrides` default to broker options. */
export function describeGroup(
  broker: BrokerConfig,
  overrides: ConfigMap,
  question: DescribeQuestion,
): readonly DescribedConfig[] {
  const entries = listedNames('group', overrides).map(name => {
    const option = findOption('group', name)
    const own = overrides.get(name)
    // An internal option is shown exactly as it was set.
    const given = own === undefined || option?.internal ? own : canonicalText(name, option, own)
    const value = given ?? groupDefaultText(broker, name)
    const mentions = groupMentions(broker, name, option)
    const ownMention = { name, value: isSecret(option) ? null : value, source: CONFIG_SOURCES.group }
    return entry(name, option, {
      value,
      readOnly: false,
      synonyms: own === undefined ? mentions : [ownMention, ...mentions],
    })
  })
  return requested(entries, question)
}

function groupMentions(broker: BrokerConfig, name: string, option: AnyOption | null): readonly DescribedSynonym[] {
  const serverName = option?.synonyms[0]
  if (serverName !== undefined) return brokerMentions(broker, serverName, false)
  if (option === null || option.defaultText === null) return NO_SYNONYMS
  return [{ name, value: option.defaultText, source: CONFIG_SOURCES.default }]
}

function groupDefaultText(broker: BrokerConfig, name: string): string | null {
  const option = findOption('group', name)
  const serverName = option?.synonyms[0]
  if (serverName === undefined) return option?.defaultText ?? null
  const serverOption = findOption('broker', serverName)
  const parsed = validValue(serverName, serverOption, broker.effective.get(serverName) ?? serverOption?.defaultText)
  if (parsed === null) return null
  // If the broker option is a list but the group option is one value, as with assignors, use the first entry.
  return option?.type === 'STRING' && Array.isArray(parsed.value) ? (parsed.value[0] ?? null) : parsed.text
}

/** Describes a client metrics subscription for DescribeConfigs. `overrides` holds the options that are set. */
export function describeClientMetrics(overrides: ConfigMap, question: DescribeQuestion): readonly DescribedConfig[] {
  const entries = listedNames('client-metrics', overrides).map(name => {
    const option = findOption('client-metrics', name)
    const own = overrides.get(name)
    const value = own === undefined ? (option?.defaultText ?? null) : canonicalText(name, option, own)
    const ownMention = { name, value: isSecret(option) ? null : value, source: CONFIG_SOURCES.clientMetrics }
    return entry(name, option, { value, readOnly: false, synonyms: own === undefined ? NO_SYNONYMS : [ownMention] })
  })
  return requested(entries, question)
}

/** One option of a new topic, in the shape of CreateTopicsResponse. */
export type CreatedTopicConfig = Omit<DescribedConfig, 'synonyms' | 'configType' | 'documentation'>

/**
 * Lists a new topic's options for the CreateTopics response, sorted by name. Values appear exactly as they were set,
 * except that hours and minutes are converted to ms.
 */
export function describeCreatedTopic(broker: BrokerConfig, overrides: ConfigMap): readonly CreatedTopicConfig[] {
  const created: CreatedTopicConfig[] = []
  for (const name of TOPIC_OPTION_NAMES) {
    const option = findOption('topic', name) as AnyOption
    const own = overrides.get(name)
    if (option.internal && own === undefined) continue
    const given = own === undefined ? givenInBroker(broker, option) : { value: own, source: CONFIG_SOURCES.topic }
    const byDefault = { value: option.defaultText, source: CONFIG_SOURCES.default }
    const { value, source } = isStoredDefault(name, own)
      ? { ...byDefault, value: String(MIN_ISR_DEFAULT) }
      : (given ?? byDefault)
    created.push({ name, value, readOnly: false, configSource: source, isSensitive: false })
  }
  return created.sort((a, b) => (a.name < b.name ? -1 : 1))
}

function givenInBroker(broker: BrokerConfig, option: AnyOption): { value: string; source: number } | null {
  const serverName = option.synonyms[0]
  const [given] = serverName === undefined ? [] : givenValues(broker, serverName)
  if (given === undefined) return null
  const unitMs = unitMsOf(given.name)
  return unitMs === 1 ? given : { ...given, value: String(Number(given.value) * unitMs) }
}

interface CachedDescription {
  readonly names: ReadonlySet<string>
  readonly full: readonly DescribedConfig[]
  /** The entries of `full`, reduced to the requested fields. */
  readonly cut: readonly DescribedConfig[]
}

const memory = new WeakMap<BrokerConfig, Map<string, CachedDescription>>()

/** Calls `describe`, and caches the result per BrokerConfig (which is immutable) and set of requested fields. */
function describeCached(
  broker: BrokerConfig,
  what: 'broker' | 'topic',
  question: DescribeQuestion,
  describe: (broker: BrokerConfig) => readonly DescribedConfig[],
): CachedDescription {
  const key = `${what} ${question.includeSynonyms} ${question.includeDocumentation}`
  const descriptions = memory.get(broker) ?? new Map<string, CachedDescription>()
  memory.set(broker, descriptions)
  let known = descriptions.get(key)
  if (known === undefined) {
    const full = describe(broker)
    known = {
      names: new Set(full.map(({ name }) => name)),
      full,
      cut: Object.freeze(full.map(described => cut(described, question))),
    }
    descriptions.set(key, known)
  }
  return known
}
