import type { RecordOrigin } from '../shard-machine.js'
import type { StateAccount } from '../state-budget.js'
import type { CommittedOffset, GroupRecordContent } from './records.js'

/** A committed offset and the log position of its record. It is one flat object, to save memory. */
export interface StoredOffset extends CommittedOffset {
  readonly recordOffset: number
}

/** The memory of one nested map in an `OffsetTable`. Each group has such a map, and so does each of its topics. */
export const OFFSET_LEVEL_BYTES = 230

/**
 * Estimates the memory of a committed offset. It includes the group id and topic name, although offsets share those
 * strings. That reserves room for deleting the group, which builds a tombstone with both names for every offset.
 */
export function offsetBytes(groupId: string, topic: string, value: Pick<CommittedOffset, 'metadata'>): number {
  return 136 + groupId.length + topic.length + 2 * value.metadata.length
}

/** The memory that a pending offset takes, which includes its entry in the table of open transactions. */
export function pendingOffsetBytes(groupId: string, topic: string, value: Pick<CommittedOffset, 'metadata'>): number {
  return 200 + offsetBytes(groupId, topic, value)
}

type ByPartition<V> = Map<number, V>
type ByTopic<V> = Map<string, ByPartition<V>>

/** Values by group, topic and partition. Empty groups and topics are removed. */
class OffsetTable<V> {
  readonly #account: StateAccount
  readonly #groups = new Map<string, ByTopic<V>>()

  constructor(account: StateAccount) {
    this.#account = account
  }

  get groups(): ReadonlyMap<string, ReadonlyMap<string, ReadonlyMap<number, V>>> {
    return this.#groups
  }

  get(groupId: string, topic: string, partition: number): V | undefined {
    return this.#groups.get(groupId)?.get(topic)?.get(partition)
  }

  put(groupId: string, topic: string, partition: number, value: V): void {
    let topics = this.#groups.get(groupId)
    if (topics === undefined) {
      this.#groups.set(groupId, (topics = new Map()))
      this.#account.take(OFFSET_LEVEL_BYTES)
    }
    let partitions = topics.get(topic)
    if (partitions === undefined) {
      topics.set(topic, (partitions = new Map()))
      this.#account.take(OFFSET_LEVEL_BYTES)
    }
    partitions.set(partition, value)
  }

  remove(groupId: string, topic: string, partition: number): V | undefined {
    const topics = this.#groups.get(groupId)
    const partitions = topics?.get(topic)
    const value = partitions?.get(partition)
    if (topics === undefined || partitions === undefined || value === undefined) return undefined
    partitions.delete(partition)
    if (partitions.size === 0) {
      topics.delete(topic)
      this.#account.give(OFFSET_LEVEL_BYTES)
    }
    if (topics.size === 0) {
      this.#groups.delete(groupId)
      this.#account.give(OFFSET_LEVEL_BYTES)
    }
    return value
  }
}

/** Builds a stored offset. To save memory, it shares strings with `neighbour`, another partition's offset. */
function storedOffset(value: CommittedOffset, recordOffset: number, neighbour: StoredOffset | undefined): StoredOffset {
  const { offset, leaderEpoch, commitTimestampMs, expireTimestampMs } = value
  const metadata = value.metadata === neighbour?.metadata ? neighbour.metadata : value.metadata
  const topicId = value.topicId === neighbour?.topicId ? neighbour.topicId : value.topicId
  return { offset, leaderEpoch, metadata, commitTimestampMs, expireTimestampMs, topicId, recordOffset }
}

/**
 * The committed offsets of all groups of a shard, and the pending offsets of open transactions. Only replayed records
 * change it.
 */
export class OffsetStore {
  readonly #account: StateAccount
  readonly #committed: OffsetTable<StoredOffset>
  /** The offsets of open transactions, by producer id. */
  readonly #pending = new Map<number, OffsetTable<StoredOffset>>()
  /** The producers that have a pending offset, for each partition. */
  readonly #open: OffsetTable<Set<number>>

  constructor(account: StateAccount) {
    this.#account = account
    this.#committed = new OffsetTable(account)
    this.#open = new OffsetTable(account)
  }

  get(groupId: string, topic: string, partition: number): StoredOffset | undefined {
    return this.#committed.get(groupId, topic, partition)
  }

  /** The committed offsets of a group, by topic and partition. */
  of(groupId: string): ReadonlyMap<string, ReadonlyMap<number, StoredOffset>> {
    return this.#committed.groups.get(groupId) ?? new Map()
  }

  /** The pending offsets of each producer, by group, topic and partition. */
  get pending(): ReadonlyMap<number, Pick<OffsetTable<StoredOffset>, 'groups'>> {
    return this.#pending
  }

  /** The producers with a pending offset for the group, by topic and partition. */
  openOf(groupId: string): ReadonlyMap<string, ReadonlyMap<number, ReadonlySet<number>>> {
    return this.#open.groups.get(groupId) ?? new Map()
  }

  /** Whether an open transaction has an offset for the partition. */
  isUnstable(groupId: string, topic: string, partition: number): boolean {
    return this.#open.get(groupId, topic, partition) !== undefined
  }

