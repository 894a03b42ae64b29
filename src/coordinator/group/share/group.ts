import { ZERO_UUID } from '#protocol/schema.js'
import { addCount } from '../../../base/lists.js'
import type { Millis } from '../../../runtime/ports.js'
import type { Alarm } from '../../deadlines.js'
import { type Assignment, NO_ASSIGNMENT } from '../assignors/assignor.js'
import { namesBytes } from '../consumer/state-bytes.js'
import type { GroupBase } from '../group-rules.js'
import { requireGroupOf } from '../group-table.js'
import type { GroupDue, GroupTables } from '../group-turn.js'
import { readAssignment } from '../heartbeats.js'
import type { ShareContent } from './records.js'

export interface ShareMember {
  readonly memberId: string
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly topicNames: ReadonlySet<string>
  readonly epoch: number
  readonly previousEpoch: number
  readonly assigned: Assignment
}

/** The partitions for which share coordinators may have state, by topic id. See partitions.ts. */
export interface StatePartitions {
  readonly initializing: Assignment
  readonly initialized: Assignment
  readonly deleting: ReadonlySet<string>
  readonly names: ReadonlyMap<string, string>
  /** The names of the group's topics that were missing or deleted, oldest first. All their records are new to it. */
  readonly awaited: ReadonlySet<string>
}

type ValueOf<Kind> = Extract<ShareContent, { readonly kind: Kind }>['value']

/** A share group (KIP-932). Several members may have the same partition, so none has to revoke anything. */
export class ShareGroup implements GroupBase {
  readonly type = 'share'
  readonly groupId: string

  // The following fields are rebuilt from the log by `replay`, except `isAssigning`.
  epoch = 1
  metadataHash = 0n
  assignmentEpoch = 1
  isAssigning = false
  assignmentTimestampMs: Millis = 0
  readonly members = new Map<string, ShareMember>()
  readonly targets = new Map<string, Assignment>()
  /** The partitions that may have share state, or null if the group has never had or awaited any. */
  partitions: StatePartitions | null = null
  /** The number of members that subscribe to each topic name. */
  readonly subscribers = new Map<string, number>()
  memberCountMax = 0
  bytes: number

  // The following fields are not replicated.
  readonly sessions = new Map<string, Alarm<GroupDue>>()
  /** The `TopicView.version` at which the group's topics were last checked, or -1 to force a check. */
  checkedVersion = -1
  /** When a heartbeat may next trigger the initialization of missing share state. Infinity if none is missing. */
  initializeAt: Millis = Infinity
  /** The state epoch of an InitializeShareGroupState request that may still be in flight, or -1. */
  unsettledEpoch = -1

  constructor(groupId: string) {
    this.groupId = groupId
    this.bytes = shareGroupBytes(groupId)
  }

  get state(): 'Empty' | 'Stable' {
    return this.members.size === 0 ? 'Empty' : 'Stable'
  }

  /** Applies a record. It must not rely on earlier records, because compaction may have removed them. */
  replay(content: ShareContent): void {
    switch (content.kind) {
      case 'epoch':
        this.epoch = content.value?.epoch ?? -1
        this.metadataHash = content.value?.metadataHash ?? 0n
        break
      case 'targetEpoch':
        this.assignmentEpoch = content.value?.assignmentEpoch ?? -1
        this.assignmentTimestampMs = content.value?.assignmentTimestamp ?? 0
        break
      case 'member':
        this.#replayMember(content.key.memberId, content.value)
        break
      case 'current':
        this.#replayCurrent(content.key.memberId, content.value)
        break
      case 'target':
        this.#replayTarget(content.key.memberId, content.value)
        break
      case 'partitions':
        this.#replayPartitions(content.value)
    }
  }

