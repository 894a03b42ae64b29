/** Raises the epoch of a consumer group and computes its target assignment. */

import { NO_ASSIGNMENT } from '../assignors/assignor.js'
import { assignRange } from '../assignors/range.js'
import { assignUniform } from '../assignors/uniform.js'
import type { ClusterView } from '../cluster-view.js'
import { type GroupTurn, log, reportRebalance, write } from '../group-turn.js'
import { pacedAssignmentMs } from '../heartbeat-pace.js'
import { listPartitions, mayAssign } from '../heartbeats.js'
import { assignTargets, indexInstanceIds, stableLookup } from '../target-assignment.js'
import type { ConsumerGroup } from './group.js'
import { consumerRecords, epochRecord, targetEpochRecord, targetRecord } from './records.js'
import { unassignedBytes } from './state-bytes.js'

const MEMORY_RETRY_MS = 10_000

type AssignorName = 'uniform' | 'range'

/** The assignors in `group.consumer.assignors`, with class names turned into short names. The first is the default. */
export function assignorNames(cluster: ClusterView): AssignorName[] {
  return cluster.broker['group.consumer.assignors'].map(name => (/range/i.test(name) ? 'range' : 'uniform'))
}

/** The assignor that most members ask for. As in Kafka, `range` wins a tie. */
export function chooseAssignor(cluster: ClusterView, group: ConsumerGroup | undefined): AssignorName {
  const uniform = group?.assignorCounts.get('uniform') ?? 0
  const range = group?.assignorCounts.get('range') ?? 0
  if (uniform + range === 0) return assignorNames(cluster)[0] ?? 'uniform'
  return range >= uniform ? 'range' : 'uniform'
}

/** Raises the group epoch if the caller gives a `reason`, or if the metadata of the subscribed topics has changed. */
export function updateEpoch(turn: GroupTurn, group: ConsumerGroup, reason: string | null): void {
  const { topics } = turn.cluster
  const isHashCurrent = group.topicsVersion === topics.version
  if (reason === null && isHashCurrent) return
  group.topicsVersion = topics.version
  const { groupId, epoch } = group
  const hash = isHashCurrent ? group.metadataHash : topics.metadataHash(group.topicCounts.keys())
  if (reason !== null || hash !== group.metadataHash) {
    write(turn, [epochRecord(groupId, epoch + 1, hash)])
    reportRebalance(turn, group, epoch, reason ?? 'the subscribed topics have changed')
  }
  if (group.hasPartitionMetadata) write(turn, [consumerRecords.record('partitions', { groupId }, null)])
}

/** Computes a new target assignment if the group epoch has risen and the assignment interval has passed. */
export function updateTarget(turn: GroupTurn, group: ConsumerGroup, joiningMemberId?: string): void {
  const { groupId, epoch } = group
  if (group.assignmentEpoch >= epoch || group.isAssigning) return

  const { cluster } = turn
  const options = cluster.optionsOf(groupId)
  const intervalMs = pacedAssignmentMs(turn, group, options['consumer.assignment.interval.ms'])
  if (!mayAssign(turn, group.assignmentTimestampMs, intervalMs) || !hasMemory(turn, group)) return

  const members = Array.from(group.members.values(), ({ memberId, metadata }) => ({
    memberId,
    instanceId: metadata.instanceId,
    topicNames: metadata.topicNames,
    regexTopicNames: group.resolved.get(metadata.regex)?.topics,
    assignment: group.targets.get(memberId) ?? NO_ASSIGNMENT,
  }))

  const assignor = chooseAssignor(cluster, group)
  const instanceIdOf = indexInstanceIds(members)
  assignTargets(turn, group, {
    mayPause: options['consumer.assignor.offload.enable'],
    assignor: (assignor === 'range' ? assignRange : assignUniform)({
      members,
      joiningMemberId,
      memberCountMax: group.memberCountMax,
      homogeneous: isHomogeneous(group),
      topic: stableLookup(name => cluster.topics.byName(name)),
    }),
    recordOf: (memberId, target) => targetRecord(groupId, memberId, listPartitions(target)),
    successorOf: memberId => group.staticMember(instanceIdOf(memberId))?.memberId,
    finish: later => {
      write(later, [targetEpochRecord(groupId, epoch, later.wallTimeMs)])
      const text = `assigned the partitions of group ${groupId} in epoch ${epoch} to ${members.length} members`
      log(later, 'info', { group: groupId, epoch, members: members.length, assignor }, text)
    },
  })
}

/** Whether the memory budget allows assigning the unassigned partitions. If not, the assignment is postponed. */
function hasMemory(turn: GroupTurn, group: ConsumerGroup): boolean {
  if (turn.now < group.memoryRetryAt) return false
  const bytes = unassignedBytes(group, turn.cluster.topics)
  if (bytes <= 0 || turn.account.hasReserveFor(bytes)) return true
  group.memoryRetryAt = turn.now + MEMORY_RETRY_MS
  log(turn, 'warn', { group: group.groupId }, `postponing an assignment: ${turn.account.fullMessage}`)
  return false
}

/** Whether all members name the same topics, or all have the same regular expression and name no topic. */
function isHomogeneous({ members, regexCounts, topicCounts }: ConsumerGroup): boolean {
  const nameCount = regexCounts.size === 0 ? topicCounts.size : 0
  for (const { metadata } of members.values()) if (metadata.topicNames.size !== nameCount) return false
  return [...regexCounts.values()].every(count => count === members.size)
}
