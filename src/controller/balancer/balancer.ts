import { ascending, groupBy, unique } from '../../base/lists.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import type { MetadataDelta } from '../../metadata/delta.js'
import { demotionIn } from '../../metadata/demotion.js'
import { type MetadataImage, ResourceType } from '../../metadata/image.js'
import type { Move } from '../../planner/goal.js'
import type { NodeLayout } from '../../planner/layout.js'
import { copiesOf } from '../../planner/schedule.js'
import { claimOf } from '../../planner/throttles.js'
import type { Machine } from '../../runtime/machine.js'
import type { Millis } from '../../runtime/ports.js'
import { isActiveBroker, isCordoned } from '../cluster-view.js'
import { type BalancerEffect, compute, type Described, describe, type Round, write } from './effects.js'
import type { Journal } from './journal.js'
import { buildLayout, buildNodeLayouts, isAbove, type LayoutInput, type Reports } from './layout.js'
import { NodeWatch, type Wait } from './node-watch.js'
import { othersMovesIn } from './others-moves.js'
import { type ReplicaSummary, summarizeReplicas } from './replica-summary.js'
import { RunningMoves } from './running-moves.js'
import { type BalanceSettings, readBalanceSettings } from './settings.js'
import { type MoveReason, REASONS, storedState, storedStateText } from './state.js'
import { type BalancerTask, planTask } from './tasks.js'
import { type WrittenMoves, writeMoves } from './write-moves.js'

export type BalancerEvent =
  | { readonly type: 'tick' }
  /** The controller has replayed records. The balancer never emits a request in response to this event. */
  | { readonly type: 'replayed'; readonly delta: MetadataDelta; readonly config: BrokerConfig }
  | { readonly type: 'done'; readonly result: unknown }

/** The pause between balancing rounds while moves are planned or running. */
const POLL_MS: Millis = 1000
/** The maximum number of planned moves per round. It bounds a round's duration and record count. */
const CANDIDATES_MAX = 100

/** The planned moves that have not started yet. */
interface Queue extends BalancerTask {
  moves: readonly Move[]
  readonly plannedAt: Millis
}

/**
 * Automatic balancing for one epoch of the active controller: see README.md. It runs one round at a time. The metadata
 * can change between the steps of a round, so `writeMoves` checks each move again before it starts.
 *
 * Once per check interval, it looks for lost nodes, full disks and new nodes, plans moves for them and queues the plan.
 * In every round, it reviews the running moves, cancels unwanted ones, starts queued ones and adjusts the throttles.
 */
export class Balancer implements Machine<BalancerEvent, BalancerEffect> {
  readonly journal: Journal
  readonly #nodeId: number
  /** The controller's state, with the records that are not committed yet. */
  readonly #image: MetadataImage
  readonly #running: RunningMoves
  #config: BrokerConfig
  #settings: BalanceSettings
  #nodes: NodeWatch
  #now: Millis
  #round: Round | null = null
  #checkAt: Millis
  #pollAt: Millis
  /** The established nodes; all others are new and get replicas. Null before the first check or if balancing is off. */
  #settled: Set<number> | null
  #summary: ReplicaSummary | null = null
  #areOthersSilent = false
  #queue: Queue | null = null
  /** Counts the events that invalidate a plan, so that planning can detect a change while it ran. */
  #invalidations = 0
  /** The earliest time at which to plan again, by move reason. */
  readonly #retryAt = new Map<MoveReason, Millis>()
  /** When an administrator or a tool was last seen to move replicas. */
  #othersAt: Millis = Number.NEGATIVE_INFINITY
  /** Whether reassignments by an administrator or a tool may still be running. Updated at each check. */
  #areOthersBusy = false
  #claim: string | null
  #claimAt: Millis
  readonly #throttled = new Set<string>()
  /** Whether an administrator has reassigned the partition of a running move since the throttles were last written. */
  #hasReplacedMove = false
  /** The offset of the last record that this machine has written. */
  #ownOffset = -1

  constructor(nodeId: number, image: MetadataImage, config: BrokerConfig, journal: Journal, now: Millis) {
    this.journal = journal
    this.#nodeId = nodeId
    this.#image = image
    this.#config = config
    this.#settings = readBalanceSettings(config)
    this.#nodes = new NodeWatch(image.cluster, now)
    this.#now = this.#checkAt = this.#pollAt = this.#claimAt = now
    this.#claim = claimOf(image.configs.of(ResourceType.BROKER, ''))
    const stored = storedState(image)
    // Ignore an empty list of established nodes, which would make every node look new. An empty list is stored when
    // balancing is switched off while moves are still running.
    this.#settled = stored?.settled.length && this.#settings.isEnabled ? new Set(stored.settled) : null
    this.#running = new RunningMoves(image)
    this.#running.replace(stored?.moves ?? [])
  }

