/** Adapts the saved options of topics and groups to the new cluster, and says what it changes. */
import type { BrokerConfig } from '../../config/broker-config.js'
import { findOption } from '../../config/options.js'
import { validateGroupConfigs, validateTopicConfigs } from '../../config/resource-checks.js'
import { type TopicOptionName, topicConfigOf, topicDefaults } from '../../config/topic-config.js'
import { parseValue } from '../../config/values.js'
import type { SavedGroup, SavedTopic } from '../format/manifest.js'
import type { Changes } from './changes.js'

const THROTTLES = ['leader.replication.throttled.replicas', 'follower.replication.throttled.replicas']
const TIERED = 'remote.storage.enable'
const TIERED_REMEDY = 'restore with the options remote.log.storage.system.enable=true and remote.log.storage.url=URL'

export interface TopicChoices {
  readonly broker: BrokerConfig
  readonly replicationFactor: number
  readonly keepsOldRecords: boolean
}

export function topicOptionsOf(topic: SavedTopic, choices: TopicChoices, changes: Changes): Map<string, string> {
  const { broker, replicationFactor } = choices
  const note = (change: string): void => changes.add('topic', topic.name, change)
  const inherited = Object.entries(topic.inherited).filter(
    ([name, value]) => !Object.hasOwn(topic.options, name) && differsFromDefault(broker, name, value),
  )
  const wanted = new Map([...inherited, ...Object.entries(topic.options)])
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
    // The limit is set also if there is none, because the nodes may start with other defaults.
    options.set(name, '-1')
    if (limit >= 0 && limit !== Infinity) note(`${name} is -1 instead of ${limit}, to keep old records`)
  }
  return options
}

export function groupOptionsOf(group: SavedGroup, broker: BrokerConfig, changes: Changes): Map<string, string> {
  const note = (change: string): void => changes.add('group', group.id, change)
  return accepted(new Map(Object.entries(group.options)), some => validateGroupConfigs(some, broker), note)
}

function differsFromDefault(broker: BrokerConfig, name: string, text: string): boolean {
  const option = findOption('topic', name)
  const parsed = option === null ? null : parseValue(name, option, text)
  return !parsed?.ok || String(parsed.value) !== String(topicDefaults(broker).get(name as TopicOptionName)?.value)
}

/** As many options as the cluster accepts. Some are valid only together with others, so they get several attempts. */
function accepted(
  wanted: ReadonlyMap<string, string>,
  problemOf: (options: ReadonlyMap<string, string>) => string | null,
  note: (change: string) => void,
): Map<string, string> {
  if (problemOf(wanted) === null) return new Map(wanted)
  const options = new Map<string, string>()
  const problemWith = (name: string, value: string) => problemOf(new Map([...options, [name, value]]))
  for (let before = -1; options.size > before; ) {
    before = options.size
    for (const [name, value] of wanted) if (problemWith(name, value) === null) options.set(name, value)
  }
  for (const [name, value] of wanted) {
    if (!options.has(name)) note(`${name}=${value} is left out: ${problemWith(name, value)}`)
  }
  return options
}
