import type { EncodingOptions, RecordEncoding, SchemaDefinitions, WritingOptions } from '../schemas/schema-types.js'

/** A topic to create. Settings that are left out come from the broker's defaults. */
export interface TopicDefinition {
  readonly partitions?: number
  readonly replicationFactor?: number
  /** Topic configs, for example `{ 'cleanup.policy': 'compact' }`. */
  readonly config?: Readonly<Record<string, string | number | boolean>>
}

/** Topics to create: `{ orders: 3 }` with partition counts, `{ orders: { config } }`, or just `['orders']`. */
export type TopicDefinitions = Readonly<Record<string, number | TopicDefinition>> | readonly string[]

/**
 * A key, value or header to write. Bytes and null are written unchanged. Without a schema, a string is written as
 * UTF-8, and any other value as JSON.
 */
export type RecordContent = string | Uint8Array | number | bigint | boolean | object | null

/** A record for `produce`, or for the start option `records`. */
export interface RecordToProduce extends RecordEncoding {
  readonly key?: RecordContent | undefined
  /** The record's value. Null writes a tombstone. */
  readonly value: RecordContent
  /** Headers by name. An array writes the header once for each item. */
  readonly headers?: Readonly<Record<string, RecordContent | undefined>> | undefined
  /** The partition. By default a key goes where the topic's records show, and a record without one to partition 0. */
  readonly partition?: number | undefined
  /** The record's time: milliseconds since 1970, a Date, or an ISO string. Default: the broker's current time. */
  readonly timestamp?: number | string | { getTime(): number } | undefined
}

/** Records by topic name. A string is short for `{ value: string }`. */
export type RecordsByTopic = Readonly<Record<string, readonly (RecordToProduce | string)[]>>

/** The initial records of a topic, together with the format and schema options of `produce`. */
export interface RecordsWithOptions extends WritingOptions {
  readonly records: readonly (RecordToProduce | string)[]
  /** Gives the records the current time in place of their own, so that retention does not delete old ones. */
  readonly newTimestamps?: boolean
  /** Accepts records that are older than the topic's retention. Otherwise the broker refuses to start with them. */
  readonly allowExpiry?: boolean
  /** Ignores the partitions that the records name, and chooses them by the key. */
  readonly repartition?: boolean
}

/** Where a record was written. */
export interface RecordPosition {
  readonly partition: number
  readonly offset: number
}

/** A record that `records` returns. */
export interface TopicRecord<Value = string | null, Text = string, Key = Text | null> {
  readonly key: Key
  readonly value: Value
  /** Headers by name; absent if the record has none. A header that occurs several times is an array. */
  readonly headers?: Record<string, Text | null | (Text | null)[]>
}

/** The fields that `metadata: true` adds to each record. */
export interface RecordMetadata extends RecordPosition {
  /** The record's time, in milliseconds since 1970. */
  readonly timestamp: number
}

export interface WaitOptions {
  /**
   * How long to wait before rejecting with TimeoutError: milliseconds, or text such as '30s'. This is real time, even
   * with fake timers. Default: 30 s for calls that change something, such as `produce`, and 4 s for the others.
   */
  readonly timeout?: number | string
  /** An AbortSignal that ends the wait. */
  readonly signal?: { readonly aborted: boolean; readonly reason?: unknown }
}

export interface ProduceOptions extends WaitOptions, WritingOptions {}

/** Selects which records `records` returns, how it decodes them, and how many it waits for. */
export interface RecordsOptions extends WaitOptions, EncodingOptions {
  /** Returns and counts only the records that match this expression, for example `value.amount > 100`. */
  readonly filter?: string
  /** Waits until at least this many records exist. It does not limit the result. By default there is no wait. */
  readonly count?: number
  /** Reads only this partition. */
  readonly partition?: number
  /** Skips the records before this offset, in each partition. */
  readonly fromOffset?: number
  /**
   * How records are returned: 'text' (the default) gives strings, 'json' parses the values, and 'bytes' gives keys,
   * values and headers as bytes. If the broker was started with `schemas`, keys and values with a schema are decoded,
   * unless you pass 'text' or 'bytes'.
   */
  readonly format?: 'text' | 'json' | 'bytes'
  /** Adds partition, offset and timestamp to each record. */
  readonly metadata?: boolean
  /** Includes the records of open and aborted transactions. */
  readonly uncommitted?: boolean
}

/** A decoded key or value. Like the result of `JSON.parse`, it has the type `any`. */
export type Decoded = ReturnType<JSON['parse']>

/** The type of the records that `records` returns for `Options`. `Content` is the default type of keys and values. */
export type RecordOf<Options, Content = string> = (Options extends { readonly format: 'bytes' }
  ? TopicRecord<ContentOf<Options, 'value', Uint8Array>, Uint8Array, ContentOf<Options, 'key', Uint8Array>>
  : Options extends { readonly format: 'json' }
    ? TopicRecord<Decoded, string, ContentOf<Options, 'key', Content>>
    : TopicRecord<ContentOf<Options, 'value', Content>, string, ContentOf<Options, 'key', Content>>) &
  (Options extends { readonly metadata: true } ? RecordMetadata : unknown)

/** The type of a key or value: `Decoded` if the options give it a format or schema, and `Otherwise` if not. */
export type ContentOf<Options, Name extends string, Otherwise> = Options extends
  | Readonly<Record<`${Name}Format`, string>>
  | Readonly<Record<`${Name}Schema`, string | object>>
  | Readonly<Record<`${Name}Subject`, string>>
  | Readonly<Record<`${Name}Message`, string>>
  ? Decoded
  : Otherwise | null

