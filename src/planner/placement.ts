import type { PartitionLayout } from './layout.js'

export interface PlannedDir {
  /** The path, or null for the placeholder that holds replicas whose directory is not known. */
  readonly path: string | null
  readonly isOnline: boolean
  readonly isLeaving: boolean
  /** Whether the directory may receive replicas: it is online, not cordoned and not being drained. */
  readonly isOpen: boolean
  /** The directory's capacity, relative to the largest one of its node. */
  readonly weight: number
  /** The limit of `usedBytes` for balancing moves. Required moves may fill the directory up to `fullBytes`. */
  readonly fillBytesMax: number
  readonly fullBytes: number
  /** A replica that the plan moved away may be put back here only if `usedBytes` stays within this limit. */
  returnBytesMax: number
  /** The used bytes of the whole file system, including the planned changes. */
  usedBytes: number
  count: number
  bytes: number
}

/** A rack's replica counts as bit sets: the partitions with at least one, two and three replicas in the rack. */
export type Rack = readonly [Int32Array, Int32Array, Int32Array]

/** The state of a node during planning. `evenDirectories` also uses this type for directories. */
export interface PlannedNode {
  readonly id: number
  readonly rack: Rack
  readonly weight: number
  readonly directories: readonly PlannedDir[]
  /** Whether the node is up and not being drained. */
  readonly isActive: boolean
  /** Whether the node may receive replicas from other nodes. */
  readonly receives: boolean
  /** Bit sets by partition rank: `held` marks the node's planned replicas, `original` those before the plan. */
  readonly held: Int32Array
  readonly original: Int32Array
  /** The number of replicas of each topic, indexed by `PlannedPartition.topic`. */
  readonly topics: Int32Array
  count: number
  bytes: number
  leaders: number
  /** The numbers of replicas that the plan adds to the node, and removes from it. */
  gained: number
  lost: number
  /** The value of `Placement.version` when the node's replicas last changed. */
  version: number
}

export interface PlannedPartition {
  /** The partition's index when all partitions are sorted by ascending size. */
  readonly rank: number
  readonly source: PartitionLayout
  /** The index of the partition's topic. In a cluster with very many topics, some share an index. */
  readonly topic: number
  readonly bytes: number
  /** Where the replicas were before the plan, in the order of `source.replicas`. */
  readonly originalDirectories: readonly PlannedDir[]
  readonly isFixed: boolean
  /** The nodes that have a replica, in any order. `directories` has the same order. */
  readonly nodes: PlannedNode[]
  readonly directories: PlannedDir[]
  /** The preferred leader. */
  leader: PlannedNode | null
}

export function hasBit(bits: Int32Array, rank: number): boolean {
  return (bits[rank >> 5]! & (1 << rank)) !== 0
}

/** The mutable replica assignment during planning. It maintains per-node totals and can undo changes. */
export class Placement {
  readonly nodes: readonly PlannedNode[]
  /** All partitions, the smallest first. The index of each is its `rank`. */
  readonly partitions: readonly PlannedPartition[]
  /** The nodes to balance across: active nodes with at least one directory that accepts new replicas. */
  readonly openNodes: readonly PlannedNode[]
  #version = 0
  readonly #undo: (() => void)[] = []
  #trials = 0

  constructor(nodes: readonly PlannedNode[], partitions: readonly PlannedPartition[]) {
    this.nodes = nodes
    this.partitions = partitions
    this.openNodes = nodes.filter(node => node.isActive && node.directories.some(({ isOpen }) => isOpen))
  }

  /** A counter that grows whenever a replica is added or removed. */
  get version(): number {
    return this.#version
  }

  /** Starts recording changes. Call the returned function with false to undo them. Trials can be nested. */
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

  /** Moves a replica. A leader replica stays the leader. If `from` is `to`, only the directory changes. */
  move(partition: PlannedPartition, from: PlannedNode, to: PlannedNode, directory: PlannedDir): void {
    const leads = partition.leader === from
    this.remove(partition, from)
    this.add(partition, to, directory)
    if (leads) this.lead(partition, to)
  }

  add(partition: PlannedPartition, node: PlannedNode, directory: PlannedDir): void {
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

  /** Lists the partitions that have a replica on the node, the smallest first. */
  partitionsOn({ held }: PlannedNode): PlannedPartition[] {
    const partitions: PlannedPartition[] = []
    for (let word = 0; word < held.length; word++) {
      for (let bits = held[word]!; bits !== 0; bits &= bits - 1)
        partitions.push(this.partitions[lowestRank(word, bits)]!)
    }
    return partitions
  }

  /** Finds the smallest partition that has replicas on both nodes and passes the test. */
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

  #count(partition: PlannedPartition, node: PlannedNode, directory: PlannedDir, change: 1 | -1): void {
    count(partition, node, directory, change)
    if (hasBit(node.original, partition.rank)) node.lost -= change
    else node.gained += change
    node.version = ++this.#version
    directory.usedBytes += change * partition.bytes
  }
}

/** Updates the counters and bit sets after a replica was added to `partition.nodes`, or removed from it. */
export function count(partition: PlannedPartition, node: PlannedNode, directory: PlannedDir, change: 1 | -1): void {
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

/** Counts the partition's replicas in the node's rack. */
export function inRackOf(partition: PlannedPartition, { rack }: PlannedNode): number {
  let replicas = 0
  for (const node of partition.nodes) if (node.rack === rack) replicas++
  return replicas
}

export function lowestRank(word: number, bits: number): number {
  return word * 32 + 31 - Math.clz32(bits & -bits)
}

export function directoryOf(partition: PlannedPartition, node: PlannedNode): PlannedDir {
  return partition.directories[partition.nodes.indexOf(node)]!
}

/** Whether the node's replica will be in sync when the plan has been carried out. */
export function willBeInSync({ rank, source }: PlannedPartition, { id, original }: PlannedNode): boolean {
  return !hasBit(original, rank) || source.isr.includes(id)
}

/** Whether the plan changes the set of nodes that host the partition. */
export function isReassigned({ nodes, source, rank }: PlannedPartition): boolean {
  return nodes.length !== source.replicas.length || nodes.some(node => !hasBit(node.original, rank))
}

/** Whether the node has more than one log directory, not counting the placeholder for unknown ones. */
export function hasSeveralDirectories({ directories }: PlannedNode): boolean {
  return directories.length > 2
}
