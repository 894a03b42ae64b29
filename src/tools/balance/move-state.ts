/** Derives the progress of a move from the cluster layout. */
import { sum, unique } from '../../base/lists.js'
import type { Move } from '../../planner/goal.js'
import { copiesOf } from '../../planner/schedule.js'
import type { TargetDirectory } from './directories.js'
import type { ClusterNode, ClusterPartition } from './read-layout.js'

/** Reconstructs the move in progress from the state of a partition. */
export function moveInProgress(state: ClusterPartition): Move {
  const { topic, partition, bytes, replicas, adding, removing, stored } = state
  const from = [...replicas.filter(id => !adding.includes(id)), ...removing]
  const directories = replicas.map(id => stored.find(one => one.node === id && one.isFuture)?.directory ?? null)
  return { topic, partition, bytes, from, to: replicas, directories }
}

export function isReassigning({ adding, removing }: ClusterPartition): boolean {
  return adding.length + removing.length > 0
}

/** The nodes that must get in sync before the reassignment ends. */
export function awaitedNodes({ replicas, adding, removing, isr }: ClusterPartition): number[] {
  return (adding.length < removing.length ? replicas : adding).filter(id => !isr.includes(id))
}

export function countCopiedBytes(move: Move, state: ClusterPartition): { copiedBytes: number; totalBytes: number } {
  const copies = copiesOf(move).map(({ node, directory }) => {
    const logs = state.stored.filter(one => one.node === node && (directory ?? one.directory) === one.directory)
    const log = logs.find(({ isFuture }) => !isFuture)
    return log && state.isr.includes(node) ? state.bytes : Math.min((log ?? logs[0])?.bytes ?? 0, state.bytes)
  })
  return { copiedBytes: sum(copies), totalBytes: state.bytes * copies.length }
}

/** The replicas of a move that have not reached their target directories yet. */
export function pendingDirectories(move: Move, state: ClusterPartition): TargetDirectory[] {
  const { topic, partition } = move
  return copiesOf(move).flatMap(({ node, directory }) => {
    const isThere = state.stored.some(one => one.node === node && one.directory === directory && !one.isFuture)
    return directory === null || isThere ? [] : [{ topic, partition, node, directory }]
  })
}

/** Why a move cannot advance; null if it can. */
export function whyBlocked(
  move: Move,
  state: ClusterPartition,
  nodes: ReadonlyMap<number, ClusterNode>,
): string | null {
  const destinations = pendingDirectories(move, state)
  for (const id of unique([...awaitedNodes(state), ...destinations.map(({ node }) => node)])) {
    const node = nodes.get(id)
    if (!node?.isUp) return `node ${id} is down`
    if (node.isDemoted) return `node ${id} is demoted as sick`
    const paths = [state.directories[state.replicas.indexOf(id)], move.directories[move.to.indexOf(id)]]
    const failed = node.directories.find(({ path, isOnline }) => !isOnline && paths.includes(path))
    if (failed !== undefined) return `${failed.path} on node ${id} is offline`
  }
  return state.leader === null && isReassigning(state) ? 'there is no leader' : null
}
