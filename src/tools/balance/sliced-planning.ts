/** Planning for a process that has other work too: the console may run inside a node. */
import { inSlices } from '../../base/slices.js'
import type { Goal, Plan } from '../../planner/goal.js'
import type { Layout } from '../../planner/layout.js'
import { planning } from '../../planner/plan.js'
import { createNodeClock } from '../../runtime/node/clock.js'

const SLICE_MS = 5

/** Lets the event loop run between the steps of `work`. Rejects with the reason of the signal. */
export async function sliced<T>(work: Iterator<void, T>, signal: AbortSignal | undefined): Promise<T> {
  const isOver = () => signal?.aborted === true
  const result = await inSlices(work, { clock: createNodeClock(), sliceMs: SLICE_MS, isOver })
  signal?.throwIfAborted()
  return result!
}

export function planInSlices(layout: Layout, goal: Goal, signal: AbortSignal | undefined): Promise<Plan> {
  return sliced(planning(layout, goal), signal)
}
