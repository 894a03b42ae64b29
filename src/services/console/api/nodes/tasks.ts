/** Plans and executes balancing and draining with the same code as the command line. */

import { sum } from '../../../../base/lists.js'
import type { Client } from '../../../../kafka-client/client.js'
import type { Location, Plan } from '../../../../planner/goal.js'
import type { Layout } from '../../../../planner/layout.js'
import { applying, computeLoads, copiedBytes } from '../../../../planner/outcome.js'
import { balancing } from '../../../../tools/balance/balance.js'
import { type CarryOptions, carryOut, planInSlices, sliced } from '../../../../tools/balance/carry-out.js'
import { isClaimed } from '../../../../tools/balance/claim.js'
import { knownPlaces } from '../../../../tools/balance/cordon.js'
import { drain, drainGoal, expectAllVisible } from '../../../../tools/balance/drain.js'
import { type ClusterLayout, readLayout } from '../../../../tools/balance/read-layout.js'
import { DEFAULT_PARALLEL, DEFAULT_THROTTLE } from '../../../../tools/balance/settings.js'
import { busiestBytes } from '../../../../tools/balance/summary.js'
import { describeBlockers } from '../../../../tools/balance/texts.js'
import type { BalanceTask, LoadChange, TaskPreview } from './types.js'

const SHOWN_MOVES_MAX = 1000

function placesOf({ broker, directory }: BalanceTask & { kind: 'drain' }): Location[] {
  return [{ node: broker, directory }]
}

function balancingOf({ kind }: BalanceTask, signal: AbortSignal | undefined) {
  return balancing({ leaders: kind === 'leaders' }, signal)
}

export async function planTask(
  client: Client,
  task: BalanceTask,
  signal: AbortSignal,
): Promise<{ layout: ClusterLayout; plan: Plan }> {
  const layout = await readLayout(client)
  if (task.kind !== 'drain') return { layout, plan: await balancingOf(task, signal).planOf(layout) }
  const places = knownPlaces(layout, placesOf(task))
  await expectAllVisible(client, layout, places)
  return { layout, plan: await planInSlices(layout, drainGoal(layout, places), signal) }
}

export async function executeTask(client: Client, task: BalanceTask, given: CarryOptions) {
  if (task.kind === 'drain') return drain(client, placesOf(task), given)
  const { planOf, options } = balancingOf(task, given.signal)
  return carryOut(client, planOf, { ...given, ...options })
}

/** Describes what blocks a plan. Partitions that are already moving are omitted, because a run waits for them. */
export function describeLastingBlockers({ blockers }: Plan): string[] {
  return describeBlockers(blockers.filter(({ reason }) => reason !== 'moving'))
}

export async function previewTask(client: Client, task: BalanceTask, signal: AbortSignal): Promise<TaskPreview> {
  const { layout, plan } = await planTask(client, task, signal)
  const { moves } = plan
  return {
    loads: loadChanges(layout, await sliced(applying(layout, moves), signal)),
    moves: moves.slice(0, SHOWN_MOVES_MAX).map(({ from, to, ...rest }) => ({ ...rest, previous: from, replicas: to })),
    moveCount: moves.length,
    copiedBytes: sum(moves.map(copiedBytes)),
    movingCount: layout.partitions.filter(({ isMoving }) => isMoving).length,
    obstacles: describeLastingBlockers(plan),
    shortfalls: task.kind === 'drain' ? [] : await balancingOf(task, signal).explainImbalance(client, layout, plan),
    takesOver: await isClaimed(client),
    busiestBytes: busiestBytes(layout, moves),
    defaults: { throttle: DEFAULT_THROTTLE, parallel: DEFAULT_PARALLEL },
  }
}

function loadChanges(before: Layout, after: Layout): LoadChange[] {
  const nextLoads = new Map(computeLoads(after).map(load => [load.node, load]))
  return computeLoads(before).flatMap(({ node: broker, directories, ...load }) => {
    // An unregistered node is missing from `after` once all its replicas have moved away.
    const { replicas = 0, leaders = 0, bytes = 0, directories: next = [] } = nextLoads.get(broker) ?? {}
    const disks = directories.map(({ path, ...old }, at) => ({
      broker,
      directory: path,
      before: { ...old, leaders: null },
      after: { replicas: next[at]!.replicas, bytes: next[at]!.bytes, leaders: null },
    }))
    const whole = { broker, directory: null, before: load, after: { replicas, leaders, bytes } }
    return disks.length > 1 ? [whole, ...disks] : [whole]
  })
}
