/**
 * Handles StreamsGroupHeartbeat. A heartbeat can advance three epochs, in this order:
 *
 * - The group epoch is bumped when members, topics or options have changed.
 * - The assignment epoch catches up with the group epoch when the assignor has computed the new targets.
 * - The member epoch catches up with the assignment epoch when the member has revoked the tasks outside its target.
 */

import { ErrorCode } from '#protocol/errors.js'
import type { StreamsGroupHeartbeatResponse } from '#protocol/messages/streams-group-heartbeat.js'
import { hashMapOrder, javaHash } from '../../../base/java-order.js'
import type { Millis } from '../../../runtime/ports.js'
import type { TaskSet } from '../assignors/assignor.js'
import { JOIN_EPOCH, STATIC_LEAVE_EPOCH } from '../consumer/member.js'
import { requireGroupOf } from '../group-table.js'
import { type GroupTurn, write } from '../group-turn.js'
import { pacedHeartbeatMs } from '../heartbeat-pace.js'
import { rejoinIfVanished } from '../heartbeats.js'
import { expectFreeTasks } from '../invariants.js'
import { requireMember } from '../member-checks.js'
import { groupRecord } from '../records.js'
import { type Admission, admit, sameAssignorInput } from './admission.js'
import { listEndpoints, sameEndpoint } from './endpoints.js'
import { StreamsGroup, type StreamsMember } from './group.js'
import { samePairs } from './lists.js'
import { removeMember, startEpoch, watchRevocation, watchSession } from './members.js'
import { grow, reserveTasks } from './memory.js'
import { activeEpochs, isReconciled, reconcile } from './reconcile.js'
import { currentRecord, memberRecord, streamsRecords, targetEpochRecord, targetRecord } from './records.js'
import type { HeartbeatClient, HeartbeatRequest } from './request.js'
import { type Status, StatusCode, status } from './status.js'
import { assignmentConfigsOf, startInitialDelay, updateTarget } from './target.js'
import { listTasks, NO_TASKS, sameTasks } from './tasks.js'
import type { InternalTopic } from './topology.js'
import { requestDescription } from './topology-description.js'

/** Member ids in a status are cut to this length, so that the status fits into a protocol string. */
const ID_LENGTH_SHOWN = 10_000

export interface StreamsHeartbeatResult {
  readonly response: StreamsGroupHeartbeatResponse
  /** Internal topics that do not exist yet. The caller creates them with the permissions of the client. */
  readonly missingTopics: readonly InternalTopic[]
}

/** Builds a response without tasks, for a refused heartbeat or for a member that leaves. */
export function bareResponse(errorCode: ErrorCode, errorMessage: string | null = null): StreamsGroupHeartbeatResponse {
  const numbers = { memberEpoch: 0, heartbeatIntervalMs: 0, taskOffsetIntervalMs: 0, endpointInformationEpoch: 0 }
  return { errorCode, errorMessage, memberId: '', status: [], ...numbers }
}

/** Handles a StreamsGroupHeartbeat that `requestError` has accepted. Throws ApiError to refuse it. */
export function heartbeat(turn: GroupTurn, request: HeartbeatRequest, client: HeartbeatClient): StreamsHeartbeatResult {
  rejoinIfVanished(turn, request.groupId, request.memberEpoch)
  if (request.memberEpoch < 0) return leave(turn, request)
  const { groupId, memberId } = request
  const admission = admit(turn, request, client)
  const { topology } = admission.configuration
  const isFirstRecord = !turn.groups.has(groupId)
  const isFirstMember = (admission.group?.members.size ?? 0) === 0
  const order = {
    joiningMemberId: admission.known?.memberId === memberId ? undefined : memberId,
    memberCountMax: admission.group?.memberCountMax,
  }

  const group = store(turn, request, admission)
  const member = group.members.get(memberId)!
  reserveTasks(turn, group, topology.problem === null ? topology.taskCount : 0)
  watchSession(turn, group, member)
  updateGroupEpoch(turn, group, member, request, admission)
  if (isFirstMember) startInitialDelay(turn, group)
  const delay = updateTarget(turn, group, topology, order)
  const hasNewTasks = updateMemberEpoch(turn, group, member, admission.owned)

  const { userEndpoint } = member.metadata
  const hasMoved = !sameEndpoint(admission.before.userEndpoint, userEndpoint) || (hasNewTasks && userEndpoint !== null)
  const endpointEpoch = (group.endpointEpoch + Number(hasMoved)) | 0
  // Kafka forgets these two fields if this heartbeat has created the group. Copy that, so that our responses match.
  if (admission.group !== undefined) {
    group.endpointEpoch = endpointEpoch
    group.configuration = admission.configuration
  }
  const sendsTasks = hasNewTasks || request.memberEpoch === JOIN_EPOCH || hasMissedTasks(member, client, admission)
  member.connectionId = client.connectionId
  member.gotNewTasks = hasNewTasks
  const tasks = sendsTasks ? listTasks(member.current.assigned, ids => hashMapOrder(ids, javaHash)) : null
  const knowsEndpoints = endpointEpoch === request.endpointInformationEpoch
  const options = turn.cluster.optionsOf(groupId)
  const lag = options['streams.acceptable.recovery.lag']
  const stale = staleStatus(group, member)
  const tags = client.apiVersion >= 1 ? tagStatus(member, options['streams.rack.aware.assignment.tags']) : null
  const response = {
    errorCode: ErrorCode.NONE,
    memberId,
    memberEpoch: member.current.epoch,
    heartbeatIntervalMs: chooseIntervalMs(turn, group, topology.problem, options['streams.heartbeat.interval.ms']),
    taskOffsetIntervalMs: options['streams.task.offset.interval.ms'],
    acceptableRecoveryLag: Number.isSafeInteger(lag) ? lag : Infinity,
    status: [stale, delay, topology.problem, shutdownStatus(group), tags].filter(each => each !== null),
    activeTasks: tasks?.activeTasks ?? null,
    standbyTasks: tasks?.standbyTasks ?? null,
    warmupTasks: tasks?.warmupTasks ?? null,
    topologyDescriptionRequired: client.apiVersion >= 1 && stale === null && requestDescription(turn, group),
    endpointInformationEpoch: isFirstRecord ? 0 : endpointEpoch,
    partitionsByUserEndpoint: knowsEndpoints ? null : listEndpoints(group, member, topology, turn.cluster.topics),
  }
  return { response, missingTopics: topology.missingTopics }
}

