import type { ErrorCode } from '#protocol/errors.js'
import type { Ticket } from '../../runtime/machine.js'
import type { LogLevel, Millis } from '../../runtime/ports.js'
import { type Alarm, alarm, type Deadlines } from '../deadlines.js'
import type { ShardEffect, ShardLimits, VerifiedProducer } from '../shard-machine.js'
import type { StateAccount } from '../state-budget.js'
import type { ClassicDue } from './classic/group.js'
import type { ClusterView } from './cluster-view.js'
import type { GroupResponse, GroupResponses } from './group-commands.js'
import type { GroupConfig } from './group-config.js'
import type { GroupBase, GroupRules, GroupType } from './group-rules.js'
import type { Group } from './group-types.js'
import type { OffsetStore } from './offset-store.js'
import type { GroupRecord } from './records.js'

export type GroupEffect = ShardEffect<GroupResponse, GroupRecord>

export type GroupDue =
  ClassicDue | { readonly type: 'expiry' } | { readonly type: 'call'; readonly onDue: (turn: GroupTurn) => void }

/**
 * Creates an alarm that calls `onDue`. The callback should capture ids instead of groups or members: a cleared alarm
 * can stay in the heap, and would keep those objects in memory.
 */
export function groupAlarm(onDue: (turn: GroupTurn) => void): Alarm<GroupDue> {
  return alarm({ type: 'call', onDue })
}

/** The event that is reported when a group starts to rebalance. */
export interface Rebalance {
  readonly groupId: string
  readonly groupType: GroupType
  /** The group epoch or generation before the rebalance. */
  readonly epoch: number
  readonly reason: string
}

export type RebalanceListener = (rebalance: Rebalance) => void

/** The state of a group shard. */
export interface GroupTables {
  readonly config: GroupConfig
  readonly limits: ShardLimits
  readonly groups: Map<string, Group>
  /** The peak number of groups. ListGroups needs it to reproduce the iteration order of Kafka's hash table. */
  readonly most: { groups: number }
  readonly cluster: ClusterView
  readonly onRebalance: RebalanceListener | null
  /** Returns the rules for a group's type. It is passed in here to avoid an import cycle. */
  readonly rulesOf: (group: Group) => GroupRules<Group>
  /** Applies a new record to the in-memory state, before it reaches the log. Only `write` calls this. */
  readonly replay: (record: GroupRecord) => void
  readonly offsets: OffsetStore
  readonly deadlines: Deadlines<GroupDue>
  readonly account: StateAccount
}

/** The context of one state machine step: the shard's state, the time, and the effects collected so far. */
export interface GroupTurn extends GroupTables {
  readonly now: Millis
  readonly wallTimeMs: Millis
  readonly effects: GroupEffect[]
  /** The batch that `write` adds to. */
  batch: GroupRecord[] | null
}

/** Queues the response to the request `ticket`. It is sent once the records appended so far are committed. */
export function response<Type extends keyof GroupResponses>(
  turn: GroupTurn,
  _type: Type,
  ticket: Ticket,
  body: GroupResponses[Type],
): void {
  turn.effects.push({ type: 'response', ticket, response: body })
}

/** Like `response`, but fails the request with an error code. */
export function refuse(turn: GroupTurn, ticket: Ticket, error: ErrorCode): void {
  turn.effects.push({ type: 'refuse', ticket, error })
}

/**
 * Appends records and applies them at once, so that the caller sees the new state. All writes for one command or timer
 * form one atomic batch. Do not use it for offset commits, which need their log offset to be applied. Nor use it after
 * `append` for the same group, because the records would be applied out of order.
 */
export function write(turn: GroupTurn, records: readonly GroupRecord[]): void {
  for (const record of records) {
    if (turn.batch === null) {
      turn.batch = []
      turn.effects.push({ type: 'append', records: turn.batch, atomic: true, isReplayed: true })
    }
    turn.batch.push(record)
    turn.replay(record)
  }
}

/** Appends records to the log. `write` applies records at once; these are applied only after the command returns. */
export function append(turn: GroupTurn, records: readonly GroupRecord[], atomic: boolean): void {
  if (records.length > 0) turn.effects.push({ type: 'append', records, atomic })
}

/** Appends records in a producer's transaction. If the log refuses them, the command fails with the log's error. */
export function appendInTransaction(
  turn: GroupTurn,
  records: readonly GroupRecord[],
  producer: VerifiedProducer,
): void {
  if (records.length > 0) turn.effects.push({ type: 'append', records, atomic: true, producer })
}

export function log(turn: GroupTurn, level: LogLevel, fields: object, message: string): void {
  turn.effects.push({ type: 'log', level, fields, message })
}

/** Tells the listener that a rebalance starts. `epoch` is the group epoch or generation before the rebalance. */
export function reportRebalance(
  turn: GroupTurn,
  group: Pick<GroupBase, 'type' | 'groupId'>,
  epoch: number,
  reason: string,
): void {
  const { onRebalance } = turn
  if (onRebalance === null) return
  const rebalance = { groupId: group.groupId, groupType: group.type, epoch, reason }
  turn.effects.push({ type: 'notify', notify: () => onRebalance(rebalance) })
}

export function logRemoval(turn: GroupTurn, groupId: string, memberId: string, reason: string): void {
  const text = `removing member ${memberId} from group ${groupId}: ${reason}`
  log(turn, 'info', { group: groupId, member: memberId }, text)
}
