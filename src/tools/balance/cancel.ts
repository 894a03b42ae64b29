import { ErrorCode } from '#protocol/errors.js'
import { batches } from '../../base/lists.js'
import { reassign } from '../../kafka-client/admin/reassignments.js'
import type { Client } from '../../kafka-client/client.js'
import { Failure, refusal, Status } from '../../kafka-client/failure.js'
import { nameOf, type TopicPartition } from '../../kafka-client/partitions.js'
import { expectSafeCancellation } from '../../planner/invariants.js'
import { endsBelowMinIsr } from '../../planner/layout.js'
import { INSTANT_MOVES_MAX } from '../../planner/schedule.js'
import { endCommand, releaseThrottlesOf, settleClaim, unlessDenied } from './claim.js'
import { sendToDirectories } from './directories.js'
import { isReassigning, moveInProgress } from './move-state.js'
import { type ClusterPartition, readLayout } from './read-layout.js'

export interface Cancellation extends TopicPartition {
  /** Why the move could not be cancelled, or null if it was. */
  readonly error: string | null
}

const ENDED: readonly number[] = [ErrorCode.NO_REASSIGNMENT_IN_PROGRESS, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]
const OFFLINE = 'a move without a leader cannot be cancelled. Start the brokers of the old replicas, and cancel again'

/** Stops a running command and cancels all moves. Only the moves that cannot be cancelled keep their throttles. */
export async function cancelAll(client: Client, note: (sentence: string) => void = () => {}): Promise<Cancellation[]> {
  // Remove the claim first. A running command notices that, and cancels any move that it starts meanwhile.
  await settleClaim(client, null).catch(unlessDenied)
  const { partitions } = await readLayout(client)
  const cancellations = await cancelMoves(client, partitions)
  const cancelled = cancellations.filter(({ error }) => error === null)
  const isComplete = cancelled.length === cancellations.length
  await (isComplete ? endCommand(client, note) : releaseThrottlesOf(client, cancelled, note)).catch(unlessDenied)
  return cancellations
}

/** Whether cancelling the move, which drops the new replicas, would leave too few replicas in sync. */
export function needsItsMove(state: ClusterPartition): boolean {
  const { isr, adding } = state
  if (!adding.some(id => isr.includes(id))) return false
  return endsBelowMinIsr({ ...state, replicas: [...state.replicas, ...state.removing] }, moveInProgress(state).from)
}

/** Cancels the moves in progress among `partitions`, except where that is not safe. */
export async function cancelMoves(client: Client, partitions: readonly ClusterPartition[]): Promise<Cancellation[]> {
  const moving = partitions.filter(({ isMoving }) => isMoving)
  const unsafe = 'too few of the old replicas are in sync, so the new ones must stay'
  const errors = new Map(moving.filter(needsItsMove).map(one => [nameOf(one), unsafe]))
  const reassigning = moving.filter(one => isReassigning(one) && !errors.has(nameOf(one)))
  for (const batch of batches(reassigning, INSTANT_MOVES_MAX)) {
    for (const state of batch) expectSafeCancellation(nameOf(state), state)
    const changes = batch.map(({ topic, partition }) => ({ topic, partition, replicas: null }))
    for (const [name, outcome] of await client.retrying(() => reassign(client, changes).catch(asRepeatable))) {
      if (ENDED.includes(outcome.errorCode)) continue
      const isOffline = batch.some(state => state.leader === null && nameOf(state) === name)
      errors.set(name, isOffline ? OFFLINE : refusal(outcome, 'the controller').message)
    }
  }
  const currentDirectories = moving.flatMap(({ topic, partition, stored }) =>
    stored
      .filter(({ node, isFuture }) => !isFuture && stored.some(other => other.node === node && other.isFuture))
      .map(({ node, directory }) => ({ topic, partition, node, directory })),
  )
  const { refusals, silent } = await sendToDirectories(client, currentDirectories)
  for (const [name, { message }] of refusals) errors.set(name, message)
  for (const current of currentDirectories)
    if (silent.includes(current.node)) errors.set(nameOf(current), `node ${current.node} is down`)
  return moving.map(({ topic, partition }) => ({
    topic,
    partition,
    error: errors.get(nameOf({ topic, partition })) ?? null,
  }))
}

/** Rethrows a lost response as a temporary failure, so that an idempotent change is retried. */
export function asRepeatable(error: unknown): never {
  if (!(error instanceof Failure) || error.status !== Status.UNREACHABLE) throw error
  throw new Failure(error.message, error.status, ErrorCode.NETWORK_EXCEPTION)
}