/**
 * Whether a member that has reconnected may have missed its assignment, so that it must be sent again. Kafka sends an
 * assignment only once: if that response is lost, nobody runs the new tasks until the next rebalance.
 */
function hasMissedTasks(member: StreamsMember, client: HeartbeatClient, { owned }: Admission): boolean {
  if (member.connectionId === client.connectionId) return false
  return owned === null ? member.gotNewTasks : !sameTasks(owned, member.current.assigned)
}

/** Call this if a heartbeat's response was replaced by an error. The next response then resends any missed tasks. */
export function onResponseLost({ groups }: GroupTurn, groupId: string, memberId: string): void {
  const group = groups.get(groupId)
  const member = group instanceof StreamsGroup ? group.members.get(memberId) : undefined
  if (member !== undefined) member.connectionId = null
}

function chooseIntervalMs(turn: GroupTurn, group: StreamsGroup, problem: Status | null, configuredMs: Millis): Millis {
  // Kafka Streams fails if source topics are still missing after two heartbeat intervals, so the interval must not be
  // shortened in this case.
  if (problem?.statusCode === StatusCode.MISSING_SOURCE_TOPICS) return configuredMs
  return pacedHeartbeatMs(turn, group, configuredMs, problem === null && group.state !== 'Stable')
}

/** Stores the member's metadata, topology and task offsets from a heartbeat, and returns the group. */
function store(turn: GroupTurn, request: HeartbeatRequest, admission: Admission): StreamsGroup {
  const { groupId, memberId } = request
  if (admission.group === undefined && turn.groups.has(groupId)) write(turn, [groupRecord(groupId, null)])
  if (admission.isReplacement) replace(turn, admission.group!, admission.known!, memberId)
  write(turn, admission.records)
  const group = admission.group ?? requireGroupOf(turn, 'streams', groupId)
  const member = group.members.get(memberId)!
  member.taskOffsets = admission.taskOffsets ?? member.taskOffsets
  member.taskEndOffsets = admission.taskEndOffsets ?? member.taskEndOffsets
  grow(turn, group, admission.offsetBytes)
  if (request.shutdownApplication) group.shutdownRequestedBy ??= memberId
  return group
}

/** Moves a restarted static member's tasks to its new member id, without a rebalance. */
function replace(turn: GroupTurn, group: StreamsGroup, old: StreamsMember, memberId: string): void {
  const { groupId } = group
  const namesake = group.members.get(memberId)
  // If another member already has the new member id, remove that member, which starts a rebalance. Simply overwriting
  // its records would leave its tasks without an owner.
  if (namesake !== undefined && namesake !== old) removeMember(turn, group, namesake, 'has taken another instance id')
  write(turn, [
    ...streamsRecords.memberTombstones(groupId, old.memberId),
    memberRecord(groupId, memberId, old.metadata),
    targetRecord(groupId, memberId, group.targets.get(old.memberId) ?? NO_TASKS),
    currentRecord(groupId, memberId, { ...old.current, epoch: JOIN_EPOCH, previousEpoch: JOIN_EPOCH }),
  ])
}

