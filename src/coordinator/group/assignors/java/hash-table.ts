/**
 * A set with the iteration order of Java 17's HashMap and HashSet. Kafka's assignors decide in this order which member
 * gets or loses a partition. The order depends on the history of the table, so it cannot be computed by sorting.
 */
import { compareUuids, javaHash, spread, uuidHash } from '../../../../base/java-order.js'
import { RedBlackTree } from './red-black-tree.js'

export interface KeyType<K> {
  hash(key: K): number
  /** Orders keys with the same hash. */
  compare(a: K, b: K): number
}

export const INTEGERS: KeyType<number> = { hash: key => key, compare: (a, b) => a - b }
export const STRINGS: KeyType<string> = { hash: javaHash, compare: (a, b) => (a < b ? -1 : Number(a > b)) }
export const UUIDS: KeyType<string> = { hash: uuidHash, compare: compareUuids }

export const DEFAULT_CAPACITY = 16
const LOAD_FACTOR = 0.75
/** A slot with more entries than this becomes a tree. A table below `TREE_CAPACITY_MIN` is enlarged instead. */
const LIST_LENGTH_MAX = 8
const TREE_CAPACITY_MIN = 64
/** When the table grows, a tree with fewer entries than this becomes a list again. */
const TREE_SIZE_MIN = 7

interface Entry<K> {
  readonly key: K
  readonly hash: number
  previous: Entry<K> | undefined
  next: Entry<K> | undefined
}

/** The initial capacity that Java code requests for `size` keys. */
export function capacityFor(size: number): number {
  return Math.floor(size / LOAD_FACTOR) + 1
}

export function buildTable<K>(type: KeyType<K>, keys: Iterable<K>, capacity?: number): HashTable<K> {
  const table = new HashTable(type, capacity)
  for (const key of keys) table.add(key)
  return table
}

/** Builds the table that Java's `new HashSet<>(keys)` builds for a collection of `size` keys. */
export function copiedSet<K>(type: KeyType<K>, keys: Iterable<K>, size: number): HashTable<K> {
  return buildTable(type, keys, Math.max(DEFAULT_CAPACITY, capacityFor(size)))
}

export class HashTable<K> {
  readonly #type: KeyType<K>
  #slots: (Entry<K> | undefined)[]
  #trees: Map<number, RedBlackTree<Entry<K>>> | undefined
  #size = 0

  constructor(type: KeyType<K>, capacity = DEFAULT_CAPACITY) {
    this.#type = type
    this.#slots = new Array(capacity <= 1 ? 1 : 1 << (32 - Math.clz32(capacity - 1)))
  }

  get size(): number {
    return this.#size
  }

