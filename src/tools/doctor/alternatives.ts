/** Drops the advice that the cluster would refuse. It asks the same planner as the advised commands. */

import type { Client } from '../../kafka-client/client.js'
import { Failure } from '../../kafka-client/failure.js'
import type { Location } from '../../planner/goal.js'
import type { Layout } from '../../planner/layout.js'
import { applied, computeLoads } from '../../planner/outcome.js'
import { balancing } from '../balance/balance.js'
import { expectNoBlockers, planInSlices } from '../balance/carry-out.js'
import { drainGoal } from '../balance/drain.js'
import { type ClusterLayout, readLayout } from '../balance/read-layout.js'
import type { Finding, Need } from './finding.js'

/** Lists the findings whose alternatives depend on a plan, and for which such a plan exists. */
export async function findPlannable(client: Client, findings: readonly Finding[], signal: AbortSignal) {
  const layout = await readLayout(client)
  const possible: Finding[] = []
  for (const finding of findings) {
    const needs = finding.alternative?.needs
    if (typeof needs === 'object' && (await hasPlan(needs, layout, signal))) possible.push(finding)
  }
  return possible
}

async function hasPlan(need: Exclude<Need, string>, layout: ClusterLayout, signal: AbortSignal): Promise<boolean> {
  try {
    if ('drain' in need) {
      expectNoBlockers(await planInSlices(layout, drainGoal(layout, need.drain, need), signal))
      return true
    }
    const { moves } = await balancing({}, signal).planOf(layout)
    if (need.relieve === null) return moves.length > 0
    return bytesIn(applied(layout, moves), need.relieve) < bytesIn(layout, need.relieve)
  } catch (error) {
    if (error instanceof Failure) return false
    throw error
  }
}

function bytesIn(layout: Layout, { node, directory }: Location): number {
  const load = computeLoads(layout).find(one => one.node === node)
  return load?.directories.find(({ path }) => path === directory)?.bytes ?? 0
}

/** Removes each alternative that needs a controller although none responds, or a plan that was not found. */
export function withPossibleAlternatives(
  findings: readonly Finding[],
  hasController: boolean,
  plannable: readonly Finding[],
): Finding[] {
  return findings.map(finding => {
    const { alternative, ...rest } = finding
    const needs = alternative?.needs
    const isPossible = needs === undefined || (needs === 'controller' ? hasController : plannable.includes(finding))
    return isPossible ? finding : rest
  })
}