  /** Whether an open transaction has offsets for the group. */
  hasOpenTransaction(groupId: string): boolean {
    return this.#open.groups.has(groupId)
  }

  /** The partitions for which a group has a committed or pending offset, with the topic ids of these offsets. */
  *partitionsOf(groupId: string): Generator<{ topic: string; partition: number; topicIds: Set<string> }, void, void> {
    for (const [topic, partitions] of this.of(groupId)) {
      for (const [partition, { topicId }] of partitions) {
        const topicIds = new Set([topicId, ...this.#pendingTopicIds(groupId, topic, partition)])
        yield { topic, partition, topicIds }
      }
    }
    for (const [topic, partitions] of this.#open.groups.get(groupId) ?? []) {
      for (const partition of partitions.keys()) {
        if (this.get(groupId, topic, partition) !== undefined) continue
        yield { topic, partition, topicIds: new Set(this.#pendingTopicIds(groupId, topic, partition)) }
      }
    }
  }

  #pendingTopicIds(groupId: string, topic: string, partition: number): string[] {
    const producers = this.#open.get(groupId, topic, partition) ?? []
    return [...producers].flatMap(id => this.#pending.get(id)?.get(groupId, topic, partition)?.topicId ?? [])
  }

  /** The groups with committed or pending offsets. */
  groupIds(): Set<string> {
    return new Set([...this.#committed.groups.keys(), ...this.#open.groups.keys()])
  }

  replay(content: GroupRecordContent & { readonly type: 'offset' }, origin: RecordOrigin): void {
    const { groupId, topic, partition, value } = content
    if (value === null) {
      this.#remove(groupId, topic, partition)
      return
    }
    const pending = this.#pending.get(origin.producerId)?.groups.get(groupId)
    const neighbours = this.of(groupId).get(topic) ?? pending?.get(topic)
    const neighbour = neighbours?.values().next().value
    const stored = storedOffset(value, origin.offset, neighbour)
    if (origin.producerId === -1) this.#commit(groupId, topic, partition, stored)
    else this.#hold(origin.producerId, groupId, topic, partition, stored)
  }

  /** Commits or drops the pending offsets of a producer whose transaction has ended. */
  replayMarker(producerId: number, isCommitted: boolean): void {
    const table = this.#pending.get(producerId)
    if (table === undefined) return
    for (const [groupId, topics] of table.groups) {
      for (const [topic, partitions] of topics) {
        for (const [partition, stored] of partitions) {
          this.#release(producerId, groupId, topic, partition)
          this.#close(producerId, groupId, topic, partition)
          if (!isCommitted) continue
          // Another commit may have been written after this transactional one. The later record wins, as in compaction.
          const current = this.get(groupId, topic, partition)
          if (current === undefined || stored.recordOffset > current.recordOffset) {
            this.#commit(groupId, topic, partition, stored)
          }
        }
      }
    }
  }

  #commit(groupId: string, topic: string, partition: number, stored: StoredOffset): void {
    const previous = this.get(groupId, topic, partition)
    if (previous !== undefined) this.#account.give(offsetBytes(groupId, topic, previous))
    this.#account.take(offsetBytes(groupId, topic, stored))
    this.#committed.put(groupId, topic, partition, stored)
  }

  #hold(producerId: number, groupId: string, topic: string, partition: number, stored: StoredOffset): void {
    let table = this.#pending.get(producerId)
    if (table === undefined) {
      this.#pending.set(producerId, (table = new OffsetTable(this.#account)))
      this.#account.take(OFFSET_LEVEL_BYTES)
    }
    const previous = table.get(groupId, topic, partition)
    if (previous !== undefined) this.#account.give(pendingOffsetBytes(groupId, topic, previous))
    this.#account.take(pendingOffsetBytes(groupId, topic, stored))
    table.put(groupId, topic, partition, stored)
    const producers = this.#open.get(groupId, topic, partition)
    if (producers === undefined) this.#open.put(groupId, topic, partition, new Set([producerId]))
    else producers.add(producerId)
  }

  /** Removes an offset of an open transaction, and the producer's entry in `#pending` if that was its last offset. */
  #release(producerId: number, groupId: string, topic: string, partition: number): void {
    const table = this.#pending.get(producerId)
    const pending = table?.remove(groupId, topic, partition)
    if (table === undefined || pending === undefined) return
    this.#account.give(pendingOffsetBytes(groupId, topic, pending))
    if (table.groups.size > 0) return
    this.#pending.delete(producerId)
    this.#account.give(OFFSET_LEVEL_BYTES)
  }

  #close(producerId: number, groupId: string, topic: string, partition: number): void {
    const producers = this.#open.get(groupId, topic, partition)
    if (producers === undefined) return
    producers.delete(producerId)
    if (producers.size === 0) this.#open.remove(groupId, topic, partition)
  }

  #remove(groupId: string, topic: string, partition: number): void {
    const committed = this.#committed.remove(groupId, topic, partition)
    if (committed !== undefined) this.#account.give(offsetBytes(groupId, topic, committed))
    for (const producerId of this.#open.remove(groupId, topic, partition) ?? []) {
      this.#release(producerId, groupId, topic, partition)
    }
  }
}