  get deadline(): Millis {
    return this.#round === null ? Math.min(this.#checkAt, this.#pollAt) : Number.POSITIVE_INFINITY
  }

  get runningMoves(): number {
    return this.#running.byKey.size
  }

  get plannedMoves(): number {
    return this.#queue?.moves.length ?? 0
  }

  step(event: BalancerEvent, now: Millis): readonly BalancerEffect[] {
    this.#now = now
    if (event.type === 'replayed') this.#observe(event.delta, event.config)
    else if (event.type === 'done') return this.#resume(event.result)
    else if (now >= this.deadline) {
      // A very late timer means that this process was paused. Nodes may look down only because their heartbeats are
      // still unread, so count their downtime from zero again.
      if (now - this.deadline > this.#settings.quietMs) this.#nodes = new NodeWatch(this.#image.cluster, now)
      this.#round = this.#work()
      return this.#resume(undefined)
    }
    return this.journal.take()
  }

  #resume(result: unknown): readonly BalancerEffect[] {
    const next = this.#round!.next(result)
    if (next.done === true) this.#round = null
    return next.done === true ? this.journal.take() : [...this.journal.take(), next.value]
  }

  #observe(delta: MetadataDelta, config: BrokerConfig): void {
    const { cluster, configs, offset, topics } = this.#image
    if (config !== this.#config) this.#configure(config)
    if (offset === this.#ownOffset) return
    for (const id of delta.brokers.keys()) if (this.#nodes.update(id, this.#now)) this.#invalidatePlans()
    if (delta.brokers.size > 0 && topics.partitionCount === 0 && this.#settings.isEnabled) {
      // There are no topics yet. Treat no node as new, or the balancer might undo the first topics' manual placement.
      this.#settled = new Set(cluster.brokers.keys())
      this.#pollAt = this.#now
    }
    const claim = claimOf(configs.of(ResourceType.BROKER, ''))
    if (claim !== this.#claim) {
      this.#claim = claim
      this.#claimAt = this.#now
      this.#yieldToOthers()
    }
    for (const { key, losers } of othersMovesIn(delta, this.#running.byKey)) {
      const move = this.#running.byKey.get(key)
      if (move !== undefined) this.journal.ended(move, 'someone else has reassigned it')
      // An administrator is taking replicas off these nodes. Stop treating them as new, or we would fill them again.
      for (const id of losers) this.#settled?.add(id)
      this.#running.release(key)
      this.#hasReplacedMove ||= move !== undefined
      this.#yieldToOthers()
      if (this.#settings.isEnabled || move !== undefined) this.#pollAt = Math.min(this.#pollAt, this.#nextPoll)
    }
  }

  #configure(config: BrokerConfig): void {
    const before = this.#settings
    this.#config = config
    this.#settings = readBalanceSettings(config)
    if (JSON.stringify(before) === JSON.stringify(this.#settings)) return
    this.#invalidatePlans()
    this.#checkAt = this.#now
    if (before.isEnabled !== this.#settings.isEnabled) this.#settled = null
  }

  #invalidatePlans(): void {
    this.#invalidations++
    this.#queue = null
    this.#retryAt.clear()
  }

  #yieldToOthers(): void {
    this.#othersAt = this.#now
    this.#areOthersBusy = true
    this.#invalidatePlans()
  }

  get #nextPoll(): Millis {
    return this.#now + Math.min(POLL_MS, this.#settings.checkIntervalMs)
  }

  *#work(): Round {
    this.#pollAt = Number.POSITIVE_INFINITY
    // A check waits for every broker, also for one that hangs. So first remove the throttle of a move that an
    // administrator has replaced, because it slows down the administrator's reassignment.
    if (this.#hasReplacedMove && this.#now >= this.#checkAt && this.#summary !== null) yield* this.#advance()
    if (this.#now >= this.#checkAt) {
      this.#checkAt = this.#settings.isEnabled ? this.#now + this.#settings.checkIntervalMs : Number.POSITIVE_INFINITY
      const due = this.#checkAt
      yield* this.#check()
      // If the check took longer than its interval, delay the next one, so that checks do not run back to back.
      if (this.#checkAt === due) this.#checkAt = Math.max(due, this.#nextPoll)
    }
    const isWritten = yield* this.#advance()
    const isBusy = !isWritten || this.runningMoves > 0 || this.plannedMoves > 0
    if (isBusy) this.#pollAt = Math.min(this.#pollAt, this.#nextPoll)
    this.#checkAt = Math.max(this.#checkAt, this.#now)
    this.#pollAt = Math.max(this.#pollAt, this.#now)
  }

  *#check(): Round {
    this.#areOthersBusy = false
    const summary = yield* compute(summarizeReplicas(this.#image, new Set(this.#running.byKey.keys())))
    this.#summary = summary
    this.#nodes.prune(summary)
    for (const topic of summary.throttled) this.#throttled.add(topic)
    if (summary.hasOthersMoves) this.#yieldToOthers()
    if (!this.#settings.isEnabled) return this.journal.waits(null)
    this.#updateSettled(summary)
    const { reports, failures } = yield* describe(this.#upNodes, [])
    // Stop if balancing was switched on or off during the request. That clears `#settled`, so a repair could not record
    // which nodes it takes replicas from.
    if (this.#settled === null) return
    this.#areOthersSilent = failures.size > 0 && [...reports.keys()].every(id => id === this.#nodeId)
    this.journal.unanswered(failures, this.#areOthersSilent)
    const tasks = REASONS.map(reason => this.#findTask(reason, summary, reports)).filter(
      ({ nodes }) => nodes.length > 0,
    )
    const wait = tasks.length === 0 ? null : this.#wait
    this.journal.waits(wait)
    if (wait !== null || this.#now - (this.#queue?.plannedAt ?? 0) > this.#settings.waitMsMax) this.#queue = null
    if (wait !== null) return
    for (const task of tasks) {
      if (this.plannedMoves > 0 && REASONS.indexOf(this.#queue!.reason) <= REASONS.indexOf(task.reason)) return
      if (this.#now >= (this.#retryAt.get(task.reason) ?? 0) && !(yield* this.#plan(task, summary, reports))) return
    }
  }

  get #upNodes(): number[] {
    const { cluster } = this.#image
    return ascending(cluster.brokers.keys()).filter(id => isActiveBroker(cluster, id))
  }

  #updateSettled({ replicas, holders }: ReplicaSummary): void {
    const { cluster } = this.#image
    this.#settled ??= new Set(holders)
    if (this.#image.topics.partitionCount === 0) this.#settled = new Set(cluster.brokers.keys())
    for (const id of this.#settled) {
      // Treat a removed or drained node as new, so that it gets replicas again if it returns or is uncordoned.
      if (!cluster.brokers.has(id) || (isCordoned(cluster, id) && !replicas.has(id))) this.#settled.delete(id)
    }
  }

  #findTask(reason: MoveReason, summary: ReplicaSummary, reports: Reports): BalancerTask {
    if (reason === 'repair') return { reason, nodes: this.#nodes.gone(summary, this.#settings, this.#now) }
    const isFull = ({ directories }: NodeLayout) => directories.some(one => isAbove(one, this.#settings.fullPercent))
    const isNew = ({ id, directories }: NodeLayout) =>
      this.#settled?.has(id) === false && (directories.length === 0 || directories.some(one => !one.isCordoned))
    const nodes = buildNodeLayouts(this.#layoutInput(reports)).filter(({ isUp }) => isUp)
    const chosen =
      reason === 'fill'
        ? nodes.filter(isNew)
        : this.#areOthersSilent
          ? []
          : this.#creditLeavingBytes(nodes).filter(isFull)
    return { reason, nodes: ascending(chosen.map(({ id }) => id)) }
  }

  /**
   * Adds the size of the replicas that are leaving a full disk to its free space. Their files are deleted only after a
   * delay, during which the disk would still look full and cause needless moves.
   */
  #creditLeavingBytes(nodes: readonly NodeLayout[]): NodeLayout[] {
    const { fullPercent } = this.#settings
    const leaving = this.#running.leavingBytes(this.#settings, this.#now)
    return nodes.map(node => {
      const directories = node.directories.map(one => {
        if (one.space === null || !isAbove(one, fullPercent)) return one
        const freeBytes = Math.min(one.space.freeBytes + (leaving.get(node.id) ?? 0), one.space.totalBytes)
        return { ...one, isCordoned: true, space: { ...one.space, freeBytes } }
      })
      return { ...node, directories }
    })
  }

  get #wait(): Wait | null {
    const { quietMs, waitMsMax } = this.#settings
    // A CLI command that moves replicas announces this in a cluster option (its claim). Wait for that command, but not
    // forever, because a killed command never removes its claim.
    if (this.#claim !== null && this.#now - Math.max(this.#claimAt, this.#othersAt) < waitMsMax) {
      return { cause: 'administrator', text: 'a command is moving replicas' }
    }
    if (this.#areOthersBusy || this.#now - this.#othersAt < quietMs)
      return { cause: 'administrator', text: 'someone else is moving replicas' }
    return this.#summary && this.#nodes.findWait(this.#summary, this.#settings, this.#now)
  }

  #layoutInput(reports: Reports): LayoutInput {
    return { image: this.#image, config: this.#config, reports, areOthersSilent: this.#areOthersSilent }
  }

  /** Plans the moves of a task and queues them. Returns false if a change in the cluster invalidated the plan. */
  *#plan(task: BalancerTask, summary: ReplicaSummary, spaces: Reports): Round<boolean> {
    const invalidations = this.#invalidations
    const { reason } = task
    const { reports } = yield* describe([...spaces.keys()], null)
    const { fullPercent, restMs, retryMs } = this.#settings
    const resting = reason === 'relief' ? this.#running.arrivedWithin(restMs, this.#now) : []
    const reported = yield* compute(buildLayout(this.#layoutInput(reports), [...this.#running.all, ...resting]))
    if (reported.copying.some(key => !this.#running.byKey.has(key))) this.#yieldToOthers()
    if (invalidations !== this.#invalidations) return false
    const { nodes, partitions } = reported.layout
    const layout = { nodes: reason === 'relief' ? this.#creditLeavingBytes(nodes) : nodes, partitions }
    const demoted = demotionIn(this.#image)?.brokerId
    const silent = this.#upNodes.filter(id => id === demoted || !(this.#areOthersSilent || reports.has(id)))
    const plan = yield* compute(planTask(task, { layout, fullPercent, counts: summary.replicas, silent }))
    if (invalidations !== this.#invalidations) return false
    this.#retryAt.set(reason, this.#now + retryMs)
    if (plan.moves.length > 0) this.#queue = { ...task, moves: plan.moves, plannedAt: this.#now }
    else if (this.runningMoves > 0) return true
    else if (reason === 'fill') {
      // The plan is empty, but an unresponsive node may still have replicas to give away. Keep the new nodes as new.
      if (silent.length > 0) return true
      for (const id of task.nodes) this.#settled?.add(id)
    }
    this.journal.planned(task, plan)
    return true
  }

  /** Reviews the running moves, then cancels and starts moves. Returns false if the controller refused the write. */
  *#advance(): Round<boolean> {
    const queue = this.#queue
    const candidates = queue?.moves.slice(0, CANDIDATES_MAX) ?? []
    const { reports } = yield* this.#describeTargets(candidates)

    const [settings, now] = [this.#settings, this.#now]
    const isRepairing = this.#queue?.reason === 'repair'
    const reviewed = this.#running.review({ reports, nodes: this.#nodes, settings, isRepairing, now })
    this.journal.send(reviewed.redirects)
    for (const { move, failure } of reviewed.ended) {
      this.journal.ended(move, failure)
      if (failure === null) this.#progressed(move.reason)
    }

    const isIdle = !settings.isEnabled && this.#throttled.size === 0 && storedStateText(this.#image) === null
    if (isIdle && this.runningMoves === 0) return true

    const written = yield* write(context => {
      const outcome = writeMoves(context, {
        input: this.#layoutInput(reports),
        settings: this.#settings,
        settled: this.#settled && ascending(this.#settled),
        running: this.#running.all,
        unwanted: this.#running.all.filter(move => reviewed.unwanted.has(move)),
        candidates: queue === this.#queue && this.#wait === null ? candidates : [],
        reason: queue?.reason ?? 'fill',
        throttled: this.#throttled,
      })
      // Remember the last offset of these records, so that their replay is not taken for an administrator's change.
      if (outcome.records.length > 0) this.#ownOffset = context.nextOffset + outcome.records.length - 1
      this.#adopt(outcome.response)
      return outcome
    })

    if (written === null) return false
    for (const move of written.cancelled) this.journal.ended(move, reviewed.unwanted.get(move)!)
    for (const move of written.started) this.journal.started(move, queue!)
    if (written.started.some(move => copiesOf(move).length === 0)) this.#progressed(queue!.reason)
    return true
  }

  /** Sends DescribeLogDirs to the target nodes, to get their free space and the moving replicas' directories. */
  #describeTargets(candidates: readonly Move[]): Round<Described> {
    const running = this.#running.all
    const targets = unique([...running, ...candidates].flatMap(copiesOf).map(({ node }) => node))
    const topics = Array.from(
      groupBy(running, ({ topic }) => topic),
      ([topic, moves]) => {
        return { topic, partitions: moves.map(({ partition }) => partition) }
      },
    )
    const isAsked = (id: number) => targets.includes(id) && (!this.#areOthersSilent || id === this.#nodeId)
    return describe(this.#upNodes.filter(isAsked), topics)
  }

  #progressed(reason: MoveReason): void {
    this.#retryAt.delete(reason)
    if (this.plannedMoves === 0 && this.runningMoves === 0) this.#checkAt = Math.min(this.#checkAt, this.#nextPoll)
  }

  #adopt({ running, settled, used }: WrittenMoves): void {
    this.#running.replace(running)
    this.#settled = settled && new Set(settled)
    this.#hasReplacedMove = false
    this.#throttled.clear()
    for (const { topic } of running) this.#throttled.add(topic)
    if (this.#queue !== null && used.size > 0) this.#queue.moves = this.#queue.moves.filter(move => !used.has(move))
  }
}
