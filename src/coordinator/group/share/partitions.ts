/**
 * Tracks which of a share group's partitions have state in share coordinators. A partition has these stages:
 *
 *   (none) --subscribed or offsets altered--> initializing --> initialized --deleted--> deleting --> (none)
 *
 * A `begin` function makes sure that the intended change is in the log. Then share-groups.ts calls the share
 * coordinators, and a `finish` function logs the result. After a crash in between, the calls can be repeated, so no
 * state is orphaned. Only initialized partitions are assigned to members.
 *
 * The group also remembers the names of its topics that are missing or were deleted, so that it reads such a topic from
 * offset 0 once it is created. Kafka's record has no field for these awaited names. They are stored as deleting topics
 * with the zero id, because Kafka ignores a deleting topic that does not exist.
 */

import { ApiError, ErrorCode } from '#protocol/errors.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { hashMapOrder, uuidHash } from '../../../base/java-order.js'
import { topicNameProblem } from '../../../controller/topic-name.js'
import type { Millis } from '../../../runtime/ports.js'
import type { Assignment } from '../assignors/assignor.js'
import { namesBytes } from '../consumer/state-bytes.js'
import { requireGroupOf } from '../group-table.js'
import { type GroupTurn, log, write } from '../group-turn.js'
import { requireRoom } from '../heartbeats.js'
import type { GroupTopic } from '../topic-view.js'
import { assignmentBytes, findShareGroup, ShareGroup, type StatePartitions, shareGroupBytes } from './group.js'
import { shareRecords } from './records.js'

/** Start offsets by topic id and partition. With -1, `share.auto.offset.reset` decides. */
export type StartOffsets = ReadonlyMap<string, ReadonlyMap<number, number>>

export interface Initialization {
  readonly stateEpoch: number
  readonly offsets: StartOffsets
  /** The partitions that start at their current end, which only their leaders know. */
  readonly atEnd: Assignment
  /** Whether that end is the last stable offset, so that the group gets open transactions if they commit. */
  readonly isReadCommitted?: boolean
}

/** The pause before a failed initialization of share state is retried. */
const RETRY_MS: Millis = 1000

/** The most awaited names of a group. Beyond that, it forgets the oldest. */
const AWAITED_MAX = 1000

const NO_PARTITIONS: StatePartitions = {
  initializing: new Map(),
  initialized: new Map(),
  deleting: new Set(),
  names: new Map(),
  awaited: new Set(),
}

export function raiseEpoch(turn: GroupTurn, group: ShareGroup, metadataHash = group.metadataHash): void {
  write(turn, [shareRecords.record('epoch', { groupId: group.groupId }, { epoch: group.epoch + 1, metadataHash })])
}

/** Marks subscribed partitions as initializing if they have no share state yet. Returns false if out of memory. */
export function markSubscribedPartitions(turn: GroupTurn, group: ShareGroup): boolean {
  const { initializing, initialized, awaited } = partitionsOf(group)
  const absent = [...group.subscribers.keys()].filter(
    name => !turn.cluster.topics.byName(name) && !awaited.has(name) && topicNameProblem(name) === null,
  )
  if (absent.length > 0 && turn.account.hasRoomFor(namesBytes(absent)))
    writePartitions(turn, group, { awaited: new Set([...awaited, ...absent]) })

  const topics = [...group.subscribers.keys()].flatMap(name => turn.cluster.topics.byName(name) ?? [])
  const missing = without(allPartitionsOf(topics), initialized)
  const unmarked = without(missing, initializing)
  if (unmarked.size > 0) {
    // Count the memory three times: each partition will also be in a target and in a current assignment.
    if (!turn.account.hasRoomFor(3 * assignmentBytes(unmarked))) {
      log(turn, 'warn', { group: group.groupId }, `not assigning new partitions: ${turn.account.fullMessage}`)
      return false
    }
    markInitializing(turn, group, unmarked)
  }
  if (missing.size === 0) group.initializeAt = Infinity
  else if (unmarked.size > 0 || group.initializeAt === Infinity) group.initializeAt = turn.now
  return true
}

function markInitializing(turn: GroupTurn, group: ShareGroup, added: Assignment): void {
  const { initializing, deleting } = partitionsOf(group)
  writePartitions(turn, group, {
    initializing: union(initializing, added),
    deleting: new Set([...deleting].filter(id => !added.has(id))),
  })
}

