/** Decides when a streams group gets a new target assignment, and writes it. */

import type { GroupMembers } from '../assignors/assignor.js'
import { assignStickyTasks } from '../assignors/sticky-tasks.js'
import type { GroupValues } from '../cluster-view.js'
import { requireGroupOf } from '../group-table.js'
import { type GroupTurn, groupAlarm, write } from '../group-turn.js'
import { pacedAssignmentMs } from '../heartbeat-pace.js'
import { mayAssign } from '../heartbeats.js'
import { assignTargets, indexInstanceIds } from '../target-assignment.js'
import type { ConfiguredTopology } from './configured-topology.js'
import type { StreamsGroup } from './group.js'
import type { KeyValue } from './lists.js'
import { targetEpochRecord, targetRecord } from './records.js'
import { type Status, status } from './status.js'

const STANDBY_REPLICAS = 'num.standby.replicas'

/** Lists the group options that affect the assignment, sorted by key. They are stored, to detect a change. */
export function assignmentConfigsOf(options: GroupValues): KeyValue[] {
  const configs = [{ key: STANDBY_REPLICAS, value: String(options['streams.num.standby.replicas']) }]
  const tags = options['streams.rack.aware.assignment.tags']
  if (tags.length > 0) configs.push({ key: 'rack.aware.assignment.tags', value: tags.join() })
  return configs
}

/**
 * Starts the initial delay when the first member joins. Without the delay, that member would restore state for tasks
 * that it loses as soon as the others join.
 */
export function startInitialDelay(turn: GroupTurn, group: StreamsGroup): void {
  const delayMs = turn.cluster.optionsOf(group.groupId)['streams.initial.rebalance.delay.ms']
  if (delayMs === 0 || group.initialDelay !== null) return
  const { groupId } = group
  group.initialDelay = groupAlarm(later => endInitialDelay(later, requireGroupOf(later, 'streams', groupId)))
  turn.deadlines.set(group.initialDelay, turn.now + delayMs)
}

function endInitialDelay(turn: GroupTurn, group: StreamsGroup): void {
  group.initialDelay = null
  if (group.configuration !== null) updateTarget(turn, group, group.configuration.topology)
}

/** Computes a new target assignment if the group epoch has risen. Returns a status if the assignment is delayed. */
export function updateTarget(
  turn: GroupTurn,
  group: StreamsGroup,
  topology: ConfiguredTopology,
  order: Omit<GroupMembers<never>, 'members'> = group,
): Status | null {
  const { groupId, metadata, targets } = group
  if (group.initialDelay !== null) return delayedBy('initial rebalance delay')
  if (group.assignmentEpoch >= metadata.epoch) return null
  if (group.isAssigning) return inProgress()

  const options = turn.cluster.optionsOf(groupId)
  const intervalMs = pacedAssignmentMs(turn, group, options['streams.assignment.interval.ms'])
  if (!mayAssign(turn, group.assignmentTimestampMs, intervalMs)) return delayedBy('assignment interval')

  const members = Array.from(group.members.values(), member => ({
    memberId: member.memberId,
    instanceId: member.metadata.instanceId,
    processId: member.metadata.processId,
    assigned: member.current.assigned,
    taskOffsets: member.taskOffsets,
    target: targets.get(member.memberId),
  }))

  const assignor = assignStickyTasks({
    members,
    joiningMemberId: order.joiningMemberId,
    memberCountMax: order.memberCountMax,
    subtopologies: Array.from(topology.problem === null ? topology.subtopologies.values() : [], each => ({
      id: each.subtopologyId,
      taskCount: each.taskCount,
      stateful: each.stateChangelogTopics.length > 0,
    })),
    standbyReplicas: Number(metadata.lastAssignmentConfigs.find(({ key }) => key === STANDBY_REPLICAS)?.value ?? 0),
  })

  const instanceIdOf = indexInstanceIds(members)
  assignTargets(turn, group, {
    mayPause: options['streams.assignor.offload.enable'],
    assignor,
    recordOf: (memberId, target) => targetRecord(groupId, memberId, target),
    successorOf: memberId => group.staticMember(instanceIdOf(memberId))?.memberId,
    finish: later => write(later, [targetEpochRecord(groupId, metadata.epoch, later.wallTimeMs)]),
  })
  return group.isAssigning ? inProgress() : null
}

function inProgress(): Status {
  return status('ASSIGNMENT_DELAYED', 'Assignment calculation is in progress.')
}

function delayedBy(option: string): Status {
  return status('ASSIGNMENT_DELAYED', `Assignment delayed due to the configured ${option}.`)
}
