/** The interfaces of the group coordinator: one for request handlers and one for the broker. */
import type { ErrorCode } from '#protocol/errors.js'
import type { CompressionType } from '#protocol/records/compression/compression.js'
import type { Clock, Logger, Millis, Random } from '../../runtime/ports.js'
import type { ShardLog } from '../shard-log.js'
import type { TransactionMarker } from '../shard-machine.js'
import type { StateBudget } from '../state-budget.js'
import type { ClusterView } from './cluster-view.js'
import type {
  CommitCommand,
  CommitTransactionalCommand,
  DeleteGroupsResponse,
  DeleteOffsetsCommand,
  DescribedGroup,
  FetchCommand,
  FetchedOffsets,
  GroupOperation,
  HeartbeatCommand,
  JoinCommand,
  JoinResponse,
  LeaveCommand,
  LeaveResponse,
  ListGroupsCommand,
  ListResponse,
  PartitionErrors,
  SyncCommand,
  SyncResponse,
  TopicsDeletedCommand,
} from './group-commands.js'
import type { GroupConfig } from './group-config.js'
import type { GroupMachine } from './group-machine.js'
import type { GroupTurn, RebalanceListener } from './group-turn.js'
import type { MemberConnections } from './member-connections.js'
import type { StartingMembers } from './starting-members.js'

export type ArgsFor<Command> = Omit<Command, 'type'>

export type DeleteShareState = (groupId: string) => Promise<ErrorCode>
export type Failed<Failure> = (errorCode: ErrorCode, errorMessage: string | null) => Failure

export interface WithErrorCode {
  readonly errorCode: ErrorCode
}

/**
 * Coordinates the groups in the `__consumer_offsets` partitions that this broker leads. The methods report request and
 * log errors as error codes instead of rejecting. They copy byte fields synchronously, so callers may reuse buffers.
 */
export interface GroupCoordinator {
  /** Tracks the connections of members. It is null unless `group.disconnect.timeout.ms` is set. */
  readonly connections: MemberConnections | null
  /** Tracks consumers that are starting. It is null unless `group.fast.rebalance.enable` is set. */
  readonly starting: StartingMembers | null
  /** The partition of `__consumer_offsets` for a group. */
  partitionOf(groupId: string): number
  readonly cluster: ClusterView
  /**
   * Runs an operation on a group's shard, and resolves once all state that it wrote or read is committed. If the
   * operation throws ApiError or the shard is unavailable, resolves with the result of calling `failed`.
   */
  run<Result, Failure = Result>(
    groupId: string,
    operation: GroupOperation<Result>,
    failed: Failed<Failure>,
  ): Promise<Result | Failure>
  /** Calls `run` for each group. The results are ordered as in Kafka's responses. Duplicate ids share one result. */
  runEach<Result>(
    groupIds: readonly string[],
    operation: (turn: GroupTurn, groupId: string) => Result,
    failed: (groupId: string, errorCode: ErrorCode, errorMessage: string | null) => Result,
  ): Promise<Result[]>
  /** Handles a JoinGroup. Resolves when the join phase of the rebalance ends, which may take minutes. */
  join(request: Omit<ArgsFor<JoinCommand>, 'newMemberId'>): Promise<JoinResponse>
  /** Handles a SyncGroup. Resolves when the group leader has sent the assignment. */
  sync(request: ArgsFor<SyncCommand>): Promise<SyncResponse>
  heartbeat(request: ArgsFor<HeartbeatCommand>): Promise<ErrorCode>
  leave(request: ArgsFor<LeaveCommand>): Promise<LeaveResponse & WithErrorCode>
  /** Commits offsets. The caller must have checked that the topics exist. */
  commit(request: ArgsFor<CommitCommand>): Promise<PartitionErrors>
  /** Commits offsets in a transaction. The caller must have checked the topics and verified the transaction. */
  commitTransactional(request: ArgsFor<CommitTransactionalCommand>): Promise<PartitionErrors>
  fetch(request: ArgsFor<FetchCommand>): Promise<FetchedOffsets & WithErrorCode>
  /** Deletes committed offsets. The caller must have checked that the topics exist. */
  deleteOffsets(request: ArgsFor<DeleteOffsetsCommand>): Promise<PartitionErrors & WithErrorCode>
  /** Describes classic groups. A repeated id gets the same result object again, which saves memory. */
  describe(groupIds: readonly string[]): Promise<readonly (DescribedGroup & WithErrorCode)[]>
  list(request: ArgsFor<ListGroupsCommand>): Promise<ListResponse & WithErrorCode>
  /** Deletes empty groups. A share group is deleted only after `deleteShareState` has succeeded for it. */
  deleteGroups(
    groupIds: readonly string[],
    deleteShareState?: DeleteShareState,
  ): Promise<DeleteGroupsResponse['results']>
  /**
   * Writes a transaction marker to a partition of `__consumer_offsets`, which commits or drops the transaction's
   * offsets. Resolves with NONE once the marker is committed. Resolves with NOT_LEADER_OR_FOLLOWER if this broker does
   * not lead the partition or is still loading it, so that the transaction coordinator retries.
   */
  writeMarker(partition: number, marker: TransactionMarker): Promise<ErrorCode>
}

/** How the broker controls the coordinator. */
export interface GroupCoordinatorControl {
  /** Loads and serves a partition of `__consumer_offsets` after this broker has become its leader. */
  lead(partition: number, log: ShardLog): void
  resign(partition: number): void
  /** The state machines of the loaded `__consumer_offsets` partitions. Callers must not change them. */
  machines(): readonly GroupMachine[]
  /** Calls the listener whenever a group begins to rebalance. */
  watchRebalances(listener: RebalanceListener): void
  /** Removes the members of all groups. Returns true if all partitions are loaded and no member is left. */
  removeMembers(reason: string): Promise<boolean>
  /** Removes expired offsets now, before the next regular check. Resolves when that is committed or has failed. */
  expireOffsets(): Promise<void>
  /** Removes the offsets of deleted topics. */
  topicsDeleted(topics: TopicsDeletedCommand['topics']): void
  close(): void
}

export interface GroupCoordinatorOptions {
  readonly config: GroupConfig
  readonly cluster: ClusterView
  /** The number of partitions that `__consumer_offsets` has or will have. */
  readonly partitionCount: () => number
  /** `offsets.commit.timeout.ms`. */
  readonly commitTimeoutMs: Millis
  /** While this returns true, responses wait beyond that time. */
  readonly postponesTimeouts?: () => boolean
  /** `offsets.load.buffer.size`. */
  readonly loadBytesMax: number
  /** `offsets.topic.compression.codec`. */
  readonly compression: CompressionType
  /** The memory that groups share with transactions. At the limit, new members, groups and offsets are refused. */
  readonly budget: StateBudget
  /** The most requests that may wait in one partition of `__consumer_offsets`. */
  readonly ticketsMax: number
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}
