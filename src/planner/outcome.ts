/** Computes the layout and the loads that result from a plan. */

import { runToEnd } from '#storage/control-flow.js'
import { entryOf, sortedBy } from '../base/lists.js'
import { isPause, type Steps } from '../base/slices.js'
import type { Move } from './goal.js'
import type { Layout, NodeLayout, PartitionLayout } from './layout.js'

export interface DirectoryLoad {
  readonly path: string
  readonly replicas: number
  readonly bytes: number
}

export interface NodeLoad {
  readonly node: number
  readonly replicas: number
  /** The number of partitions whose preferred leader is this node. */
  readonly leaders: number
  readonly bytes: number
  readonly directories: readonly DirectoryLoad[]
}

/** Sums the load of each node, sorted by id. It includes nodes that appear only in replica lists. */
export function computeLoads({ nodes, partitions }: Layout): NodeLoad[] {
  const loadOf = (node: number, directories: NodeLayout['directories']) => ({
    node,
    replicas: 0,
    leaders: 0,
    bytes: 0,
    directories: directories.map(({ path }) => ({ path, replicas: 0, bytes: 0 })),
  })
  const loads = new Map(nodes.map(({ id, directories }) => [id, loadOf(id, directories)]))
  for (const { replicas, directories, bytes } of partitions) {
    for (let at = 0; at < replicas.length; at++) {
      const load = entryOf(loads, replicas[at]!, () => loadOf(replicas[at]!, []))
      if (at === 0) load.leaders++
      load.replicas++
      load.bytes += bytes
      const directory = load.directories.find(({ path }) => path === directories[at])
      if (directory === undefined) continue
      directory.replicas++
      directory.bytes += bytes
    }
  }
  return sortedBy(loads.values(), ({ node }) => node)
}

/** The bytes that a move copies to other nodes and between directories. */
export function copiedBytes({ from, to, directories, bytes }: Move): number {
  return bytes * to.filter((id, at) => !from.includes(id) || (directories[at] ?? null) !== null).length
}

/** The layout when the moves have ended and the preferred leaders were elected. */
export function applied(layout: Layout, moves: readonly Move[]): Layout {
  return runToEnd(applying(layout, moves))
}

export function* applying(layout: Layout, moves: readonly Move[]): Steps<Layout> {
  const byTopic = new Map<string, Map<number, Move>>()
  for (const [at, move] of moves.entries()) {
    entryOf(byTopic, move.topic, () => new Map()).set(move.partition, move)
    if (isPause(at)) yield
  }
  const nodes = new Map(layout.nodes.map(node => [node.id, node]))
  const growth = new Map(layout.nodes.map(({ id }) => [id, new Map<string | null, number>()]))
  const count = ({ replicas, directories, bytes }: PartitionLayout, sign: number) => {
    for (const [at, id] of replicas.entries()) {
      const path = directories[at] ?? null
      growth.get(id)?.set(path, (growth.get(id)!.get(path) ?? 0) + sign * bytes)
    }
  }
  const partitions: PartitionLayout[] = []
  for (const before of layout.partitions) {
    const move = byTopic.get(before.topic)?.get(before.partition)
    const after = move === undefined ? before : moved(before, move, nodes)
    if (isPause(partitions.push(after))) yield
    if (after === before) continue
    count(before, -1)
    count(after, 1)
  }
  const grown = (node: NodeLayout): NodeLayout => ({
    ...node,
    directories: node.directories.map(({ space, ...rest }) => ({
      ...rest,
      space: space && { ...space, freeBytes: space.freeBytes - (growth.get(node.id)!.get(rest.path) ?? 0) },
    })),
  })
  return { nodes: layout.nodes.map(grown), partitions }
}

function moved(before: PartitionLayout, move: Move, nodes: ReadonlyMap<number, NodeLayout>): PartitionLayout {
  const { topic, partition, minIsr, bytes } = before
  const directories = move.to.map((id, at) => {
    const previous = before.replicas.indexOf(id)
    if (previous >= 0) return move.directories[at] ?? before.directories[previous] ?? null
    const all = nodes.get(id)?.directories
    return move.directories[at] ?? (all?.length === 1 ? all[0]!.path : null)
  })
  const isr = move.to.filter(id => before.isr.includes(id) || !before.replicas.includes(id))
  const leader = before.leader === null ? null : (isr[0] ?? null)
  return { topic, partition, replicas: move.to, directories, leader, isr, minIsr, bytes, isMoving: false }
}
