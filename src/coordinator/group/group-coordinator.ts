import { type ApiError, ErrorCode } from '#protocol/errors.js'
import type { CompressionType } from '#protocol/records/compression/compression.js'
import { concurrentMapOrder, hashMapOrder, javaHash, partitionOf, topicPartitionHash } from '../../base/java-order.js'
import { groupBy } from '../../base/lists.js'
import { OFFSETS_TOPIC } from '../../controller/internal-topics.js'
import type { Clock, Logger, Millis, Random } from '../../runtime/ports.js'
import { named } from '../../runtime/text.js'
import { clientMessageOf, codeOf, coordinatorError } from '../coordinator-error.js'
import { keptBytes } from '../record-codec.js'
import type { ShardLog } from '../shard-log.js'
import type { ShardLimits, TransactionMarker } from '../shard-machine.js'
import { ShardRuntime } from '../shard-runtime.js'
import type { StateBudget } from '../state-budget.js'
import { copyProtocols } from './classic/group.js'
import { joinError, syncError } from './classic/members.js'
import type { ClusterView } from './cluster-view.js'
import { describeClassic, removeMember } from './group-admin.js'
import type {
  CommitCommand,
  CommitTransactionalCommand,
  DeleteGroupsResponse,
  DeleteOffsetsCommand,
  DescribedGroup,
  FetchCommand,
  FetchedOffsets,
  GroupCommand,
  GroupOperation,
  GroupResponse,
  GroupResponses,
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
import { GroupMachine } from './group-machine.js'
import type { GroupTurn, RebalanceListener } from './group-turn.js'
import { MemberConnections } from './member-connections.js'
import { makeMemberId } from './member-id.js'
import { decodeGroupRecord, type GroupRecord } from './records.js'
import { StartingMembers } from './starting-members.js'

type ArgsFor<Command> = Omit<Command, 'type'>

type DeleteShareState = (groupId: string) => Promise<ErrorCode>
type Failed<Failure> = (errorCode: ErrorCode, errorMessage: string | null) => Failure

interface WithErrorCode {
  readonly errorCode: ErrorCode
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

const HEARTBEATS = {
  isOne: (command: GroupCommand) =>
    command.type === 'heartbeat' || (command.type === 'run' && command.isHeartbeat === true),
  ignore: ({ content }: GroupRecord) => content.type === 'offset',
}

/**
 * Coordinates the groups in the `__consumer_offsets` partitions that this broker leads. The methods report request and
 * log errors as error codes instead of rejecting. They copy byte fields synchronously, so callers may reuse buffers.
 * The coordinator serves nothing until the broker calls `lead` for a partition.
 */
export class GroupCoordinator {
  /** Tracks the connections of members. It is null unless `group.disconnect.timeout.ms` is set. */
  readonly connections: MemberConnections | null
  /** Tracks consumers that are starting. It is null unless `group.fast.rebalance.enable` is set. */
  readonly starting: StartingMembers | null
  readonly cluster: ClusterView
  readonly #listeners: RebalanceListener[] = []
  readonly #options: GroupCoordinatorOptions
  readonly #runtime: ShardRuntime<GroupCommand, GroupResponse, GroupRecord>

  constructor(options: GroupCoordinatorOptions) {
    this.#options = options
    const { config, clock, logger, budget } = options
    this.cluster = options.cluster
    const onRebalance: RebalanceListener = rebalance => {
      for (const listener of this.#listeners) listener(rebalance)
    }
    const createMachine = (_partition: number, limits: ShardLimits) =>
      new GroupMachine(config, limits, budget.open(), this.cluster, onRebalance)
    const kind = { ...options, topic: OFFSETS_TOPIC, createMachine, decode: decodeGroupRecord, baseSequence: 0 }
    this.#runtime = new ShardRuntime({ ...kind, heartbeats: HEARTBEATS }, clock, logger)
    this.connections = this.#watchConnections(config)
    this.starting = config.isFastRebalanceEnabled === true ? new StartingMembers(clock, this.#groupOf) : null
  }

  readonly #groupOf = (groupId: string) => this.#machineOf(this.partitionOf(groupId))?.groups.get(groupId)

  #watchConnections(config: GroupConfig): MemberConnections | null {
    const { disconnectTimeoutMs: timeoutMs = -1 } = config
    if (timeoutMs < 0) return null
    return new MemberConnections({
      clock: this.#options.clock,
      timeoutMs,
      groupOf: this.#groupOf,
      topics: this.cluster.topics,
      // A failure can be ignored, because the member is removed anyway when its session expires.
      remove: (groupId, memberId) =>
        void this.#removeMember(groupId, memberId, 'its client has closed its connections'),
    })
  }

  /** The partition of `__consumer_offsets` for a group. */
  partitionOf(groupId: string): number {
    return partitionOf(groupId, this.#options.partitionCount())
  }

  /**
   * Runs an operation on a group's shard, and resolves once all state that it wrote or read is committed. If the
   * operation throws ApiError or the shard is unavailable, resolves with the result of calling `failed`.
   */
  run<Result, Failure = Result>(
    groupId: string,
    operation: GroupOperation<Result>,
    failed: Failed<Failure>,
    { isHeartbeat = false } = {},
  ): Promise<Result | Failure> {
    return this.#runtime.submit(this.partitionOf(groupId), { type: 'run', operation, isHeartbeat }).then(
      response => {
        const outcome = response as GroupResponses['run']
        return 'result' in outcome
          ? (outcome.result as Result)
          : failed(outcome.error.code, clientMessageOf(outcome.error))
      },
      error => failed(coordinatorError(codeOf(error)), null),
    )
  }

  /** Calls `run` for each group. The results are ordered as in Kafka's responses. Duplicate ids share one result. */
  async runEach<Result>(
    groupIds: readonly string[],
    operation: (turn: GroupTurn, groupId: string) => Result,
    failed: (groupId: string, errorCode: ErrorCode, errorMessage: string | null) => Result,
  ): Promise<Result[]> {
    const attempt = (turn: GroupTurn, groupId: string) => {
      try {
        return operation(turn, groupId)
      } catch (error) {
        return failed(groupId, codeOf(error), clientMessageOf(error as ApiError))
      }
    }
    const results = this.#inPartitions(groupIds).map(([, ids]) => {
      const each = (resultOf: (groupId: string) => Result) => {
        const byId = new Map(Array.from(new Set(ids), id => [id, resultOf(id)]))
        return ids.map(id => byId.get(id)!)
      }
      return this.run(
        ids[0]!,
        turn => each(id => attempt(turn, id)),
        code => each(id => failed(id, code, null)),
      )
    })
    return (await Promise.all(results)).flat()
  }

  /** Calls the listener whenever a group begins to rebalance. */
  watchRebalances(listener: RebalanceListener): void {
    this.#listeners.push(listener)
  }

  /** Handles a JoinGroup. Resolves when the join phase of the rebalance ends, which may take minutes. */
  async join(request: Omit<ArgsFor<JoinCommand>, 'newMemberId'>): Promise<JoinResponse> {
    const { groupId, memberId, sessionTimeoutMs } = request
    const { config, random } = this.#options
    if (groupId === '') return joinError(memberId, ErrorCode.INVALID_GROUP_ID)
    if (sessionTimeoutMs < config.sessionTimeoutMsMin || sessionTimeoutMs > config.sessionTimeoutMsMax) {
      return joinError(memberId, ErrorCode.INVALID_SESSION_TIMEOUT)
    }
    const newMemberId = makeMemberId(request.groupInstanceId ?? request.clientId, random)
    if (newMemberId === null) return joinError('', ErrorCode.UNKNOWN_SERVER_ERROR)
    const protocols = copyProtocols(request.protocols)
    const reason = shownReason(request.reason)
    const command = { ...request, type: 'join', newMemberId, protocols, reason } as const
    const asksForId = memberId === '' && request.mustKnowMemberId && request.groupInstanceId === null
    if (this.starting !== null && !asksForId) await this.starting.admit(groupId)
    return this.#submit(this.partitionOf(groupId), command, code => joinError('', code))
  }

  /** Handles a SyncGroup. Resolves when the group leader has sent the assignment. */
  async sync(request: ArgsFor<SyncCommand>): Promise<SyncResponse> {
    if (request.groupId === '') return syncError(ErrorCode.INVALID_GROUP_ID)
    const assignments = new Map([...request.assignments].map(([id, bytes]) => [id, keptBytes(bytes)]))
    return this.#submit(this.partitionOf(request.groupId), { ...request, type: 'sync', assignments }, syncError)
  }

  async heartbeat(request: ArgsFor<HeartbeatCommand>): Promise<ErrorCode> {
    if (request.groupId === '') return ErrorCode.INVALID_GROUP_ID
    const failed = (errorCode: ErrorCode) => ({ errorCode })
    const partition = this.partitionOf(request.groupId)
    const { errorCode } = await this.#submit(partition, { ...request, type: 'heartbeat' }, failed)
    // Report success while the group is being loaded, so that members keep their assignment.
    return errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ? ErrorCode.NONE : errorCode
  }

  async leave(request: ArgsFor<LeaveCommand>): Promise<LeaveResponse & WithErrorCode> {
    const failed = (errorCode: ErrorCode) => ({ errorCode, members: [] })
    if (request.groupId === '') return failed(ErrorCode.INVALID_GROUP_ID)
    const members = request.members.map(member => ({ ...member, reason: shownReason(member.reason) }))
    const response = await this.#submit(
      this.partitionOf(request.groupId),
      { ...request, type: 'leave', members },
      failed,
    )
    return { errorCode: ErrorCode.NONE, ...response }
  }

  /** Commits offsets. The caller must have checked that the topics exist. */
  async commit(request: ArgsFor<CommitCommand>): Promise<PartitionErrors> {
    const failed = (errorCode: ErrorCode) => commitFailed(request, errorCode)
    return this.#submit(this.partitionOf(request.groupId), { ...request, type: 'commit' }, failed)
  }

  /** Commits offsets in a transaction. The caller must have checked the topics and verified the transaction. */
  async commitTransactional(request: ArgsFor<CommitTransactionalCommand>): Promise<PartitionErrors> {
    if (request.groupId === '') return commitFailed(request, ErrorCode.INVALID_GROUP_ID)
    const failed = (errorCode: ErrorCode) => commitFailed(request, errorCode)
    return this.#submit(this.partitionOf(request.groupId), { ...request, type: 'commitTransactional' }, failed)
  }

  async fetch(request: ArgsFor<FetchCommand>): Promise<FetchedOffsets & WithErrorCode> {
    const response = await this.#submit(this.partitionOf(request.groupId), { ...request, type: 'fetch' }, code => ({
      // Send NOT_COORDINATOR instead, because consumers before Kafka 3.9 do not retry COORDINATOR_NOT_AVAILABLE.
      errorCode: code === ErrorCode.COORDINATOR_NOT_AVAILABLE ? ErrorCode.NOT_COORDINATOR : code,
      topics: [],
    }))
    return { errorCode: ErrorCode.NONE, ...response }
  }

  /** Deletes committed offsets. The caller must have checked that the topics exist. */
  async deleteOffsets(request: ArgsFor<DeleteOffsetsCommand>): Promise<PartitionErrors & WithErrorCode> {
    const failed = (errorCode: ErrorCode) => ({ errorCode, topics: [] })
    if (request.groupId === '') return failed(ErrorCode.INVALID_GROUP_ID)
    const response = await this.#submit(
      this.partitionOf(request.groupId),
      { ...request, type: 'deleteOffsets' },
      failed,
    )
    return { errorCode: ErrorCode.NONE, ...response }
  }

  /** Describes classic groups. A repeated id gets the same result object again, which saves memory. */
  describe(groupIds: readonly string[]): Promise<readonly (DescribedGroup & WithErrorCode)[]> {
    return this.runEach<DescribedGroup & WithErrorCode>(
      groupIds,
      (turn, groupId) => ({ errorCode: ErrorCode.NONE, ...describeClassic(turn, groupId) }),
      (groupId, errorCode) => ({ ...NOT_DESCRIBED, groupId, errorCode }),
    )
  }

  async list(request: ArgsFor<ListGroupsCommand>): Promise<ListResponse & WithErrorCode> {
    const failed = (errorCode: ErrorCode) => ({ errorCode, groups: [] })
    const states = this.#runtime.states()
    if ([...states.values()].includes('loading')) return failed(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
    const ordered = concurrentMapOrder([...states.keys()], partition => topicPartitionHash(OFFSETS_TOPIC, partition))
    const asked = ordered.map(partition => this.#submit(partition, { ...request, type: 'list' }, failed))
    const responses = (await Promise.all(asked)).map(response => ({ errorCode: ErrorCode.NONE, ...response }))
    // Ignore NOT_COORDINATOR: that partition has moved to another broker, which lists its groups.
    const wrong = responses.find(
      ({ errorCode }) => errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.NOT_COORDINATOR,
    )
    return wrong ?? { errorCode: ErrorCode.NONE, groups: responses.flatMap(({ groups }) => groups) }
  }

  /** Deletes empty groups. A share group is deleted only after `deleteShareState` has succeeded for it. */
  async deleteGroups(
    groupIds: readonly string[],
    deleteShareState?: DeleteShareState,
  ): Promise<DeleteGroupsResponse['results']> {
    const responses = this.#inPartitions([...new Set(groupIds)]).map(async ([partition, unordered]) => {
      const ids: string[] = []
      const refused = []
      for (const groupId of hashMapOrder(unordered, javaHash)) {
        const hasState = deleteShareState !== undefined && this.#groupOf(groupId)?.type === 'share'
        const errorCode = hasState ? await deleteShareState(groupId) : ErrorCode.NONE
        if (errorCode === ErrorCode.NONE) ids.push(groupId)
        else refused.push({ groupId, errorCode, errorMessage: null })
      }
      const { results } = await this.#submit(partition, { type: 'deleteGroups', groupIds: ids }, errorCode => ({
        results: ids.map(groupId => ({ groupId, errorCode, errorMessage: null })),
      }))
      return [...refused, ...results]
    })
    return (await Promise.all(responses)).flat()
  }

  /**
   * Writes a transaction marker to a partition of `__consumer_offsets`, which commits or drops the transaction's
   * offsets. Resolves with NONE once the marker is committed. Resolves with NOT_LEADER_OR_FOLLOWER if this broker does
   * not lead the partition or is still loading it, so that the transaction coordinator retries.
   */
  async writeMarker(partition: number, marker: TransactionMarker): Promise<ErrorCode> {
    try {
      await this.#runtime.writeMarker(partition, marker)
      return ErrorCode.NONE
    } catch (error) {
      const code = codeOf(error)
      return NOT_READY.has(code) ? ErrorCode.NOT_LEADER_OR_FOLLOWER : code
    }
  }

  /** The state machines of the loaded `__consumer_offsets` partitions. Callers must not change them. */
  machines(): readonly GroupMachine[] {
    return [...this.#runtime.states().keys()].flatMap(partition => this.#machineOf(partition) ?? [])
  }

  #machineOf(partition: number): GroupMachine | null {
    return this.#runtime.machineOf(partition) as GroupMachine | null
  }

  /** Removes the members of all groups. Returns true if all partitions are loaded and no member is left. */
  async removeMembers(reason: string): Promise<boolean> {
    const groups = () => this.machines().flatMap(machine => [...machine.groups.values()])
    const removed = await Promise.all(
      groups().flatMap(({ groupId, members }) =>
        Array.from(members.keys(), id => this.#removeMember(groupId, id, reason)),
      ),
    )
    const isLoading = [...this.#runtime.states().values()].includes('loading')
    return !isLoading && !removed.includes(false) && groups().every(({ members }) => members.size === 0)
  }

  /** Removes a member from its group. Returns whether the removal was committed. */
  async #removeMember(groupId: string, memberId: string, reason: string): Promise<boolean> {
    const remove = (turn: GroupTurn) => removeMember(turn, groupId, memberId, reason)
    return (await this.run(groupId, remove, () => false)) !== false
  }

  /** Removes expired offsets now, before the next regular check. Resolves when that is committed or has failed. */
  async expireOffsets(): Promise<void> {
    const expire = (partition: number) => this.#runtime.submitWhenLoaded(partition, { type: 'expireOffsets' })
    await Promise.allSettled([...this.#runtime.states().keys()].map(expire))
  }

  /** Loads and serves a partition of `__consumer_offsets` after this broker has become its leader. */
  lead(partition: number, log: ShardLog): void {
    this.#runtime.lead(partition, log)
  }

  resign(partition: number): void {
    this.#runtime.resign(partition)
  }

  /** Removes the offsets of deleted topics. */
  topicsDeleted(topics: TopicsDeletedCommand['topics']): void {
    for (const partition of this.#runtime.states().keys()) {
      this.#runtime.submitWhenLoaded(partition, { type: 'topicsDeleted', topics }).catch((error: Error) => {
        const text = 'cannot remove the offsets of deleted topics; they remain until they expire'
        const names = named(topics.map(({ name }) => name))
        this.#options.logger.warn({ partition, topics: names, error: error.message }, text)
      })
    }
  }

  close(): void {
    this.connections?.close()
    this.starting?.close()
    this.#runtime.close()
  }

  /** Submits a command to a shard. If that fails, `failed` creates the response with the error code. */
  async #submit<Type extends GroupCommand['type'], Failure>(
    partition: number,
    command: GroupCommand & { readonly type: Type },
    failed: (code: ErrorCode) => Failure,
  ): Promise<GroupResponses[Type] | Failure> {
    try {
      return (await this.#runtime.submit(partition, command)) as GroupResponses[Type]
    } catch (error) {
      return failed(coordinatorError(codeOf(error)))
    }
  }

  /** Groups the ids by partition, in the order in which Kafka processes partitions. */
  #inPartitions(groupIds: readonly string[]): [number, string[]][] {
    const byPartition = groupBy(groupIds, groupId => this.partitionOf(groupId))
    return hashMapOrder([...byPartition], ([partition]) => topicPartitionHash(OFFSETS_TOPIC, partition))
  }
}

/** The errors of a shard that cannot take a transaction marker because it is busy, loading or closed. */
const NOT_READY: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.NOT_COORDINATOR,
])

/** The response to a commit if no offset was stored: the same error for each partition. */
export function commitFailed({ topics }: Pick<CommitCommand, 'topics'>, errorCode: ErrorCode): PartitionErrors {
  return {
    topics: topics.map(({ name, topicId, partitions }) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    })),
  }
}

/** A client's reason for joining or leaving is cut to this length in the log. Kafka's clients send no more. */
const REASON_LENGTH_MAX = 255

function shownReason(reason: string): string {
  return reason.slice(0, REASON_LENGTH_MAX)
}

export const NOT_DESCRIBED = { missing: null, groupState: '', protocolType: '', protocolData: '', members: [] } as const
