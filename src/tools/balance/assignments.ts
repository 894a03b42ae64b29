/** Turns a user's own replica assignment into a plan, and checks it by the planner's safety rules. */

import { addCount, unique } from '../../base/lists.js'
import { listed, type Path, shown, suggestion } from '../../base/place.js'
import { nameOf, type TopicPartition } from '../../kafka-client/partitions.js'
import type { Move, MoveBlocker, Plan } from '../../planner/goal.js'
import {
  type DirectoryLayout,
  endsBelowMinIsr,
  type Layout,
  type NodeLayout,
  type PartitionLayout,
} from '../../planner/layout.js'
import { counted } from '../../runtime/text.js'
import { findDirectory } from './directories.js'
import type { ClusterNode } from './read-layout.js'
import { UNKNOWN_MIN_ISR } from './read-layout.js'

export interface WantedReplicas extends TopicPartition {
  readonly replicas: readonly number[]
  /** The directory of each replica; null for any. */
  readonly directories: readonly (string | null)[]
}

/** Why an assignment cannot be carried out. */
export interface AssignmentError {
  /** Where the error is in the file's list of partitions, such as [3, 'replicas', 0]. */
  readonly path: Path
  readonly message: string
}

export interface AssignmentPlan extends Plan {
  /** An error for each unknown partition, and for each blocker other than a move in progress. */
  readonly refusals: readonly AssignmentError[]
}

interface Problem extends AssignmentError {
  readonly reason: MoveBlocker['reason']
}

type Nodes = ReadonlyMap<number, NodeLayout>

/** Plans the moves for the given assignments. Skips assignments that are already in place or in progress. */
export function planAssignments(layout: Layout, assignments: readonly WantedReplicas[]): AssignmentPlan {
  const nodes: Nodes = new Map(layout.nodes.map(node => [node.id, node]))
  const partitions = new Map(layout.partitions.map(one => [nameOf(one), one]))
  const changes = assignments.map(wanted => {
    const current = partitions.get(nameOf(wanted))
    return current && { current, move: buildMove(current, wanted, nodes) }
  })
  const room = new FreeSpace(nodes)
  for (const change of changes) if (change?.move) room.release(change.current, change.move)
  const topics = new Set(layout.partitions.map(({ topic }) => topic))
  const plan = { moves: [] as Move[], blockers: [] as MoveBlocker[], refusals: [] as AssignmentError[] }
  for (const [at, change] of changes.entries()) {
    const { topic, partition } = assignments[at]!
    // Only the first error suggests a similar topic name, because that search is slow.
    if (change === undefined) plan.refusals.push(absence(assignments[at]!, at, topics, plan.refusals.length === 0))
    if (!change?.move) continue
    const { current, move } = change
    const problem = findProblem(current, move, nodes) ?? room.take(move)
    if (problem !== null) {
      plan.blockers.push({ topic, partition, reason: problem.reason })
      plan.refusals.push({ path: [at, ...problem.path], message: problem.message })
    } else if (current.isMoving) plan.blockers.push({ topic, partition, reason: 'moving' })
    else plan.moves.push(move)
  }
  return plan
}

function absence(
  { topic, partition }: WantedReplicas,
  at: number,
  topics: ReadonlySet<string>,
  suggests: boolean,
): AssignmentError {
  if (topics.has(topic)) return { path: [at, 'partition'], message: `topic '${topic}' has no partition ${partition}` }
  const hint = suggests ? suggestion(topic, topics) : ''
  return { path: [at, 'topic'], message: `topic '${shown(topic)}' does not exist${hint}` }
}

/** Builds the move to the wanted replicas. Returns null if the partition already has them. */
function buildMove(current: PartitionLayout, wanted: WantedReplicas, nodes: Nodes): Move | null {
  const { topic, partition, bytes, replicas: from } = current
  const to = wanted.replicas
  const directories = to.map((id, at) => {
    const given = wanted.directories[at] ?? null
    const path = given && (findDirectory(nodes.get(id), given)?.path ?? given)
    return path === current.directories[from.indexOf(id)] ? null : path
  })
  const isSame = to.join() === from.join() && directories.every(path => path === null)
  return isSame ? null : { topic, partition, bytes, from, to, directories }
}

function findProblem(current: PartitionLayout, move: Move, nodes: Nodes): Problem | null {
  const name = nameOf(move)
  for (const [at, id] of move.to.entries()) {
    const directory = move.directories[at] ?? null
    const held = move.from.indexOf(id)
    if (held >= 0 && directory === null) continue
    const node = nodes.get(id)
    const message = whyClosed(id, directory, nodes)
    const field = directory === null || (held < 0 && !node?.isUp) ? 'replicas' : 'log_dirs'
    if (message !== null) return { path: [field, at], reason: 'nodes', message }
    if (held >= 0 && !current.isMoving && !findDirectory(node, current.directories[held] ?? '')?.isOnline) {
      const offline = `the replica of ${name} on node ${id} is in no directory that is online, so it cannot be copied`
      return { path: [field, at], reason: 'offline', message: offline }
    }
  }
  if (move.to.length === move.from.length && move.to.every(id => move.from.includes(id))) return null
  if (current.leader === null) return { path: [], reason: 'offline', message: `${name} has no leader` }
  if (!endsBelowMinIsr(current, move.to)) return null
  return { path: ['replicas'], reason: 'min-isr', message: belowMinIsrText(current, move.to) }
}

