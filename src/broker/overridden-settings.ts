/**
 * Finds the durability and security settings of a node's static configuration that do not apply, because the cluster
 * stores another value. The node's log and `ottla doctor` both report them.
 */

import { unitMsOf } from '../config/durations.js'
import type { ConfigMap } from '../config/layers.js'
import { type BrokerOptionName, brokerSynonyms, findOption } from '../config/options.js'
import { MIN_ISR } from '../config/replica-defaults.js'
import { GUARDS } from '../config/security/names.js'
import { undoesProtection } from '../config/security/repeated-lines.js'
import { parseValue } from '../config/values.js'
import { SHARE_TOPIC, TRANSACTION_TOPIC } from '../controller/internal-topics.js'

const JAAS = 'sasl.jaas.config'

/** The dynamic configs that decide whether records survive a failure, and for how long they are kept. */
const DURABILITY_OPTIONS: readonly BrokerOptionName[] = [
  MIN_ISR,
  'unclean.leader.election.enable',
  'log.flush.interval.messages',
  'log.flush.interval.ms',
  'log.retention.ms',
  'log.retention.bytes',
  'log.local.retention.ms',
  'log.local.retention.bytes',
  'log.remote.copy.lag.ms',
  'log.remote.copy.lag.bytes',
  'log.roll.ms',
  'log.segment.bytes',
  'log.segment.delete.delay.ms',
  'log.cleanup.policy',
  'log.cleaner.delete.retention.ms',
  'log.cleaner.min.compaction.lag.ms',
  'log.cleaner.max.compaction.lag.ms',
  'log.message.timestamp.type',
  'producer.id.expiration.ms',
  'transaction.partition.verification.enable',
]

/** Maps an internal topic to the broker config from which the topic gets its min.insync.replicas at creation. */
export const MIN_ISR_OF_TOPICS: ReadonlyMap<string, BrokerOptionName> = new Map([
  [TRANSACTION_TOPIC, 'transaction.state.log.min.isr'],
  [SHARE_TOPIC, 'share.coordinator.state.topic.min.isr'],
])

export interface ConfigLayers {
  readonly nodeId: number
  /** The configs from the properties file, the flags and the environment. */
  readonly staticConfig: ConfigMap
  readonly clusterConfig: ConfigMap
  readonly brokerConfig: ConfigMap
  /** Returns min.insync.replicas of an internal topic, or undefined if it is unknown. */
  minIsrOf(topic: string): string | number | undefined
}

export interface OverriddenSetting {
  /** The static setting, such as 'log.retention.hours=24'. */
  readonly setting: string
  /** The value that overrides the static setting, such as 'the cluster default log.retention.ms=1000'. */
  readonly winner: string
  /** The commands that make the static value apply. */
  readonly commands: readonly string[]
}

export function findOverriddenSettings(layers: ConfigLayers): OverriddenSetting[] {
  return [
    ...DURABILITY_OPTIONS.flatMap(name => findDynamicOverride(layers, name) ?? []),
    ...[...MIN_ISR_OF_TOPICS].flatMap(([topic, name]) => findTopicOverride(layers, topic, name) ?? []),
    ...[...layers.brokerConfig].flatMap(([name, stored]) => findSecurityOverride(layers, name, stored) ?? []),
  ]
}

/** Reports a stored value that decides who gets in, in place of the static one. Such configs are per listener. */
function findSecurityOverride(
  { nodeId, staticConfig }: ConfigLayers,
  name: string,
  stored: string,
): OverriddenSetting | null {
  const base = [...GUARDS, JAAS].find(one => name.endsWith(`.${one}`))
  const staticName = base && [name, base].find(one => staticConfig.has(one))
  if (!base || !staticName) return null
  const wanted = staticConfig.get(staticName)!.trim()
  const isCancelled =
    base === 'ssl.client.auth'
      ? undoesProtection(base, wanted, stored)
      : normalize(base, wanted) !== normalize(base, stored)
  if (!isCancelled) return null

  const shown = (config: string, text: string) => (base === JAAS ? config : `${config}=${text}`)
  return {
    setting: shown(staticName, wanted),
    winner: `the per-broker value ${shown(name, stored)}`,
    commands: [`ottla configs unset --broker ${nodeId} ${name}`],
  }
}

function findDynamicOverride(layers: ConfigLayers, name: string): OverriddenSetting | null {
  const { nodeId, staticConfig, clusterConfig, brokerConfig } = layers
  const staticName = brokerSynonyms(name).find(synonym => staticConfig.has(synonym))
  if (staticName === undefined) return null
  const wanted = normalize(staticName, staticConfig.get(staticName)!)
  const [ofBroker, ofCluster] = [brokerConfig.get(name), clusterConfig.get(name)]
  const differs = (text: string | undefined) => text !== undefined && normalize(name, text) !== wanted
  const applied = ofBroker ?? ofCluster
  if (!differs(applied)) return null

  // The cluster default of min.insync.replicas cannot be removed while eligible leader replicas are enabled.
  const clusterCommand = name === MIN_ISR ? `set --cluster ${name}=${wanted}` : `unset --cluster ${name}`
  // Change the cluster default before removing the per-broker value. Otherwise the old default would apply to this
  // broker between the two commands.
  const commands = [
    ...(differs(ofCluster) ? [clusterCommand] : []),
    ...(ofBroker === undefined ? [] : [`unset --broker ${nodeId} ${name}`]),
  ]
  const kind = ofBroker === undefined ? 'the cluster default' : 'the per-broker value'
  return {
    setting: `${staticName}=${staticConfig.get(staticName)!.trim()}`,
    winner: `${kind} ${name}=${normalize(name, applied!)}`,
    commands: commands.map(command => `ottla configs ${command}`),
  }
}

/**
 * Reports an internal topic whose min.insync.replicas is lower than the static config asks for. The opposite case is
 * not reported: a lower static value is usually left over from when the cluster was smaller.
 */
function findTopicOverride(
  { staticConfig, minIsrOf }: ConfigLayers,
  topic: string,
  name: string,
): OverriddenSetting | null {
  const [wanted, stored] = [Number(staticConfig.get(name)), Number(minIsrOf(topic))]
  if (!(wanted > stored)) return null
  return {
    setting: `${name}=${wanted}`,
    winner: `${MIN_ISR}=${stored} of topic ${topic}`,
    commands: [`ottla configs set --topic ${topic} ${MIN_ISR}=${wanted}`],
  }
}

/** Formats a config value so that equal values have equal text, whatever their unit, case or order. */
function normalize(name: string, text: string): string {
  const parsed = parseValue(name, findOption('broker', name)!, text)
  if (!parsed.ok || name === JAAS) return text.trim()
  const { value } = parsed
  if (Array.isArray(value)) return value.toSorted().join(',')
  if (typeof value !== 'number' || unitMsOf(name) === 1) return parsed.text
  return String(value < 0 ? -1 : value * unitMsOf(name))
}
