import { ErrorCode } from '#protocol/errors.js'
import type { Ticket } from '../../runtime/machine.js'
import type { Millis } from '../../runtime/ports.js'
import { type Alarm, alarm, Deadlines } from '../deadlines.js'
import type { RecordOrigin, ShardEvent, ShardLimits, ShardMachine } from '../shard-machine.js'
import type { StateAccount } from '../state-budget.js'
import { ClassicGroup, type GroupDue } from './classic/group.js'
import { join } from './classic/join.js'
import { joinError, watchSession } from './classic/members.js'
import { onDisconnected, onJoinDue, onSessionDue, onSyncDue, prepareRebalance } from './classic/rebalance.js'
import { heartbeat, leave, sync } from './classic/sync.js'
import { deleteGroups, describe, list } from './group-admin.js'
import type { GroupCommand, GroupResponse, JoinCommand } from './group-commands.js'
import type { GroupConfig } from './group-config.js'
import { dropGroup, groupBytes, putGroup } from './group-table.js'
import { append, type GroupEffect, type GroupTables, type GroupTurn, log, refuse, response } from './group-turn.js'
import { commit, commitTransactional, deleteOffsets, expire, fetch, topicsDeleted } from './offset-commands.js'
import { OffsetStore } from './offset-store.js'
import { OtherGroups } from './other-groups.js'
import type { GroupRecord } from './records.js'

/**
 * The groups of one partition of `__consumer_offsets`. The log holds each group's last complete generation and its
 * offsets. Parked requests and deadlines exist only on this coordinator, and start again when another one takes over.
 */
export class GroupMachine implements ShardMachine<GroupCommand, GroupResponse, GroupRecord> {
  readonly #tables: GroupTables
  readonly #expiry: Alarm<GroupDue> = alarm({ type: 'expiry' })
  #isLoaded = false

