import type { PartitionLayout } from './layout.js'

/** A log directory, as a plan changes it. */
export interface PlannedDirectory {
  /** Null for replicas whose directory is not known. */
  readonly path: string | null
  readonly isOnline: boolean
  readonly isLeaving: boolean
  /** Whether it may get replicas. */
  readonly isOpen: boolean
  /** Its part of the node's replicas, relative to the other directories. */
  readonly weight: number
  /** Limits of `usedBytes`: for balancing, and for a replica that has no other place. */
  readonly fillBytesMax: number
  readonly fullBytes: number
  /** The limit for a replica that the plan has moved away and now puts back. */
  returnBytesMax: number
  /** Of the whole file system. */
  usedBytes: number
  count: number
  bytes: number
}

/** One bit for each rank: whether the rack has at least one, two and three replicas of that item. */
export type Rack = readonly [Int32Array, Int32Array, Int32Array]

/** A node, as a plan changes it. To even out the directories of a node, each of them is a Holder too. */
export interface PlannedNode {
  readonly id: number
  readonly rack: Rack
  readonly weight: number
  readonly directories: readonly PlannedDirectory[]
  /** Whether it runs and stays. */
  readonly isActive: boolean
  /** Whether it may get replicas from other nodes. */
  readonly receives: boolean
  /** One bit for each rank: the replicas that it has now, and those that it had before the plan. */
  readonly held: Int32Array
  readonly original: Int32Array
  /** Replicas by `Item.topic`. */
  readonly topics: Int32Array
  count: number
  bytes: number
  leaders: number
  /** How many bits are only in `held`, and how many only in `original`. */
  gained: number
  lost: number
  /** The `version` of its last change. */
  version: number
}

/** A partition, as a plan changes it. */
export interface PlannedPartition {
  /** Its position among all items, from the smallest to the largest. */
  readonly rank: number
  readonly source: PartitionLayout
  /** A number for its topic. In a cluster with very many topics, some have the same. */
  readonly topic: number
  readonly bytes: number
  /** Where the replicas were before the plan, in the order of `source.replicas`. */
  readonly originalDirectories: readonly PlannedDirectory[]
  readonly isFixed: boolean
  /** In any order. */
  readonly nodes: PlannedNode[]
  readonly directories: PlannedDirectory[]
  /** The preferred leader. */
  leader: PlannedNode | null
}

export function hasBit(bits: Int32Array, rank: number): boolean {
  return (bits[rank >> 5]! & (1 << rank)) !== 0
}

/** Where all replicas are, while a plan is made. It keeps the sums up to date, and can undo changes. */
export class Placement {
  readonly nodes: readonly PlannedNode[]
  /** By rank. */
  readonly partitions: readonly PlannedPartition[]
  /** The holders that are evened out. */
  readonly openNodes: readonly PlannedNode[]
  #version = 0
  readonly #undo: (() => void)[] = []
  #trials = 0

  constructor(nodes: readonly PlannedNode[], partitions: readonly PlannedPartition[]) {
    this.nodes = nodes
    this.partitions = partitions
    this.openNodes = nodes.filter(node => node.isActive && node.directories.some(({ isOpen }) => isOpen))
  }

  /** Grows with each change of replicas. */
  get version(): number {
    return this.#version
  }