function updateGroupEpoch(
  turn: GroupTurn,
  group: StreamsGroup,
  member: StreamsMember,
  { instanceId }: HeartbeatRequest,
  { known, before, metadata, configuration: { metadataHash, topology } }: Admission,
): void {
  const last = group.metadata
  const validatedTopologyEpoch = topology.problem === null ? group.topology!.epoch : -1
  const lastAssignmentConfigs = assignmentConfigsOf(turn.cluster.optionsOf(group.groupId))
  const start = (reason: string) =>
    startEpoch(turn, group, reason, { metadataHash, validatedTopologyEpoch, lastAssignmentConfigs })
  // Rebalance if the member's metadata has changed. For a static member, ignore fields that the assignor does not use.
  if (metadata !== before && (instanceId === null || !sameAssignorInput(before, metadata))) {
    start(`member ${member.memberId} has ${known === undefined ? 'joined' : 'changed'}`)
  } else if (metadataHash !== last.metadataHash || validatedTopologyEpoch !== last.validatedTopologyEpoch) {
    start('topics of the topology have changed')
  } else if (!samePairs(lastAssignmentConfigs, last.lastAssignmentConfigs)) start('configs of the group have changed')
  else if (group.state === 'Stable' && !hasReachedTarget(group, member)) {
    // The group is stable, yet the member's tasks differ from its target: a previous coordinator may have left it with
    // a warm-up task. Bump the epoch without changing the target, so that the member is reconciled again.
    start(`member ${member.memberId} does not have the tasks of its target`)
    write(turn, [targetEpochRecord(group.groupId, group.metadata.epoch, group.assignmentTimestampMs)])
  }
}

function hasReachedTarget(group: StreamsGroup, member: StreamsMember): boolean {
  const target = group.targets.get(member.memberId) ?? NO_TASKS
  if (member.reached !== target && sameTasks(target, member.current.assigned)) member.reached = target
  return member.reached === target
}

/** Moves a member one step towards its target assignment. Returns whether its assigned tasks have changed. */
function updateMemberEpoch(
  turn: GroupTurn,
  group: StreamsGroup,
  member: StreamsMember,
  owned: TaskSet | null,
): boolean {
  const { memberId, current, metadata } = member
  const { assignmentEpoch: targetEpoch, holders } = group
  if (isReconciled(current, targetEpoch)) return false
  const target = group.targets.get(memberId) ?? NO_TASKS
  const next = reconcile({ current, processId: metadata.processId, target, targetEpoch, owned, holders })
  if (next === current) return false
  expectFreeTasks(group.groupId, holders, current.assigned, next.assigned)
  write(turn, [currentRecord(group.groupId, memberId, next)])
  watchRevocation(turn, group, member)
  return !sameTasks(current.assigned, next.assigned)
}

function leave(turn: GroupTurn, request: HeartbeatRequest): StreamsHeartbeatResult {
  const { groupId, memberId, memberEpoch } = request
  const group = requireGroupOf(turn, 'streams', groupId)
  // Even a member that was already removed can ask the others to shut down.
  if (request.shutdownApplication && group.members.size > 0) group.shutdownRequestedBy ??= memberId
  const member = requireMember(group, memberId, request.instanceId)
  if (memberEpoch === STATIC_LEAVE_EPOCH) {
    // The static member will rejoin with member epoch 0. Mark its tasks as owned since epoch 0, so that it can commit.
    const activeSince = activeEpochs([member.current.assigned], () => JOIN_EPOCH)
    const paused = { ...member.current, epoch: STATIC_LEAVE_EPOCH, revoking: NO_TASKS, activeSince }
    write(turn, [currentRecord(groupId, memberId, paused)])
    watchRevocation(turn, group, member)
  } else removeMember(turn, group, member, 'has left')
  return { response: { ...bareResponse(ErrorCode.NONE), memberId, memberEpoch }, missingTopics: [] }
}

function staleStatus(group: StreamsGroup, { metadata: { topologyEpoch } }: StreamsMember): Status | null {
  const { epoch } = group.topology!
  if (topologyEpoch >= epoch) return null
  const detail = `The member's topology epoch ${topologyEpoch} is behind the group's topology epoch ${epoch}.`
  return status('STALE_TOPOLOGY', detail)
}

function shutdownStatus({ shutdownRequestedBy: memberId }: StreamsGroup): Status | null {
  if (memberId === null) return null
  const what = 'encountered a fatal error and requested a shutdown for the entire application'
  return status('SHUTDOWN_APPLICATION', `Streams group member ${memberId.slice(0, ID_LENGTH_SHOWN)} ${what}.`)
}

function tagStatus({ metadata }: StreamsMember, required: readonly string[]): Status | null {
  const missing = required.filter(name => !metadata.clientTags.some(({ key }) => key === name))
  if (missing.length === 0) return null
  const problem = `Missing required client tags for rack-aware standby assignment: [${missing.join(', ')}].`
  return status('MISSING_CLIENT_TAGS', `${problem} Configure them via 'client.tag.<tagKey>' in your Streams config.`)
}
