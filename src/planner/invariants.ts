/**
 * Safety assertions for moves, used by the planner, the commands and the controller. They are independent of the logic
 * that chooses the moves. A violation is a bug.
 */
import { strict as assert } from 'node:assert'
import type { Move } from './goal.js'

interface Replicas {
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
}

/**
 * Asserts that a move starts from the partition's current replicas and cannot lose records. A move that removes a
 * replica must keep an in-sync replica or add a new one. The controller waits for new replicas to catch up.
 */
export function expectSafeMove(
  { topic, partition, from, to }: Pick<Move, 'topic' | 'partition' | 'from' | 'to'>,
  { replicas, isr }: Replicas,
): void {
  const isCurrent = from.length === replicas.length && from.every(id => replicas.includes(id))
  const keepsRecords = from.every(id => to.includes(id)) || to.some(id => isr.includes(id) || !from.includes(id))
  if (isCurrent && keepsRecords && new Set(to).size === to.length) return
  const state = `${topic}-${partition} with the replicas [${replicas}] and the ISR [${isr}]`
  assert.fail(`balancing keeps replicas in sync: ${state} cannot move from [${from}] to [${to}]`)
}

/** Asserts that an old replica is in sync, because cancelling a move deletes the new replicas. */
export function expectSafeCancellation(
  name: string,
  { isr, adding }: { readonly isr: readonly number[]; readonly adding: readonly number[] },
): void {
  if (isr.length === 0 || isr.some(id => !adding.includes(id))) return
  assert.fail(`balancing keeps replicas in sync: only the new replicas [${isr}] of ${name} are in sync`)
}

/** Asserts that starting or cancelling an automatic move takes no replica out of the ISR. */
export function expectIsrKept(
  name: string,
  before: Replicas,
  { replicas = before.replicas, isr = before.isr }: Partial<Replicas>,
): void {
  const dropped = before.isr.filter(id => !replicas.includes(id) || !isr.includes(id))
  if (dropped.length > 0) assert.fail(`balancing keeps replicas in sync: ${name} would lose [${dropped}] from its ISR`)
}
