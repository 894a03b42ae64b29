/** Parts of the requests of streams groups. */
import type { InternalTopic, Subtopology } from '#src/coordinator/group/streams/topology.js'
import type { SeededRandom } from './random.js'

export const IN_MEMORY_PLUGIN = 'org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin'

export function internal(name: string, more: Partial<InternalTopic> = {}): InternalTopic {
  return { name, partitions: 0, replicationFactor: 0, topicConfigs: [], ...more }
}

export function subtopology(id: string, sourceTopics: readonly string[], more: Partial<Subtopology> = {}): Subtopology {
  return {
    subtopologyId: id,
    sourceTopics,
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
    ...more,
  }
}

export function joined(sourceTopics: readonly number[], repartitionSourceTopics: readonly number[] = []) {
  return { copartitionGroups: [{ sourceTopics, sourceTopicRegex: [], repartitionSourceTopics }] }
}

/** The report of active tasks of subtopology '0'. */
export function owning(...partitions: number[]) {
  const activeTasks = partitions.length === 0 ? [] : [{ subtopologyId: '0', partitions }]
  return { activeTasks, standbyTasks: [], warmupTasks: [] }
}

/** The fields of a first heartbeat. */
export function joining(subtopologies: readonly Subtopology[], epoch = 0) {
  return { memberEpoch: 0, rebalanceTimeoutMs: 30_000, topology: { epoch, subtopologies }, ...owning() }
}

export function node(name: string, nodeType: number) {
  return {
    name,
    nodeType,
    sourceTopics: ['in', 'in'],
    sinkTopic: 'out',
    stores: ['store'],
    successors: ['b', 'a', 'b'],
  }
}

/** Subtopologies with joins, loops and gaps. Many are invalid. */
export function randomSubtopologies(
  random: SeededRandom,
  sources: readonly string[],
  internalTopic: (name: string, partitions: number) => InternalTopic,
): Subtopology[] {
  const some = <T>(items: readonly T[], oneIn: number) => items.filter(() => random.below(oneIn) === 0)
  const repartitions = ['r1', 'r2', 'r3'].map(name => internalTopic(name, random.pick([0, 0, 0, 2, 3])))
  return ['10', '0', 'x', '2'].slice(random.below(3)).map(id => {
    const repartitionSourceTopics = some(repartitions, 3)
    const own = repartitionSourceTopics.length === 0 ? [random.pick(sources)] : some(sources, 4)
    return subtopology(id, own, {
      repartitionSourceTopics,
      repartitionSinkTopics: some(repartitions, 2).map(({ name }) => name),
      stateChangelogTopics: some([internalTopic(`log-${id}`, 0)], 2),
      ...(random.below(2) === 0 ? joined([...own.keys()], [...repartitionSourceTopics.keys()]) : {}),
    })
  })
}
