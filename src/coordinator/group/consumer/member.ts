/** The types for consumer group members. A member's metadata and current assignment are separate log records. */
import type { Millis } from '../../../runtime/ports.js'
import type { Alarm } from '../../deadlines.js'
import { type GroupProtocol, sameProtocols } from '../classic/group.js'
import type { GroupDue } from '../group-turn.js'
import type { PartitionList } from '../heartbeats.js'

/** Member epochs with a special meaning in a heartbeat. */
export const JOIN_EPOCH = 0
export const LEAVE_EPOCH = -1
/** The epoch with which a static member leaves temporarily. Its partitions stay reserved for its instance id. */
export const STATIC_LEAVE_EPOCH = -2

/** The states of a member, with the codes that its record stores. See reconcile.ts. */
export const MemberState = { STABLE: 0, UNREVOKED: 1, UNRELEASED: 2 } as const

/** The epoch in which a member got each of its partitions, by topic id and partition. */
export type PartitionEpochs = ReadonlyMap<string, ReadonlyMap<number, number>>

/** The identity, subscription and settings that a member has sent. */
export interface MemberMetadata {
  readonly instanceId: string | null
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly topicNames: ReadonlySet<string>
  /** The subscribed regular expression, or '' if there is none. */
  readonly regex: string
  readonly rebalanceTimeoutMs: Millis
  readonly serverAssignor: string | null
  /** The settings of a member that uses the classic protocol, or null for any other member. */
  readonly classic: { readonly sessionTimeoutMs: Millis; readonly protocols: readonly GroupProtocol[] } | null
}

export interface CurrentAssignment {
  readonly epoch: number
  readonly previousEpoch: number
  /** A `MemberState`, or an unknown code if a later version of Kafka wrote the record. */
  readonly state: number
  readonly assigned: PartitionEpochs
  /** The partitions that the member must give up. It owns them until it confirms the revocation. */
  readonly revoking: PartitionEpochs
}

/** The timeouts of a member: for the next heartbeat, for revoking partitions, for JoinGroup and for SyncGroup. */
export type Timeout = 'session' | 'revoke' | 'join' | 'sync'

export interface ConsumerMember {
  readonly memberId: string
  metadata: MemberMetadata
  current: CurrentAssignment
  /** The timers of the member. They are created at first use and are not replicated. */
  readonly alarms: Record<Timeout, Alarm<GroupDue> | null>
}

export const NO_PARTITIONS: PartitionEpochs = new Map()

export const NO_METADATA: MemberMetadata = {
  instanceId: null,
  rackId: null,
  clientId: '',
  clientHost: '',
  topicNames: new Set(),
  regex: '',
  rebalanceTimeoutMs: -1,
  serverAssignor: null,
  classic: null,
}

export const UNASSIGNED: CurrentAssignment = {
  epoch: JOIN_EPOCH,
  previousEpoch: -1,
  state: MemberState.STABLE,
  assigned: NO_PARTITIONS,
  revoking: NO_PARTITIONS,
}

export function withEpoch(topics: PartitionList, epoch: number): PartitionEpochs {
  return new Map(topics.map(({ topicId, partitions }) => [topicId, new Map(partitions.map(index => [index, epoch]))]))
}

export function mergePartitions(a: PartitionEpochs, b: PartitionEpochs): PartitionEpochs {
  if (b.size === 0) return a
  const union = new Map(a)
  for (const [topicId, partitions] of b) union.set(topicId, new Map([...(a.get(topicId) ?? []), ...partitions]))
  return union
}

export function samePartitions(a: PartitionEpochs, b: PartitionEpochs): boolean {
  if (a === b) return true
  if (a.size !== b.size) return false
  for (const [topicId, partitions] of a) {
    const others = b.get(topicId)
    if (others?.size !== partitions.size) return false
    for (const [index, epoch] of partitions) if (others.get(index) !== epoch) return false
  }
  return true
}

export function sameCurrent(a: CurrentAssignment, b: CurrentAssignment): boolean {
  if (a.epoch !== b.epoch || a.previousEpoch !== b.previousEpoch || a.state !== b.state) return false
  return samePartitions(a.assigned, b.assigned) && samePartitions(a.revoking, b.revoking)
}

export function sameNames(a: ReadonlySet<string>, b: ReadonlySet<string>): boolean {
  if (a === b) return true
  for (const name of a) if (!b.has(name)) return false
  return a.size === b.size
}

export function sameMetadata(a: MemberMetadata, b: MemberMetadata): boolean {
  return (
    a.instanceId === b.instanceId &&
    a.rackId === b.rackId &&
    a.clientId === b.clientId &&
    a.clientHost === b.clientHost &&
    a.regex === b.regex &&
    a.rebalanceTimeoutMs === b.rebalanceTimeoutMs &&
    a.serverAssignor === b.serverAssignor &&
    sameNames(a.topicNames, b.topicNames) &&
    sameClassic(a.classic, b.classic)
  )
}

function sameClassic(a: MemberMetadata['classic'], b: MemberMetadata['classic']): boolean {
  if (a === null || b === null) return a === b
  return a.sessionTimeoutMs === b.sessionTimeoutMs && sameProtocols(a.protocols, b.protocols)
}
