import { hashMapOrder, javaHash } from '../../../base/java-order.js'
import { sortedBy } from '../../../base/lists.js'
import { malformed, requireDistinct } from './lists.js'
import {
  decidePartitionCounts,
  invalidTopology,
  joinedTopics,
  largestCount,
  type PartitionCountOf,
} from './partition-counts.js'
import { type Status, status } from './status.js'
import { type InternalTopic, inputsOf, nameOf, type SubtopologyTopics, type Topology } from './topology.js'

/** The most tasks of a topology. Without a limit, a small request could cause a huge assignment. */
const TASKS_MAX = 250_000
/** The limit on a topology's input partitions. Heartbeat responses may list them all. */
const INPUT_PARTITIONS_MAX = 1_000_000
/** The most topics that a status message names. */
const TOPICS_SHOWN = 3

export interface ConfiguredSubtopology extends SubtopologyTopics {
  readonly taskCount: number
}

/** A topology with the task and partition counts that follow from the cluster's current topics. */
export interface ConfiguredTopology {
  /** Why no task can be assigned, or null. */
  readonly problem: Status | null
  /** The subtopologies, sorted by id. Empty if source topics are missing or partition counts do not match. */
  readonly subtopologies: ReadonlyMap<string, ConfiguredSubtopology>
  readonly missingTopics: readonly InternalTopic[]
  readonly taskCount: number
}

/** Computes the task counts and the missing internal topics of a topology. Throws ApiError if it is invalid. */
export function configureTopology(topology: Topology, existing: PartitionCountOf): ConfiguredTopology {
  const joins = joinedTopics(topology.subtopologies)
  const sources = new Set(topology.subtopologies.flatMap(each => each.sourceTopics))
  const absent = [...sources].filter(name => existing(name) === undefined).sort()
  if (absent.length > 0) return unusable('MISSING_SOURCE_TOPICS', `Source topics ${summary(absent)} are missing.`)
  const counts = decidePartitionCounts(topology.subtopologies, joins, existing)
  if (typeof counts === 'string') return unusable('INCORRECTLY_PARTITIONED_TOPICS', counts)

  const configured = sortedBy(topology.subtopologies, each => each.subtopologyId).map(each => ({
    subtopologyId: each.subtopologyId,
    taskCount: largestCount(inputsOf(each), name => existing(name) ?? counts.get(name)),
    sourceTopics: [...new Set(each.sourceTopics)],
    repartitionSinkTopics: [...new Set(each.repartitionSinkTopics)],
    repartitionSourceTopics: withCounts(each.repartitionSourceTopics, counts),
    stateChangelogTopics: withCounts(each.stateChangelogTopics, counts),
  }))
  const taskCount = configured.reduce((sum, each) => sum + each.taskCount, 0)
  if (taskCount > TASKS_MAX) throw invalidTopology(`The topology has ${taskCount} tasks. The limit is ${TASKS_MAX}.`)
  const inputCount = configured.flatMap(inputsOf).reduce((sum, name) => sum + (existing(name) ?? counts.get(name)!), 0)
  if (inputCount > INPUT_PARTITIONS_MAX) {
    throw invalidTopology(`The topology reads ${inputCount} partitions. The limit is ${INPUT_PARTITIONS_MAX}.`)
  }

  const internalTopics = configured.flatMap(each => each.repartitionSourceTopics.concat(each.stateChangelogTopics))
  const internal = new Map(internalTopics.map(topic => [topic.name, topic]))
  for (const name of hashMapOrder([...topology.requiredTopics], javaHash)) {
    const [expected, found] = [internal.get(name)?.partitions, existing(name)]
    if (expected === undefined || found === undefined || expected === found) continue
    const detail = `Existing topic ${name} has different number of partitions: expected ${expected}, found ${found}`
    return unusable('INCORRECTLY_PARTITIONED_TOPICS', detail)
  }
  const missingTopics = inJavaOrder([...internal.values()]).filter(({ name }) => existing(name) === undefined)
  const detail = `Internal topics are missing: ${summary(missingTopics.map(nameOf))}`
  return {
    problem: missingTopics.length === 0 ? null : status('MISSING_INTERNAL_TOPICS', detail),
    subtopologies: new Map(configured.map(each => [each.subtopologyId, each])),
    missingTopics,
    taskCount,
  }
}

function withCounts(topics: readonly InternalTopic[], counts: ReadonlyMap<string, number>): InternalTopic[] {
  requireDistinct(topics, nameOf, 'an internal topic')
  return inJavaOrder(topics).map(topic => {
    const partitions = topic.partitions === 0 ? counts.get(topic.name)! : topic.partitions
    if (partitions < 1) throw malformed('an internal topic has a negative number of partitions')
    requireDistinct(topic.topicConfigs, ({ key }) => key, 'a config of an internal topic')
    return { ...topic, partitions, topicConfigs: hashMapOrder(topic.topicConfigs, ({ key }) => javaHash(key)) }
  })
}

function inJavaOrder(topics: readonly InternalTopic[]): InternalTopic[] {
  return hashMapOrder(topics, ({ name }) => javaHash(name))
}

function unusable(...problem: Parameters<typeof status>): ConfiguredTopology {
  return { problem: status(...problem), subtopologies: new Map(), missingTopics: [], taskCount: 0 }
}

function summary(names: readonly string[]): string {
  const more = names.length - TOPICS_SHOWN
  return names.slice(0, TOPICS_SHOWN).join(', ') + (more > 0 ? ` and ${more} additional topics` : '')
}
