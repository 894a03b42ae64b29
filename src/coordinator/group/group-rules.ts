/** The interface through which shared code, such as offset handling, deals with each type of group. */
import type { ErrorCode } from '#protocol/errors.js'
import type { Ticket } from '../../runtime/machine.js'
import type { Millis } from '../../runtime/ports.js'
import type {
  CommitCommand,
  CommitTransactionalCommand,
  HeartbeatCommand,
  JoinCommand,
  LeaveCommand,
  SyncCommand,
} from './group-commands.js'
import type { GroupTables, GroupTurn } from './group-turn.js'
import type { TableContent } from './record-table.js'
import type { CommittedOffset, GroupRecord } from './records.js'
import type { TopicView } from './topic-view.js'

/** The group types in which the broker computes the assignment, and members send only heartbeats. */
export type ModernGroupType = 'consumer' | 'share' | 'streams'
export type GroupType = 'classic' | ModernGroupType

/** The properties of every group. */
export interface GroupBase {
  readonly type: GroupType
  readonly groupId: string
  /** The state as ListGroups names it. Only an 'Empty' group can be deleted, expire or change its type. */
  readonly state: string
  readonly members: ReadonlyMap<string, unknown>
}

export interface MemberSummary {
  readonly instanceId: string | null
  /** The assigned partitions by topic name; null if the broker cannot read the assignment. */
  readonly partitions: ReadonlyMap<string, readonly number[]> | null
}

/** Checks one partition of a commit. An error fails the whole commit. */
export type PartitionCheck = (topic: string, topicId: string, partition: number) => ErrorCode

export interface GroupRules<G extends GroupBase> {
  protocolType(group: G): string
  /** Summarizes a member, which must exist. */
  member(group: G, memberId: string, topics: TopicView): MemberSummary
  /** Checks whether the sender may commit offsets. Returns NONE, an error, or a function that checks each partition. */
  admitCommit(
    turn: GroupTurn,
    group: G,
    command: CommitCommand | CommitTransactionalCommand,
  ): ErrorCode | PartitionCheck
  /** Checks the member id and epoch of an OffsetFetch. Admin clients and versions below 9 have null and -1. */
  fetchError(group: G, memberId: string | null, memberEpoch: number): ErrorCode
  deleteOffsetsError(group: G): ErrorCode
  /** Whether a member subscribes to the topic. If so, the topic's offsets do not expire and cannot be deleted. */
  isSubscribedTo(group: G, topic: string): boolean
  /** When an offset's retention period starts, or null if offsets cannot expire in the group's current state. */
  retentionStartMs(group: G, offset: CommittedOffset): Millis | null
  /** Whether the group is removed when it is empty and has no offsets. */
  expires(group: G): boolean
  /** Whether share coordinators hold state of the group. That state must be deleted before the group is. */
  hasExternalState?(group: G): boolean
  onTopicsDeleted?(turn: GroupTurn, group: G, topicIds: ReadonlySet<string>): void
  /** The tombstones that delete the group itself. They do not delete its offsets. */
  tombstones(group: G): readonly GroupRecord[]
  /** Starts the group's timers, once the log has been replayed. */
  onLoaded(turn: GroupTurn, group: G): void
  /** Removes a dynamic or static member, if it still exists. */
  removeMember(turn: GroupTurn, group: G, memberId: string, reason: string): void
  /** Starts a rebalance of a group that has members. */
  rebalance(turn: GroupTurn, group: G, reason: string): void
  /** Clears the deadlines of a group that is removed from memory. */
  clearDeadlines(tables: GroupTables, group: G): void
  /**
   * Estimates a group's memory. This amount is charged to the budget when the group is added, and refunded when it is
   * removed. Code that changes the group's size must therefore charge the difference, or the budget drifts.
   */
  bytesOf(group: G): number
}

export type ClassicCommand = JoinCommand | SyncCommand | HeartbeatCommand | LeaveCommand

export interface ModernGroupRules<G extends GroupBase, Content extends TableContent> extends GroupRules<G> {
  /** Creates an empty group during replay. After compaction, a group's first record can be of any kind. */
  create(groupId: string): G
  /** Applies a record to the group. If the record deletes the whole group, this method must call `dropGroup`. */
  replay(tables: GroupTables, group: G, content: Content): void
  /** Handles a classic-protocol request to a non-empty group. Group types without this method refuse such requests. */
  serveClassic?(turn: GroupTurn, ticket: Ticket, group: G, command: ClassicCommand): void
}
