/** Works out which records each topic keeps before, between and after the steps of a plan. */
import { findOption } from '../../config/options.js'
import { parseRetentionLimit } from '../../kafka-client/admin/configs.js'
import type { Client } from '../../kafka-client/client.js'
import type { Topic } from '../../kafka-client/partitions.js'
import type { Step } from './plan.js'
import { readBrokerValues, readConfigs } from './read-cluster.js'

/** The topic configs that promise to keep records, each with the value that keeps the fewest. */
const STRICTEST = {
  'cleanup.policy': 'compact,delete',
  'retention.ms': '0',
  'retention.bytes': '0',
  'min.compaction.lag.ms': '0',
  'delete.retention.ms': '0',
  'remote.storage.enable': 'false',
}
type Rule = keyof typeof STRICTEST
const RULES = Object.keys(STRICTEST) as Rule[]

/** What a topic keeps. Infinity stands for all. */
export interface Limits {
  readonly policy: string
  readonly ms: number
  readonly bytes: number
  /** How long compaction keeps a record that has been replaced, and a tombstone. */
  readonly replacedMs: number
  readonly tombstoneMs: number
  readonly isTiered: boolean
}

export interface LimitChange {
  readonly step: Step
  readonly topic: Topic
  readonly before: Limits
  /** The strictest limits that the topic gets, also if the plan stops between its step and that of the cluster. */
  readonly after: Limits
}

const brokerName = (rule: Rule) => findOption('topic', rule)!.synonyms[0]

export function changesLimits({ resource, fields }: Step<'setConfigs'>): boolean {
  return fields.some(({ name }) => RULES.some(rule => name === (resource === 'cluster' ? brokerName(rule) : rule)))
}

function limitsOf(...states: ((rule: Rule) => string)[]): Limits {
  const least = (rule: Rule, policy: string) =>
    Math.min(
      ...states.map(
        get => (get('cleanup.policy').includes(policy) ? parseRetentionLimit(get(rule)) : null) ?? Infinity,
      ),
    )
  return {
    policy: states[0]!('cleanup.policy'),
    ms: least('retention.ms', 'delete'),
    bytes: least('retention.bytes', 'delete'),
    replacedMs: least('min.compaction.lag.ms', 'compact'),
    tombstoneMs: least('delete.retention.ms', 'compact'),
    isTiered: states.every(get => get('remote.storage.enable') === 'true'),
  }
}

/** A cluster-wide config applies to each topic that has none of its own. An unknown default counts as the strictest. */
export async function readLimitChanges(
  client: Client,
  steps: readonly Step<'setConfigs'>[],
  all: readonly Topic[],
): Promise<LimitChange[]> {
  const positions = new Map(steps.map(({ name }, index) => [name, index]))
  const stepOf = (name: string) => steps[positions.get(name) ?? -1]
  const topics = all.filter(({ name }) => positions.has('') || positions.has(name))
  const configs = await readConfigs(
    client,
    'topic',
    topics.map(({ name }) => name),
    RULES,
    RULES,
  )
  const hasRemoval = steps.some(({ fields }) => fields.some(({ value }) => value === null))
  const broker = hasRemoval ? await readBrokerValues(client) : new Map<string, string>()
  const inMs = (unit: string, ms: number) =>
    broker.get(`log.retention.${unit}`)?.replace(/^\d+$/, text => `${Number(text) * ms}`)
  const defaultOf = (rule: Rule) =>
    rule === 'retention.ms'
      ? (inMs('ms', 1) ?? inMs('minutes', 60_000) ?? inMs('hours', 3_600_000))
      : broker.get(brokerName(rule) ?? '')

  return topics.map(topic => {
    const { own, inherited } = configs.get(topic.name)!
    const stateAfter = (ofTopic?: Step, ofCluster?: Step) => (rule: Rule) => {
      const topicField = ofTopic?.fields.find(({ name }) => name === rule)
      const clusterField = ofCluster?.fields.find(({ name }) => name === brokerName(rule))
      const fallback = clusterField ? clusterField.value : own.has(rule) ? defaultOf(rule) : inherited!.get(rule)
      return (topicField ? topicField.value : own.get(rule)) ?? fallback ?? STRICTEST[rule]
    }
    const [ofTopic, ofCluster] = [stepOf(topic.name), stepOf('')]
    const isTopicFirst = (positions.get(topic.name) ?? Infinity) < (positions.get('') ?? Infinity)
    const between = isTopicFirst ? stateAfter(ofTopic) : stateAfter(undefined, ofCluster)
    return {
      step: ofTopic ?? ofCluster!,
      topic,
      before: limitsOf(stateAfter()),
      after: limitsOf(stateAfter(ofTopic, ofCluster), between),
    }
  })
}
