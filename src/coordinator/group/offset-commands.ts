/** OffsetCommit, TxnOffsetCommit, OffsetFetch and OffsetDelete. */
import { ErrorCode } from '#protocol/errors.js'
import { LONG_MAX } from '#protocol/records/long.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { javaHash, timelineMapOrder } from '../../base/java-order.js'
import { entryOf } from '../../base/lists.js'
import type { Ticket } from '../../runtime/machine.js'
import { named } from '../../runtime/text.js'
import { batchBytes, recordBytes } from '../shard-machine.js'
import type {
  CommitCommand,
  CommitTransactionalCommand,
  DeleteOffsetsCommand,
  FetchCommand,
  FetchedOffsets,
  PartitionErrors,
  TopicsDeletedCommand,
} from './group-commands.js'
import { groupBytes } from './group-table.js'
import { append, appendInTransaction, type GroupTurn, log, refuse, response } from './group-turn.js'
import { rulesOf } from './group-types.js'
import {
  OFFSET_LEVEL_BYTES,
  type OffsetStore,
  offsetBytes,
  pendingOffsetBytes,
  type StoredOffset,
} from './offset-store.js'
import { type CommittedOffset, type GroupRecord, offsetRecord } from './records.js'

/** Handles an OffsetCommit or TxnOffsetCommit of a member, an administrator or a consumer without a group. */
export function commit(turn: GroupTurn, ticket: Ticket, command: CommitCommand | CommitTransactionalCommand): void {
  const error = commitError(turn, command)
  if (error === ErrorCode.NONE) store(turn, ticket, command)
  else if (error !== ErrorCode.STALE_MEMBER_EPOCH || command.knowsMemberEpochs) refuse(turn, ticket, error)
  else refuse(turn, ticket, ErrorCode.ILLEGAL_GENERATION)
}

/** Appends the offsets of a commit that has been admitted. */
function store(turn: GroupTurn, ticket: Ticket, command: CommitCommand | CommitTransactionalCommand): void {
  const records = new CommitRecords(turn.limits.batchBytesMax)
  const topics = command.topics.map(topic => commitTopic(turn, command, topic, records))
  if (!records.fit) {
    const text = `refusing offsets of group ${command.groupId}: ${records.count} partitions exceed max.message.bytes`
    log(turn, 'warn', { group: command.groupId, partitions: records.count }, text)
    refuse(turn, ticket, ErrorCode.UNKNOWN_SERVER_ERROR)
  } else if (!hasRoomFor(turn, command, records.records)) {
    log(turn, 'warn', { group: command.groupId }, `refusing new offsets: ${turn.account.fullMessage}`)
    refuse(turn, ticket, ErrorCode.COORDINATOR_NOT_AVAILABLE)
  } else {
    if (command.type === 'commit') append(turn, records.records, true)
    else appendInTransaction(turn, records.records, command.producer)
    response(turn, command.type, ticket, { topics })
  }
}

/**
 * Collects the records of one commit, which must fit into one batch. It stops encoding records once the batch is full:
 * every key repeats the group id, so the records can be a thousand times larger than the request.
 */
class CommitRecords {
  readonly records: GroupRecord[] = []
  /** The number of records in the commit. */
  count = 0
  readonly #bytesMax: number
  #bytes = batchBytes([])

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** Whether all records fit. */
  get fit(): boolean {
    return this.count === 0 || this.#bytes <= this.#bytesMax
  }

