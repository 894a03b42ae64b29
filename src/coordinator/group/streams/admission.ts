/** Validates a heartbeat against its group, without changing any state. The checks run in the same order as Kafka's. */

import { ApiError, ErrorCode } from '#protocol/errors.js'
import { entryOf } from '../../../base/lists.js'
import type { TaskSet } from '../assignors/assignor.js'
import { JOIN_EPOCH, STATIC_LEAVE_EPOCH } from '../consumer/member.js'
import { requireGroupOf } from '../group-table.js'
import type { GroupTurn } from '../group-turn.js'
import { requireRoom } from '../heartbeats.js'
import { requireMember, requireVacancy, unreleasedInstance } from '../member-checks.js'
import type { GroupRecord } from '../records.js'
import { type ConfiguredTopology, configureTopology } from './configured-topology.js'
import { sameEndpoint } from './endpoints.js'
import { type Configuration, NO_METADATA, type StreamsGroup, type StreamsMember, type ThreadMetadata } from './group.js'
import { malformed, requireDistinct, samePairs, sortedPairs } from './lists.js'
import { bytesOf, GROUP_BYTES, MEMBER_BYTES, TASK_BYTES, topologyBytes } from './memory.js'
import { memberRecord, topologyRecord } from './records.js'
import { type HeartbeatClient, type HeartbeatRequest, invalidRequest } from './request.js'
import { containsTasks, ROLES, readTasks, type TaskNumbers } from './tasks.js'
import { indexTopology, plainTopology, sameTopology, type Topology, type TopologyValue } from './topology.js'

export interface Admission {
  /** The existing group, or undefined if the heartbeat creates it. */
  readonly group: StreamsGroup | undefined
  /** The sender's existing member entry, if any. For a restarted static member, the entry under its old id. */
  readonly known: StreamsMember | undefined
  readonly isReplacement: boolean
  readonly before: ThreadMetadata
  /** The member's metadata after the heartbeat. It is the same object as `before` if nothing changes. */
  readonly metadata: ThreadMetadata
  /** The records to write for the member and the topology, if they are new or changed. */
  readonly records: readonly GroupRecord[]
  readonly configuration: Configuration
  readonly owned: TaskSet | null
  readonly taskOffsets: TaskNumbers | null
  readonly taskEndOffsets: TaskNumbers | null
  /** By how many bytes the reported task offsets increase the group's memory. */
  readonly offsetBytes: number
}

/** Checks a heartbeat and returns what it would change. Throws ApiError if the heartbeat is refused. */
export function admit(turn: GroupTurn, request: HeartbeatRequest, client: HeartbeatClient): Admission {
  const { groupId, memberId, instanceId } = request
  const isJoining = request.memberEpoch === JOIN_EPOCH
  const group = isJoining ? groupToJoin(turn, groupId) : requireGroupOf(turn, 'streams', groupId, 'Streams group')
  const known = group && (isJoining ? joiningMember(turn, group, request) : requireMember(group, memberId, instanceId))
  const isReplacement = isJoining && instanceId !== null && known?.metadata.instanceId === instanceId
  const owned = readOwnedTasks(request)
  if (!isJoining) checkEpoch(known!, request.memberEpoch, owned)

  const before = known?.metadata ?? NO_METADATA
  const metadata = updatedMetadata(before, request, client)
  const records = metadata === before ? [] : [memberRecord(groupId, memberId, metadata)]
  const fresh = newTopology(group?.topology ?? null, request.topology)
  if (fresh !== null) records.push(topologyRecord(groupId, fresh))
  // Check the record size first, so that an oversized topology is refused before it is processed.
  requireRoom(turn, groupId, records, 0)
  const configuration = configure(turn, group?.topology ?? indexTopology(fresh!), group?.configuration ?? null)
  if (owned !== null) checkTasks(configuration.topology, owned)

  const taskOffsets = readTaskOffsets(request.taskOffsets)
  const taskEndOffsets = readTaskOffsets(request.taskEndOffsets)
  const reporter = isReplacement ? undefined : known
  const offsetBytes = growth(reporter?.taskOffsets, taskOffsets) + growth(reporter?.taskEndOffsets, taskEndOffsets)
  let bytes = offsetBytes + growth(known?.metadata, metadata) + topologyBytes(fresh)
  if (known === undefined) bytes += MEMBER_BYTES + bytesOf(memberId)
  if (group === undefined) bytes += GROUP_BYTES + bytesOf(groupId)
  const hasTasks = group !== undefined && group.state !== 'Empty' && group.state !== 'NotReady'
  if (!hasTasks && configuration.topology.problem === null) bytes += TASK_BYTES * configuration.topology.taskCount
  requireRoom(turn, groupId, records, bytes)
  return {
    group,
    known,
    isReplacement,
    before,
    metadata,
    records,
    configuration,
    owned,
    taskOffsets,
    taskEndOffsets,
    offsetBytes,
  }
}

function growth(before: object | undefined, after: object | null): number {
  return after === null || after === before ? 0 : bytesOf(after) - bytesOf(before)
}

/** Returns the streams group to join, or undefined if it must be created. It may replace an empty classic group. */
function groupToJoin(turn: GroupTurn, groupId: string): StreamsGroup | undefined {
  const group = turn.groups.get(groupId)
  const isFree = group === undefined || (group.type === 'classic' && group.state === 'Empty')
  return isFree ? undefined : requireGroupOf(turn, 'streams', groupId)
}

function joiningMember(turn: GroupTurn, group: StreamsGroup, { memberId, instanceId }: HeartbeatRequest) {
  const owner = group.staticMember(instanceId)
  if (owner !== undefined && owner.current.epoch !== STATIC_LEAVE_EPOCH) {
    throw unreleasedInstance(memberId, instanceId!, owner.memberId)
  }
  const member = owner ?? group.members.get(memberId)
  if (member === undefined) requireVacancy(turn, group)
  return member
}