  has(key: K): boolean {
    const hash = spread(this.#type.hash(key))
    return this.#find(hash & (this.#slots.length - 1), key, hash) !== undefined
  }

  keys(): K[] {
    const keys = new Array<K>(this.#size)
    for (let slot = 0, count = 0; count < keys.length; slot++) {
      for (let entry = this.#slots[slot]; entry !== undefined; entry = entry.next) keys[count++] = entry.key
    }
    return keys
  }

  /** Adds a key like Java's `put`: appends it to its slot, then grows the table if needed. True if the key is new. */
  add(key: K): boolean {
    const added = this.#insert(key, false)
    if (added) this.growIfFull()
    return added
  }

  /** Adds a key like Java's `computeIfAbsent`: grows the table if needed, then prepends the key to its slot. */
  addFirst(key: K): void {
    this.growIfFull()
    this.#insert(key, true)
  }

  /** This is all that `addFirst` does with a key that the table has already. */
  growIfFull(): void {
    if (this.#size > this.#slots.length * LOAD_FACTOR) this.#grow()
  }

  delete(key: K): void {
    const hash = spread(this.#type.hash(key))
    const slot = hash & (this.#slots.length - 1)
    const entry = this.#find(slot, key, hash)
    if (entry === undefined) return
    this.#size--
    this.#unlink(slot, entry)
    const tree = this.#trees?.get(slot)
    if (tree?.shallow) {
      this.#trees!.delete(slot)
    } else if (tree !== undefined) {
      tree.delete(entry)
      this.#moveFirst(slot, tree.rootItem)
    }
  }

  #find(slot: number, key: K, hash: number): Entry<K> | undefined {
    const tree = this.#trees?.get(slot)
    if (tree !== undefined) return tree.find({ key, hash, previous: undefined, next: undefined })
    let entry = this.#slots[slot]
    while (entry !== undefined && (entry.hash !== hash || entry.key !== key)) entry = entry.next
    return entry
  }

  #insert(key: K, first: boolean): boolean {
    const hash = spread(this.#type.hash(key))
    const slot = hash & (this.#slots.length - 1)
    if (this.#find(slot, key, hash) !== undefined) return false
    const entry: Entry<K> = { key, hash, previous: undefined, next: undefined }
    this.#size++
    const tree = this.#trees?.get(slot)
    if (tree !== undefined) {
      this.#link(slot, entry, tree.add(entry))
      this.#moveFirst(slot, tree.rootItem)
      return true
    }
    let last: Entry<K> | undefined
    let length = 1
    for (let next = this.#slots[slot]; next !== undefined; next = next.next, length++) last = next
    this.#link(slot, entry, first ? undefined : last)
    if (length > (first ? LIST_LENGTH_MAX - 1 : LIST_LENGTH_MAX)) {
      if (this.#slots.length < TREE_CAPACITY_MIN) this.#grow()
      else this.#buildTree(slot)
    }
    return true
  }

  /** Doubles the table. Each slot splits into two, and entries keep their order. */
  #grow(): void {
    const slots = this.#slots
    const trees = this.#trees
    const half = slots.length
    this.#slots = new Array(2 * half)
    this.#trees = trees && new Map()
    for (let slot = 0; slot < half; slot++) {
      let entry = slots[slot]
      while (entry?.next !== undefined) entry = entry.next
      while (entry !== undefined) {
        const previous: Entry<K> | undefined = entry.previous
        this.#link(slot + (entry.hash & half), entry, undefined)
        entry = previous
      }
    }
    for (const [slot, tree] of trees ?? []) {
      for (const part of [slot, slot + half]) {
        if (this.#entriesOf(part).length < TREE_SIZE_MIN) continue
        if (this.#slots[part ^ half] === undefined) this.#trees!.set(part, tree)
        else this.#buildTree(part)
      }
    }
  }

  #buildTree(slot: number): void {
    const tree = new RedBlackTree<Entry<K>>((a, b) => a.hash - b.hash || this.#type.compare(a.key, b.key))
    for (const entry of this.#entriesOf(slot)) tree.add(entry)
    this.#trees ??= new Map()
    this.#trees.set(slot, tree)
    this.#moveFirst(slot, tree.rootItem)
  }

  #entriesOf(slot: number): Entry<K>[] {
    const entries: Entry<K>[] = []
    for (let entry = this.#slots[slot]; entry !== undefined; entry = entry.next) entries.push(entry)
    return entries
  }

  #moveFirst(slot: number, entry: Entry<K>): void {
    this.#unlink(slot, entry)
    this.#link(slot, entry, undefined)
  }

  #link(slot: number, entry: Entry<K>, previous: Entry<K> | undefined): void {
    entry.previous = previous
    entry.next = previous === undefined ? this.#slots[slot] : previous.next
    if (entry.next !== undefined) entry.next.previous = entry
    if (previous === undefined) this.#slots[slot] = entry
    else previous.next = entry
  }

  #unlink(slot: number, { previous, next }: Entry<K>): void {
    if (next !== undefined) next.previous = previous
    if (previous === undefined) this.#slots[slot] = next
    else previous.next = next
  }
}
