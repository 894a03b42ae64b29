/** Starts the moves of a plan, a few at a time, and polls the cluster until they have ended. */

import { ErrorCode } from '#protocol/errors.js'
import { backOffMs } from '../../base/back-off.js'
import { groupBy, sum } from '../../base/lists.js'
import { reassign } from '../../kafka-client/admin/reassignments.js'
import type { Client } from '../../kafka-client/client.js'
import { Failure, isOutage, refusal } from '../../kafka-client/failure.js'
import { nameOf, type TopicPartition } from '../../kafka-client/partitions.js'
import type { Move, MoveBlocker } from '../../planner/goal.js'
import { expectSafeMove } from '../../planner/invariants.js'
import type { NodeLayout } from '../../planner/layout.js'
import { copiedBytes } from '../../planner/outcome.js'
import { schedule } from '../../planner/schedule.js'
import { now, pause } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { cancelMoves } from './cancel.js'
import type { Claim } from './claim.js'
import { sendToDirectories, type TargetDirectory } from './directories.js'
import { MoveQueue } from './move-queue.js'
import { countCopiedBytes, isReassigning, moveInProgress, pendingDirectories, whyBlocked } from './move-state.js'
import { type MoveProgress, ProgressMeter } from './progress.js'
import { type ClusterLayout, type ClusterPartition, readLayout, withDemotedDown } from './read-layout.js'
import { partitionsText } from './texts.js'

export interface MoverOptions {
  readonly parallel: number
  readonly patienceMs: Millis
  readonly graceMs: Millis
  readonly signal: AbortSignal | undefined
  onProgress(progress: MoveProgress): void
  note(sentence: string): void
}

type PartitionsByName = ReadonlyMap<string, ClusterPartition>
type NodesById = ReadonlyMap<number, NodeLayout>

interface RunningMove {
  readonly move: Move
  /** `own`: this command started it. `unsure`: our request is unconfirmed. `found`: it was already running. */
  origin: 'own' | 'unsure' | 'found'
  state: ClusterPartition
  /** Whether a future replica was seen in the target directory. If it vanishes, the move was cancelled. */
  hadFuture: boolean
  /** When the unfinished move vanished from the cluster's metadata, or null if it has not. */
  missingSince: Millis | null
  blockedSince: Millis | null
}

const BACK_OFF = { firstMs: 20, factor: 1.5, maxMs: 1000 }
const TRENDS = {
  outrun: 'Producers write faster than the moves copy, so they will not end. Run this again with a higher --throttle.',
  stalled: 'Nothing was copied for half a minute. The throttle may be too low, or see `ottla doctor`.',
}

export class Mover {
  /** The moves that have ended as planned, including those that were found in progress. */
  readonly done: Move[] = []
  doneBytes = 0
  /** Whether another command is responsible for the throttles now. */
  isReplaced = false
  readonly #client: Client
  readonly #claim: Claim
  readonly #options: MoverOptions
  readonly #meter = new ProgressMeter()
  readonly #runningMoves = new Map<string, RunningMove>()
  #queue = new MoveQueue([])
  /** The first failure. No further move starts, and `run` throws it when the running moves have ended. */
  #failure: Failure | null = null

  constructor(client: Client, claim: Claim, options: MoverOptions) {
    this.#client = client
    this.#claim = claim
    this.#options = options
  }

  get runningCount(): number {
    return this.#runningMoves.size
  }

  /** Waits for the moves already in progress on these partitions to end. */
  async follow(partitions: readonly ClusterPartition[]): Promise<void> {
    for (const state of partitions) this.#track(moveInProgress(state), state, 'found')
    await this.run([])
  }

