import { ErrorCode } from '#protocol/errors.js'
import type { StreamsGroupDescribeResponse } from '#protocol/messages/streams-group-describe.js'
import { hashMapOrder, javaHash } from '../../../base/java-order.js'
import { ascending, sortedBy } from '../../../base/lists.js'
import { requireGroupOf } from '../group-table.js'
import type { GroupTurn } from '../group-turn.js'
import type { StreamsGroup, StreamsMember } from './group.js'
import { listTasks, NO_TASKS, type TaskNumbers } from './tasks.js'
import { nameOf, type SubtopologyTopics } from './topology.js'

export type DescribedStreamsGroup = StreamsGroupDescribeResponse['groups'][number]

const DescriptionStatus = { NOT_REQUESTED: 0, NOT_STORED: 1, AVAILABLE: 3 }

/** Describes a group for StreamsGroupDescribe. Throws ApiError if there is no such streams group. */
export function describe(turn: GroupTurn, groupId: string, withDescription: boolean): DescribedStreamsGroup {
  const group = requireGroupOf(turn, 'streams', groupId)
  const members = group.inListOrder([...group.members.values()])
  const availability = group.description === null ? DescriptionStatus.NOT_STORED : DescriptionStatus.AVAILABLE
  return {
    errorCode: ErrorCode.NONE,
    groupId,
    groupState: group.state,
    groupEpoch: group.metadata.epoch,
    assignmentEpoch: group.assignmentEpoch,
    topology: describeTopology(group),
    members: members.map(member => describeMember(group, member)),
    topologyDescription: withDescription ? group.description : null,
    topologyDescriptionStatus: withDescription ? availability : DescriptionStatus.NOT_REQUESTED,
    assignorName: 'sticky',
  }
}

/** Describes a group's topology. Once the topology is ready, internal topics show their computed partition counts. */
function describeTopology({ topology, configuration }: StreamsGroup) {
  if (topology === null) return null
  const subtopologies: Iterable<SubtopologyTopics> =
    configuration?.topology.problem === null ? configuration.topology.subtopologies.values() : topology.subtopologies
  return {
    epoch: topology.epoch,
    subtopologies: sortedBy(subtopologies, each => each.subtopologyId).map(each => ({
      subtopologyId: each.subtopologyId,
      sourceTopics: each.sourceTopics.toSorted(),
      repartitionSinkTopics: each.repartitionSinkTopics.toSorted(),
      stateChangelogTopics: sortedBy(each.stateChangelogTopics, nameOf),
      repartitionSourceTopics: sortedBy(each.repartitionSourceTopics, nameOf),
    })),
  }
}

function describeMember(group: StreamsGroup, member: StreamsMember) {
  const { memberId, current } = member
  const { rebalanceTimeoutMs: _, clientTags, ...metadata } = member.metadata
  return {
    ...metadata,
    memberId,
    memberEpoch: current.epoch,
    clientTags: hashMapOrder(clientTags, ({ key }) => javaHash(key)),
    taskOffsets: offsetList(member.taskOffsets),
    taskEndOffsets: offsetList(member.taskEndOffsets),
    assignment: listTasks(current.assigned),
    targetAssignment: listTasks(group.targets.get(memberId) ?? NO_TASKS),
    isClassic: false,
  }
}

function offsetList(offsets: TaskNumbers) {
  return sortedBy(offsets, ([id]) => id).flatMap(([subtopologyId, byPartition]) =>
    ascending(byPartition.keys()).map(partition => ({ subtopologyId, partition, offset: byPartition.get(partition)! })),
  )
}
