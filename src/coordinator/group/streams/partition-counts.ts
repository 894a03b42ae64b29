/**
 * Decides the partition counts of internal topics.
 *
 * - A repartition topic has the count that the application sets. The default is the largest count among the input
 *   topics of the subtopology that writes it.
 * - Copartitioned topics must have equal counts. Repartition topics without an explicit count are adjusted to match.
 * - A changelog topic has one partition for each task.
 */
import { ApiError, ErrorCode } from '#protocol/errors.js'
import { hashMapOrder, javaHash } from '../../../base/java-order.js'
import { entryOf } from '../../../base/lists.js'
import { malformed } from './lists.js'
import { inputsOf, nameOf, type Subtopology } from './topology.js'

/** The number of partitions of a topic, or undefined if it does not exist. */
export type PartitionCountOf = (topic: string) => number | undefined

export function invalidTopology(message: string): ApiError {
  return new ApiError(ErrorCode.STREAMS_INVALID_TOPOLOGY, message)
}

export function largestCount(topics: readonly string[], countOf: PartitionCountOf): number {
  return topics.reduce((most, topic) => Math.max(most, countOf(topic) ?? -Infinity), -Infinity)
}

/** Lists the topic names in each copartition group. */
export function joinedTopics(subtopologies: readonly Subtopology[]): string[][] {
  return subtopologies.flatMap(({ copartitionGroups, sourceTopics, repartitionSourceTopics }) =>
    copartitionGroups.map(group => {
      const names = [
        ...group.sourceTopics.map(index => sourceTopics[index]),
        ...group.repartitionSourceTopics.map(index => repartitionSourceTopics[index]?.name),
      ]
      if (names.includes(undefined)) throw malformed('a copartition group has an index without a topic')
      return hashMapOrder([...new Set(names as string[])], javaHash)
    }),
  )
}

/**
 * Returns each internal topic's partition count, or an error message if copartitioned topics have different counts. All
 * source topics must exist.
 */
export function decidePartitionCounts(
  subtopologies: readonly Subtopology[],
  joins: readonly (readonly string[])[],
  existing: PartitionCountOf,
): ReadonlyMap<string, number> | string {
  const decided = repartitionCounts(subtopologies, existing)
  const countOf = (topic: string) => existing(topic) ?? decided.get(topic)!
  const mismatch = alignJoins(subtopologies, joins, decided, countOf)
  if (mismatch !== null) return mismatch
  const changelogs = subtopologies.flatMap(subtopology => {
    const inputs = inputsOf(subtopology)
    if (inputs.length === 0)
      throw invalidTopology(`No source topics found for subtopology ${subtopology.subtopologyId}`)
    const count = largestCount(inputs, countOf)
    return subtopology.stateChangelogTopics.map(({ name }) => [name, count] as const)
  })
  return new Map([...decided, ...changelogs])
}

const WAITING = 0
const READY = 1
const DONE = 2

/**
 * Computes the partition counts of repartition topics, in Kafka's order. A subtopology is processed as soon as one of
 * its input topics has a known count. The topics that it writes then get the largest count known among its inputs.
 */
function repartitionCounts(subtopologies: readonly Subtopology[], existing: PartitionCountOf): Map<string, number> {
  const counts = new Map<string, number>()
  const readers = new Map<string, number[]>()
  subtopologies.forEach(({ repartitionSourceTopics }, index) => {
    for (const { name, partitions } of repartitionSourceTopics) {
      entryOf(readers, name, (): number[] => []).push(index)
      if (partitions !== 0) counts.set(name, partitions)
    }
  })

  const largestInput = (subtopology: Subtopology) =>
    Math.max(
      largestCount(subtopology.sourceTopics, existing),
      largestCount(subtopology.repartitionSourceTopics.map(nameOf), name => counts.get(name)),
    )

  // A subtopology is ready once the partition count of at least one input topic is known. Its sink topics then get the
  // largest partition count among its inputs.
  const progress = Uint8Array.from(subtopologies, each => (largestInput(each) > -Infinity ? READY : WAITING))
  for (let index = progress.indexOf(READY); index >= 0;) {
    progress[index] = DONE
    const count = largestInput(subtopologies[index]!)
    for (const sink of subtopologies[index]!.repartitionSinkTopics) {
      if (counts.has(sink)) continue
      counts.set(sink, count)
      for (const reader of readers.get(sink) ?? []) if (progress[reader] === WAITING) progress[reader] = READY
    }
    const next = progress.indexOf(READY, index)
    index = next >= 0 ? next : progress.indexOf(READY)
  }

  const failure = 'Failed to compute number of partitions for all repartition topics'
  if (subtopologies.some(each => each.repartitionSinkTopics.some(sink => !counts.has(sink)))) {
    throw invalidTopology(`${failure}. There may be loops in the topology that cannot be resolved.`)
  }
  if ([...readers.keys()].some(name => !counts.has(name))) {
    throw invalidTopology(`${failure}, because a repartition source topic is never used as a sink topic.`)
  }
  return counts
}

function alignJoins(
  subtopologies: readonly Subtopology[],
  joins: readonly (readonly string[])[],
  decided: Map<string, number>,
  countOf: (topic: string) => number,
): string | null {
  const repartitions = subtopologies.flatMap(each => each.repartitionSourceTopics)
  const internal = new Set(repartitions.map(nameOf))
  const fixed = new Set(repartitions.filter(topic => topic.partitions !== 0).map(nameOf))

  // A join normally takes its partition count from its source topics. If it has only repartition topics, Kafka uses the
  // explicit counts of all repartition topics in the topology, even those outside the join.
  const fixedCounts = new Set([...fixed].map(countOf))

  for (const topics of joins.filter(join => join.length > 0)) {
    const sources = topics.filter(topic => !internal.has(topic))
    const given = sources.length > 0 ? new Set(sources.map(countOf)) : fixedCounts
    if (given.size > 1) {
      const shown = (sources.length > 0 ? sources : topics).toSorted().map(topic => `${topic}=${countOf(topic)}`)
      return `Following topics do not have the same number of partitions: [{${shown.join(', ')}}]`
    }

    const [count = largestCount(topics, countOf)] = given
    for (const topic of topics.filter(name => internal.has(name))) {
      if (fixed.has(topic) && countOf(topic) !== count) {
        const own = `Number of partitions [${countOf(topic)}] of repartition topic [${topic}]`
        return `${own} doesn't match number of partitions [${count}] of the source topic.`
      }
      decided.set(topic, count)
    }
  }
  return null
}
