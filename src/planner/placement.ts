import type { PartitionLayout } from './layout.js'

/** A log directory, as a plan changes it. */
export interface Directory {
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
export interface Holder {
  readonly id: number
  readonly rack: Rack
  readonly weight: number
  readonly directories: readonly Directory[]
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
export interface Item {
  /** Its position among all items, from the smallest to the largest. */
  readonly rank: number
  readonly source: PartitionLayout
  /** A number for its topic. In a cluster with very many topics, some have the same. */
  readonly topic: number
  readonly bytes: number
  /** Where the replicas were before the plan, in the order of `source.replicas`. */
  readonly homes: readonly Directory[]
  readonly isFixed: boolean
  /** In any order. */
  readonly holders: Holder[]
  readonly directories: Directory[]
  /** The preferred leader. */
  leader: Holder | null
}

export function hasBit(bits: Int32Array, rank: number): boolean {
  return (bits[rank >> 5]! & (1 << rank)) !== 0
}

/** Where all replicas are, while a plan is made. It keeps the sums up to date, and can undo changes. */
export class Placement {
  readonly holders: readonly Holder[]
  /** By rank. */
  readonly items: readonly Item[]
  /** The holders that are evened out. */
  readonly members: readonly Holder[]
  #version = 0
  readonly #undo: (() => void)[] = []
  #trials = 0

  constructor(holders: readonly Holder[], items: readonly Item[]) {
    this.holders = holders
    this.items = items
    this.members = holders.filter(holder => holder.isActive && holder.directories.some(({ isOpen }) => isOpen))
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
  move(item: Item, from: Holder, to: Holder, directory: Directory): void {
    const leads = item.leader === from
    this.remove(item, from)
    this.add(item, to, directory)
    if (leads) this.lead(item, to)
  }

  add(item: Item, holder: Holder, directory: Directory): void {
    item.holders.push(holder)
    item.directories.push(directory)
    this.#count(item, holder, directory, 1)
    if (this.#trials > 0) this.#undo.push(() => this.remove(item, holder))
  }

  remove(item: Item, holder: Holder): void {
    if (item.leader === holder) this.lead(item, null)
    const at = item.holders.indexOf(holder)
    const directory = item.directories[at]!
    item.holders.splice(at, 1)
    item.directories.splice(at, 1)
    this.#count(item, holder, directory, -1)
    if (this.#trials > 0) this.#undo.push(() => this.add(item, holder, directory))
  }

  lead(item: Item, leader: Holder | null): void {
    const previous = item.leader
    if (previous !== null) previous.leaders--
    if (leader !== null) leader.leaders++
    item.leader = leader
    if (this.#trials > 0) this.#undo.push(() => this.lead(item, previous))
  }

  /** The items of which a holder has a replica, the smallest first. */
  itemsOf({ held }: Holder): Item[] {
    const items: Item[] = []
    for (let word = 0; word < held.length; word++) {
      for (let bits = held[word]!; bits !== 0; bits &= bits - 1) items.push(this.items[lowestRank(word, bits)]!)
    }
    return items
  }

  /** The smallest item that both holders have, and that passes the test. */
  findShared(one: Holder, other: Holder, test: (item: Item) => boolean): Item | null {
    for (let word = 0; word < one.held.length; word++) {
      for (let bits = one.held[word]! & other.held[word]!; bits !== 0; bits &= bits - 1) {
        const item = this.items[lowestRank(word, bits)]!
        if (test(item)) return item
      }
    }
    return null
  }

  #count(item: Item, holder: Holder, directory: Directory, change: 1 | -1): void {
    count(item, holder, directory, change)
    if (hasBit(holder.original, item.rank)) holder.lost -= change
    else holder.gained += change
    holder.version = ++this.#version
    directory.usedBytes += change * item.bytes
  }
}

/** Updates the sums after a replica was added to `item.holders`, or removed from it. */
export function count(item: Item, holder: Holder, directory: Directory, change: 1 | -1): void {
  const { rank } = item
  const level = holder.rack[inRackOf(item, holder) - (change > 0 ? 1 : 0)]
  if (level !== undefined) level[rank >> 5]! ^= 1 << rank
  holder.held[rank >> 5]! ^= 1 << rank
  holder.count += change
  holder.bytes += change * item.bytes
  holder.topics[item.topic]! += change
  directory.count += change
  directory.bytes += change * item.bytes
}

/** How many replicas of the item are in the holder's rack. */
export function inRackOf(item: Item, { rack }: Holder): number {
  let replicas = 0
  for (const holder of item.holders) if (holder.rack === rack) replicas++
  return replicas
}

export function lowestRank(word: number, bits: number): number {
  return word * 32 + 31 - Math.clz32(bits & -bits)
}

export function directoryOf(item: Item, holder: Holder): Directory {
  return item.directories[item.holders.indexOf(holder)]!
}

/** Whether the holder's replica will be in sync when the plan has been carried out. */
export function willBeInSync({ rank, source }: Item, { id, original }: Holder): boolean {
  return !hasBit(original, rank) || source.isr.includes(id)
}

/** Whether the plan gives the item other nodes. */
export function isReassigned({ holders, source, rank }: Item): boolean {
  return holders.length !== source.replicas.length || holders.some(holder => !hasBit(holder.original, rank))
}
