/** Adapts the saved options of topics and groups to the new cluster, and says what it changes. */

import type { BrokerConfig } from '../../config/broker-config.js'
import { COPY_WRITER_OPTION } from '../../config/copy-writer.js'
import { LONG_MAX_TEXT } from '../../config/option.js'
import { findOption } from '../../config/options.js'
import {
  validateClientMetricsConfigs,
  validateGroupConfigs,
  validateTopicConfigs,
} from '../../config/resource-checks.js'
import { type TopicOptionName, topicConfigOf, topicDefaults } from '../../config/topic-config.js'
import { parseValue } from '../../config/values.js'
import type { Changes } from './changes.js'
import type { SavedGroup, SavedTopic } from './saved.js'

const THROTTLES = ['leader.replication.throttled.replicas', 'follower.replication.throttled.replicas']
export const TIERED = 'remote.storage.enable'
const TIERED_REMEDY = 'restore with the configs remote.log.storage.system.enable=true and remote.log.storage.url=URL'
const ONLY_FOR_TIERED = /^(local\.retention|remote\.copy\.lag)\./
/** Inherited options that always keep their old value, because they decide which records a topic keeps. */
export const ALWAYS_KEPT = [
  'cleanup.policy',
  'retention.ms',
  'retention.bytes',
  'delete.retention.ms',
  'min.compaction.lag.ms',
  'max.compaction.lag.ms',
  'message.timestamp.type',
  'max.message.bytes',
]

type NamedOptions = Pick<SavedTopic, 'name' | 'options' | 'inherited'>

export interface TopicChoices {
  readonly broker: BrokerConfig
  readonly replicationFactor: number
  readonly keepsOldRecords: boolean
}

export function adaptTopicOptions(topic: NamedOptions, choices: TopicChoices, changes: Changes): Map<string, string> {
  const { broker, replicationFactor } = choices
  const note = (change: string): void => changes.add('topic', topic.name, change)
  const inherited = keptDefaults(topic, broker, note)
  // The topic's own options come first, because `accepted` keeps the earlier of two conflicting options.
  const wanted = new Map([...Object.entries(topic.options), ...inherited])
  // A backup that an earlier version has made of a copy has its writer.
  wanted.delete(COPY_WRITER_OPTION)
  for (const name of THROTTLES) {
    if (wanted.delete(name)) note(`${name} is left out, because it names replicas of the old cluster`)
  }
  if (wanted.get(TIERED) === 'true' && !broker.get('remote.log.storage.system.enable')) {
    wanted.delete(TIERED)
    note(`${TIERED}=true is left out, because the nodes have no tiered storage. To keep it, ${TIERED_REMEDY}`)
  }
  const options = accepted(wanted, some => validateTopicConfigs(some, broker), note)
  for (const [name, value] of inherited) {
    if (options.has(name)) note(`${name}=${value} is set, because the old brokers had this default`)
  }
  const { minInsyncReplicas, cleanupPolicy, retentionMs, retentionBytes } = topicConfigOf(broker, options)
  if (options.has('min.insync.replicas') && minInsyncReplicas > replicationFactor) {
    options.set('min.insync.replicas', String(replicationFactor))
    note(`min.insync.replicas is ${replicationFactor} instead of ${minInsyncReplicas}, as there are no more replicas`)
  }
  if (!choices.keepsOldRecords || !cleanupPolicy.delete) return options
  for (const [name, limit] of Object.entries({ 'retention.ms': retentionMs, 'retention.bytes': retentionBytes })) {
    // Always set -1 (unlimited), even if that is the default now. The nodes may later start with another default.
    options.set(name, '-1')
    if (limit >= 0 && limit !== Infinity) note(`${name} is -1 instead of ${limit}, to keep old records`)
  }
  return options
}

export function adaptGroupOptions(group: SavedGroup, broker: BrokerConfig, changes: Changes): Map<string, string> {
  const note = (change: string): void => changes.add('group', group.id, change)
  return accepted(new Map(Object.entries(group.options)), some => validateGroupConfigs(some, broker), note)
}

export function adaptSubscriptionOptions(name: string, options: Readonly<Record<string, string>>, changes: Changes) {
  const note = (change: string): void => changes.add('client metrics subscription', name, change)
  return accepted(new Map(Object.entries(options)), some => validateClientMetricsConfigs(some)?.message ?? null, note)
}

/**
 * Selects the old broker defaults to pin as topic options, because the new cluster's defaults differ. ALWAYS_KEPT
 * options are always pinned. Others are pinned only if the old cluster had overridden the built-in default.
 * min.insync.replicas is never pinned below the new default.
 */
function keptDefaults({ options, inherited }: NamedOptions, broker: BrokerConfig, note: (change: string) => void) {
  return Object.entries(withoutKafkaFlushDefault(inherited)).filter(([name, value]) => {
    if (Object.hasOwn(options, name) || !differsFromDefault(broker, name, value)) return false
    if (ONLY_FOR_TIERED.test(name) && options[TIERED] !== 'true') return false
    const wasChosen = value !== findOption('topic', name)?.defaultText
    const isWeaker = name === 'min.insync.replicas' && Number(value) < broker.get(name)
    if (ALWAYS_KEPT.includes(name) || (wasChosen && !isWeaker)) return true
    const { text } = topicDefaults(broker).get(name as TopicOptionName)!
    note(`${name} is ${text} instead of ${value}, because the new nodes have this default`)
    return false
  })
}

/**
 * Leaves out an inherited "never sync". It is the default of Kafka and of Ottla before 0.26.0, which hosted services
 * also write into their brokers' files. So it is no decision about a topic, and must not turn off the target's syncs.
 */
export function withoutKafkaFlushDefault(inherited: SavedTopic['inherited']): SavedTopic['inherited'] {
  const { 'flush.messages': records, ...others } = inherited
  return records === LONG_MAX_TEXT ? others : inherited
}

function differsFromDefault(broker: BrokerConfig, name: string, text: string): boolean {
  const option = findOption('topic', name)
  const parsed = option === null ? null : parseValue(name, option, text)
  return !parsed?.ok || String(parsed.value) !== String(topicDefaults(broker).get(name as TopicOptionName)?.value)
}

/** Keeps the valid options and reports the rest. It makes several passes, as some options depend on others. */
function accepted(
  wanted: ReadonlyMap<string, string>,
  problemOf: (options: ReadonlyMap<string, string>) => string | null,
  note: (change: string) => void,
): Map<string, string> {
  if (problemOf(wanted) === null) return new Map(wanted)
  const options = new Map<string, string>()
  const problemWith = (name: string, value: string) => problemOf(new Map([...options, [name, value]]))
  for (let before = -1; options.size > before;) {
    before = options.size
    for (const [name, value] of wanted) if (problemWith(name, value) === null) options.set(name, value)
  }
  for (const [name, value] of wanted) {
    if (!options.has(name)) note(`${name}=${value} is left out: ${problemWith(name, value)}`)
  }
  return options
}
