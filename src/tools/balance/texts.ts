/** Tells people why partitions cannot move, and what to do about it. */

import { groupBy } from '../../base/lists.js'
import { nameOf, type TopicPartition } from '../../kafka-client/partitions.js'
import type { BlockReason, MoveBlocker } from '../../planner/goal.js'
import { abridged } from '../../runtime/text.js'

const NAMED_MAX = 3

const REASONS: Readonly<Record<BlockReason, string>> = {
  moving: 'a move is in progress. Wait for it, or run `ottla cluster cancel`.',
  changed: 'the replicas keep changing. Find out who else reassigns them.',
  offline:
    'there is no leader to copy from. Start a node that has the records. If they are lost, ' +
    '`ottla cluster elect-leaders --unclean` shows how to go on without them.',
  nodes:
    'too few nodes are up and not cordoned. Add, start or uncordon a node, or lower the replication factor with ' +
    '`ottla topics alter TOPIC --replication-factor N`. If a disk has failed, restart its node with a new one instead. ' +
    'A demoted node does not count as up.',
  down: 'a node that the move needs is down or demoted. Start it, or run `ottla doctor`.',
  closed: 'the target directory is cordoned, offline or unknown. See `ottla cluster log-dirs`.',
  space: 'no target has enough free space. Add a node or a disk, or shorten the (local) retention.',
  'min-isr':
    'fewer replicas than min.insync.replicas would be in sync. Bring the other replicas back in sync, or lower ' +
    'min.insync.replicas.',
}

/** Groups the blockers by reason, and returns one message with advice for each reason. */
export function describeBlockers(blockers: readonly MoveBlocker[]): string[] {
  const byReason = groupBy(blockers, ({ reason }) => reason)
  return [...byReason].map(([reason, some]) => `${partitionsText(some)} cannot move: ${REASONS[reason]}`)
}

/** Names the first few partitions: 'orders-0, orders-1, orders-2 and 7 more'. */
export function partitionsText(partitions: readonly TopicPartition[]): string {
  return abridged(partitions.map(nameOf), NAMED_MAX)
}
