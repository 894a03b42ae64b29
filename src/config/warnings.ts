import type { NamedValue } from './alter.js'
import { AUTHORIZER_OPTIONS } from './authorizer.js'
import type { BrokerConfig, NodeConfig } from './broker-config.js'
import { closestName } from './closest-name.js'
import type { ConfigMap } from './layers.js'
import { whyPrefixIsIgnored } from './listener-options.js'
import type { OptionScope } from './option.js'
import { brokerOptionOf, brokerOptions, findOption, listenerBaseName } from './options.js'
import { isTieringOption, tieringWarning } from './tiering/tiering-settings.js'
import { parseValue } from './values.js'

/** Options of earlier Kafka versions, and why they are gone. */
const REMOVED_OPTIONS: Readonly<Record<string, string>> = {
  'zookeeper.connect': 'there is no ZooKeeper any more',
  'zookeeper.connection.timeout.ms': 'there is no ZooKeeper any more',
  'zookeeper.session.timeout.ms': 'there is no ZooKeeper any more',
  'inter.broker.protocol.version': 'the finalized metadata.version replaces it',
  'log.message.format.version': 'batches are always of the current format',
  'log.message.downconversion.enable': 'old formats are no longer supported',
  'log.message.timestamp.difference.max.ms':
    'log.message.timestamp.before.max.ms and log.message.timestamp.after.max.ms replace it',
  'control.plane.listener.name': 'controller.listener.names replaces it',
  'broker.id.generation.enable': 'node.id must be set',
  'reserved.broker.max.id': 'node.id must be set',
  'offsets.commit.required.acks': 'commits always wait for all in-sync replicas',
  'delegation.token.master.key': 'delegation.token.secret.key replaces it',
  'group.coordinator.new.enable': 'there is only one group coordinator',
  'metadata.log.segment.min.bytes': 'internal.metadata.log.segment.bytes replaces it',
}

/** Returns a startup warning for each configured option that is unknown or that Ottla does not act on. */
export function startWarnings(
  config: BrokerConfig,
  given: ConfigMap,
  origins: ReadonlyMap<string, string>,
): readonly string[] {
  const warnings: string[] = []
  for (const [name, text] of given) {
    const warning = isTieringOption(config, name) ? tieringWarning(config, name) : startWarning(name, text, config.node)
    const origin = origins.get(name)
    if (warning !== null) warnings.push(origin === undefined ? warning : `${origin}: ${warning}`)
  }
  return warnings
}

function startWarning(name: string, text: string, node: NodeConfig): string | null {
  const ofPrefix = prefixWarning(name, node)
  if (ofPrefix !== null) return ofPrefix
  const option = brokerOptionOf(name)
  if (option === null) {
    if (name.startsWith('config.providers.')) return null
    const removed = REMOVED_OPTIONS[name]
    if (removed !== undefined) return `config ${name} no longer exists and is ignored: ${removed}`
    const closest = closestName(name, Object.keys(brokerOptions))
    const suggestion = closest === null ? '' : `; did you mean ${closest}?`
    return `config ${name} is not known and is ignored${suggestion}`
  }
  if (option.dynamicOnly) return `config ${name} can only be set dynamically and is ignored here`
  return noEffectWarning('broker', name, text)
}

function prefixWarning(name: string, node: NodeConfig): string | null {
  const reason = whyMisplaced(name, node)
  return reason === null ? null : `config ${name} has no effect: ${reason}`
}

/** Like `whyPrefixIsIgnored`, but returns null if the config would have no effect even without its prefix. */
function whyMisplaced(name: string, node: NodeConfig): string | null {
  return brokerOptionOf(name)?.effective === false ? null : whyPrefixIsIgnored(name, node)
}

/** One log line for each dynamically changed option that is unknown or not effective yet. */
export function changeWarnings(
  scope: OptionScope,
  changes: readonly NamedValue[],
  node: NodeConfig,
): readonly string[] {
  return changes.flatMap(({ name, value }) => {
    if (value === null) return []
    const isUnknown = scope === 'broker' && brokerOptionOf(name) === null
    const warning = isUnknown
      ? startWarning(name, value, node)
      : (prefixWarning(name, node) ?? noEffectWarning(scope, name, value))
    return warning === null ? [] : [warning]
  })
}

