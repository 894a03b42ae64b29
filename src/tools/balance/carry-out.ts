/**
 * Carries a plan out on any Kafka cluster. All state is in the cluster, so a second run continues a first one:
 *
 *   claim -> wait for what is moving -> plan -> move -> ... -> plan is empty -> elect leaders -> remove throttles
 */

import { ErrorCode } from '#protocol/errors.js'
import { sum } from '../../base/lists.js'
import { poll } from '../../base/retry.js'
import { inSlices } from '../../base/slices.js'
import { isElectable, runElection } from '../../kafka-client/admin/elections.js'
import type { Client } from '../../kafka-client/client.js'
import { Failure, hasCode } from '../../kafka-client/failure.js'
import { findTopics, nameOf, type PartitionInfo } from '../../kafka-client/partitions.js'
import type { Goal, Location, Move, MoveBlocker, Plan } from '../../planner/goal.js'
import type { Layout } from '../../planner/layout.js'
import { copiedBytes } from '../../planner/outcome.js'
import { planning } from '../../planner/plan.js'
import { createNodeClock } from '../../runtime/node/clock.js'
import { now, pause } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { asRepeatable, cancelMoves, needsItsMove } from './cancel.js'
import { Claim } from './claim.js'
import { awaitedNodes } from './move-state.js'
import { Mover } from './mover.js'
import type { MoveProgress } from './progress.js'
import { type ClusterLayout, type ClusterPartition, readLayout, withDemotedDown } from './read-layout.js'
import { DEFAULT_PARALLEL, DEFAULT_THROTTLE } from './settings.js'
import { describeBlockers, partitionsText } from './texts.js'

/**
 * Computes the next plan. `carryOut` calls it after each round of moves, until the plan is empty. If it throws
 * BROKER_NOT_AVAILABLE after the work has begun, `carryOut` waits for the node.
 */
export type MakePlan = (layout: ClusterLayout) => Plan
export type MakePlanAsync = (layout: ClusterLayout) => Plan | Promise<Plan>

export interface CarryOptions {
  /** Bytes per second for each node; null for no limit. */
  readonly throttle?: number | null | undefined
  readonly parallel?: number | undefined
  /** Stops further moves from starting. Moves in progress continue with their throttles. */
  readonly signal?: AbortSignal | undefined
  readonly onProgress?: ((progress: MoveProgress) => void) | undefined
  /** Receives status messages for the user. */
  readonly onNote?: ((sentence: string) => void) | undefined
  /** The plan that the user has confirmed, which limits the bytes to copy. The default is the first plan. */
  readonly agreed?: Plan | undefined
  /** The nodes and directories being drained. Running moves that target them or wait for them are cancelled. */
  readonly leaving?: readonly Location[] | undefined
  /** Whether to succeed even if moves remain after a few plans, as when balancing under a changing load. */
  readonly isOptional?: boolean | undefined
  /** Selects extra partitions for the final preferred-leader election. Moved partitions always take part. */
  readonly elects?: ((partition: PartitionInfo) => boolean) | undefined
  /** How long to wait while moves are blocked, for example by a node that is down. */
  readonly patienceMs?: Millis | undefined
  /** How long a broker's metadata may lag behind the controller's. */
  readonly graceMs?: Millis | undefined
}

export interface MoveTotals {
  readonly moves: number
  readonly copiedBytes: number
  readonly elections: number
  /** The number of planned moves that were left undone. It is 0 unless `isOptional` is set. */
  readonly leftMoves: number
}

const PATIENCE_MS = 300_000
const GRACE_MS = 10_000
const REPLAN_PAUSE_MS = 1000
const NOTE_AGAIN_MS = 600_000
/** The maximum plans per run, with and without `isOptional`. `partial` counts plans that had blocked moves. */
const PLANS_MAX = { optional: 3, required: 10, partial: 100 }
/** Replanning may increase the bytes to copy. The limit is `factor` * the amount the user confirmed + `bytes`. */
const GROWTH = { factor: 1.25, bytes: 256 * 1024 * 1024 }

