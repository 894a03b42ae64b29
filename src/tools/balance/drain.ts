/** Empties nodes or directories: cordons them, moves their replicas away, and checks that nothing is left. */
import { ErrorCode } from '#protocol/errors.js'
import { unique } from '../../base/lists.js'
import { poll } from '../../base/retry.js'
import type { Client } from '../../kafka-client/client.js'
import { Failure } from '../../kafka-client/failure.js'
import type { Goal, Location } from '../../planner/goal.js'
import type { Layout } from '../../planner/layout.js'
import { plan } from '../../planner/plan.js'
import {
  type CarryOptions,
  carryOut,
  expectNoBlockers,
  type MakePlan,
  type MakePlanAsync,
  type MoveTotals,
  planInSlices,
} from './carry-out.js'
import { cordon, directoriesToChange, knownPlaces, placeText } from './cordon.js'
import { type ClusterLayout, readLayout, withDemotedDown } from './read-layout.js'
import { partitionsText } from './texts.js'

/** An unused topic name. Describing it tests whether the user may describe all topics. */
const PROBE_TOPIC = '0-ottla-probe-of-permissions'
const CHECKS_MAX = 5

export interface DrainChoices {
  /** Whether a partition keeps fewer replicas if too few brokers remain. Brokers that are only down count. */
  readonly lowerReplicationFactor?: boolean | undefined
}

export function drainPlan(places: readonly Location[], choices: DrainChoices = {}): MakePlan {
  return layout => plan(withDemotedDown(layout), drainGoal(layout, places, choices))
}

export function drainGoal(layout: Layout, places: readonly Location[], choices: DrainChoices = {}): Goal {
  const leaving = withFailedSiblings(layout, knownPlaces(layout, places))
  const remaining = layout.nodes.filter(({ id }) => !places.some(({ node }) => node === id))
  return choices.lowerReplicationFactor ? { leaving, factorMax: remaining.length } : { leaving }
}

/** Lists the partitions on the `leaving` nodes that have more replicas than brokers would remain. */
export function findOversized<Partition extends { readonly replicas: readonly number[] }>(
  partitions: readonly Partition[],
  brokers: readonly number[],
  leaving: readonly number[],
): Partition[] {
  const remaining = brokers.filter(id => !leaving.includes(id)).length
  return partitions.filter(({ replicas }) => replicas.length > remaining && replicas.some(id => leaving.includes(id)))
}

/** Lists the nodes and directories that `drain` would cordon. */
export function placesToCordon(layout: Layout, places: readonly Location[]): Location[] {
  return knownPlaces(layout, places).filter(place => directoriesToChange(layout, place, true).length > 0)
}

/** Cordons the nodes or directories and moves all their replicas away. They stay cordoned afterwards. */
export async function drain(
  client: Client,
  given: readonly Location[],
  options: CarryOptions = {},
  choices: DrainChoices = {},
): Promise<MoveTotals> {
  const layout = await readLayout(client)
  const leaving = knownPlaces(layout, given)
  const planOf: MakePlanAsync = current => planInSlices(current, drainGoal(current, leaving, choices), options.signal)
  await expectAllVisible(client, layout, leaving)
  const agreed = options.agreed ?? expectNoBlockers(await planOf(layout))
  for (const place of leaving) {
    const node = layout.nodes.find(({ id }) => id === place.node)
    if (node?.isUp && directoriesToChange(layout, place, true).length === 0) continue
    if (node?.isUp && (await cordon(client, node, place))) continue
    const why = node?.isUp ? 'its version or its metadata.version is too old' : 'it is down'
    options.onNote?.(`Cannot cordon ${placeText(place)}, because ${why}. New topics may get replicas there.`)
  }
  const total = { moves: 0, copiedBytes: 0, elections: 0, leftMoves: 0 }
  // Repeat until empty, because a topic may have been created before the controller learned of the cordon.
  for (let checks = 0; checks < CHECKS_MAX; checks++) {
    const carried = await carryOut(client, planOf, { ...options, agreed, leaving })
    for (const key of ['moves', 'copiedBytes', 'elections'] as const) total[key] += carried[key]
    if (await isEmpty(client, leaving, planOf, options.signal)) return total
  }
  throw new Failure(`new replicas keep arriving on ${leaving.map(placeText).join(', ')}. Run this again.`)
}

/**
 * If a selected directory is offline, selects all offline directories of its node, because we cannot tell which of them
 * holds a given replica.
 */
function withFailedSiblings({ nodes }: Layout, places: readonly Location[]): Location[] {
  return places.flatMap(place => {
    const failed = nodes.find(({ id }) => id === place.node)?.directories.filter(({ isOnline }) => !isOnline) ?? []
    const isFailed = failed.some(({ path }) => path === place.directory)
    return isFailed ? failed.map(({ path }) => ({ node: place.node, directory: path })) : [place]
  })
}

function isIn(places: readonly Location[], log: { readonly node: number; readonly directory: string }): boolean {
  return places.some(({ node, directory = log.directory }) => node === log.node && directory === log.directory)
}

/** Rejects if these nodes or directories may hold topics that ACLs hide, since we cannot move those. */
export async function expectAllVisible(
  client: Client,
  layout: ClusterLayout,
  places: readonly Location[],
): Promise<void> {
  const isUnreadable = ({ node, directory }: Location) => {
    const { isUp = false, directories = [] } = layout.nodes.find(({ id }) => id === node) ?? {}
    return !isUp || directories.some(({ path, isOnline }) => !isOnline && (directory ?? path) === path)
  }
  const isBlind = places.some(isUnreadable)
  const suspects = unique(layout.unlistedLogs.filter(log => isBlind || isIn(places, log)).map(({ topic }) => topic))
  if (!(await isAnyHidden(client, isBlind ? [...suspects, PROBE_TOPIC] : suspects))) return
  const there = `${places.map(placeText).join(', ')} ${isBlind ? 'may have' : 'has'} replicas`
  throw new Failure(`${there} of topics that this user may not see. Draining needs Describe on all topics.`)
}

/** Whether the user lacks Describe permission on at least one of the topics. */
export async function isAnyHidden(client: Client, names: readonly string[]): Promise<boolean> {
  if (names.length === 0) return false
  const { topics } = await client.metadata(names)
  return topics.some(({ errorCode }) => errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
}

/** Waits until the nodes have dropped their logs. Resolves with false if there is more to move. */
async function isEmpty(
  client: Client,
  places: readonly Location[],
  planOf: MakePlanAsync,
  signal: AbortSignal | undefined,
) {
  let left: ClusterLayout['unlistedLogs'] = []
  let hasWork = false
  await poll(client.timeoutMs, 200, async () => {
    signal?.throwIfAborted()
    const layout = await readLayout(client)
    await expectAllVisible(client, layout, places)
    const { moves, blockers } = await planOf(layout)
    const isRemoving = layout.partitions.some(one => places.some(({ node }) => one.removing.includes(node)))
    hasWork = moves.length + blockers.length > 0 || isRemoving
    const logs = layout.partitions.flatMap(({ topic, partition, stored }) =>
      stored.filter(log => isIn(places, log)).map(log => ({ topic, partition, ...log })),
    )
    left = [...logs, ...layout.unlistedLogs.filter(log => isIn(places, log))]
    return hasWork || left.length === 0
  })
  if (hasWork || left.length === 0) return !hasWork
  throw new Failure(`${placeText(left[0]!)} still has the logs of ${partitionsText(left)}. Run this again.`)
}