/** Returns the share state to initialize, or null if there is nothing to do. */
export function beginInitialization(turn: GroupTurn, groupId: string): Initialization | null {
  const group = requireGroupOf(turn, 'share', groupId)
  const { initializing, initialized, awaited } = partitionsOf(group)
  const replaced = new Set(replacedTopics(turn, group).values())
  const offsets = new Map<string, Map<number, number>>()
  const atEnd = new Map<string, ReadonlySet<number>>()
  const options = turn.cluster.optionsOf(groupId)
  const isLatest = options['share.auto.offset.reset'] === 'latest'
  for (const [topicId, partitions] of without(initializing, initialized)) {
    const topic = turn.cluster.topics.byId(topicId)
    if (topic === undefined) continue
    // Partitions that were created after the group had subscribed start at 0, to skip no record.
    const isAwaited = awaited.has(topic.name) || replaced.has(topic.name)
    const isNew = initialized.has(topicId) || (isLatest && isAwaited)
    offsets.set(topicId, new Map(Array.from(partitions, partition => [partition, isNew ? 0 : -1])))
    if (isLatest && !isNew) atEnd.set(topicId, partitions)
  }
  if (offsets.size === 0) return null
  group.initializeAt = turn.now + turn.cluster.broker['group.share.initialize.retry.interval.ms']
  const isReadCommitted = options['share.isolation.level'] === 'read_committed'
  return { stateEpoch: nextStateEpoch(turn, group), offsets, atEnd, isReadCommitted }
}

/** Returns the group's topics whose names now have other ids. They remain if no coordinator saw their deletion. */
function replacedTopics(turn: GroupTurn, group: ShareGroup): Map<string, string> {
  const { names, deleting } = partitionsOf(group)
  return new Map(
    [...names].filter(([id, name]) => !deleting.has(id) && (turn.cluster.topics.byName(name)?.id ?? id) !== id),
  )
}

/** The first step of AlterShareGroupOffsets. Creates the group if needed, and returns any state to initialize. */
export function beginAlteration(turn: GroupTurn, groupId: string, offsets: StartOffsets): Initialization | null {
  const known = findShareGroup(turn, groupId)
  if (known?.state === 'Stable') throw new ApiError(ErrorCode.NON_EMPTY_GROUP)
  const partitions = partitionsIn(offsets)
  if (partitions.size === 0) return null
  requireRoom(turn, groupId, [], assignmentBytes(partitions) + (known === undefined ? shareGroupBytes(groupId) : 0))
  markInitializing(turn, known ?? new ShareGroup(groupId), partitions)
  return { stateEpoch: nextStateEpoch(turn, requireGroupOf(turn, 'share', groupId)), offsets, atEnd: new Map() }
}

function nextStateEpoch(turn: GroupTurn, group: ShareGroup): number {
  // An earlier InitializeShareGroupState may still be in flight. If it arrived late, it would erase acknowledgements.
  // Bump the epoch, so that the share coordinator rejects it.
  if (group.unsettledEpoch >= group.epoch) raiseEpoch(turn, group)
  group.unsettledEpoch = group.epoch
  return group.epoch
}

/**
 * Marks the partitions in `done` as initialized. Failed partitions stay marked as initializing: their request may have
 * taken effect after all, and the group must remember all state that might exist.
 */
export function finishInitialization(turn: GroupTurn, groupId: string, done: Assignment): void {
  const group = requireGroupOf(turn, 'share', groupId)
  const { initializing, initialized } = partitionsOf(group)
  const left = without(initializing, done)
  // `moved` can be smaller than `done`, because a topic may have been deleted in the meantime.
  const moved = without(initializing, left)
  if (moved.size > 0) {
    const awaited = awaitedWithout(group, moved)
    writePartitions(turn, group, { initializing: left, initialized: union(initialized, moved), awaited })
  }
  if (left.size === 0) group.unsettledEpoch = -1
  else group.initializeAt = Math.min(group.initializeAt, turn.now + RETRY_MS)
}

/** Marks the topics' share state for deletion, and returns the affected partitions. Null if there never was state. */
export function beginDeletion(turn: GroupTurn, groupId: string, topics: readonly GroupTopic[]): Assignment | null {
  const group = requireGroupOf(turn, 'share', groupId)
  if (group.state !== 'Empty') throw new ApiError(ErrorCode.NON_EMPTY_GROUP)
  if (group.partitions === null) return null
  const { initialized, deleting, names, awaited } = group.partitions
  if (names.size === 0 && awaited.size > 0) return null
  const toDelete = allPartitionsOf(topics.filter(({ id }) => initialized.has(id) || deleting.has(id)))
  // Forget the history of these names too, so that `share.auto.offset.reset` decides the next start.
  const former = [...replacedTopics(turn, group)].filter(([, name]) =>
    toDelete.has(turn.cluster.topics.byName(name)!.id),
  )
  const rest = withoutTopics(group.partitions, new Set([...toDelete.keys(), ...former.map(([id]) => id)]))
  writePartitions(turn, group, {
    ...rest,
    deleting: rest.deleting.union(toDelete),
    awaited: awaitedWithout(group, toDelete),
  })
  return toDelete
}

