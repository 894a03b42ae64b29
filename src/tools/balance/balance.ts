import { ErrorCode } from '#protocol/errors.js'
import { addCount, ascending, unique } from '../../base/lists.js'
import type { Client } from '../../kafka-client/client.js'
import { Failure, Status } from '../../kafka-client/failure.js'
import type { PartitionInfo } from '../../kafka-client/partitions.js'
import type { Goal, Plan } from '../../planner/goal.js'
import type { Layout } from '../../planner/layout.js'
import { nodesText } from '../../runtime/text.js'
import { type CarryOptions, type MakePlanAsync, planInSlices, sliced } from './carry-out.js'
import { isAnyHidden } from './drain.js'
import { findImbalanceReasons } from './imbalance.js'
import type { ClusterLayout } from './read-layout.js'

const HIDDEN = 'Topics that this user may not describe are left out, so the cluster may stay uneven.'

export interface BalanceGoal extends Pick<Goal, 'topics' | 'fullPercent'> {
  /** Whether to even out only the leaders. */
  readonly leaders?: boolean | undefined
}

/** Builds the `carryOut` arguments for balancing, plus a function that explains any remaining imbalance. */
export function balancing({ topics, fullPercent, leaders }: BalanceGoal, signal?: AbortSignal) {
  const goal: Goal = { topics, fullPercent, evens: leaders ? 'leaders' : 'all', relieves: !leaders }
  const withFreedSpace = countingFreedSpace()
  const planOf: MakePlanAsync = layout => {
    const demoted = layout.nodes.find(({ isUp, isDemoted }) => isUp && isDemoted)
    if (demoted !== undefined) {
      const message = `node ${demoted.id} is demoted as sick. Repair it first; \`ottla doctor\` shows the evidence.`
      throw new Failure(message, Status.FAILED, ErrorCode.BROKER_NOT_AVAILABLE)
    }
    const up = new Set(layout.nodes.filter(({ isUp }) => isUp).map(({ id }) => id))
    // Ignore down nodes that host no replicas, such as drained ones.
    const onDownNodes = layout.partitions.flatMap(({ replicas }) => replicas.filter(id => !up.has(id)))
    const down = ascending(unique(onDownNodes))
    if (down.length === 0) return planInSlices(withFreedSpace(layout), goal, signal)
    const [is, it] = down.length === 1 ? ['is', 'it'] : ['are', 'them']
    const remedy = `Start ${it}, or move the replicas away for good with \`ottla cluster drain ${down.join(' ')}\`.`
    const message = `${nodesText(down)} ${is} down, and the cluster would not stay balanced. ${remedy}`
    throw new Failure(message, Status.FAILED, ErrorCode.BROKER_NOT_AVAILABLE)
  }
  const elects = ({ topic }: PartitionInfo) => topics?.includes(topic) ?? true
  const explainImbalance = async (client: Client, layout: ClusterLayout, plan: Plan) => {
    const unseen = topics === undefined ? unique(layout.unlistedLogs.map(({ topic }) => topic)) : []
    const hidden = (await isAnyHidden(client, unseen)) ? [HIDDEN] : []
    return [...hidden, ...(await sliced(findImbalanceReasons(layout, plan, goal), signal))]
  }
  return { planOf, explainImbalance, options: { isOptional: true, elects } satisfies CarryOptions }
}

/**
 * Returns a function that corrects the free space in each new layout. A node deletes a moved replica only after
 * `file.delete.delay.ms`, so the next plan would otherwise see a full disk and move too much. We track the disk usage
 * that assigned replicas do not explain, and count any rise above its minimum as pending deletions.
 */
function countingFreedSpace(): (layout: ClusterLayout) => Layout {
  const leastOther = new Map<string, number>()
  return ({ nodes, partitions }) => {
    const logs = new Map<string, number>()
    for (const { stored, replicas, removing } of partitions) {
      for (const { node, directory, bytes } of stored) {
        const isAssigned = replicas.includes(node) || removing.includes(node)
        if (isAssigned) addCount(logs, `${node} ${directory}`, bytes)
      }
    }
    const corrected = nodes.map(node => ({
      ...node,
      directories: node.directories.map(directory => {
        const { space, path } = directory
        if (space === null) return directory
        const key = `${node.id} ${path}`
        const other = space.totalBytes - space.freeBytes - (logs.get(key) ?? 0)
        const least = Math.min(other, leastOther.get(key) ?? other)
        leastOther.set(key, least)
        return { ...directory, space: { ...space, freeBytes: space.freeBytes + other - least } }
      }),
    }))
    return { nodes: corrected, partitions }
  }
}
