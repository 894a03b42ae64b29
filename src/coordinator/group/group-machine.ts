import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { Ticket } from '../../runtime/machine.js'
import type { Millis } from '../../runtime/ports.js'
import { type Alarm, alarm, Deadlines } from '../deadlines.js'
import type { RecordOrigin, ShardEvent, ShardLimits, ShardMachine } from '../shard-machine.js'
import type { StateAccount } from '../state-budget.js'
import { ClassicGroup } from './classic/group.js'
import { join } from './classic/join.js'
import { joinError } from './classic/members.js'
import { onJoinDue, onSessionDue, onSyncDue } from './classic/rebalance.js'
import { heartbeat, leave, sync } from './classic/sync.js'
import type { ClusterView } from './cluster-view.js'
import { deleteGroups, list } from './group-admin.js'
import type { GroupCommand, GroupOperation, GroupResponse, JoinCommand } from './group-commands.js'
import type { GroupConfig } from './group-config.js'
import type { ClassicCommand } from './group-rules.js'
import { classicGroupOf, dropGroup, groupBytes, putGroup } from './group-table.js'
import {
  type GroupDue,
  type GroupEffect,
  type GroupTables,
  type GroupTurn,
  log,
  type RebalanceListener,
  refuse,
  response,
  write,
} from './group-turn.js'
import { type Group, modernRulesOf, rulesOf } from './group-types.js'
import { commit, deleteOffsets, fetch, topicsDeleted } from './offset-commands.js'
import { expire } from './offset-expiry.js'
import { OffsetStore } from './offset-store.js'
import type { TableContent } from './record-table.js'
import type { GroupRecord } from './records.js'

/** A dummy origin for replaying group records. `replay` needs the real origin only for offset commits. */
const NO_ORIGIN: RecordOrigin = { offset: -1, producerId: -1 }

/**
 * The state machine for the groups of one partition of `__consumer_offsets`. The log holds the groups and their
 * offsets. Waiting requests and timers exist only in memory: when another broker takes over, it restarts the timers.
 */
export class GroupMachine implements ShardMachine<GroupCommand, GroupResponse, GroupRecord> {
  readonly #tables: GroupTables
  readonly #expiry: Alarm<GroupDue> = alarm({ type: 'expiry' })
  #isLoaded = false