/** Marks all of a share group's state for deletion, and returns the affected partitions. Null if it has none. */
export function beginGroupDeletion(turn: GroupTurn, groupId: string): Assignment | null {
  const group = turn.groups.get(groupId)
  if (!(group instanceof ShareGroup)) return null
  if (group.state !== 'Empty') throw new ApiError(ErrorCode.NON_EMPTY_GROUP)
  if (group.partitions === null) return null
  // Share coordinators remove the state of deleted topics themselves.
  const toDelete = allPartitionsOf([...group.partitions.names.keys()].flatMap(id => turn.cluster.topics.byId(id) ?? []))
  writePartitions(turn, group, { ...NO_PARTITIONS, deleting: new Set(toDelete.keys()) })
  return toDelete
}

/** Records that the share state of these topics has been deleted. */
export function finishDeletion(turn: GroupTurn, groupId: string, topicIds: ReadonlySet<string>): void {
  const group = requireGroupOf(turn, 'share', groupId)
  writePartitions(turn, group, { deleting: withoutTopics(partitionsOf(group), topicIds).deleting })
}

/** Removes topics that no longer exist from the partitions of the group, and awaits their names. */
export function forgetTopics(turn: GroupTurn, group: ShareGroup, topicIds: ReadonlySet<string>): void {
  const partitions = partitionsOf(group)
  const gone = [...partitions.names].filter(([id]) => topicIds.has(id))
  if (gone.length === 0) return
  const consumed = gone.filter(([id]) => !partitions.deleting.has(id)).map(([, name]) => name)
  const awaited = new Set([...partitions.awaited, ...consumed])
  writePartitions(turn, group, { ...withoutTopics(partitions, topicIds), awaited })
}

function awaitedWithout(group: ShareGroup, topics: Assignment): Set<string> {
  const { awaited, names } = partitionsOf(group)
  const left = new Set(awaited)
  for (const topicId of topics.keys()) left.delete(names.get(topicId)!)
  return left
}

function partitionsOf(group: ShareGroup): StatePartitions {
  return group.partitions ?? NO_PARTITIONS
}

function writePartitions(turn: GroupTurn, group: ShareGroup, change: Partial<StatePartitions>): void {
  const { initializing, initialized, deleting, names, awaited } = { ...partitionsOf(group), ...change }
  const named = (ids: Iterable<string>) =>
    hashMapOrder([...ids], uuidHash).map(topicId => ({
      topicId,
      topicName: turn.cluster.topics.byId(topicId)?.name ?? names.get(topicId) ?? '<UNKNOWN>',
    }))
  const listed = (topics: Assignment) =>
    named(topics.keys()).map(topic => ({ ...topic, partitions: [...topics.get(topic.topicId)!].sort((a, b) => a - b) }))
  const awaitedTopics = [...awaited].slice(-AWAITED_MAX).map(topicName => ({ topicId: ZERO_UUID, topicName }))
  const value = {
    initializingTopics: listed(initializing),
    initializedTopics: listed(initialized),
    deletingTopics: [...named(deleting), ...awaitedTopics],
  }
  write(turn, [shareRecords.record('partitions', { groupId: group.groupId }, value)])
}

export function partitionsIn(offsets: StartOffsets): Assignment {
  return new Map(Array.from(offsets, ([topicId, partitions]) => [topicId, new Set(partitions.keys())]))
}

function allPartitionsOf(topics: readonly GroupTopic[]): Assignment {
  return new Map(topics.map(({ id, partitionCount }) => [id, new Set(Array(partitionCount).keys())]))
}

function union(a: Assignment, b: Assignment): Assignment {
  const both = new Map(a)
  for (const [topicId, partitions] of b) both.set(topicId, new Set([...(a.get(topicId) ?? []), ...partitions]))
  return both
}

function without(all: Assignment, removed: Assignment): Assignment {
  const rest = new Map<string, Set<number>>()
  for (const [topicId, partitions] of all) {
    const gone = removed.get(topicId)
    const left = [...partitions].filter(partition => !gone?.has(partition))
    if (left.length > 0) rest.set(topicId, new Set(left))
  }
  return rest
}

function withoutTopics({ initializing, initialized, deleting }: StatePartitions, topicIds: ReadonlySet<string>) {
  const rest = (topics: Assignment) => new Map([...topics].filter(([id]) => !topicIds.has(id)))
  return {
    initializing: rest(initializing),
    initialized: rest(initialized),
    deleting: new Set([...deleting].filter(id => !topicIds.has(id))),
  }
}
