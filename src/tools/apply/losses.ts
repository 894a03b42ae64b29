/** Finds out what the steps of a plan do to the records of existing topics. What cannot be read counts as a loss. */
import { groupBy, sum, unique } from '../../base/lists.js'
import { readLogDirs } from '../../kafka-client/admin/brokers.js'
import { parseRetentionLimit } from '../../kafka-client/admin/configs.js'
import { listGroups, offsetsOfGroups } from '../../kafka-client/admin/group-list.js'
import { listKnownOffsets } from '../../kafka-client/admin/known-offsets.js'
import { Survey } from '../../kafka-client/admin/survey.js'
import { KEYS_MOVE } from '../../kafka-client/admin/topics.js'
import type { Client } from '../../kafka-client/client.js'
import { EARLIEST, LATEST, type Offsets } from '../../kafka-client/offsets.js'
import { findTopics, nameOf, type Topic } from '../../kafka-client/partitions.js'
import { wallTime } from '../../runtime/node/real-time.js'
import { abridged, counted, durationText, sizeText } from '../../runtime/text.js'
import { findHiddenGroups, findHiddenTopics } from '../transfer/source/hidden.js'
import { type Step, stepsOf } from './plan.js'
import { readBrokerValues, readConfigs } from './read-cluster.js'

/** A mark beside a step. */
export interface Warning {
  readonly step: Step
  readonly text: string
  /** The topic that may lose records, or '*' if the topics are unknown. */
  readonly losingTopic?: string | undefined
}

/** The topic configs that decide which records stay, each with the value that keeps the fewest. */
const STRICTEST = {
  'cleanup.policy': 'compact,delete',
  'retention.ms': '0',
  'retention.bytes': '0',
  'remote.storage.enable': 'false',
}
type Rules = typeof STRICTEST
const RULES = Object.keys(STRICTEST) as (keyof Rules)[]

interface RuleChange {
  readonly step: Step
  readonly topic: Topic
  readonly before: Limits
  readonly after: Limits
}

type Limits = ReturnType<typeof limitsOf>

function limitsOf(rules: Rules) {
  const policy = rules['cleanup.policy']
  const limit = (text: string) => (policy.includes('delete') ? parseRetentionLimit(text) : null) ?? Infinity
  const [ms, bytes] = [limit(rules['retention.ms']), limit(rules['retention.bytes'])]
  return {
    policy,
    ms,
    bytes,
    compacts: policy.includes('compact'),
    isTiered: rules['remote.storage.enable'] === 'true',
  }
}

export async function findLosses(client: Client, steps: readonly Step[]): Promise<Warning[]> {
  const ruleSteps = stepsOf(steps, 'setConfigs').filter(({ resource, fields }) =>
    fields.some(({ name }) => RULES.some(rule => name === (resource === 'cluster' ? `log.${rule}` : rule))),
  )
  const ofCluster = ruleSteps.find(({ resource }) => resource === 'cluster')
  const others = stepsOf(steps, 'deleteTopic', 'addPartitions')
  if (ruleSteps.length + others.length === 0) return []
  const topics = await findTopics(client, ofCluster ? null : [...ruleSteps, ...others].map(({ name }) => name))
  const byName = new Map(topics.map(topic => [topic.name, topic]))
  const partitions = topics.flatMap(topic => topic.partitions)
  const [starts, ends] = await listKnownOffsets(client, partitions, [EARLIEST, LATEST], () => {})
  /** Counts the records before some offsets, in which -1 is the end. Returns NaN if an offset is unknown. */
  const count = ({ partitions }: Topic, until: Offsets = ends!) =>
    sum(
      partitions
        .map(nameOf)
        .map(name => Math.max(0, (until.get(name) === -1 ? ends! : until).get(name)! - starts!.get(name)!)),
    )

  const warnings: Warning[] = []
  const readersOf = others.some(({ type }) => type === 'deleteTopic') ? await readReaders(client) : null
  for (const step of others.filter(({ name }) => byName.has(name))) {
    const records = count(byName.get(step.name)!)
    const losingTopic = records === 0 ? undefined : step.name
    if (step.type === 'deleteTopic')
      warnings.push({ step, losingTopic, text: `Deletes ${recordsText(records)}. ${readersOf!(step.name)}` })
    else if (records !== 0) warnings.push({ step, text: `The topic has ${recordsText(records)}. ${KEYS_MOVE}` })
  }
  warnings.push(...(await judgeRules(client, await readRuleChanges(client, ruleSteps, topics), count)))
  if (ofCluster && (await findHiddenTopics(client, { topics: [], exclude: [] }, false)).length > 0) {
    warnings.push({ step: ofCluster, losingTopic: '*', text: 'May delete records of topics that you may not see.' })
  }
  return warnings
}

function recordsText(count: number): string {
  return Number.isNaN(count) ? 'an unknown number of records' : counted(count, 'record')
}

/** Returns a function that says which groups have offsets in a topic. */
async function readReaders(client: Client): Promise<(topic: string) => string> {
  const survey = new Survey(client)
  const offsets = [...(await offsetsOfGroups(survey, await listGroups(survey)))]
  const readers = groupBy(
    offsets.flatMap(([group, all]) => all.map(({ topic }) => ({ group, topic }))),
    ({ topic }) => topic,
  )
  const doubt =
    survey.gaps.length > 0 || (await findHiddenGroups(client)).length > 0 ? ', but some groups could not be read' : ''
  return topic => {
    const groups = unique((readers.get(topic) ?? []).map(({ group }) => group))
    return `${groups.length === 0 ? 'No group has offsets in it' : `It is read by ${abridged(groups)}`}${doubt}.`
  }
}