export async function carryOut(client: Client, planOf: MakePlanAsync, options: CarryOptions = {}): Promise<MoveTotals> {
  const { throttle = DEFAULT_THROTTLE, parallel = DEFAULT_PARALLEL, signal, onProgress = () => {} } = options
  const { patienceMs = PATIENCE_MS, graceMs = GRACE_MS } = options
  const noted = new Map<string, Millis>()
  const note = (sentence: string) => {
    for (const [old, at] of noted) if (now() - at > NOTE_AGAIN_MS) noted.delete(old)
    if (noted.has(sentence)) return
    noted.set(sentence, now())
    options.onNote?.(sentence)
  }
  const agreed = options.agreed ?? expectNoBlockers(await planOf(await readLayout(client)))
  const claim = new Claim(client, throttle, note)
  const mover = new Mover(client, claim, { parallel, patienceMs, graceMs, signal, onProgress, note })
  let carried: MoveTotals
  try {
    await claim.take()
    const leftMoves = await converge(client, planOf, mover, { ...options, agreed, patienceMs, graceMs, onNote: note })
    const elections = await elect(client, mover.done, options.elects, graceMs)
    await mover.expectClaim()
    carried = { moves: mover.done.length, copiedBytes: mover.doneBytes, elections, leftMoves }
  } catch (error) {
    if (!mover.isReplaced) await leave(client, claim, mover, note).catch(() => {})
    throw error
  }
  await claim.release()
  return carried
}

/** Throws if the plan has blockers. Moves in progress do not count, because `carryOut` waits for them. */
export function expectNoBlockers(plan: Plan): Plan {
  const blockers = plan.blockers.filter(({ reason }) => reason !== 'moving')
  if (blockers.length > 0) throw new Failure(`nothing was changed. ${describeBlockers(blockers).join(' ')}`)
  return plan
}

/** Cleans up after a failure: removes the throttles, or tells the user that moves are still running. */
async function leave(client: Client, claim: Claim, mover: Mover, note: (sentence: string) => void): Promise<void> {
  const count = mover.runningCount || (await readLayout(client)).partitions.filter(one => one.isMoving).length
  if (count === 0) return claim.release()
  const moves = count === 1 ? '1 move continues' : `${count} moves continue`
  note(`${moves} in the cluster. Run this again to finish and remove the throttles, or run \`ottla cluster cancel\`.`)
}

type Settled = CarryOptions & Required<{ [K in 'agreed' | 'patienceMs' | 'graceMs' | 'onNote']: CarryOptions[K] & {} }>

/** Plans and moves until the plan is empty. Resolves with the number of moves that are left. */
async function converge(client: Client, planOf: MakePlanAsync, mover: Mover, options: Settled): Promise<number> {
  const { signal, isOptional, onNote: note } = options
  let advancedAt = now()
  let budget: Budget | undefined
  for (let plans = 0, partialPlans = 0; ;) {
    signal?.throwIfAborted()
    const layout = await readLayout(client)
    await mover.expectClaim()
    budget ??= new Budget(options.agreed, layout)
    const moving = layout.partitions.filter(({ isMoving }) => isMoving)
    if (moving.length > 0) {
      await mover.follow(await cancelMovesToLeaving(client, moving, options))
      advancedAt = now()
      continue
    }
    const plan = await planOrAbsence(planOf, layout)
    let reasons = plan instanceof Failure ? [plan.message] : []
    let patienceMs = options.patienceMs
    if (!(plan instanceof Failure)) {
      if (plan.moves.length + plan.blockers.length === 0) return 0
      const isLast = plans === PLANS_MAX[isOptional ? 'optional' : 'required'] || partialPlans === PLANS_MAX.partial
      if (isLast || !budget.allows(plan.moves)) {
        if (isOptional) return plan.moves.length
        throw new Failure('the cluster has changed a lot since the plan was made. Run this again to see the rest.')
      }
      const doneBefore = mover.done.length
      const blockers: MoveBlocker[] = [...(await mover.run(plan.moves)), ...plan.blockers]
      budget.spend(mover.done.slice(doneBefore))
      if (mover.done.length > doneBefore) {
        if (blockers.length === 0) plans++
        else partialPlans++
        advancedAt = now()
        continue
      }
      reasons = describeBlockers(blockers)
      if (blockers.some(({ reason }) => reason === 'closed')) patienceMs = Math.min(patienceMs, options.graceMs)
      // If no move finished and none is blocked, they were all dropped or cancelled. Count this plan anyway, so that we
      // cannot loop forever.
      if (blockers.length === 0) plans++
    }
    if (reasons.length > 0 && now() - advancedAt >= patienceMs) throw new Failure(reasons.join(' '))
    for (const reason of reasons) note(`Waiting for up to ${Math.round(patienceMs / 1000)} s: ${reason}`)
    await pause(Math.min(REPLAN_PAUSE_MS, patienceMs), signal)
  }
}