  #replayMember(memberId: string, value: ValueOf<'member'>): void {
    const before = this.members.get(memberId) ?? newMember(memberId)
    for (const name of before.topicNames) addCount(this.subscribers, name, -1)
    this.checkedVersion = -1
    if (value === null) {
      this.#setMember(memberId, undefined)
      return
    }
    const { rackId, clientId, clientHost } = value
    const topicNames = new Set(value.subscribedTopicNames)
    for (const name of topicNames) addCount(this.subscribers, name, 1)
    this.#setMember(memberId, { ...before, rackId, clientId, clientHost, topicNames })
  }

  #replayCurrent(memberId: string, value: ValueOf<'current'>): void {
    const before = this.members.get(memberId)
    if (before === undefined && value === null) return
    this.#setMember(memberId, {
      ...(before ?? newMember(memberId)),
      epoch: value?.memberEpoch ?? -1,
      previousEpoch: value?.previousMemberEpoch ?? -1,
      assigned: readAssignment(value?.assignedPartitions ?? []),
    })
  }

  #replayTarget(memberId: string, value: ValueOf<'target'>): void {
    const target = value === null ? undefined : readAssignment(value.topicPartitions)
    this.bytes += assignmentBytes(target) - assignmentBytes(this.targets.get(memberId))
    if (target === undefined) this.targets.delete(memberId)
    else this.targets.set(memberId, target)
  }

  #replayPartitions(value: ValueOf<'partitions'>): void {
    this.bytes -= partitionsBytes(this.partitions)
    const deleting = value?.deletingTopics.filter(({ topicId }) => topicId !== ZERO_UUID) ?? []
    const awaited = value?.deletingTopics.filter(({ topicId }) => topicId === ZERO_UUID) ?? []
    this.partitions = value && {
      initializing: readAssignment(value.initializingTopics),
      initialized: readAssignment(value.initializedTopics),
      deleting: new Set(deleting.map(({ topicId }) => topicId)),
      awaited: new Set(awaited.map(({ topicName }) => topicName)),
      names: new Map(
        [...value.initializingTopics, ...value.initializedTopics, ...deleting].map(topic => [
          topic.topicId,
          topic.topicName,
        ]),
      ),
    }
    this.bytes += partitionsBytes(this.partitions)
    this.checkedVersion = -1
  }

  #setMember(memberId: string, member: ShareMember | undefined): void {
    this.bytes += shareMemberBytes(member) - shareMemberBytes(this.members.get(memberId))
    if (member === undefined) this.members.delete(memberId)
    else this.members.set(memberId, member)
    this.memberCountMax = Math.max(this.memberCountMax, this.members.size)
  }
}

export function newMember(memberId: string): ShareMember {
  return {
    memberId,
    rackId: null,
    clientId: '',
    clientHost: '',
    topicNames: new Set(),
    epoch: 0,
    previousEpoch: -1,
    assigned: NO_ASSIGNMENT,
  }
}

/** Returns the share group with this id, if it exists. Throws ApiError if the group has another type. */
export function findShareGroup(tables: GroupTables, groupId: string): ShareGroup | undefined {
  return tables.groups.has(groupId) ? requireGroupOf(tables, 'share', groupId) : undefined
}

/** The memory that a group takes without members and partitions. */
export function shareGroupBytes(groupId: string): number {
  return 2000 + 2 * groupId.length
}

export function shareMemberBytes(member: ShareMember | undefined): number {
  if (member === undefined) return 0
  const bytes = 1200 + 2 * (member.memberId.length + member.clientId.length + (member.rackId?.length ?? 0))
  return bytes + namesBytes(member.topicNames) + assignmentBytes(member.assigned)
}

export function assignmentBytes(assignment: Assignment = NO_ASSIGNMENT): number {
  let bytes = 0
  for (const partitions of assignment.values()) bytes += 250 + 32 * partitions.size
  return bytes
}

function partitionsBytes(partitions: StatePartitions | null): number {
  if (partitions === null) return 0
  const { names, awaited, initializing, initialized } = partitions
  return 200 * names.size + namesBytes(awaited) + assignmentBytes(initializing) + assignmentBytes(initialized)
}