  constructor(config: GroupConfig, limits: ShardLimits, account: StateAccount) {
    this.#tables = {
      config,
      limits,
      account,
      groups: new Map(),
      most: { groups: 0 },
      others: new OtherGroups(),
      offsets: new OffsetStore(account),
      deadlines: new Deadlines(),
    }
  }

  get deadline(): Millis {
    return this.#tables.deadlines.next
  }

  /** Read-only, for tests and metrics. */
  get groups(): ReadonlyMap<string, ClassicGroup> {
    return this.#tables.groups
  }

  get offsets(): OffsetStore {
    return this.#tables.offsets
  }

  step(event: ShardEvent<GroupCommand>, now: Millis): readonly GroupEffect[] {
    const turn: GroupTurn = { ...this.#tables, now, wallTimeMs: event.wallTimeMs, effects: [] }
    if (event.type === 'command') carryOut(turn, event.ticket, event.command)
    else if (event.type === 'tick') this.#tick(turn)
    else this.#begin(turn)
    return turn.effects
  }

  replay(record: GroupRecord, origin: RecordOrigin): void {
    const { content } = record
    switch (content.type) {
      case 'offset':
        this.#tables.offsets.replay(content, origin)
        // Offsets of an unknown group create a group without members or protocol.
        if (content.value !== null && !this.#isKnown(content.groupId)) {
          putGroup(this.#tables, new ClassicGroup(content.groupId, content.value.commitTimestampMs))
        }
        break
      case 'group':
        this.#replayGroup(content)
        break
      case 'other':
        this.#replayOther(record.key, content)
    }
  }

  replayMarker(producerId: number, isCommitted: boolean): void {
    this.#tables.offsets.replayMarker(producerId, isCommitted)
  }

  close(): void {
    this.#tables.account.close()
  }

  #isKnown(groupId: string): boolean {
    return this.#tables.groups.has(groupId) || this.#tables.others.typeOf(groupId) !== null
  }

  #replayGroup({ groupId, value }: GroupRecord['content'] & { readonly type: 'group' }): void {
    if (value === null) {
      dropGroup(this.#tables, groupId)
      return
    }
    this.#tables.others.forget(groupId)
    const group = this.#tables.groups.get(groupId)
    // After loading, the group in memory is newer than its record: members may have joined or left since.
    if (this.#isLoaded && group !== undefined) group.written = value
    else putGroup(this.#tables, ClassicGroup.fromMetadata(groupId, value))
  }

  #replayOther(key: Uint8Array, content: GroupRecord['content'] & { readonly type: 'other' }): void {
    const group = this.#tables.groups.get(content.groupId)
    if (!content.isTombstone && group !== undefined) {
      if (!group.isSimple) return
      dropGroup(this.#tables, content.groupId)
    }
    this.#tables.others.replay(key, content)
  }

  /** The log has been replayed: starts the sessions of the members. */
  #begin(turn: GroupTurn): void {
    this.#isLoaded = true
    if (turn.others.size > 0) {
      const text = 'the partition has groups of type consumer, share or streams, which this broker does not serve'
      log(turn, 'warn', { groups: turn.others.size }, text)
    }
    for (const group of [...turn.groups.values()]) {
      for (const member of group.members.values()) watchSession(turn, member)
      if (group.members.size > turn.config.membersMax) {
        prepareRebalance(
          turn,
          group,
          `it has ${group.members.size} members, and group.max.size is ${turn.config.membersMax}`,
        )
      }
    }
    turn.deadlines.set(this.#expiry, turn.now + turn.config.offsetsRetentionCheckIntervalMs)
  }

  #tick(turn: GroupTurn): void {
    for (;;) {
      const due = turn.deadlines.takeDue(turn.now)
      if (due === null) return
      if (due.type === 'expiry') {
        turn.deadlines.set(this.#expiry, turn.now + turn.config.offsetsRetentionCheckIntervalMs)
        expire(turn)
        continue
      }
      const group = turn.groups.get(due.groupId)
      if (group === undefined) continue
      if (due.type === 'join') onJoinDue(turn, group)
      else if (due.type === 'sync') onSyncDue(turn, group)
      else onSessionDue(turn, group, due.memberId)
    }
  }
}

function carryOut(turn: GroupTurn, ticket: Ticket, command: GroupCommand): void {
  switch (command.type) {
    case 'join':
      if (admitJoin(turn, ticket, command)) join(turn, ticket, command)
      break
    case 'sync':
      sync(turn, ticket, command)
      break
    case 'heartbeat':
      heartbeat(turn, ticket, command)
      break
    case 'leave':
      leave(turn, ticket, command)
      break
    case 'disconnected':
      onDisconnected(turn, command.groupId, command.memberId)
      response(turn, 'disconnected', ticket, {})
      break
    case 'commit':
      commit(turn, ticket, command)
      break
    case 'commitTransactional':
      commitTransactional(turn, ticket, command)
      break
    case 'fetch':
      fetch(turn, ticket, command)
      break
    case 'deleteOffsets':
      deleteOffsets(turn, ticket, command)
      break
    case 'expireOffsets':
      expire(turn)
      response(turn, 'expireOffsets', ticket, {})
      return
    case 'describe':
      describe(turn, ticket, command)
      break
    case 'list':
      list(turn, ticket, command)
      break
    case 'deleteGroups':
      deleteGroups(turn, ticket, command)
      break
    case 'topicsDeleted':
      topicsDeleted(turn, ticket, command)
  }
}

/**
 * Whether the client may join a classic group with this id. An empty group of another type is replaced, as in Kafka.
 * Its records are deleted, because a broker that serves that type could not load the partition otherwise.
 */
function admitJoin(turn: GroupTurn, ticket: Ticket, command: JoinCommand): boolean {
  const { groupId, memberId } = command
  if (turn.others.typeOf(groupId) !== null) {
    const tombstones = turn.others.isEmpty(groupId) ? turn.others.tombstones(groupId) : null
    if (tombstones === null) {
      response(turn, 'join', ticket, joinError('', ErrorCode.INCONSISTENT_GROUP_PROTOCOL))
      return false
    }
    if (memberId === '') append(turn, tombstones, false)
  } else if (!turn.groups.has(groupId) && memberId === '' && !turn.account.hasRoomFor(groupBytes(groupId))) {
    log(turn, 'warn', { group: groupId }, `refusing a new group: ${turn.account.fullMessage}`)
    refuse(turn, ticket, ErrorCode.COORDINATOR_NOT_AVAILABLE)
    return false
  }
  return true
}