export interface GroupStableOptions extends WaitOptions {
  /** Waits for exactly this many members; 0 waits until all have left. Default: at least one member. */
  readonly members?: number
}

/** A group after its rebalance, as returned by `groupStable`. */
export interface StableGroup {
  readonly members: StableGroupMember[]
}

export interface StableGroupMember {
  readonly memberId: string
  readonly clientId: string
  /** The member's partitions by topic. */
  readonly assignment: Record<string, number[]>
}

export interface ConsumedOptions extends WaitOptions {
  /** The topics to check. Default: the group's subscriptions, or its topics with offsets if it has no members. */
  readonly topics?: readonly string[]
}

/** Selects the members that `evict` removes. If neither `memberId` nor `clientId` is set, all members are removed. */
export interface EvictOptions extends WaitOptions {
  /** Removes only the member with this id, as `groupStable` returns it. */
  readonly memberId?: string
  /** Removes only the members with this `client.id`. */
  readonly clientId?: string
}

/** A group's position in one partition, as returned by `offsets`. */
export interface GroupOffset {
  readonly topic: string
  readonly partition: number
  /** The committed offset, or the start offset of a share group. Null if there is none. */
  readonly offset: number | null
  /** The end offset of the partition. */
  readonly end: number
  /** The number of offsets that the group has not committed or acknowledged, including transaction markers. */
  readonly lag: number
}

export interface RewindOptions extends WaitOptions {
  /** The topics to rewind. Default: those that the group subscribes to or has offsets for. */
  readonly topics?: readonly string[]
  /** The new position in each partition: 'earliest' (the default), 'latest', an offset, or a Date or ISO time. */
  readonly to?: string | number | { getTime(): number }
}

/** The definition of one group in the option `groups` of `startBroker` and `startCluster`. */
export interface GroupDefinition {
  /** Group configs, for example `{ 'share.auto.offset.reset': 'earliest' }`. */
  readonly config?: Readonly<Record<string, string | number | boolean>>
}

/** Reads and writes without a Kafka client. These calls need no authentication, ignore faults, and are not traced. */
export interface DataControls<Content = string> {
  /**
   * Creates topics and waits until they have leaders. An existing topic gets any missing partitions and options.
   *
   * @example await kafka.createTopics({ orders: 3 })
   */
  createTopics(topics: TopicDefinitions, options?: WaitOptions): Promise<void>
  /**
   * Writes one or more records with acks=all, and resolves with the partition and offset of each. A string is short for
   * `{ value: string }`. A missing topic is created, unless `auto.create.topics.enable` is false.
   *
   * @example await kafka.produce('orders', { key: 'anna', value: { amount: 30 } })
   */
  produce(
    topic: string,
    records: RecordToProduce | string | readonly (RecordToProduce | string)[],
    options?: ProduceOptions,
  ): Promise<RecordPosition[]>
  /**
   * Reads the committed records of a topic, ordered by partition and offset. Pass `count` to wait for records.
   *
   * @example const [order] = await kafka.records('orders', { count: 1, format: 'json' })
   */
  records<Options extends RecordsOptions = RecordsOptions>(
    topic: string,
    options?: Options,
  ): Promise<RecordOf<Options, Content>[]>
  /**
   * Waits until a group has finished rebalancing and its members have begun to fetch. Call it after starting a consumer
   * and before producing, so that a consumer that starts at the latest offset misses no record.
   */
  groupStable(group: string, options?: GroupStableOptions): Promise<StableGroup>
  /** Waits until a group has no lag: it has committed offsets for all records of its topics. */
  consumed(group: string, options?: ConsumedOptions): Promise<void>
  /**
   * Removes members from a group as if their sessions had expired, and resolves with their member ids. A running client
   * joins again after its next heartbeat. Rejects if the group has members, but none matches the options.
   *
   * @example await kafka.evict('billing', { clientId: 'anna' })
   */
  evict(group: string, options?: EvictOptions): Promise<string[]>
  /** Starts a rebalance of a group that has members. `groupStable` waits for its end. */
  rebalance(group: string, options?: WaitOptions): Promise<void>
  /**
   * Returns a group's offsets and lag, ordered by topic and partition. The list is empty if the group does not exist.
   */
  offsets(group: string, options?: WaitOptions): Promise<GroupOffset[]>
  /**
   * Sets a group's offsets, by default to the start of its topics. Members are evicted, so running consumers join again
   * and continue at the new offsets.
   *
   * @example await kafka.rewind('billing', { topics: ['orders'], to: 20 })
   */
  rewind(group: string, options?: RewindOptions): Promise<void>
  /** Sets group configs, such as `{ 'share.auto.offset.reset': 'earliest' }`. The group need not exist yet. */
  configureGroup(group: string, config: NonNullable<GroupDefinition['config']>, options?: WaitOptions): Promise<void>
}

/** The initial content of a broker or cluster. `reset` returns to it. */
export interface SeedOptions {
  /** Topics to create, for example `{ orders: 3 }`. */
  readonly topics?: TopicDefinitions
  /**
   * Schemas to register, by subject, for example `{ 'orders-value': 'order.avsc' }`. This turns the registry on.
   * `produce` and `records` then encode and decode with the topic's subjects, including subjects that clients register.
   */
  readonly schemas?: SchemaDefinitions
  /** Initial records by topic, for example `{ orders: ['a', 'b'] }`. They are written only once per data directory. */
  readonly records?: Readonly<Record<string, RecordsByTopic[string] | RecordsWithOptions>>
  /** Group configs by group id, for example `{ workers: { config: { 'share.auto.offset.reset': 'earliest' } } }`. */
  readonly groups?: Readonly<Record<string, GroupDefinition>>
}
