/** Decides which moves of a plan may start now. The cluster may have changed since the plan was made. */
import { type Move, PARALLEL_MAX } from './goal.js'
import type { DirectoryLayout, Layout, NodeLayout, PartitionLayout } from './layout.js'
import { endsBelowMinIsr } from './layout.js'

/**
 * Why a move must not start now.
 * - `changed`: the partition is gone, is moving, or has other replicas than the plan expects.
 * - `offline`: it has no leader to copy from.
 * - `down`: the move would wait for a node that is down.
 * - `closed`: the directory for a replica is unknown, offline or cordoned.
 * - `min-isr`: too few replicas would be in sync afterwards.
 * - `space`: the directory has no room yet.
 */
export type Hold = 'changed' | 'offline' | 'down' | 'closed' | 'min-isr' | 'space'

export interface Schedule {
  readonly start: readonly Move[]
  /** The moves that are in neither list only wait for their turn. */
  readonly held: ReadonlyMap<Move, Hold>
}

/** Moves of empty partitions copy nothing, so they have their own limit. Each creates files on its new nodes. */
export const EMPTY_MOVES_MAX = 200
/** The limit for moves that only reorder or remove replicas. A controller writes at most 10,000 records at once. */
export const INSTANT_MOVES_MAX = 5000
/** A move must leave this much of a file system free, or RESERVE_BYTES_MAX if that is less. */
const RESERVE_SHARE = 0.02
const RESERVE_BYTES_MAX = 2 ** 30

/** A replica that a move creates: on a new node, or in another directory of the same node. */
export interface Copy {
  readonly node: number
  readonly directory: string | null
}

export function copiesOf({ from, to, directories }: Move): Copy[] {
  return to
    .map((node, at) => ({ node, directory: directories[at] ?? null }))
    .filter(({ node, directory }) => directory !== null || !from.includes(node))
}

export function kindOfMove(move: Move, bytes = move.bytes): 'instant' | 'empty' | 'copying' {
  if (copiesOf(move).length === 0) return 'instant'
  return bytes === 0 ? 'empty' : 'copying'
}

/**
 * At most `parallel` moves copy records at a time. Those whose nodes are least busy go first, and otherwise the order
 * of `waiting` holds. The layout needs only the partitions of `waiting` and `running`.
 */
export function schedule(
  layout: Layout,
  waiting: readonly Move[],
  running: readonly Move[],
  parallel: number,
): Schedule {
  const traffic = new Traffic(layout, parallel)
  for (const move of running) traffic.add(move)
  const start: Move[] = []
  const held = new Map<Move, Hold>()
  let rest = waiting
  // Each pass admits moves whose nodes are busier. The rest is empty after `parallel` passes at the latest.
  for (let busyMax = 0; rest.length > 0; busyMax++) {
    rest = rest.filter(move => {
      if (!traffic.hasTurnFor(move)) return false
      if (traffic.busynessOf(move) > busyMax) return true
      const hold = traffic.holdOf(move)
      if (hold !== null) held.set(move, hold)
      else {
        start.push(move)
        traffic.add(move)
      }
      return false
    })
  }
  return { start, held }
}

/** The moves in progress, and what they take of nodes and directories. */
class Traffic {
  readonly #nodes: ReadonlyMap<number, NodeLayout>
  readonly #partitions = new Map<string, PartitionLayout[]>()
  readonly #turns: Record<ReturnType<typeof kindOfMove>, number>
  readonly #sending = new Map<number | null, number>()
  readonly #receiving = new Map<number, number>()
  readonly #promisedBytes = new Map<DirectoryLayout, number>()

  constructor({ nodes, partitions }: Layout, parallel: number) {
    this.#nodes = new Map(nodes.map(node => [node.id, node]))
    for (const one of partitions) {
      if (!this.#partitions.has(one.topic)) this.#partitions.set(one.topic, [])
      this.#partitions.get(one.topic)![one.partition] = one
    }
    this.#turns = { instant: INSTANT_MOVES_MAX, empty: EMPTY_MOVES_MAX, copying: Math.min(parallel, PARALLEL_MAX) }
  }

  add(move: Move): void {
    const { leader = null, bytes = move.bytes } = this.#partitionOf(move) ?? {}
    const kind = kindOfMove(move, bytes)
    this.#turns[kind]--
    if (kind !== 'copying') return
    increase(this.#sending, leader, 1)
    for (const copy of copiesOf(move)) {
      increase(this.#receiving, copy.node, 1)
      const directory = this.#directoryOf(copy)
      if (directory !== undefined) increase(this.#promisedBytes, directory, bytes)
    }
  }

  hasTurnFor(move: Move): boolean {
    return this.#turns[kindOfMove(move, this.#partitionOf(move)?.bytes)] > 0
  }

  busynessOf(move: Move): number {
    const partition = this.#partitionOf(move)
    if (partition === undefined || kindOfMove(move, partition.bytes) !== 'copying') return 0
    const targets = copiesOf(move).map(({ node }) => this.#receiving.get(node) ?? 0)
    return Math.max(this.#sending.get(partition.leader) ?? 0, ...targets)
  }

  holdOf(move: Move): Hold | null {
    const { from, to } = move
    const partition = this.#partitionOf(move)
    if (partition === undefined || partition.isMoving || partition.replicas.join() !== from.join()) return 'changed'
    const copies = copiesOf(move)
    if (copies.length === 0 && to.length === from.length) return null
    if (partition.leader === null) return 'offline'
    // A reassignment to fewer replicas ends only when all of them are in sync.
    const awaited = to.length < from.length ? to : copies.map(({ node }) => node)
    if (awaited.some(id => !this.#nodes.get(id)?.isUp)) return 'down'
    if (endsBelowMinIsr(partition, to)) return 'min-isr'
    for (const copy of copies) {
      if (this.#nodes.get(copy.node)!.directories.length === 0) continue
      const directory = this.#directoryOf(copy)
      if (directory === undefined) return 'closed'
      if (partition.bytes > 0 && partition.bytes > this.#roomIn(directory)) return 'space'
    }
    return null
  }

  #partitionOf({ topic, partition }: Move): PartitionLayout | undefined {
    return this.#partitions.get(topic)?.[partition]
  }

  /** If the move names no directory, the node may choose the fullest one. */
  #directoryOf({ node, directory }: Copy): DirectoryLayout | undefined {
    const open = this.#nodes.get(node)?.directories.filter(one => one.isOnline && !one.isCordoned) ?? []
    if (directory !== null) return open.find(({ path }) => path === directory)
    return open.find(one => open.every(other => this.#roomIn(one) <= this.#roomIn(other)))
  }

  #roomIn(directory: DirectoryLayout): number {
    const { space } = directory
    if (space === null) return Infinity
    const reserve = Math.min(space.totalBytes * RESERVE_SHARE, RESERVE_BYTES_MAX)
    return space.freeBytes - reserve - (this.#promisedBytes.get(directory) ?? 0)
  }
}

function increase<K>(counts: Map<K, number>, key: K, amount: number): void {
  counts.set(key, (counts.get(key) ?? 0) + amount)
}
