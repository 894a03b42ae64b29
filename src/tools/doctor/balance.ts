/** Checks for uneven load, and for cordons and throttles that were left behind. */

import { unique } from '../../base/lists.js'
import { type ConfigMap, EMPTY_CONFIG } from '../../config/layers.js'
import type { Client } from '../../kafka-client/client.js'
import type { Layout } from '../../planner/layout.js'
import { applied, computeLoads, type NodeLoad } from '../../planner/outcome.js'
import { planning } from '../../planner/plan.js'
import { isUsersRate, LIST_OPTIONS, ownerOfRate, RATE_OPTIONS, throttledPartitions } from '../../planner/throttles.js'
import { abridged, counted } from '../../runtime/text.js'
import { sliced } from '../balance/carry-out.js'
import { readOptions } from '../balance/options.js'
import { readLayout } from '../balance/read-layout.js'
import { CheckSkipped, type Finding, firstFew, newWarning, sentenceStart } from './finding.js'

/** Report a node if balancing would change its load by at least this fraction and by a minimum amount. */
const SHARE_MIN = 0.25
const REPLICAS_MIN = 3
const BYTES_MIN = 1024 * 1024 * 1024

export async function balanceFindings(client: Client, signal: AbortSignal): Promise<Finding[]> {
  const layout = await readLayout(client)
  if (layout.partitions.some(({ isMoving }) => isMoving)) throw new CheckSkipped('partitions are moving')
  const { moves } = await sliced(planning(layout, { evens: 'all' }), signal)
  const throttles = await leftoverThrottles(client, layout)
  return [...lopsided(layout, applied(layout, moves)), ...unfinishedDrains(layout), ...throttles]
}

/** Reports the nodes whose current load differs greatly from their load in the `balanced` layout. */
function* lopsided(now: Layout, balanced: Layout): Generator<Finding> {
  const goals = new Map(computeLoads(balanced).map(load => [load.node, load]))
  const differs = (load: NodeLoad, key: 'replicas' | 'bytes', least: number) => {
    const [has, goal] = [load[key], goals.get(load.node)![key]]
    return Math.abs(has - goal) >= Math.max(least, SHARE_MIN * Math.max(has, goal))
  }
  const texts = computeLoads(now).flatMap(load => {
    const { node, replicas, bytes } = load
    const goal = goals.get(node)!
    const gibibytes = (count: number) => (count / 2 ** 30).toFixed(1)
    if (differs(load, 'replicas', REPLICAS_MIN))
      return `${node} has ${counted(replicas, 'replica')} instead of ${goal.replicas}`
    return differs(load, 'bytes', BYTES_MIN)
      ? `${node} has ${gibibytes(bytes)} GiB instead of ${gibibytes(goal.bytes)}`
      : []
  })
  if (texts.length === 0) return
  yield newWarning('unbalanced', {
    problem: `The load is uneven. ${sentenceStart(abridged(texts.map(text => `node ${text}`)))}.`,
    fix: 'Move replicas. The command shows its plan first:',
    commands: ['ottla cluster balance'],
  })
}

/** Reports cordoned nodes that still have replicas, as after a drain that was cancelled or killed. */
function* unfinishedDrains({ nodes, partitions }: Layout): Generator<Finding> {
  const ids = nodes
    .filter(({ directories }) => directories.length > 0 && directories.every(({ isCordoned }) => isCordoned))
    .map(({ id }) => id)
    .filter(id => partitions.some(({ replicas }) => replicas.includes(id)))
  if (ids.length === 0) return
  yield newWarning('unfinished-drain', {
    problem: `Cordoned, but not empty: ${abridged(ids.map(id => `node ${id}`))}. New topics get no replicas there.`,
    fix: 'Finish the work with `ottla cluster drain`, or take the cordon back:',
    commands: [`ottla cluster uncordon ${ids.join(' ')}`],
  })
}

/** Reports throttles that remain although nothing is moving. They slow down replicas that must catch up. */
async function leftoverThrottles(client: Client, { nodes, partitions }: Layout): Promise<Finding[]> {
  const names = unique(partitions.map(({ topic }) => topic))
  const topics = [...(await readOptions(client, 'topic', names, LIST_OPTIONS))]
  const ownOf = async (scope: 'node' | 'cluster', name: string) =>
    (await readOptions(client, scope, [name], RATE_OPTIONS)).get(name)?.own ?? EMPTY_CONFIG
  const running = nodes.filter(({ isUp }) => isUp)
  const configs = await Promise.all([ownOf('cluster', ''), ...running.map(({ id }) => ownOf('node', String(id)))])
  const rates = configs.flatMap(own => RATE_OPTIONS.map(name => own.get(name)))
  const isOf = (owner: 'command' | 'auto', own: ConfigMap) => throttledPartitions(owner, own).size > 0
  const findings: Finding[] = []
  if (rates.some(rate => ownerOfRate(rate) === 'command') || topics.some(([, { own }]) => isOf('command', own))) {
    findings.push(
      newWarning('leftover-throttle', {
        problem: 'A command that moves replicas has left its throttles, but nothing is moving.',
        fix: 'Run that command again, so that it finishes its work. To only remove the throttles:',
        commands: ['ottla cluster cancel'],
      }),
    )
  }
  // Report only explicit replica lists, which Kafka's reassignment tool leaves behind. A '*' is deliberate.
  const namesReplicas = (own: ConfigMap) => LIST_OPTIONS.some(name => own.get(name)?.includes(':'))
  const byHand = topics.filter(([, { own }]) => namesReplicas(own) && !isOf('command', own) && !isOf('auto', own))
  if (byHand.length > 0 && rates.some(isUsersRate)) {
    const throttled = byHand.map(([topic]) => topic)
    findings.push(
      newWarning('leftover-throttle', {
        problem: `Replicas of ${abridged(throttled)} are throttled, but nothing is moving. They catch up slowly after a restart.`,
        fix: 'Unless that is intended, remove the throttles:',
        commands: firstFew(throttled).map(topic => `ottla configs unset --topic ${topic} ${LIST_OPTIONS.join(' ')}`),
      }),
    )
  }
  return findings
}
