/**
 * The commands of the group machine and their responses. Commands have no API version: handlers translate differences
 * between versions into fields. The machine keeps the byte arrays of a command, so callers must not reuse them.
 */

import type { ApiError, ErrorCode } from '#protocol/errors.js'
import type { Long } from '#protocol/records/long.js'
import type { Millis } from '../../runtime/ports.js'
import type { VerifiedProducer } from '../shard-machine.js'
import type { GroupProtocol } from './classic/group.js'
import type { GroupType } from './group-rules.js'
import type { GroupTurn } from './group-turn.js'

export interface JoinCommand {
  readonly type: 'join'
  readonly groupId: string
  /** The member id, or '' if the client does not have one yet. */
  readonly memberId: string
  /** The id to assign if the client has none. */
  readonly newMemberId: string
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly sessionTimeoutMs: Millis
  readonly rebalanceTimeoutMs: Millis
  readonly protocolType: string
  readonly protocols: readonly GroupProtocol[]
  /** The client's reason for joining, which is logged. */
  readonly reason: string
  /** Whether a new dynamic member must first get an id and then join again with it (KIP-394, from version 4). */
  readonly mustKnowMemberId: boolean
  /** Whether the client supports the response field `skipAssignment` (KIP-814, from version 9). */
  readonly canSkipAssignment: boolean
}

export interface JoinResponse {
  readonly errorCode: ErrorCode
  readonly generationId: number
  readonly protocolType: string | null
  readonly protocolName: string | null
  readonly leader: string
  readonly skipAssignment: boolean
  readonly memberId: string
  readonly members: readonly {
    readonly memberId: string
    readonly groupInstanceId: string | null
    readonly metadata: Uint8Array
  }[]
}

export interface SyncCommand {
  readonly type: 'sync'
  readonly groupId: string
  readonly generationId: number
  readonly memberId: string
  readonly groupInstanceId: string | null
  /** The protocol type that the member expects. It is null before version 5. */
  readonly protocolType: string | null
  readonly protocolName: string | null
  readonly assignments: ReadonlyMap<string, Uint8Array>
}

export interface SyncResponse {
  readonly errorCode: ErrorCode
  readonly protocolType: string | null
  readonly protocolName: string | null
  readonly assignment: Uint8Array
}

export interface HeartbeatCommand {
  readonly type: 'heartbeat'
  readonly groupId: string
  readonly generationId: number
  readonly memberId: string
  readonly groupInstanceId: string | null
}

export interface LeaveCommand {
  readonly type: 'leave'
  readonly groupId: string
  readonly members: readonly {
    /** The member id, or '' if an administrator removes a static member by its instance id. */
    readonly memberId: string
    readonly groupInstanceId: string | null
    readonly reason: string
  }[]
}

export interface LeaveResponse {
  readonly members: readonly {
    readonly memberId: string
    readonly groupInstanceId: string | null
    readonly errorCode: ErrorCode
  }[]
}

/** What OffsetCommit and TxnOffsetCommit have in common. */
interface OffsetsToCommit {
  readonly groupId: string
  readonly memberId: string
  readonly groupInstanceId: string | null
  /** The generation or member epoch. It is -1 for administrators and for consumers that are not group members. */
  readonly generationId: number
  /** Whether the request supports member epochs (KIP-848), as OffsetCommit 9+ and TxnOffsetCommit 6+ do. */
  readonly knowsMemberEpochs: boolean
  readonly topics: readonly {
    readonly name: string
    readonly topicId: string
    readonly partitions: readonly {
      readonly partitionIndex: number
      readonly committedOffset: Long
      readonly committedLeaderEpoch: number
      readonly committedMetadata: string | null
    }[]
  }[]
}

export interface CommitCommand extends OffsetsToCommit {
  readonly type: 'commit'
  /** How long to keep the offsets, or -1 to use `offsets.retention.minutes`. */
  readonly retentionTimeMs: Millis
}

/** Commits offsets as part of a transaction. They take effect when the transaction commits. */
export interface CommitTransactionalCommand extends OffsetsToCommit {
  readonly type: 'commitTransactional'
  readonly producer: VerifiedProducer
}

/** An error code for each partition, in the order of the request. */
export interface PartitionErrors {
  readonly topics: readonly {
    readonly name: string
    readonly topicId: string
    readonly partitions: readonly { readonly partitionIndex: number; readonly errorCode: ErrorCode }[]
  }[]
}

