/** The steps of every command that moves replicas: show the plan, ask, carry it out, and show the progress. */

import { Failure } from '../../../kafka-client/failure.js'
import type { Plan } from '../../../planner/goal.js'
import { assignmentText } from '../../../tools/balance/assignment-file.js'
import {
  type CarryOptions,
  carryOut,
  expectNoBlockers,
  type MakePlanAsync,
  type MoveTotals,
} from '../../../tools/balance/carry-out.js'
import { isClaimed, removeRates, unlessDenied } from '../../../tools/balance/claim.js'
import type { MoveProgress } from '../../../tools/balance/progress.js'
import { type ClusterLayout, readLayout } from '../../../tools/balance/read-layout.js'
import { DEFAULT_THROTTLE } from '../../../tools/balance/settings.js'
import { summarizePlan } from '../../../tools/balance/summary.js'
import { writeDurableFile } from '../../durable-file.js'
import { type AdminSession, interruptible } from '../session.js'
import { counted, sizeText } from '../table.js'
import type { MoveFlags } from './flags.js'
import { planLines, progressText } from './plan-text.js'

export interface Job {
  /** The action in the confirmation prompt, such as "drain node 3" in "On localhost:9092, drain node 3?". */
  readonly action: string
  /** The message on success, such as "Node 3 is empty.". It is also printed if there is nothing to do. */
  readonly done: string
  readonly planOf: MakePlanAsync
  /** Describes the job's remaining changes other than moves, such as a cordon. Throws Failure to refuse the job. */
  readonly stepsOf?: (layout: ClusterLayout) => readonly string[] | Promise<readonly string[]>
  /** Checks the plan before the user confirms it, and returns warnings. Throws Failure to refuse the job. */
  readonly review?: (layout: ClusterLayout, plan: Plan) => readonly string[]
  /** Explains any imbalance that will remain after the moves. If there is any, this text replaces `done`. */
  readonly explainImbalance?: (layout: ClusterLayout, plan: Plan) => Promise<readonly string[]>
  /** Carries out the plan. The default is `carryOut(client, planOf, options)`. */
  readonly carry?: (options: CarryOptions) => Promise<MoveTotals>
}

/** The interval between progress lines if standard error is not a terminal. */
const LINE_INTERVAL_MS = 10_000

/** Plans a job, asks for confirmation and makes the moves. Rejects if a move of the plan is blocked. */
export async function runPlan(session: AdminSession, flags: MoveFlags, job: Job): Promise<void> {
  const { client, terminal } = session
  const throttle = flags.throttle === 'none' ? null : (flags.throttle ?? DEFAULT_THROTTLE)
  terminal.progress('Reading the cluster')
  const layout = await readLayout(client)
  const agreed = await job.planOf(layout)
  const steps = (await job.stepsOf?.(layout)) ?? []
  const warnings = job.review?.(layout, agreed) ?? []
  const imbalance = (await job.explainImbalance?.(layout, agreed)) ?? []
  const done = imbalance.length > 0 ? imbalance.join(' ') : job.done
  const idle = imbalance.length > 0 ? 'Nothing can be moved.' : 'Nothing to do.'
  const summary = { ...summarizePlan(layout, agreed, throttle), steps, warnings, shortfalls: imbalance }
  if (flags.dryRun && agreed.blockers.some(({ reason }) => reason !== 'moving')) await session.show(summary, [])
  expectNoBlockers(agreed)
  if (flags.savePlan !== undefined) savePlan(flags.savePlan, agreed)
  const isTaken = await isClaimed(client)
  const hasWork = agreed.moves.length + summary.inProgress + steps.length > 0
  if (!hasWork && flags.dryRun) return session.show(summary, [...warnings, `${done} ${idle}`])
  if (hasWork) {
    const takeOver = isTaken ? ['Takes over from an earlier command, which stops if it still runs.'] : []
    const lines = [...planLines(summary, throttle), ...steps, ...warnings, ...imbalance, ...takeOver]
    if (!(await session.confirm(job.action, summary, lines))) return
    // With --yes, `confirm` has not printed the plan, so print it here.
    if (flags.yes) for (const line of lines) terminal.note(line)
  }
  const { carry = options => carryOut(client, job.planOf, options) } = job
  let result: MoveTotals = { moves: 0, copiedBytes: 0, elections: 0, leftMoves: 0 }
  await interruptible(async signal => {
    if (!hasWork && !isTaken) return void (await removeRates(client).catch(unlessDenied))
    const show = terminal.loggedProgress(LINE_INTERVAL_MS)
    const onProgress = (progress: MoveProgress) => show(progressText(progress))
    const onNote = (sentence: string) => terminal.note(sentence)
    result = await carry({ throttle, parallel: flags.parallel, signal, agreed, onProgress, onNote })
  })
  const cleaned = isTaken ? 'Removed the throttles of an earlier command.' : idle
  const lines = hasWork ? [resultText(result, done)] : [...warnings, `${done} ${cleaned}`]
  await session.show({ ...summary, result }, lines)
}

function savePlan(path: string, { moves }: Plan): void {
  try {
    writeDurableFile(path, assignmentText(moves.map(move => ({ ...move, replicas: move.to }))))
  } catch (error) {
    throw new Failure(`nothing was changed: cannot write the plan: ${(error as Error).message}`)
  }
}

function resultText({ moves, copiedBytes, elections, leftMoves }: MoveTotals, done: string): string {
  const parts = [
    moves > 0 ? `Moved ${counted(moves, 'partition')} and copied ${sizeText(copiedBytes)}.` : '',
    elections > 0 ? `Elected ${counted(elections, 'preferred leader')}.` : '',
    leftMoves > 0 ? `The cluster has changed meanwhile; another run would make ${counted(leftMoves, 'move')}.` : done,
  ]
  return parts.filter(Boolean).join(' ')
}
