import { hashMapOrder, javaHash } from '../../../base/java-order.js'
import type { KeyValue } from './lists.js'

/** A repartition or changelog topic. If `partitions` or `replicationFactor` is 0, the broker chooses the value. */
export interface InternalTopic {
  readonly name: string
  readonly partitions: number
  readonly replicationFactor: number
  readonly topicConfigs: readonly KeyValue[]
}

/** Topics that need the same number of partitions, as indexes into the lists of their subtopology. */
export interface CopartitionGroup {
  readonly sourceTopics: readonly number[]
  readonly sourceTopicRegex: readonly number[]
  readonly repartitionSourceTopics: readonly number[]
}

export interface SubtopologyTopics {
  readonly subtopologyId: string
  readonly sourceTopics: readonly string[]
  readonly stateChangelogTopics: readonly InternalTopic[]
  readonly repartitionSinkTopics: readonly string[]
  readonly repartitionSourceTopics: readonly InternalTopic[]
}

export interface Subtopology extends SubtopologyTopics {
  readonly sourceTopicRegex: readonly string[]
  readonly copartitionGroups: readonly CopartitionGroup[]
}

/** A topology in the format of heartbeat requests and log records. */
export interface TopologyValue {
  readonly epoch: number
  readonly subtopologies: readonly Subtopology[]
}

/** The topology of a Streams application, with lookup tables for its subtopologies and topics. */
export interface Topology extends TopologyValue {
  readonly byId: ReadonlyMap<string, Subtopology>
  /** The id of the subtopology that reads each source and repartition topic. */
  readonly readers: ReadonlyMap<string, string>
  /** The topics that must exist before tasks are assigned. */
  readonly requiredTopics: ReadonlySet<string>
}

export const nameOf = ({ name }: { readonly name: string }) => name

export function inputsOf({ sourceTopics, repartitionSourceTopics }: SubtopologyTopics): string[] {
  return sourceTopics.concat(repartitionSourceTopics.map(nameOf))
}

/** Lists all topics that the subtopologies name, without duplicates. */
export function topicNamesOf(subtopologies: readonly SubtopologyTopics[]): string[] {
  const names = subtopologies.flatMap(each => [
    ...each.sourceTopics,
    ...each.repartitionSinkTopics,
    ...each.repartitionSourceTopics.map(nameOf),
    ...each.stateChangelogTopics.map(nameOf),
  ])
  return [...new Set(names)]
}

export function indexTopology(value: TopologyValue): Topology {
  // Order the subtopologies as Kafka does, because the partition counts of internal topics can depend on that order.
  const subtopologies = hashMapOrder(value.subtopologies, each => javaHash(each.subtopologyId))
  const readers = new Map(subtopologies.flatMap(each => inputsOf(each).map(name => [name, each.subtopologyId])))
  const required = subtopologies.flatMap(each => inputsOf(each).concat(each.stateChangelogTopics.map(nameOf)))
  const byId = new Map(subtopologies.map(each => [each.subtopologyId, each]))
  return { epoch: value.epoch, subtopologies, byId, readers, requiredTopics: new Set(required) }
}

/** Copies a topology without its unknown tagged fields, which point into a buffer that will be reused. */
export function plainTopology({ epoch, subtopologies }: TopologyValue): TopologyValue {
  return { epoch, subtopologies: subtopologies.map(plainSubtopology) }
}

function plainSubtopology(subtopology: Subtopology): Subtopology {
  const plainTopic = ({ name, partitions, replicationFactor, topicConfigs }: InternalTopic) => ({
    name,
    partitions,
    replicationFactor,
    topicConfigs: topicConfigs.map(({ key, value }) => ({ key, value })),
  })
  return {
    subtopologyId: subtopology.subtopologyId,
    sourceTopics: subtopology.sourceTopics,
    sourceTopicRegex: subtopology.sourceTopicRegex,
    stateChangelogTopics: subtopology.stateChangelogTopics.map(plainTopic),
    repartitionSinkTopics: subtopology.repartitionSinkTopics,
    repartitionSourceTopics: subtopology.repartitionSourceTopics.map(plainTopic),
    copartitionGroups: subtopology.copartitionGroups.map(group => ({
      sourceTopics: group.sourceTopics,
      sourceTopicRegex: group.sourceTopicRegex,
      repartitionSourceTopics: group.repartitionSourceTopics,
    })),
  }
}

/** Whether two topologies are equal. Subtopologies may be in any order, but the lists inside them must match. */
export function sameTopology(a: TopologyValue, b: TopologyValue): boolean {
  if (a.epoch !== b.epoch || a.subtopologies.length !== b.subtopologies.length) return false
  const subtopologyText = (subtopology: Subtopology) => JSON.stringify(plainSubtopology(subtopology))
  const known = new Map(a.subtopologies.map(each => [each.subtopologyId, subtopologyText(each)]))
  return b.subtopologies.every(each => known.get(each.subtopologyId) === subtopologyText(each))
}