/** Explains why a node or directory cannot receive a replica. Returns null if it can. */
function whyClosed(id: number, path: string | null, nodes: Nodes): string | null {
  const node: ClusterNode | undefined = nodes.get(id)
  if (node === undefined)
    return `node ${id} is not a broker of this cluster; there are ${listed([...nodes.keys()].map(String))}`
  if (!node.isUp) return `node ${id} is down`
  if (node.isDemoted) return `node ${id} is demoted as sick`
  const { directories } = node
  const uncordon = `; \`ottla cluster uncordon ${id}\` allows new replicas`
  if (path === null) {
    if (directories.length === 0 || directories.some(isOpen)) return null
    return directories.some(one => one.isOnline)
      ? `node ${id} is cordoned${uncordon}`
      : `node ${id} has no directory that is online`
  }
  const directory = findDirectory(node, path)
  if (directory === undefined) return unknownDirectoryText(node, path)
  if (!directory.isOnline) return `${directory.path} of node ${id} is offline`
  return directory.isCordoned ? `${directory.path} of node ${id} is cordoned${uncordon}` : null
}

function unknownDirectoryText({ id, directories }: NodeLayout, path: string): string {
  if (directories.length === 0) return `node ${id} does not report its directories`
  return `node ${id} has no directory ${shown(path)}; it has ${listed(directories.map(one => one.path))}`
}

/** Explains to the user why a move to `replicas` would violate min.insync.replicas. */
export function belowMinIsrText(current: PartitionLayout, replicas: readonly number[]): string {
  const { topic, isr, minIsr } = current
  if (minIsr === UNKNOWN_MIN_ISR)
    return `to check min.insync.replicas, this user needs DescribeConfigs on topic '${topic}'`
  const lagging = replicas.filter(id => current.replicas.includes(id) && !isr.includes(id))
  const inSync = counted(replicas.length - lagging.length, 'replica')
  const outcome = `${nameOf(current)} would have ${inSync} in sync, and min.insync.replicas is ${minIsr}`
  if (replicas.length >= minIsr) return `${outcome}; not in sync: node ${lagging.join(', ')}`
  const remedy = `ottla configs set --topic ${topic} min.insync.replicas=${replicas.length}`
  return `${outcome}; keep more replicas, or first run \`${remedy}\``
}

function isOpen({ isOnline, isCordoned }: DirectoryLayout): boolean {
  return isOnline && !isCordoned
}

/** The free bytes of the directories, as they will be when all moves are done. */
class FreeSpace {
  readonly #nodes: Nodes
  readonly #gained = new Map<DirectoryLayout, number>()

  constructor(nodes: Nodes) {
    this.#nodes = nodes
  }

  release({ replicas, directories }: PartitionLayout, move: Move): void {
    for (const [at, id] of replicas.entries()) {
      const stays = move.directories[move.to.indexOf(id)] === null
      const directory = findDirectory(this.#nodes.get(id), directories[at] ?? '')
      if (!stays && directory !== undefined) addCount(this.#gained, directory, move.bytes)
    }
  }

  /** Reserves space for a move, or returns the problem. Without a named directory, the roomiest one is used. */
  take(move: Move): Problem | null {
    for (const [at, id] of move.to.entries()) {
      const path = move.directories[at] ?? null
      if (path === null && move.from.includes(id)) continue
      const choices = this.#nodes.get(id)!.directories.filter(one => (path === null ? isOpen(one) : one.path === path))
      if (choices.length === 0) continue
      const best = choices.reduce((one, other) => (this.#free(other) > this.#free(one) ? other : one))
      if (this.#free(best) < move.bytes) {
        const place = path === null ? `node ${id}` : `${path} of node ${id}`
        const message = `${place} has no room for ${nameOf(move)}: it needs ${move.bytes} bytes, and ${this.#free(best)} would be free`
        return { path: [path === null ? 'replicas' : 'log_dirs', at], reason: 'space', message }
      }
      addCount(this.#gained, best, -move.bytes)
    }
    return null
  }

  #free(directory: DirectoryLayout): number {
    return (directory.space?.freeBytes ?? Infinity) + (this.#gained.get(directory) ?? 0)
  }
}

/** Finds the moves that leave a partition in fewer racks than the cluster would allow. */
export function sharingRacks({ nodes }: Layout, moves: readonly Move[]): Move[] {
  const racks = new Map(nodes.map(({ id, rack }) => [id, rack]))
  const count = unique(nodes.filter(({ isUp }) => isUp).map(({ rack }) => rack)).length
  return moves.filter(({ from, to }) => {
    const changesNodes = to.length !== from.length || to.some(id => !from.includes(id))
    return changesNodes && unique(to.map(id => racks.get(id) ?? null)).length < Math.min(to.length, count)
  })
}