  constructor(
    config: GroupConfig,
    limits: ShardLimits,
    account: StateAccount,
    cluster: ClusterView,
    onRebalance: RebalanceListener | null = null,
  ) {
    this.#tables = {
      config,
      limits,
      account,
      groups: new Map(),
      most: { groups: 0 },
      cluster,
      onRebalance,
      rulesOf,
      replay: record => this.replay(record, NO_ORIGIN),
      offsets: new OffsetStore(account),
      deadlines: new Deadlines(),
    }
  }

  get deadline(): Millis {
    return this.#tables.deadlines.next
  }

  /** The groups by id. Callers must not change them. */
  get groups(): ReadonlyMap<string, Group> {
    return this.#tables.groups
  }

  get offsets(): OffsetStore {
    return this.#tables.offsets
  }

  step(event: ShardEvent<GroupCommand>, now: Millis): readonly GroupEffect[] {
    const { config, limits, account, groups, most, cluster, onRebalance, replay, offsets, deadlines } = this.#tables
    const turn: GroupTurn = {
      config,
      limits,
      account,
      groups,
      most,
      cluster,
      onRebalance,
      rulesOf,
      replay,
      offsets,
      deadlines,
      now,
      wallTimeMs: event.wallTimeMs,
      effects: [],
      batch: null,
    }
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
        // An offset commit for an unknown group implicitly creates an empty classic group.
        if (content.value !== null && !this.#tables.groups.has(content.groupId)) {
          putGroup(this.#tables, new ClassicGroup(content.groupId, content.value.commitTimestampMs))
        }
        break
      case 'group':
        this.#replayGroup(content)
        break
      default:
        this.#replayModern(content)
    }
  }

  replayMarker(producerId: number, isCommitted: boolean): void {
    this.#tables.offsets.replayMarker(producerId, isCommitted)
  }

  close(): void {
    this.#tables.account.close()
  }

  #replayGroup({ groupId, value }: GroupRecord['content'] & { readonly type: 'group' }): void {
    if (value === null) {
      dropGroup(this.#tables, groupId)
      return
    }
    const group = classicGroupOf(this.#tables, groupId)
    // Rebuild the group from a record only while loading. Afterwards the group in memory is newer than its record.
    if (this.#isLoaded && group !== undefined) group.written = value
    else putGroup(this.#tables, ClassicGroup.fromMetadata(groupId, value))
  }

  #replayModern(content: TableContent): void {
    const rules = modernRulesOf(content.type)
    let group = this.#tables.groups.get(content.groupId)
    if (group === undefined || group.type === 'classic' || group.type !== content.type) {
      if (content.value === null) return
      // After compaction, a group's offsets may precede its other records. Replaying those offsets has created an empty
      // classic group, which is replaced here.
      group = rules.create(content.groupId)
      putGroup(this.#tables, group)
    }
    rules.replay(this.#tables, group, content)
  }

  /** Starts the session timers of all members and the expiration timer, once the log has been replayed. */
  #begin(turn: GroupTurn): void {
    this.#isLoaded = true
    for (const group of [...turn.groups.values()]) {
      turn.batch = null
      rulesOf(group).onLoaded(turn, group)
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
        // Stop here, so that the tombstones from `expire` are applied before the next deadline is handled.
        return
      }
      if (due.type === 'call') {
        turn.batch = null
        due.onDue(turn)
        continue
      }
      const group = classicGroupOf(turn, due.groupId)
      if (group === undefined) continue
      if (due.type === 'join') onJoinDue(turn, group)
      else if (due.type === 'sync') onSyncDue(turn, group)
      else onSessionDue(turn, group, due.memberId)
    }
  }
}

function carryOut(turn: GroupTurn, ticket: Ticket, command: GroupCommand): void {
  switch (command.type) {
    case 'run':
      run(turn, ticket, command.operation)
      break
    case 'join':
    case 'sync':
    case 'heartbeat':
    case 'leave':
      serveClassic(turn, ticket, command)
      break
    case 'commit':
    case 'commitTransactional':
      commit(turn, ticket, command)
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

function run(turn: GroupTurn, ticket: Ticket, operation: GroupOperation<unknown>): void {
  try {
    response(turn, 'run', ticket, { result: operation(turn) })
  } catch (error) {
    if (!(error instanceof ApiError)) throw error
    response(turn, 'run', ticket, { error })
  }
}

/** Handles a request of the classic protocol. Consumer groups serve it too, so that members can migrate one by one. */
function serveClassic(turn: GroupTurn, ticket: Ticket, command: ClassicCommand): void {
  const group = turn.groups.get(command.groupId)
  if (group !== undefined && group.type !== 'classic' && group.members.size > 0) {
    const rules = modernRulesOf(group.type)
    if (rules.serveClassic !== undefined) {
      rules.serveClassic(turn, ticket, group, command)
      return
    }
  }
  if (command.type === 'heartbeat') heartbeat(turn, ticket, command)
  else if (command.type === 'sync') sync(turn, ticket, command)
  else if (command.type === 'leave') leave(turn, ticket, command)
  else if (admitJoin(turn, ticket, command)) join(turn, ticket, command)
}

/** Checks that the id can be a classic group, and responds if not. Deletes an empty consumer or streams group. */
function admitJoin(turn: GroupTurn, ticket: Ticket, command: JoinCommand): boolean {
  const { groupId, memberId } = command
  const group = turn.groups.get(groupId)
  if (group !== undefined && group.type !== 'classic') {
    if (group.type === 'share' || group.state !== 'Empty') {
      response(turn, 'join', ticket, joinError('', ErrorCode.INCONSISTENT_GROUP_PROTOCOL))
      return false
    }
    if (memberId === '') write(turn, rulesOf(group).tombstones(group))
  } else if (!turn.groups.has(groupId) && memberId === '' && !turn.account.hasRoomFor(groupBytes(groupId))) {
    log(turn, 'warn', { group: groupId }, `refusing a new group: ${turn.account.fullMessage}`)
    refuse(turn, ticket, ErrorCode.COORDINATOR_NOT_AVAILABLE)
    return false
  }
  return true
}
