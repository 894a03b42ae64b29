/** Works out which records each topic keeps before, between and after the steps of a plan. */
import { ErrorCode } from '#protocol/errors.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { groupBy, unique } from '../../base/lists.js'
import { CONFIG_SOURCES } from '../../config/describe.js'
import { findOption } from '../../config/options.js'
import { parseRetentionLimit, RESOURCE_TYPES } from '../../kafka-client/admin/configs.js'
import type { Client } from '../../kafka-client/client.js'
import { nullIfFailure } from '../../kafka-client/failure.js'
import type { Topic } from '../../kafka-client/partitions.js'
import type { Configs, Step } from './plan.js'
import { readConfigs } from './read-cluster.js'

/**
 * The topic configs that promise to keep records, each with the value that keeps the fewest. Others, such as
 * segment.ms, only decide when a broker gets round to what it may already delete.
 */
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

interface Limited {
  readonly before: Limits
  /** The strictest limits that the topic gets, also if the plan stops between its step and that of the cluster. */
  readonly after: Limits
  /** Whether the topic gets a default that cannot be read. */
  readonly isUnknown: boolean
}

export interface LimitChange extends Limited {
  readonly step: Step
  readonly topic: Topic
  /** The brokers that it is true of. It is empty if the topic's brokers agree. */
  readonly brokers: readonly number[]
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

/** Whether a topic may lose something that it keeps now. */
function isStricter({ before, after, isUnknown }: Limited): boolean {
  const isLess = (['ms', 'bytes', 'replacedMs', 'tombstoneMs'] as const).some(limit => after[limit] < before[limit])
  return isUnknown || isLess
}

/** The value that a broker gives to topics without their own, after a step of the cluster. */
type Defaults = (rule: Rule, ofCluster?: Step) => string | undefined

/** Returns null if the broker is down, or the user may not read its configs. */
async function readDefaults(client: Client, broker: number): Promise<Defaults | null> {
  const resources = [{ resourceType: RESOURCE_TYPES.broker, resourceName: `${broker}`, configurationKeys: null }]
  const response = await client
    .toBroker(broker, DescribeConfigs, { resources, includeSynonyms: true })
    .catch(nullIfFailure)
  if (response?.results[0]?.errorCode !== ErrorCode.NONE) return null
  // Only synonyms tell the truth: beside a dynamic log.retention.ms, the value of log.retention.hours is its default.
  const layers = groupBy(
    response.results[0].configs.flatMap(({ synonyms }) => synonyms),
    ({ name }) => name,
  )
  return (rule, ofCluster) => {
    const get = (name: string) => {
      const from = (source: keyof typeof CONFIG_SOURCES) =>
        layers.get(name)?.find(one => one.source === CONFIG_SOURCES[source])?.value
      const field = fieldOf(ofCluster, name)
      const dynamic = from('dynamicBroker') ?? (field ? field.value : from('dynamicDefaultBroker'))
      return dynamic ?? from('staticBroker') ?? from('default') ?? undefined
    }
    const inMs = (unit: string, ms: number) =>
      get(`log.retention.${unit}`)?.replace(/^\d+$/, text => `${Number(text) * ms}`)
    return rule === 'retention.ms'
      ? (inMs('ms', 1) ?? inMs('minutes', 60_000) ?? inMs('hours', 3_600_000))
      : get(brokerName(rule) ?? '')
  }
}

const fieldOf = (step: Step | undefined, name: string | undefined) => step?.fields.find(field => field.name === name)

/** `states` has the steps that are done at each moment which counts, with the end of the plan first. */
function limit(
  { own, inherited }: Configs,
  defaults: Defaults | null,
  states: readonly (Step | undefined)[][],
): Limited {
  let isUnknown = false
  const stateAfter = (ofTopic?: Step, ofCluster?: Step) => (rule: Rule) => {
    const [topicField, clusterField] = [fieldOf(ofTopic, rule), fieldOf(ofCluster, brokerName(rule))]
    const value =
      (topicField ? topicField.value : own.get(rule)) ??
      defaults?.(rule, ofCluster) ??
      (clusterField ? clusterField.value : inherited?.get(rule)) ??
      null
    isUnknown ||= value === null && brokerName(rule) !== undefined
    return value ?? STRICTEST[rule]
  }
  const [before, after] = [limitsOf(stateAfter()), limitsOf(...states.map(steps => stateAfter(...steps)))]
  return { before, after, isUnknown }
}

/**
 * Each broker with a replica applies its own defaults, so a topic has one change for each distinct result.
 * `limitsOthers` tells whether the step of the cluster may also delete records of topics that are not among `all`.
 */
export async function readLimitChanges(
  client: Client,
  steps: readonly Step<'setConfigs'>[],
  all: readonly Topic[],
): Promise<{ changes: LimitChange[]; limitsOthers: boolean }> {
  if (steps.length === 0) return { changes: [], limitsOthers: false }
  const positions = new Map(steps.map(({ name }, index) => [name, index]))
  const stepOf = (name: string) => steps[positions.get(name) ?? -1]
  const topics = all.filter(({ name }) => positions.has('') || positions.has(name))
  const names = topics.map(({ name }) => name)
  const configs = await readConfigs(client, 'topic', names, RULES, RULES)
  const running = (await client.metadata([])).brokers.map(({ nodeId }) => nodeId)
  const brokers = new Map(await Promise.all(running.map(async id => [id, await readDefaults(client, id)] as const)))
  const ofCluster = stepOf('')

  const changes = topics.flatMap(topic => {
    const ofTopic = stepOf(topic.name)
    const isTopicFirst = (positions.get(topic.name) ?? Infinity) < (positions.get('') ?? Infinity)
    const states = [[ofTopic, ofCluster], isTopicFirst ? [ofTopic] : [undefined, ofCluster]]
    const limitOn = (id: number) => limit(configs.get(topic.name)!, brokers.get(id) ?? null, states)
    const alike = groupBy(unique(topic.partitions.flatMap(({ replicas }) => replicas)), id =>
      JSON.stringify(limitOn(id)),
    )
    return [...alike.values()].map(ids => ({
      ...limitOn(ids[0]!),
      step: ofTopic ?? ofCluster!,
      topic,
      brokers: alike.size > 1 ? ids : [],
    }))
  })
  // A topic with both policies feels each limit.
  const others = [new Map(), new Map([['cleanup.policy', STRICTEST['cleanup.policy']]])]
  const limitsOthers = [...brokers.values()].some(defaults =>
    others.some(own => ofCluster && isStricter(limit({ own }, defaults, [[undefined, ofCluster]]))),
  )
  return { changes, limitsOthers }
}