export interface NoEffect {
  readonly reason: string | null
  /** True if the config may take effect when it is set at startup, although a dynamic value has no effect. */
  readonly mayApplyAtStart: boolean
}

/** Returns the reason why a config has no effect, whatever its value. Returns null if the config is effective. */
export function findNoEffect(scope: OptionScope, name: string, node: NodeConfig): NoEffect | null {
  const ofPrefix = scope === 'broker' ? whyMisplaced(name, node) : null
  if (ofPrefix !== null) return { reason: ofPrefix, mayApplyAtStart: false }
  const option = scope === 'broker' ? brokerOptionOf(name) : findOption(scope, name)
  // An unknown broker config may belong to a config provider or a tiered storage plugin, which read it at startup.
  if (option === null) return scope === 'broker' ? { reason: 'the config is not known', mayApplyAtStart: true } : null
  if (AUTHORIZER_OPTIONS.includes(name)) return { reason: 'only its value at the start applies', mayApplyAtStart: true }
  if (option.effective !== false) return null
  return { reason: whyInapplicable(listenerBaseName(name) ?? name), mayApplyAtStart: false }
}

/** The warning for an option that is not effective yet; null if it is effective or has its default value. */
function noEffectWarning(scope: OptionScope, name: string, text: string): string | null {
  const exact = findOption(scope, name)
  const option = exact ?? (scope === 'broker' ? brokerOptionOf(name) : null)
  if (option === null || option.effective === true) return null
  const parsed = parseValue(name, option, text)
  if (!parsed.ok || (exact !== null && parsed.text === option.defaultText)) return null
  const reason = whyInapplicable(listenerBaseName(name) ?? name)
  if (reason !== null) return `config ${name} has no effect: ${reason}`
  if (option.effective === false) return `config ${name} has no effect yet`
  // Warn about a partly supported option only if this value is unsupported.
  return isServedPart(name, parsed.text) ? null : `config ${name} is only partly supported: ${option.note}`
}

function isServedPart(name: string, text: string): boolean {
  if (name === 'group.streams.topology.description.plugin.class') {
    return text === 'org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin'
  }
  return ['listener.security.protocol.map', 'config.providers', 'listeners'].includes(name)
}

const INAPPLICABLE_OPTIONS: readonly (readonly [RegExp, string])[] = [
  [/^sasl\.kerberos\./, 'only GSSAPI uses it, and that mechanism is rejected at start'],
  [/^(security\.providers|ssl\.secure\.random\.implementation)$/, 'all cryptography comes from the OpenSSL in Node.js'],
  [/^principal\.builder\.class$/, "principals are built as by Kafka's default class, and other classes are rejected"],
  [/^client\.quota\.callback\.class$|\.policy\.class\.name$/, 'Java classes cannot be loaded, and are rejected'],
  [/^group\.(share|streams)\.assignors$|^streams\.assignor\.name$/, 'this type of group has only one assignor'],
  [/^remote\.log\..*\.class\.path$/, 'tiered storage is built in, and loads no Java classes'],
  [
    /^remote\.log\.metadata\.manager\.listener\.name$/,
    'brokers reach the metadata topic on their inter-broker listener',
  ],
  [/^remote\.log\.metadata\.custom\.metadata\./, 'custom metadata is read, but never written'],
  [/^remote\.log\.manager\.(follower\.)?thread\.pool\.size$/, 'followers find their remote offsets in memory'],
  [/^remote\.log\.manager\.task\.retry\./, 'a task that has failed runs again after its interval, as in Kafka'],
]

/** Why an option of Kafka will never have an effect here; null for all other options. */
export function whyInapplicable(name: string): string | null {
  return INAPPLICABLE_OPTIONS.find(([pattern]) => pattern.test(name))?.[1] ?? null
}
