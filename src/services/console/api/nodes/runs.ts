/** Runs one balance or drain at a time. A run continues in the background, so the user can close the page. */

import { HttpError } from '../../../../base/http.js'
import { sum } from '../../../../base/lists.js'
import { Client } from '../../../../kafka-client/client.js'
import type { Plan } from '../../../../planner/goal.js'
import { copiedBytes } from '../../../../planner/outcome.js'
import { now } from '../../../../runtime/node/real-time.js'
import type { Millis } from '../../../../runtime/ports.js'
import { cancelAll } from '../../../../tools/balance/cancel.js'
import { allowedBytes } from '../../../../tools/balance/carry-out.js'
import { isClaimed } from '../../../../tools/balance/claim.js'
import type { MoveProgress } from '../../../../tools/balance/progress.js'
import { partitionsText } from '../../../../tools/balance/texts.js'
import type { ConsoleContext } from '../../route.js'
import { expectOnCluster } from '../permissions.js'
import { limiter } from '../waiting.js'
import { describeLastingBlockers, executeTask, planTask, previewTask } from './tasks.js'
import type { BalanceRun, BalanceTask, CancelOutcome, RunRequest, RunStatus, TaskPreview } from './types.js'

/** The request timeout during a run. It is long enough to survive a controller election. */
const TIMEOUT_MS: Millis = 30_000
const NOTES_MAX = 5
/** How long the page shows a run that has ended. */
const SHOWN_MS = { running: Infinity, done: 3_600_000, cancelled: 3_600_000, stopped: 24 * 3_600_000 }

export class Runs {
  readonly #closed: AbortSignal
  /** Only one plan is computed at a time, to bound the memory and CPU time of planning. */
  readonly #planning = limiter(1)
  readonly #changing = limiter(1)
  #run: BalanceRun | null = null
  #changedAt: Millis = 0
  #stop = new AbortController()
  #ended = Promise.resolve()

  /** `closed` is aborted when the console closes. */
  constructor(closed: AbortSignal) {
    this.#closed = closed
  }

  async status({ client }: ConsoleContext): Promise<RunStatus> {
    await expectOnCluster(client, 'Seeing a run', 'Describe')
    const run = this.#run !== null && now() - this.#changedAt < SHOWN_MS[this.#run.state] ? this.#run : null
    return { run, hasOtherRun: run?.state !== 'running' && (await isClaimed(client)) }
  }

  isDraining(broker: number): boolean {
    const run = this.#run
    return run?.state === 'running' && run.task.kind === 'drain' && run.task.broker === broker
  }

  async preview({ client, signal }: ConsoleContext, task: BalanceTask): Promise<TaskPreview> {
    await expectOnCluster(client, 'Planning', 'Describe')
    return this.#planning(() => previewTask(client, task, signal))
  }

  async start(context: ConsoleContext, { previewedBytes, ...request }: RunRequest): Promise<void> {
    const { client, signal } = context
    const { task, throttle } = request
    await expectOnCluster(client, 'Moving replicas', 'Alter')
    if (task.kind === 'drain') await expectOnCluster(client, 'Cordoning', 'AlterConfigs')
    else if (throttle !== null) await expectOnCluster(client, 'A throttle', 'AlterConfigs')
    await this.#changing(async () => {
      if (this.#run?.state === 'running') throw new HttpError(409, 'A run is in progress. Wait for it, or cancel it.')
      const { plan } = await this.#planning(() => planTask(client, task, signal))
      const blockers = describeLastingBlockers(plan)
      if (blockers.length > 0) throw new HttpError(409, blockers.join(' '))
      if (sum(plan.moves.map(copiedBytes)) > allowedBytes(previewedBytes)) {
        throw new HttpError(409, 'The plan has grown since its preview. Nothing was started. Check the new one.')
      }
      signal.throwIfAborted()
      this.#run = { ...request, user: context.userName, state: 'running', reason: null, progress: null, notes: [] }
      this.#stop = new AbortController()
      this.#ended = this.#execute(context, this.#run, plan)
    })
  }

  /** Stops the run, cancels all moves and removes the throttles, even those left by another console or a command. */
  async cancel({ client }: ConsoleContext): Promise<CancelOutcome> {
    await expectOnCluster(client, 'Cancelling a run', 'Alter')
    const notes: string[] = []
    await this.#changing(async () => {
      this.#stop.abort(new Error('The run was cancelled, but not all of its moves have ended.'))
      // Wait for the run to stop first. Otherwise it could start another move after we have cancelled all moves.
      await this.#ended
      const failed = (await cancelAll(client, note => notes.push(note))).filter(({ error }) => error !== null)
      if (failed.length > 0) {
        const reason = `The moves of ${partitionsText(failed)} continue with their throttles: ${failed[0]!.error}`
        if (this.#run?.state === 'stopped') this.#update({ reason })
        throw new HttpError(409, reason)
      }
      if (await isClaimed(client)) {
        throw new HttpError(403, 'The moves are cancelled. Removing the throttles needs the permission AlterConfigs.')
      }
      if (this.#run?.state === 'stopped') this.#update({ state: 'cancelled', reason: null, notes: [] })
    })
    return { notes }
  }

  /** Executes a run, and never rejects. It uses a separate client, so that it can clean up after the user logs out. */
  async #execute(context: ConsoleContext, { task, throttle, parallel }: BalanceRun, agreed: Plan): Promise<void> {
    const client = new Client({ ...context.settings, timeoutMs: TIMEOUT_MS }, () => {})
    const stop = this.#stop
    const onLogOut = () =>
      stop.abort(new Error('The session that started the run has ended, or the broker has restarted.'))
    // On shutdown, close the client at once, because the cluster may be stopping too. The next run cleans up.
    const onClose = () => {
      stop.abort(new Error('The console has closed.'))
      client.close()
    }
    context.signal.addEventListener('abort', onLogOut)
    this.#closed.addEventListener('abort', onClose)
    const onProgress = (progress: MoveProgress) => this.#update({ progress })
    const onNote = (note: string) =>
      this.#update({ notes: [...this.#run!.notes.filter(old => old !== note), note].slice(-NOTES_MAX) })
    try {
      const { leftMoves } = await executeTask(client, task, {
        throttle,
        parallel,
        agreed,
        signal: stop.signal,
        onProgress,
        onNote,
      })
      if (leftMoves > 0) onNote('The cluster has changed meanwhile, so another run would make more moves.')
      this.#update({ state: 'done' })
    } catch (error) {
      const { message } = stop.signal.aborted ? stop.signal.reason : error
      this.#update({ state: 'stopped', reason: message })
    } finally {
      context.signal.removeEventListener('abort', onLogOut)
      this.#closed.removeEventListener('abort', onClose)
      client.close()
    }
  }

  #update(change: Partial<BalanceRun>): void {
    this.#run = { ...this.#run!, ...change }
    this.#changedAt = now()
  }
}
