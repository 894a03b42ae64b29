/** Explains why a cluster stays uneven after its plan: full disks, or the rack rule. */

import { addCount, ascending, unique } from '../../base/lists.js'
import type { Steps } from '../../base/slices.js'
import { FULL_PERCENT, type Goal, HEADROOM_PERCENT, type Plan } from '../../planner/goal.js'
import type { DirectoryLayout, Layout, NodeLayout } from '../../planner/layout.js'
import { applying } from '../../planner/outcome.js'
import { planning } from '../../planner/plan.js'
import { copiesOf } from '../../planner/schedule.js'
import { abridged, nodesText } from '../../runtime/text.js'

const NAMED_MAX = 3
const REMEDY = 'Add a node or a disk, free some space, or shorten the (local) retention.'

/** Explains any imbalance that the plan leaves, by replanning with unlimited space and then without racks. */
export function* findImbalanceReasons(before: Layout, { moves }: Plan, goal: Goal): Steps<string[]> {
  if (goal.evens !== 'all') return []
  const { fullPercent = FULL_PERCENT } = goal
  const after = yield* applying(before, moves)
  const texts: string[] = []
  const full = after.nodes.flatMap(({ id, directories }) =>
    directories
      .filter(one => one.isOnline && usedPercent(one) > fullPercent)
      .map(one => `${one.path} on node ${id} (${Math.ceil(usedPercent(one))} %)`),
  )
  if (full.length > 0) texts.push(`No move can bring these disks below ${fullPercent} %: ${abridged(full, NAMED_MAX)}.`)
  const roomy = { ...after, nodes: after.nodes.map(withRoom) }
  const unlimited = yield* planning(roomy, goal)
  const overfilled = (yield* applying(after, unlimited.moves)).nodes
    .filter(node => node.directories.some(one => usedPercent(one) > fullPercent - HEADROOM_PERCENT))
    .map(({ id }) => id)
  // Report only the nodes that would both gain replicas and exceed the fill limit.
  const cramped = findGainingNodes(unlimited).filter(id => overfilled.includes(id))
  if (cramped.length > 0) {
    const limit = `disks are filled only to ${fullPercent - HEADROOM_PERCENT} %`
    texts.push(`There is no room for an even share on ${nodesText(cramped)}, because ${limit}.`)
  }
  if (texts.length > 0) return [...texts, REMEDY]
  if (unique(after.nodes.map(({ rack }) => rack)).length < 2) return []
  const rackless = yield* planning({ ...roomy, nodes: roomy.nodes.map(node => ({ ...node, rack: null })) }, goal)
  const light = findGainingNodes(rackless)
  if (light.length === 0) return []
  return [`Replicas stay on different racks, which leaves less than an even share on ${nodesText(light)}.`]
}

function usedPercent({ space }: DirectoryLayout): number {
  return space === null || space.totalBytes === 0 ? 0 : 100 * (1 - space.freeBytes / space.totalBytes)
}

/** Gives a node unlimited free space. Total sizes are kept, because they determine the directories' weights. */
function withRoom(node: NodeLayout): NodeLayout {
  const directories = node.directories.map(({ space, ...rest }) => ({
    ...rest,
    space: space && { ...space, freeBytes: 2 ** 52 },
  }))
  return { ...node, directories }
}

/** The nodes that receive more bytes from a plan than they give away. */
function findGainingNodes({ moves }: Plan): number[] {
  const gains = new Map<number, number>()
  for (const move of moves) {
    for (const { node } of copiesOf(move)) addCount(gains, node, move.bytes + 1)
    for (const node of move.from.filter(id => !move.to.includes(id))) addCount(gains, node, -move.bytes - 1)
  }
  return ascending(gains.keys()).filter(node => gains.get(node)! > 0)
}
