import { ErrorCode } from '#protocol/errors.js'
import type { Partition } from './partition.js'
import type { RecentRefusal } from './recent-refusals.js'

/** A topic of the cluster, with the replicas that this broker has. */
export interface HostedTopic {
  readonly name: string
  /** The topic id as base64url text. */
  readonly id: string
  /** An internal topic of Kafka, which clients must not write to. */
  readonly isInternal: boolean
  /** The topic's total number of partitions, including those on other brokers. */
  partitionCount: number
  /** The replicas by partition number. An entry is undefined if this broker has no replica of the partition. */
  readonly hosted: (Partition | undefined)[]
  /** Partitions assigned to this broker whose log directory is offline. */
  readonly offline: Set<number>
  readonly traffic: TopicTraffic
  readonly refusals: RecentRefusal[]
  /** True once the topic is deleted. Code that has cached this object must then look the topic up again. */
  isRemoved: boolean
}

const INTERNAL_TOPICS: ReadonlySet<string> = new Set([
  '__consumer_offsets',
  '__transaction_state',
  '__share_group_state',
])

export function isInternalTopic(name: string): boolean {
  return INTERNAL_TOPICS.has(name)
}

/** The error code for a partition without a replica here: it is unknown, offline, or on other brokers. */
export function absenceCode(topic: HostedTopic, partition: number): ErrorCode {
  if (partition < 0 || partition >= topic.partitionCount) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  return topic.offline.has(partition) ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.NOT_LEADER_OR_FOLLOWER
}

export const UUID_BYTES = 16

/** The number of slots in each lookup cache. It must be a power of two. */
const CACHE_SIZE = 1024
/** The maximum length of a topic name. */
export const NAME_BYTES_MAX = 249

/** A hash table with one entry per slot. After a collision, the new entry replaces the old entry. */
type Cache = (CacheEntry | undefined)[]

interface CacheEntry {
  /**
   * A copy of the topic's name or id. It is not a Buffer, because a small Buffer keeps a whole slab of Node's buffer
   * pool alive.
   */
  readonly bytes: Uint8Array
  readonly topic: HostedTopic
}

/**
 * Indexes the cluster's topics by name and by id. Lookups can use the raw bytes of a request, so the hot path creates
 * no strings.
 */
export class TopicIndex {
  /** The summed traffic of all deleted topics, so that the totals of the broker never decrease. */
  readonly removedTraffic = new TopicTraffic()
  readonly #byName = new Map<string, HostedTopic>()
  readonly #byId = new Map<string, HostedTopic>()
  readonly #names: Cache = new Array<CacheEntry | undefined>(CACHE_SIZE).fill(undefined)
  readonly #ids: Cache = new Array<CacheEntry | undefined>(CACHE_SIZE).fill(undefined)

  get size(): number {
    return this.#byName.size
  }

  all(): IterableIterator<HostedTopic> {
    return this.#byName.values()
  }

  byName(name: string): HostedTopic | undefined {
    return this.#byName.get(name)
  }

  byId(id: string): HostedTopic | undefined {
    return this.#byId.get(id)
  }

  /** Adds a new topic. An older topic of the same name must be removed first. */
  add(name: string, id: string, partitionCount: number): HostedTopic {
    if (this.#byName.has(name)) throw new Error(`topic ${name} exists already`)
    const topic: HostedTopic = {
      name,
      id,
      isInternal: isInternalTopic(name),
      partitionCount,
      hosted: [],
      offline: new Set(),
      traffic: new TopicTraffic(),
      refusals: [],
      isRemoved: false,
    }
    this.#byName.set(name, topic)
    this.#byId.set(id, topic)
    return topic
  }

  remove(topic: HostedTopic): void {
    topic.isRemoved = true
    addTraffic(this.removedTraffic, topic.traffic)
    if (this.#byName.get(topic.name) === topic) this.#byName.delete(topic.name)
    this.#byId.delete(topic.id)
    evict(this.#names, Buffer.from(topic.name), topic)
    evict(this.#ids, Buffer.from(topic.id, 'base64url'), topic)
  }

  /** Finds a topic by its name, the UTF-8 text in `buffer[at, at + length)`. */
  byNameBytes(buffer: Buffer, at: number, length: number): HostedTopic | undefined {
    if (length > NAME_BYTES_MAX) return undefined
    const slot = hash(buffer, at, length) & (CACHE_SIZE - 1)
    const cached = cachedAt(this.#names, slot, buffer, at, length)
    if (cached !== undefined) return cached
    const topic = this.#byName.get(buffer.utf8Slice(at, at + length))
    if (topic !== undefined) keep(this.#names, slot, buffer, at, length, topic)
    return topic
  }

  /** Finds a topic by its id, the 16 bytes at `at`. */
  byIdBytes(buffer: Buffer, at: number): HostedTopic | undefined {
    const slot = hash(buffer, at, UUID_BYTES) & (CACHE_SIZE - 1)
    const cached = cachedAt(this.#ids, slot, buffer, at, UUID_BYTES)
    if (cached !== undefined) return cached
    const topic = this.#byId.get(buffer.base64urlSlice(at, at + UUID_BYTES))
    if (topic !== undefined) keep(this.#ids, slot, buffer, at, UUID_BYTES, topic)
    return topic
  }
}

function cachedAt(cache: Cache, slot: number, buffer: Buffer, at: number, length: number): HostedTopic | undefined {
  const entry = cache[slot]
  if (entry === undefined || entry.bytes.length !== length || entry.topic.isRemoved) return undefined
  const { bytes } = entry
  for (let i = 0; i < length; i++) if (bytes[i] !== buffer[at + i]) return undefined
  return entry.topic
}

function keep(cache: Cache, slot: number, buffer: Buffer, at: number, length: number, topic: HostedTopic): void {
  cache[slot] = { bytes: new Uint8Array(buffer.subarray(at, at + length)), topic }
}

function evict(cache: Cache, key: Buffer, topic: HostedTopic): void {
  const slot = hash(key, 0, key.length) & (CACHE_SIZE - 1)
  if (cache[slot]?.topic === topic) cache[slot] = undefined
}

/** FNV-1a hash. */
function hash(buffer: Buffer, at: number, length: number): number {
  let value = 0x811c9dc5
  for (let i = at; i < at + length; i++) value = Math.imul(value ^ buffer[i]!, 0x01000193)
  return value ^ (value >>> 15)
}

/** The traffic counters of one topic on this broker. They are plain numbers, because the data path updates them. */
export class TopicTraffic {
  recordsIn = 0
  bytesIn = 0
  bytesOut = 0
  replicationBytesIn = 0
  replicationBytesOut = 0
  /** Request counters. A request counts once for each of its partitions. */
  produces = 0
  failedProduces = 0
  fetches = 0
  failedFetches = 0
  /** The size of the batches that were not appended. */
  bytesRejected = 0
}

export function addTraffic(sum: TopicTraffic, more: TopicTraffic): void {
  for (const key of Object.keys(more) as (keyof TopicTraffic)[]) sum[key] += more[key]
}