export interface FetchCommand {
  readonly type: 'fetch'
  readonly groupId: string
  /** The member that asks. Only members of consumer and streams groups send it. */
  readonly memberId?: string | null | undefined
  readonly memberEpoch?: number | undefined
  /** The partitions whose offsets are wanted, or null for all offsets of the group. */
  readonly topics:
    | readonly { readonly name: string; readonly topicId: string; readonly partitionIndexes: readonly number[] }[]
    | null
  /** If true, a partition with an offset in an open transaction returns UNSTABLE_OFFSET_COMMIT (KIP-447). */
  readonly requireStable: boolean
  readonly wantsCommitTime?: boolean
}

export interface FetchedOffsets {
  /** The time of the group's latest commit, or -1. It is set only if the command has `wantsCommitTime`. */
  readonly lastCommitMs?: number
  readonly topics: readonly {
    readonly name: string
    readonly topicId: string
    readonly partitions: readonly {
      readonly partitionIndex: number
      readonly committedOffset: Long
      readonly committedLeaderEpoch: number
      readonly metadata: string
      readonly errorCode: ErrorCode
    }[]
  }[]
}

export interface DeleteOffsetsCommand {
  readonly type: 'deleteOffsets'
  readonly groupId: string
  readonly topics: readonly { readonly name: string; readonly partitions: readonly number[] }[]
}

export interface DescribedGroup {
  readonly groupId: string
  /** Null if the classic group exists. Otherwise the error message for the client. */
  readonly missing: string | null
  readonly groupState: string
  readonly protocolType: string
  readonly protocolData: string
  readonly members: readonly {
    readonly memberId: string
    readonly groupInstanceId: string | null
    readonly clientId: string
    readonly clientHost: string
    readonly memberMetadata: Uint8Array
    readonly memberAssignment: Uint8Array
  }[]
}

export interface ListGroupsCommand {
  readonly type: 'list'
  /** The states to list, in lower case. An empty set matches all states. */
  readonly states: ReadonlySet<string>
  /** The group types to list, in lower case. An empty set matches all types. */
  readonly types: ReadonlySet<string>
}

export interface ListResponse {
  readonly groups: readonly {
    readonly groupId: string
    readonly protocolType: string
    readonly groupState: string
    readonly groupType: GroupType
  }[]
}

export interface DeleteGroupsCommand {
  readonly type: 'deleteGroups'
  readonly groupIds: readonly string[]
}

export interface DeleteGroupsResponse {
  readonly results: readonly {
    readonly groupId: string
    readonly errorCode: ErrorCode
    readonly errorMessage: string | null
  }[]
}

/** Removes the committed offsets of deleted topics. */
export interface TopicsDeletedCommand {
  readonly type: 'topicsDeleted'
  readonly topics: readonly { readonly name: string; readonly topicId: string }[]
}

/** A function that runs inside one step of the group machine. It does no I/O, and throws ApiError to refuse. */
export type GroupOperation<Result> = (turn: GroupTurn) => Result

export type GroupCommand =
  | { readonly type: 'run'; readonly operation: GroupOperation<unknown>; readonly isHeartbeat?: boolean }
  | JoinCommand
  | SyncCommand
  | HeartbeatCommand
  | LeaveCommand
  | CommitCommand
  | CommitTransactionalCommand
  | FetchCommand
  | DeleteOffsetsCommand
  | { readonly type: 'expireOffsets' }
  | ListGroupsCommand
  | DeleteGroupsCommand
  | TopicsDeletedCommand

/** The response of each command. */
export interface GroupResponses {
  readonly run: { readonly result: unknown } | { readonly error: ApiError }
  readonly join: JoinResponse
  readonly sync: SyncResponse
  readonly heartbeat: { readonly errorCode: ErrorCode }
  readonly leave: LeaveResponse
  readonly commit: PartitionErrors
  readonly commitTransactional: PartitionErrors
  readonly fetch: FetchedOffsets
  readonly expireOffsets: Record<string, never>
  readonly deleteOffsets: PartitionErrors
  readonly list: ListResponse
  readonly deleteGroups: DeleteGroupsResponse
  readonly topicsDeleted: Record<string, never>
}

export type GroupResponse = GroupResponses[GroupCommand['type']]