async function planOrAbsence(planOf: MakePlanAsync, layout: ClusterLayout): Promise<Plan | Failure> {
  try {
    return await planOf(layout)
  } catch (error) {
    if (hasCode(error, ErrorCode.BROKER_NOT_AVAILABLE)) return error as Failure
    throw error
  }
}

export function allowedBytes(agreedBytes: number): number {
  return agreedBytes * GROWTH.factor + GROWTH.bytes
}

/** Tracks the bytes that a run may still copy. Moves are charged at the sizes in the user-confirmed plan. */
class Budget {
  readonly #sizes: ReadonlyMap<string, number>
  #bytes: number

  constructor({ moves, blockers }: Plan, layout: ClusterLayout) {
    this.#sizes = new Map(moves.map(move => [nameOf(move), move.bytes]))
    // Allow extra bytes for the partitions that the agreed plan left out because they were moving.
    const postponed = new Set(blockers.map(nameOf))
    const open = layout.partitions.filter(one => one.isMoving || postponed.has(nameOf(one)))
    const bytes = sum(moves.map(copiedBytes)) + sum(open.map(one => one.bytes * one.replicas.length))
    this.#bytes = allowedBytes(bytes)
  }

  allows(moves: readonly Move[]): boolean {
    return this.#costOf(moves) <= this.#bytes
  }

  spend(moves: readonly Move[]): void {
    this.#bytes -= this.#costOf(moves)
  }

  #costOf(moves: readonly Move[]): number {
    return sum(moves.map(move => copiedBytes({ ...move, bytes: this.#sizes.get(nameOf(move)) ?? move.bytes })))
  }
}

/** Cancels moves whose target is being drained. Returns the partitions that are still moving. */
async function cancelMovesToLeaving(
  client: Client,
  moving: readonly ClusterPartition[],
  { leaving = [], onNote }: Settled,
) {
  const leadsThere = (state: ClusterPartition, { node, directory }: Location) => {
    const isCopied = state.stored.some(one => one.node === node && one.isFuture)
    if (!isCopied && !awaitedNodes(state).includes(node)) return false
    return directory === undefined || directory === state.directories[state.replicas.indexOf(node)]
  }
  const futile = moving.filter(state => !needsItsMove(state) && leaving.some(place => leadsThere(state, place)))
  const cancelled = (await cancelMoves(client, futile)).filter(({ error }) => error === null)
  if (cancelled.length > 0) onNote(`Cancelled the moves of ${partitionsText(cancelled)} to what is being drained.`)
  const names = new Set(cancelled.map(nameOf))
  return moving.filter(state => !names.has(nameOf(state)))
}

/** Elects preferred leaders and returns their number. Failed elections are left to the controller. */
async function elect(client: Client, done: readonly Move[], elects: CarryOptions['elects'], graceMs: Millis) {
  const moved = new Set(done.map(nameOf))
  const find = async (isWanted: (partition: PartitionInfo) => boolean) =>
    (await findTopics(client, null)).flatMap(({ partitions }) => partitions.filter(isElectable).filter(isWanted))
  const wanted = await find(one => moved.has(nameOf(one)) || elects?.(one) === true)
  if (wanted.length === 0) return 0
  const failures = await client.retrying(() => runElection(client, 'preferred', wanted).catch(asRepeatable))
  const elected = new Set(wanted.map(nameOf).filter(name => !failures.has(name)))
  await poll(graceMs, 100, async () => (await find(one => elected.has(nameOf(one)))).length === 0)
  return elected.size
}

/** Planning runs in slices of this length, because the console may plan inside a node that must keep serving. */
const SLICE_MS = 5

/** Runs `work` in time slices, yielding to the event loop between them. Rejects if `signal` aborts. */
export async function sliced<T>(work: Iterator<void, T>, signal: AbortSignal | undefined): Promise<T> {
  const isOver = () => signal?.aborted === true
  const result = await inSlices(work, { clock: createNodeClock(), sliceMs: SLICE_MS, isOver })
  signal?.throwIfAborted()
  return result!
}

export function planInSlices(layout: Layout, goal: Goal, signal: AbortSignal | undefined): Promise<Plan> {
  return sliced(planning(withDemotedDown(layout), goal), signal)
}