  /** Carries out the moves. Returns the blockers of those that could not start. */
  async run(moves: readonly Move[]): Promise<MoveBlocker[]> {
    this.#queue = new MoveQueue(moves)
    this.#meter.restart()
    let respondedAt = now()
    for (let idleSteps = 0; ; idleSteps++) {
      this.#options.signal?.throwIfAborted()
      try {
        if (await this.#step()) idleSteps = 0
        respondedAt = now()
      } catch (error) {
        if (!isOutage(error) || now() - respondedAt > 2 * this.#client.timeoutMs) throw error
      }
      if (this.#runningMoves.size === 0 && this.#failure !== null) throw this.#failure
      if (this.#runningMoves.size === 0 && this.#queue.isStuck) return this.#queue.blockers
      await pause(backOffMs(BACK_OFF, idleSteps), this.#options.signal)
    }
  }

  /** Rejects if this command has lost its claim, through `ottla cluster cancel` or to a newer command. */
  async expectClaim(): Promise<void> {
    const standing = await this.#claim.check()
    if (standing === 'held') return
    this.isReplaced = standing === 'replaced'
    if (this.isReplaced) throw new Failure('another command has taken over, and finishes the moves in progress')
    const own = this.#listRunning(({ origin }) => origin !== 'found')
    await cancelMoves(this.#client, (await readLayout(this.#client, own)).partitions)
    this.#runningMoves.clear()
    throw new Failure('cancelled by `ottla cluster cancel` or in the console')
  }

  /**
   * Polls the cluster once, and starts as many moves as it may. Resolves with whether a move has started, ended or been
   * set aside as blocked, in which case `run` polls again soon. Ended moves are noticed first, which frees their slots.
   * Throttles are set before new moves start, so that no copy runs at full speed even briefly.
   *
   * For example, with `parallel` = 2, the moves A and B are running, and C and D are queued. The layout shows that A is
   * done. C has no room on its target, so it is set aside until another move ends, and D gets the free slot. The
   * throttles change from A and B to B and D, and then D starts.
   */
  async #step(): Promise<boolean> {
    const { parallel, signal } = this.#options
    const candidates = this.#failure === null ? this.#queue.next(parallel) : []
    const layout = await readLayout(this.#client, [...this.#listRunning(), ...candidates])
    await this.expectClaim()
    const states = new Map(layout.partitions.map(state => [nameOf(state), state]))

    const hasEnded = await this.#updateRunning(layout, states)
    if (hasEnded) this.#queue.retryBlocked()

    const startable = this.#mayStart() ? candidates : []
    const { start, blocked } = schedule(withDemotedDown(layout), startable, this.#listRunning(), parallel)
    await this.#updateThrottles(layout, states, start)
    signal?.throwIfAborted()

    this.#queue.settle(start, blocked)
    await this.#launch(start.map(move => this.#track(move, states.get(nameOf(move))!, 'unsure')))
    this.#report()
    return hasEnded || start.length + blocked.size > 0
  }

  #listRunning(test: (running: RunningMove) => boolean = () => true): Move[] {
    return [...this.#runningMoves.values()].filter(test).map(({ move }) => move)
  }

  /** Compares the running moves with the layout. Resolves with whether any has ended or was cancelled. */
  async #updateRunning(layout: ClusterLayout, states: PartitionsByName): Promise<boolean> {
    const countBefore = this.#runningMoves.size
    const nodes = new Map(layout.nodes.map(node => [node.id, node]))
    for (const [name, running] of this.#runningMoves) this.#observe(running, states.get(name), nodes)
    await this.#watchBlocked(nodes)
    return this.#runningMoves.size < countBefore
  }

  /** Whether new moves may start. We hold them back after a failure, or while a move of ours seems cancelled. */
  #mayStart(): boolean {
    const vanished = this.#listRunning(({ origin, missingSince }) => origin === 'own' && missingSince !== null)
    return this.#failure === null && vanished.length === 0
  }

  /** Throttles the moves about to start, our running moves, and moves inherited from an earlier command. */
  async #updateThrottles(layout: ClusterLayout, states: PartitionsByName, starting: readonly Move[]): Promise<void> {
    const ours = this.#listRunning(({ move, origin }) => origin !== 'found' || this.#claim.hasInherited(move))
    const copiesRecords = (move: Move) => copiedBytes({ ...move, bytes: states.get(nameOf(move))!.bytes }) > 0
    const nodes = layout.nodes.filter(({ isUp }) => isUp).map(({ id }) => id)
    await this.#claim.throttle(nodes, [...ours, ...starting].filter(copiesRecords))
    // For moves between directories, set only the nodes' rates. Throttled-replica lists do not apply to them.
    if (layout.partitions.some(({ stored }) => stored.some(({ isFuture }) => isFuture))) await this.#claim.limit(nodes)
  }

  #track(move: Move, state: ClusterPartition, origin: RunningMove['origin']): RunningMove {
    const running = { move, origin, state, hadFuture: false, missingSince: null, blockedSince: null }
    this.#runningMoves.set(nameOf(move), running)
    return running
  }

  /** Updates a running move from the state of its partition: it is done, still running, or has vanished. */
  #observe(running: RunningMove, state: ClusterPartition | undefined, nodes: NodesById): void {
    const { move, origin } = running
    const end = () => void this.#runningMoves.delete(nameOf(move))
    if (state === undefined || state.topicId !== running.state.topicId) return end()
    running.state = state
    const isOnCourse = state.replicas.join() === move.to.join()
    const destinations = pendingDirectories(move, state)
    if (isOnCourse && !isReassigning(state) && destinations.length === 0) {
      this.done.push(move)
      this.doneBytes += countCopiedBytes(move, state).totalBytes
      return end()
    }
    const hasFuture = destinations.some(one => isCopiedTo(one, state))
    const isBlocked = whyBlocked(move, state, nodes) !== null
    const hasLostFuture = destinations.length > 0 && !hasFuture && (running.hadFuture || origin === 'found')
    running.hadFuture ||= hasFuture
    if (isOnCourse && (isReassigning(state) || isBlocked || !hasLostFuture)) {
      running.missingSince = null
      if (origin === 'unsure') running.origin = 'own'
      return
    }
    // The metadata does not show the move. That metadata may be stale, so wait `graceMs` before treating the move as
    // cancelled. If it shows a different reassignment, there is no need to wait.
    running.missingSince ??= now()
    if (!isReassigning(state) && now() - running.missingSince < this.#options.graceMs) return
    end()
    if (origin !== 'own') return
    this.#fail(new Failure(`somebody else has cancelled or changed the move of ${nameOf(move)}`))
  }

  /** Reports running moves that are blocked, and cancels them or fails after `patienceMs`. */
  async #watchBlocked(nodes: NodesById): Promise<void> {
    for (const [block, runningMoves] of groupBy(this.#runningMoves.values(), one =>
      whyBlocked(one.move, one.state, nodes),
    )) {
      const isNew = runningMoves.every(({ blockedSince }) => blockedSince === null)
      for (const running of runningMoves) running.blockedSince = block === null ? null : (running.blockedSince ?? now())
      if (block === null) continue
      const { patienceMs, note } = this.#options
      const stuck = `${partitionsText(runningMoves.map(({ move }) => move))} cannot move on, because ${block}`
      if (isNew) note(`${stuck}. Waiting for up to ${Math.round(patienceMs / 1000)} s.`)
      const expired = runningMoves.filter(({ blockedSince }) => now() - blockedSince! >= patienceMs)
      if (expired.length === 0) continue
      const own = expired.filter(({ origin }) => origin !== 'found').map(({ state }) => state)
      const cancellations = await cancelMoves(this.#client, own)
      if (own.length < expired.length || cancellations.some(({ error }) => error !== null)) {
        throw new Failure(`${stuck}. Repair that, or run \`ottla cluster cancel\`.`)
      }
      note(`Cancelled the moves of ${partitionsText(own)}, because ${block}.`)
      for (const state of own) this.#runningMoves.delete(nameOf(state))
    }
  }

  /** Starts moves. Target directories are sent first, and again in each poll until the nodes have applied them. */
  async #launch(starting: readonly RunningMove[]): Promise<void> {
    for (const { move, state } of starting) expectSafeMove(move, state)
    const steered = [...this.#runningMoves.values()].filter(one => one.origin !== 'found' && !one.hadFuture)
    const destinations = steered.flatMap(({ move, state, blockedSince, missingSince }) =>
      blockedSince === null && missingSince === null ? pendingDirectories(move, state) : [],
    )
    const { refusals } = await sendToDirectories(this.#client, destinations)
    for (const [name, failure] of refusals) this.#drop(name, failure)
    const changes = starting
      .filter(({ move }) => move.from.join() !== move.to.join() && !refusals.has(nameOf(move)))
      .map(({ move: { topic, partition, to } }) => ({ topic, partition, replicas: to }))
    for (const [name, outcome] of changes.length > 0 ? await this.#reassign(changes) : []) {
      const isGone = outcome.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
      const { message } = refusal(outcome, `the move of ${name}`)
      const hint = /cordoned/.test(message) ? ' Kafka also refuses to keep a replica there: drain or uncordon it.' : ''
      this.#drop(name, isGone ? null : new Failure(message + hint))
    }
    for (const running of starting) running.origin = 'own'
  }

  async #reassign(changes: readonly (TopicPartition & { readonly replicas: readonly number[] })[]) {
    try {
      return await reassign(this.#client, changes)
    } catch (error) {
      if (!isOutage(error)) for (const change of changes) this.#drop(nameOf(change), null)
      throw error
    }
  }

  #drop(name: string, failure: Failure | null): void {
    this.#runningMoves.delete(name)
    if (failure !== null) this.#fail(failure)
  }

  #fail(failure: Failure): void {
    if (this.#failure === null && this.#runningMoves.size > 0) {
      this.#options.note(`Starting no more moves: ${failure.message}`)
    }
    this.#failure ??= failure
  }

  #report(): void {
    const runningMoves = [...this.#runningMoves.values()]
    const bytes = runningMoves.map(({ move, state }) => countCopiedBytes(move, state))
    const counts = {
      doneMoves: this.done.length,
      runningMoves: runningMoves.length,
      totalMoves: this.done.length + runningMoves.length + this.#queue.length,
      copiedBytes: this.doneBytes + sum(bytes.map(one => one.copiedBytes)),
      totalBytes: this.doneBytes + sum(bytes.map(one => one.totalBytes)) + this.#queue.bytes,
    }
    const { progress, trend } = this.#meter.measure(counts, now())
    if (trend !== null && runningMoves.every(({ blockedSince }) => blockedSince === null))
      this.#options.note(TRENDS[trend])
    this.#options.onProgress(progress)
  }
}

function isCopiedTo({ node, directory }: TargetDirectory, { stored }: ClusterPartition): boolean {
  return stored.some(one => one.node === node && one.directory === directory && one.isFuture)
}