  /** Starts a trial. The result ends it, and undoes its changes unless they are to be kept. Trials can be nested. */
  trial(): (keep: boolean) => void {
    const start = this.#undo.length
    this.#trials++
    return keep => {
      const trials = this.#trials - 1
      this.#trials = 0
      while (!keep && this.#undo.length > start) this.#undo.pop()!()
      this.#trials = trials
      if (trials === 0) this.#undo.length = 0
    }
  }

  /** If `from` is the preferred leader, `to` follows it. Both may be the same, to change the directory. */
  move(partition: PlannedPartition, from: PlannedNode, to: PlannedNode, directory: PlannedDirectory): void {
    const leads = partition.leader === from
    this.remove(partition, from)
    this.add(partition, to, directory)
    if (leads) this.lead(partition, to)
  }

  add(partition: PlannedPartition, node: PlannedNode, directory: PlannedDirectory): void {
    partition.nodes.push(node)
    partition.directories.push(directory)
    this.#count(partition, node, directory, 1)
    if (this.#trials > 0) this.#undo.push(() => this.remove(partition, node))
  }

  remove(partition: PlannedPartition, node: PlannedNode): void {
    if (partition.leader === node) this.lead(partition, null)
    const at = partition.nodes.indexOf(node)
    const directory = partition.directories[at]!
    partition.nodes.splice(at, 1)
    partition.directories.splice(at, 1)
    this.#count(partition, node, directory, -1)
    if (this.#trials > 0) this.#undo.push(() => this.add(partition, node, directory))
  }

  lead(partition: PlannedPartition, leader: PlannedNode | null): void {
    const previous = partition.leader
    if (previous !== null) previous.leaders--
    if (leader !== null) leader.leaders++
    partition.leader = leader
    if (this.#trials > 0) this.#undo.push(() => this.lead(partition, previous))
  }

  /** The items of which a holder has a replica, the smallest first. */
  partitionsOn({ held }: PlannedNode): PlannedPartition[] {
    const partitions: PlannedPartition[] = []
    for (let word = 0; word < held.length; word++) {
      for (let bits = held[word]!; bits !== 0; bits &= bits - 1)
        partitions.push(this.partitions[lowestRank(word, bits)]!)
    }
    return partitions
  }

  /** The smallest item that both holders have, and that passes the test. */
  findShared(
    one: PlannedNode,
    other: PlannedNode,
    test: (partition: PlannedPartition) => boolean,
  ): PlannedPartition | null {
    for (let word = 0; word < one.held.length; word++) {
      for (let bits = one.held[word]! & other.held[word]!; bits !== 0; bits &= bits - 1) {
        const partition = this.partitions[lowestRank(word, bits)]!
        if (test(partition)) return partition
      }
    }
    return null
  }

  #count(partition: PlannedPartition, node: PlannedNode, directory: PlannedDirectory, change: 1 | -1): void {
    count(partition, node, directory, change)
    if (hasBit(node.original, partition.rank)) node.lost -= change
    else node.gained += change
    node.version = ++this.#version
    directory.usedBytes += change * partition.bytes
  }
}

/** Updates the sums after a replica was added to `item.holders`, or removed from it. */
export function count(
  partition: PlannedPartition,
  node: PlannedNode,
  directory: PlannedDirectory,
  change: 1 | -1,
): void {
  const { rank } = partition
  const level = node.rack[inRackOf(partition, node) - (change > 0 ? 1 : 0)]
  if (level !== undefined) level[rank >> 5]! ^= 1 << rank
  node.held[rank >> 5]! ^= 1 << rank
  node.count += change
  node.bytes += change * partition.bytes
  node.topics[partition.topic]! += change
  directory.count += change
  directory.bytes += change * partition.bytes
}

/** How many replicas of the item are in the holder's rack. */
export function inRackOf(partition: PlannedPartition, { rack }: PlannedNode): number {
  let replicas = 0
  for (const node of partition.nodes) if (node.rack === rack) replicas++
  return replicas
}

export function lowestRank(word: number, bits: number): number {
  return word * 32 + 31 - Math.clz32(bits & -bits)
}

export function directoryOf(partition: PlannedPartition, node: PlannedNode): PlannedDirectory {
  return partition.directories[partition.nodes.indexOf(node)]!
}

/** Whether the holder's replica will be in sync when the plan has been carried out. */
export function willBeInSync({ rank, source }: PlannedPartition, { id, original }: PlannedNode): boolean {
  return !hasBit(original, rank) || source.isr.includes(id)
}

/** Whether the plan gives the item other nodes. */
export function isReassigned({ nodes, source, rank }: PlannedPartition): boolean {
  return nodes.length !== source.replicas.length || nodes.some(node => !hasBit(node.original, rank))
}
