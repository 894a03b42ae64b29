/** Finds out what the steps of a plan do to the records of existing topics. What cannot be read counts as a loss. */
import { groupBy, sum, unique } from '../../base/lists.js'
import { readLogDirs } from '../../kafka-client/admin/brokers.js'
import { listGroups, offsetsOfGroups } from '../../kafka-client/admin/group-list.js'
import { listKnownOffsets } from '../../kafka-client/admin/known-offsets.js'
import { Survey } from '../../kafka-client/admin/survey.js'
import { KEYS_MOVE, SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import type { Client } from '../../kafka-client/client.js'
import { listWithUnreplicated } from '../../kafka-client/leader-requests.js'
import { EARLIEST, LATEST, type Offsets } from '../../kafka-client/offsets.js'
import { findTopics, nameOf, type Topic, type TopicPartition } from '../../kafka-client/partitions.js'
import { wallTime } from '../../runtime/node/real-time.js'
import { abridged, counted, durationText, nodesText, sizeText } from '../../runtime/text.js'
import { findHiddenGroups, findHiddenTopics } from '../transfer/source/hidden.js'
import { type Step, stepsOf } from './plan.js'
import { changesLimits, type LimitChange, readLimitChanges } from './retention.js'

/** A mark beside a step. */
export interface Warning {
  readonly step: Step
  readonly text: string
  /** The topic that may lose records, or '*' if the topics are unknown. */
  readonly losingTopic?: string | undefined
}

const AGES = ['ms', 'replacedMs', 'tombstoneMs'] as const

export async function findLosses(client: Client, steps: readonly Step[]): Promise<Warning[]> {
  const ruleSteps = stepsOf(steps, 'setConfigs').filter(changesLimits)
  const ofCluster = ruleSteps.find(({ resource }) => resource === 'cluster')
  const others = stepsOf(steps, 'deleteTopic', 'addPartitions')
  if (ruleSteps.length + others.length === 0) return []
  const topics = await findTopics(client, ofCluster ? null : [...ruleSteps, ...others].map(({ name }) => name))
  const byName = new Map(topics.map(topic => [topic.name, topic]))
  const partitions = topics.flatMap(topic => topic.partitions)
  const [starts, ends] = await listLogOffsets(client, partitions, [EARLIEST, LATEST])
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
  // The cluster and its registry need only the latest record of each key in their own topics.
  const ofUsers = topics.filter(
    ({ name, isInternal }) => !(isInternal || name === SCHEMAS_TOPIC) || ruleSteps.some(step => step.name === name),
  )
  const { changes, limitsOthers } = await readLimitChanges(client, ruleSteps, ofUsers)
  warnings.push(...(await judgeRules(client, changes, count)))
  if (limitsOthers && (await findHiddenTopics(client, { topics: [], exclude: [] }, false)).length > 0) {
    warnings.push({ step: ofCluster!, losingTopic: '*', text: 'May delete records of topics that you may not see.' })
  }
  return warnings
}

/** Includes the records that are not yet on all replicas, because `acks=1` has acknowledged them. */
function listLogOffsets(client: Client, partitions: readonly TopicPartition[], timestamps: readonly number[]) {
  return listKnownOffsets(client, partitions, timestamps, () => {}, listWithUnreplicated)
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

async function judgeRules(client: Client, changes: readonly LimitChange[], count: Contents['count']) {
  const kept = new Map<number, Offsets>()
  const lowered = changes.flatMap(({ topic, before, after }) =>
    AGES.filter(age => after[age] < before[age] && after[age] > 0).map(age => ({ topic, ms: after[age] })),
  )
  for (const [ms, some] of groupBy(lowered, ({ ms }) => ms)) {
    const partitions = some.flatMap(({ topic }) => topic.partitions)
    kept.set(ms, (await listLogOffsets(client, partitions, [Math.max(0, Math.floor(wallTime()) - ms)]))[0]!)
  }
  const sizes = changes.some(({ before, after }) => after.bytes < before.bytes)
    ? await readSizes(client)
    : new Map<string, number>()

  return changes.flatMap(change => judge(change, { count, kept, sizes }))
}

interface Contents {
  readonly count: (topic: Topic, until?: Offsets) => number
  /** For each age, the offsets of the first records that are younger. */
  readonly kept: ReadonlyMap<number, Offsets>
  readonly sizes: ReadonlyMap<string, number>
}

function judge(change: LimitChange, { count, kept, sizes }: Contents): Warning[] {
  const { step, topic, brokers, before, after, isUnknown } = change
  const where = [step.name === '' && topic.name, brokers.length > 0 && `On ${nodesText(brokers)}`].filter(Boolean)
  const warnings: Warning[] = []
  const records = count(topic)
  const warn = (text: string, lost: number) =>
    warnings.push({
      step,
      text: [...where, text].join(': '),
      losingTopic: lost === 0 ? undefined : topic.name,
    })
  if (isUnknown) {
    warn(
      `It gets a broker's default, which cannot be read: the broker is down, or you may not describe the cluster's configs.`,
      records,
    )
    return warnings
  }
  const warnOfAge = (effect: string, ms: number) => {
    const old = count(topic, kept.get(ms))
    const now = old === 0 ? 'none' : Number.isNaN(old) ? 'an unknown number' : `up to ${recordsText(old)}`
    warn(`${effect} older than ${durationText(ms)}, of which there are now ${now}.`, old)
  }
  if (after.ms < before.ms) warnOfAge('A shorter retention: it deletes records', after.ms)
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
  const [wasCompacted, isCompacted] = [before, after].map(({ policy }) => policy.includes('compact'))
  if (after.replacedMs < before.replacedMs) {
    const cause = wasCompacted ? 'An earlier compaction' : 'A new cleanup policy, which needs keys'
    if (after.replacedMs > 0) warnOfAge(`${cause}: it deletes replaced records`, after.replacedMs)
    else warn(`${cause}: of ${recordsText(records)}, only the last of each key stays.`, records)
  }
  if (wasCompacted && after.tombstoneMs < before.tombstoneMs) {
    warnOfAge('Tombstones are deleted sooner, so consumers may miss deletions among the records', after.tombstoneMs)
  } else if (after.policy !== before.policy && warnings.length === 0) {
    warn(
      `A new cleanup policy: ${wasCompacted && !isCompacted ? 'the topic is no longer compacted' : 'it deletes no more than before'}.`,
      0,
    )
  }
  if (before.isTiered && !after.isTiered)
    warn('Turns tiered storage off, which deletes the records that are only in the object store.', records)
  return warnings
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
