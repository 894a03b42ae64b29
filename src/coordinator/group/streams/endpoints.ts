/** Tells members which instance has the state of each partition, for interactive queries. */
import { hashMapOrder, javaHash } from '../../../base/java-order.js'
import { ascending } from '../../../base/lists.js'
import type { Address } from '../../../runtime/host-addresses.js'
import type { Assignment } from '../assignors/assignor.js'
import type { TopicView } from '../topic-view.js'
import type { ConfiguredTopology } from './configured-topology.js'
import type { StreamsGroup, StreamsMember } from './group.js'
import { inputsOf, type SubtopologyTopics } from './topology.js'

interface TopicPartitions {
  readonly topic: string
  readonly partitions: readonly number[]
}

export interface EndpointPartitions {
  readonly userEndpoint: Address
  readonly activePartitions: readonly TopicPartitions[]
  readonly standbyPartitions: readonly TopicPartitions[]
}

export function sameEndpoint(a: Address | null, b: Address | null): boolean {
  return a?.host === b?.host && a?.port === b?.port
}

/** Lists each member's interactive query endpoint, if any, with its partitions. The `asking` member comes last. */
export function listEndpoints(
  group: StreamsGroup,
  asking: StreamsMember,
  topology: ConfiguredTopology,
  topics: TopicView,
): EndpointPartitions[] {
  const others = [...group.members.values()].filter(
    member => member !== asking && member.metadata.userEndpoint !== null,
  )
  return [...group.inListOrder(others), asking].flatMap(member => {
    const { userEndpoint } = member.metadata
    if (userEndpoint === null) return []
    if (member.served?.topology !== topology) {
      const { active, standby, warmup } = member.current.assigned
      const activePartitions = inputPartitions([active], topology.subtopologies, topics)
      const standbyPartitions = inputPartitions([standby, warmup], topology.subtopologies, topics)
      member.served = { topology, partitions: { userEndpoint, activePartitions, standbyPartitions } }
    }
    return [member.served.partitions]
  })
}

/** Lists the partitions that these tasks read. Task n reads partition n of each input topic that has one. */
export function inputPartitions(
  assignments: readonly Assignment[],
  subtopologies: ReadonlyMap<string, SubtopologyTopics>,
  topics: TopicView,
): TopicPartitions[] {
  const distinct = (names: string[]) => hashMapOrder([...new Set(names)], javaHash)
  return distinct(assignments.flatMap(each => [...each.keys()])).flatMap(id => {
    const subtopology = subtopologies.get(id)
    if (subtopology === undefined) return []
    const tasks = ascending(new Set(assignments.flatMap(each => [...(each.get(id) ?? [])])))
    return distinct(inputsOf(subtopology)).flatMap(topic => {
      const count = topics.byName(topic)?.partitionCount ?? 0
      const partitions = tasks.slice(0, count).filter(partition => partition < count)
      return partitions.length === 0 ? [] : [{ topic, partitions }]
    })
  })
}