function readOwnedTasks({ activeTasks, standbyTasks, warmupTasks }: HeartbeatRequest): TaskSet | null {
  if (activeTasks === null || standbyTasks === null || warmupTasks === null) return null
  for (const list of [activeTasks, standbyTasks, warmupTasks]) {
    requireDistinct(list, ids => ids.subtopologyId, 'a subtopology')
  }
  return readTasks({ activeTasks, standbyTasks, warmupTasks })
}

/**
 * Throws if the member epoch is wrong. The previous epoch is accepted, since a response may have been lost, but only if
 * all tasks that the member reports are still assigned to it.
 */
function checkEpoch({ current }: StreamsMember, epoch: number, owned: TaskSet | null): void {
  if (epoch === current.epoch) return
  if (epoch < current.epoch && epoch === current.previousEpoch && owned !== null) {
    const hasSubtopologies = ROLES.every(role => [...owned[role].keys()].every(id => current.assigned[role].has(id)))
    if (hasSubtopologies && containsTasks(current.assigned, owned)) return
  }
  throw new ApiError(
    ErrorCode.FENCED_MEMBER_EPOCH,
    `The streams group member has a ${epoch > current.epoch ? 'greater' : 'smaller'} member epoch (${epoch}) than ` +
      `the one known by the group coordinator (${current.epoch}). ` +
      'The member must abandon all its partitions and rejoin.',
  )
}

/** Merges a heartbeat into the member's metadata. Fields that the heartbeat omits keep their old values. */
function updatedMetadata(before: ThreadMetadata, request: HeartbeatRequest, client: HeartbeatClient): ThreadMetadata {
  const { clientTags, rebalanceTimeoutMs } = request
  if (clientTags !== null) requireDistinct(clientTags, tag => tag.key, 'a client tag')
  const endpoint = request.userEndpoint ?? (request.memberEpoch === JOIN_EPOCH ? null : before.userEndpoint)
  const after = {
    instanceId: request.instanceId ?? before.instanceId,
    rackId: request.rackId ?? before.rackId,
    clientId: client.clientId,
    clientHost: client.clientHost,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? before.rebalanceTimeoutMs : rebalanceTimeoutMs,
    topologyEpoch: request.topology?.epoch ?? before.topologyEpoch,
    processId: request.processId ?? before.processId,
    userEndpoint: endpoint && { host: endpoint.host, port: endpoint.port },
    clientTags: clientTags === null ? before.clientTags : sortedPairs(clientTags),
  }
  const isSame =
    sameAssignorInput(before, after) &&
    sameEndpoint(before.userEndpoint, after.userEndpoint) &&
    before.instanceId === after.instanceId &&
    before.clientId === after.clientId &&
    before.clientHost === after.clientHost &&
    before.rebalanceTimeoutMs === after.rebalanceTimeoutMs
  return isSame ? before : after
}

/** Compares the fields that an assignor may use. */
export function sameAssignorInput(a: ThreadMetadata, b: ThreadMetadata): boolean {
  if (a.topologyEpoch !== b.topologyEpoch || a.rackId !== b.rackId || a.processId !== b.processId) return false
  return a.clientTags === b.clientTags || samePairs(a.clientTags, b.clientTags)
}

/** Returns the topology to store, or null if the stored topology stays. */
function newTopology(stored: Topology | null, sent: TopologyValue | null): TopologyValue | null {
  if (sent === null) {
    if (stored !== null) return null
    throw new ApiError(ErrorCode.FENCED_MEMBER_EPOCH, 'The group has no topology. The member must rejoin.')
  }
  if (sent.epoch < 0) throw malformed('the topology epoch is negative')
  requireDistinct(sent.subtopologies, each => each.subtopologyId, 'a subtopology')
  if (stored === null) return plainTopology(sent)
  if (sent.epoch < stored.epoch || sameTopology(stored, sent)) return null
  throw invalidRequest('Topology updates are not supported yet.')
}

function configure({ cluster: { topics } }: GroupTurn, topology: Topology, last: Configuration | null): Configuration {
  if (last?.topicsVersion === topics.version) return last
  const metadataHash = topics.metadataHash(topology.requiredTopics)
  const countOf = (name: string) => topics.byName(name)?.partitionCount
  const configured = last?.metadataHash === metadataHash ? last.topology : configureTopology(topology, countOf)
  return { topicsVersion: topics.version, metadataHash, topology: configured }
}

function checkTasks({ problem, subtopologies }: ConfiguredTopology, owned: TaskSet): void {
  if (problem !== null) return
  for (const [id, partitions] of ROLES.flatMap(role => [...owned[role]])) {
    const count = subtopologies.get(id)?.taskCount
    if (count === undefined) throw invalidRequest(`Subtopology ${id} does not exist in the topology.`)
    for (const partition of partitions) {
      if (partition >= 0 && partition < count) continue
      throw invalidRequest(
        `Task ${partition} for subtopology ${id} is invalid. Number of tasks for this subtopology: ${count}`,
      )
    }
  }
}

function readTaskOffsets(reported: HeartbeatRequest['taskOffsets']): TaskNumbers | null {
  if (reported === null) return null
  const offsets = new Map<string, Map<number, number>>()
  for (const { subtopologyId: id, partition, offset } of reported) {
    const byPartition = entryOf(offsets, id, () => new Map<number, number>())
    if (byPartition.has(partition)) {
      throw invalidRequest(`Task offsets contain a duplicate entry for subtopology ${id} and partition ${partition}.`)
    }
    byPartition.set(partition, offset)
  }
  return offsets
}