/**
 * Works out the rules of each topic before and after the steps. A cluster-wide config applies unless it has its own.
 */
async function readRuleChanges(
  client: Client,
  steps: readonly Step<'setConfigs'>[],
  all: readonly Topic[],
): Promise<RuleChange[]> {
  const byName = new Map(steps.map(step => [step.name, step]))
  const ofCluster = byName.get('')
  const topics = all.filter(({ name }) => ofCluster !== undefined || byName.has(name))
  const configs = await readConfigs(
    client,
    'topic',
    topics.map(({ name }) => name),
    RULES,
    RULES,
  )
  const hasRemoval = steps.some(({ fields }) => fields.some(({ value }) => value === null))
  const defaults = hasRemoval ? await readBrokerDefaults(client) : {}
  return topics.map(topic => {
    const { own, inherited } = configs.get(topic.name)!
    const [before, after] = [{ ...STRICTEST }, { ...STRICTEST }]
    for (const rule of RULES) {
      const ofTopic = byName.get(topic.name)?.fields.find(({ name }) => name === rule)
      const ofAll = ofCluster?.fields.find(({ name }) => name === `log.${rule}`)
      before[rule] = own.get(rule) ?? inherited!.get(rule) ?? before[rule]
      const fallback = ofAll ? ofAll.value : own.has(rule) ? defaults[rule] : before[rule]
      after[rule] = (ofTopic ? ofTopic.value : own.get(rule)) ?? fallback ?? STRICTEST[rule]
    }
    return { step: byName.get(topic.name) ?? ofCluster!, topic, before: limitsOf(before), after: limitsOf(after) }
  })
}

/** Reads what a topic gets when its own configs are removed. The result is empty if the user may not read that. */
async function readBrokerDefaults(client: Client): Promise<{ [Rule in keyof Rules]?: string | undefined }> {
  const values = await readBrokerValues(client)
  const inMs = (unit: string, ms: number) =>
    values.get(`log.retention.${unit}`)?.replace(/^\d+$/, text => `${Number(text) * ms}`)
  return {
    'cleanup.policy': values.get('log.cleanup.policy'),
    'retention.ms': inMs('ms', 1) ?? inMs('minutes', 60_000) ?? inMs('hours', 3_600_000),
    'retention.bytes': values.get('log.retention.bytes'),
  }
}

async function judgeRules(
  client: Client,
  changes: readonly RuleChange[],
  count: (topic: Topic, until?: Offsets) => number,
) {
  const kept = new Map<number, Offsets>()
  for (const [ms, some] of groupBy(
    changes.filter(({ before, after }) => after.ms < before.ms),
    ({ after }) => after.ms,
  )) {
    const partitions = some.flatMap(({ topic }) => topic.partitions)
    kept.set(ms, (await listKnownOffsets(client, partitions, [Math.max(0, Math.floor(wallTime()) - ms)], () => {}))[0]!)
  }
  const sizes = changes.some(({ before, after }) => after.bytes < before.bytes)
    ? await readSizes(client)
    : new Map<string, number>()

  return changes.flatMap(({ step, topic, before, after }) => {
    const warnings: Warning[] = []
    const records = count(topic)
    const warn = (text: string, lost: number) =>
      warnings.push({
        step,
        text: step.name === '' ? `${topic.name}: ${text}` : text,
        losingTopic: lost === 0 ? undefined : topic.name,
      })
    if (after.ms < before.ms) {
      const old = count(topic, kept.get(after.ms))
      warn(
        `A shorter retention: it deletes records older than ${durationText(after.ms)}, of which there are now ${old === 0 ? 'none' : `up to ${recordsText(old)}`}.`,
        old,
      )
    }
    if (after.bytes < before.bytes) {
      // The disks do not tell how much a tiered topic has.
      const excess = sum(
        topic.partitions.map(one => Math.max(0, (before.isTiered ? NaN : sizes.get(nameOf(one))!) - after.bytes)),
      )
      const amount =
        records === 0 || excess === 0
          ? 'nothing'
          : Number.isNaN(excess)
            ? `some of ${recordsText(records)}`
            : `up to ${sizeText(excess)}`
      warn(
        `A smaller retention: it keeps ${sizeText(after.bytes)} of each partition, and now deletes ${amount}.`,
        records === 0 ? 0 : excess,
      )
    }
    if (after.compacts && !before.compacts) {
      warn(
        `A new cleanup policy: of ${recordsText(records)}, only the last of each key stays. Records without a key are refused.`,
        records,
      )
    } else if (after.policy !== before.policy && warnings.length === 0) {
      warn(
        `A new cleanup policy: ${before.compacts && !after.compacts ? 'the topic is no longer compacted' : 'it deletes no more than before'}.`,
        0,
      )
    }
    if (before.isTiered && !after.isTiered)
      warn('Turns tiered storage off, which deletes the records that are only in the object store.', records)
    return warnings
  })
}

/** Reads the size of each partition's largest replica. */
async function readSizes(client: Client): Promise<Map<string, number>> {
  const survey = new Survey(client)
  const { brokers } = await client.metadata([])
  const directories = await Promise.all(brokers.map(({ nodeId }) => readLogDirs(survey, nodeId, null)))
  const sizes = new Map<string, number>()
  for (const { name: topic, partitions } of directories.flatMap(all => all ?? []).flatMap(({ topics }) => topics)) {
    for (const { partitionIndex: partition, partitionSize } of partitions) {
      const name = nameOf({ topic, partition })
      sizes.set(name, Math.max(sizes.get(name) ?? 0, partitionSize))
    }
  }
  return sizes
}