  add(make: () => GroupRecord): void {
    const index = this.count++
    if (this.#bytes > this.#bytesMax) return
    const record = make()
    this.#bytes += recordBytes(record, index)
    this.records.push(record)
  }
}

function commitError(turn: GroupTurn, command: CommitCommand | CommitTransactionalCommand): ErrorCode {
  const group = turn.groups.get(command.groupId)
  if (group === undefined) {
    // A commit without a generation is allowed for an unknown group, and creates the group.
    if (command.generationId < 0) return ErrorCode.NONE
    if (!command.knowsMemberEpochs) return ErrorCode.ILLEGAL_GENERATION
    // With fast rebalances, return UNKNOWN_MEMBER_ID so that the client rejoins. GROUP_ID_NOT_FOUND makes it give up.
    return turn.config.isFastRebalanceEnabled === true ? ErrorCode.UNKNOWN_MEMBER_ID : ErrorCode.GROUP_ID_NOT_FOUND
  }
  const check = rulesOf(group).admitCommit(turn, group, command)
  if (typeof check !== 'function') return check
  for (const { name, topicId, partitions } of command.topics) {
    for (const { partitionIndex, committedMetadata } of partitions) {
      // A partition whose metadata is too large gets its own error and does not fail the whole commit.
      if ((committedMetadata?.length ?? 0) > turn.config.offsetMetadataBytesMax) continue
      const error = check(name, topicId, partitionIndex)
      if (error !== ErrorCode.NONE) return error
    }
  }
  return ErrorCode.NONE
}

function commitTopic(
  turn: GroupTurn,
  command: CommitCommand | CommitTransactionalCommand,
  topic: CommitCommand['topics'][number],
  records: CommitRecords,
): PartitionErrors['topics'][number] {
  const { name, topicId } = topic
  const retentionTimeMs = command.type === 'commit' ? command.retentionTimeMs : -1
  const expireTimestampMs =
    retentionTimeMs === -1 ? -1 : Math.min(turn.wallTimeMs + retentionTimeMs, Number.MAX_SAFE_INTEGER)

  const partitions = topic.partitions.map(partition => {
    const { partitionIndex } = partition
    const metadata = partition.committedMetadata ?? ''
    if (metadata.length > turn.config.offsetMetadataBytesMax) {
      return { partitionIndex, errorCode: ErrorCode.OFFSET_METADATA_TOO_LARGE }
    }
    // No log reaches 2^53, and backups, mirrors and commands would round such an offset. Long.MAX_VALUE is a common
    // way to say "after everything", which survives rounding.
    const offset = partition.committedOffset
    if (typeof offset === 'bigint' && offset !== LONG_MAX) {
      return { partitionIndex, errorCode: ErrorCode.OFFSET_OUT_OF_RANGE }
    }

    const value: CommittedOffset = {
      offset,
      leaderEpoch: partition.committedLeaderEpoch,
      metadata,
      commitTimestampMs: turn.wallTimeMs,
      expireTimestampMs,
      topicId,
    }
    records.add(() => offsetRecord(command.groupId, name, partitionIndex, value))
    return { partitionIndex, errorCode: ErrorCode.NONE }
  })

  return { name, topicId, partitions }
}

/** Whether there is memory for the new offsets. */
function hasRoomFor(
  turn: GroupTurn,
  command: CommitCommand | CommitTransactionalCommand,
  records: readonly GroupRecord[],
): boolean {
  const { groupId } = command
  const isPending = command.type === 'commitTransactional'
  const current = isPending
    ? turn.offsets.pending.get(command.producer.producerId)?.groups.get(groupId)
    : turn.offsets.of(groupId)
  const bytesOf = isPending ? pendingOffsetBytes : offsetBytes
  // `OffsetStore` indexes a transactional offset twice, by producer and by partition, so double the map overhead.
  const levelBytes = isPending ? 2 * OFFSET_LEVEL_BYTES : OFFSET_LEVEL_BYTES
  let bytes = current === undefined || current.size === 0 ? levelBytes : 0
  if (!turn.groups.has(groupId)) bytes += groupBytes(groupId)
  let lastTopic = ''
  for (const { content } of records) {
    if (content.type !== 'offset' || content.value === null) continue
    const { topic, partition, value } = content
    const before = current?.get(topic)
    if (topic !== lastTopic && before === undefined) bytes += levelBytes
    lastTopic = topic
    const previous = before?.get(partition)
    bytes += bytesOf(groupId, topic, value)
    if (previous !== undefined) bytes -= bytesOf(groupId, topic, previous)
  }
  return bytes <= 0 || turn.account.hasRoomFor(bytes)
}

/** Handles an OffsetFetch. An unknown group has no offsets. */
export function fetch(turn: GroupTurn, ticket: Ticket, command: FetchCommand): void {
  const { memberId = null, memberEpoch = -1 } = command
  const group = turn.groups.get(command.groupId)
  const error = group === undefined ? ErrorCode.NONE : rulesOf(group).fetchError(group, memberId, memberEpoch)
  if (error !== ErrorCode.NONE) {
    refuse(turn, ticket, error)
    return
  }
  const offsets = turn.offsets.of(command.groupId)
  const currentId = (name: string) => turn.cluster.topics.byName(name)?.id ?? ZERO_UUID
  const topics =
    command.topics ??
    timelineMapOrder([...offsets.keys()], javaHash).flatMap(name => {
      const [stored, id] = [offsets.get(name)!, currentId(name)]
      const all = timelineMapOrder([...stored.keys()], partition => partition)
      const partitionIndexes = all.filter(partition => !isOfOtherTopic(stored.get(partition)!, id))
      return partitionIndexes.length === 0 ? [] : { name, topicId: ZERO_UUID, partitionIndexes }
    })
  // Look the group up once. Comparing a long group id for each partition would take seconds.
  const unstable = command.requireStable ? turn.offsets.openOf(command.groupId) : NOTHING_OPEN
  const fetched = topics.map(topic =>
    fetchTopic(topic, currentId(topic.name), offsets.get(topic.name), unstable.get(topic.name)),
  )
  response(turn, 'fetch', ticket, { topics: fetched, ...(command.wantsCommitTime && findLastCommit(offsets)) })
}

function findLastCommit(offsets: ReturnType<OffsetStore['of']>) {
  const all = [...offsets.values()].flatMap(partitions => [...partitions.values()])
  return { lastCommitMs: all.reduce((latest, { commitTimestampMs }) => Math.max(latest, commitTimestampMs), -1) }
}

const NOTHING_OPEN: ReturnType<OffsetStore['openOf']> = new Map()

/** Offsets outlive their topic if they could not be removed. A new topic of that name must not start at them. */
function isOfOtherTopic(stored: StoredOffset, topicId: string): boolean {
  return stored.topicId !== topicId && stored.topicId !== ZERO_UUID && topicId !== ZERO_UUID
}

function fetchTopic(
  { name, topicId, partitionIndexes }: NonNullable<FetchCommand['topics']>[number],
  currentId: string,
  committed: ReadonlyMap<number, StoredOffset> | undefined,
  unstable: ReadonlyMap<number, unknown> | undefined,
): FetchedOffsets['topics'][number] {
  const none = { committedOffset: -1, committedLeaderEpoch: -1, metadata: '' }
  const partitions = partitionIndexes.map(partitionIndex => {
    if (unstable?.has(partitionIndex) === true) {
      return { partitionIndex, ...none, errorCode: ErrorCode.UNSTABLE_OFFSET_COMMIT }
    }
    const value = committed?.get(partitionIndex)
    const isOther = value !== undefined && isOfOtherTopic(value, topicId === ZERO_UUID ? currentId : topicId)
    if (value === undefined || isOther) return { partitionIndex, ...none, errorCode: ErrorCode.NONE }
    return {
      partitionIndex,
      committedOffset: value.offset,
      committedLeaderEpoch: value.leaderEpoch,
      metadata: value.metadata,
      errorCode: ErrorCode.NONE,
    }
  })
  return { name, topicId, partitions }
}

/** Handles an OffsetDelete, which is allowed for topics that no member subscribes to. */
export function deleteOffsets(turn: GroupTurn, ticket: Ticket, command: DeleteOffsetsCommand): void {
  const { groupId } = command
  const group = turn.groups.get(groupId)
  const error = group === undefined ? ErrorCode.GROUP_ID_NOT_FOUND : rulesOf(group).deleteOffsetsError(group)
  if (group === undefined || error !== ErrorCode.NONE) {
    refuse(turn, ticket, error)
    return
  }
  const isSubscribed = (topic: string) => rulesOf(group).isSubscribedTo(group, topic)
  const records: GroupRecord[] = []
  const committed = turn.offsets.of(groupId)
  const open = turn.offsets.openOf(groupId)
  // The request may name a partition twice: write one tombstone.
  const deleted = new Map<string, Set<number>>()
  const topics = command.topics.map(({ name, partitions }) => {
    const errorCode = isSubscribed(name) ? ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC : ErrorCode.NONE
    const before = entryOf(deleted, name, () => new Set())
    for (const partition of errorCode === ErrorCode.NONE ? partitions : []) {
      const isThere = committed.get(name)?.has(partition) === true || open.get(name)?.has(partition) === true
      if (!isThere || before.has(partition)) continue
      before.add(partition)
      records.push(offsetRecord(groupId, name, partition, null))
    }
    const results = partitions.map(partitionIndex => ({ partitionIndex, errorCode }))
    return { name, topicId: ZERO_UUID, partitions: results }
  })
  append(turn, records, false)
  response(turn, 'deleteOffsets', ticket, { topics })
}

/** The tombstones of all committed and pending offsets of a group. */
export function allOffsetTombstones(turn: GroupTurn, groupId: string): GroupRecord[] {
  return [...turn.offsets.partitionsOf(groupId)].map(({ topic, partition }) =>
    offsetRecord(groupId, topic, partition, null),
  )
}

/** Removes the offsets of deleted topics. An offset that was stored without a topic id is matched by topic name. */
export function topicsDeleted(turn: GroupTurn, ticket: Ticket, command: TopicsDeletedCommand): void {
  const idOf = new Map(command.topics.map(({ name, topicId }) => [name, topicId]))
  const records: GroupRecord[] = []
  for (const groupId of turn.offsets.groupIds()) {
    for (const { topic, partition, topicIds } of turn.offsets.partitionsOf(groupId)) {
      const deleted = idOf.get(topic)
      if (deleted === undefined || !(topicIds.has(ZERO_UUID) || topicIds.has(deleted))) continue
      records.push(offsetRecord(groupId, topic, partition, null))
    }
  }
  append(turn, records, false)
  if (records.length > 0) {
    const topics = named(command.topics.map(({ name }) => name))
    log(turn, 'info', { topics, offsets: records.length }, `removed ${records.length} offsets of deleted topics`)
  }
  const topicIds = new Set(command.topics.map(({ topicId }) => topicId))
  for (const group of turn.groups.values()) {
    turn.batch = null
    rulesOf(group).onTopicsDeleted?.(turn, group, topicIds)
  }
  response(turn, 'topicsDeleted', ticket, {})
}
