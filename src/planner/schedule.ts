/** Decides which moves of a plan may start now. The cluster may have changed since the plan was made. */
import { addCount, entryOf } from '../base/lists.js'
import { type BlockReason, type Move, PARALLEL_MAX } from './goal.js'
import { type DirectoryLayout, endsBelowMinIsr, type Layout, type NodeLayout, type PartitionLayout } from './layout.js'

export interface Schedule {
  readonly start: readonly Move[]
  /** The moves that must not start now, with the reasons. Moves that only wait for a free slot are not listed. */
  readonly blocked: ReadonlyMap<Move, BlockReason>
}

/** The most moves of empty partitions at a time. They copy nothing, but create files on their new nodes. */
export const EMPTY_MOVES_MAX = 200
/** The limit for concurrent moves that copy no data. It stays below the controller's 10,000 records per batch. */
export const INSTANT_MOVES_MAX = 5000
/** The fraction of a file system that moves must leave free, capped at RESERVE_BYTES_MAX. */
const RESERVE_SHARE = 0.02
const RESERVE_BYTES_MAX = 1024 * 1024 * 1024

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
 * Chooses the waiting moves to start, so that at most `parallel` moves copy records at a time. Moves between the least
 * busy nodes go first. The layout needs only the partitions of `waiting` and `running`.
 */
export function schedule(
  layout: Layout,
  waiting: readonly Move[],
  running: readonly Move[],
  parallel: number,
): Schedule {
  const inProgress = new MovesInProgress(layout, parallel)
  for (const move of running) inProgress.add(move)
  const start: Move[] = []
  const blocked = new Map<Move, BlockReason>()
  let rest = waiting
  // Prefer idle nodes: first start the moves whose nodes have no other move, then those with one, and so on.
  for (let busyMax = 0; rest.length > 0; busyMax++) {
    rest = rest.filter(move => {
      if (!inProgress.hasSlotFor(move)) return false
      if (inProgress.busynessOf(move) > busyMax) return true
      const blockReason = inProgress.findBlockReason(move)
      if (blockReason !== null) blocked.set(move, blockReason)
      else {
        start.push(move)
        inProgress.add(move)
      }
      return false
    })
  }
  return { start, blocked }
}

/** Counts the slots, node traffic and disk space that the running moves use. */
class MovesInProgress {
  readonly #nodes: ReadonlyMap<number, NodeLayout>
  readonly #partitions = new Map<string, PartitionLayout[]>()
  readonly #freeSlots: Record<ReturnType<typeof kindOfMove>, number>
  readonly #sending = new Map<number | null, number>()
  readonly #receiving = new Map<number, number>()
  readonly #promisedBytes = new Map<DirectoryLayout, number>()

  constructor({ nodes, partitions }: Layout, parallel: number) {
    this.#nodes = new Map(nodes.map(node => [node.id, node]))
    for (const one of partitions) entryOf(this.#partitions, one.topic, (): PartitionLayout[] => [])[one.partition] = one
    this.#freeSlots = { instant: INSTANT_MOVES_MAX, empty: EMPTY_MOVES_MAX, copying: Math.min(parallel, PARALLEL_MAX) }
  }

  add(move: Move): void {
    const { leader = null, bytes = move.bytes } = this.#partitionOf(move) ?? {}
    const kind = kindOfMove(move, bytes)
    this.#freeSlots[kind]--
    if (kind !== 'copying') return
    addCount(this.#sending, leader, 1)
    for (const copy of copiesOf(move)) {
      addCount(this.#receiving, copy.node, 1)
      const directory = this.#directoryOf(copy)
      if (directory !== undefined) addCount(this.#promisedBytes, directory, bytes)
    }
  }

  hasSlotFor(move: Move): boolean {
    return this.#freeSlots[kindOfMove(move, this.#partitionOf(move)?.bytes)] > 0
  }

  busynessOf(move: Move): number {
    const partition = this.#partitionOf(move)
    if (partition === undefined || kindOfMove(move, partition.bytes) !== 'copying') return 0
    const targets = copiesOf(move).map(({ node }) => this.#receiving.get(node) ?? 0)
    return Math.max(this.#sending.get(partition.leader) ?? 0, ...targets)
  }

  findBlockReason(move: Move): BlockReason | null {
    const { from, to } = move
    const partition = this.#partitionOf(move)
    if (partition === undefined || partition.isMoving || partition.replicas.join() !== from.join()) return 'changed'
    const copies = copiesOf(move)
    if (copies.length === 0 && to.length === from.length) return null
    if (partition.leader === null) return 'offline'
    // Find the nodes that the move waits for. If the replica set shrinks, it waits for all remaining replicas.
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

  /** The target directory of a copy. If the move names none, assume the worst case: the one with least room. */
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
