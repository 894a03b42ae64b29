import type { EncodingOptions, RecordEncoding, SchemaDefinitions, WritingOptions } from '../schemas/schema-types.js'

/** A topic to create. What is not given comes from the broker's options. */
export interface TopicDefinition {
  readonly partitions?: number
  readonly replicationFactor?: number
  /** Topic options, for example `{ 'cleanup.policy': 'compact' }`. */
  readonly config?: Readonly<Record<string, string | number | boolean>>
}

/** Topics by name, each with its number of partitions or its definition. Or only the names. */
export type TopicDefinitions = Readonly<Record<string, number | TopicDefinition>> | readonly string[]

/** Bytes and null are written as they are. Without a schema, a string is UTF-8 and everything else is JSON. */
export type RecordContent = string | Uint8Array | number | bigint | boolean | object | null

export interface RecordToProduce extends RecordEncoding {
  readonly key?: RecordContent | undefined
  /** Null is a tombstone. */
  readonly value: RecordContent
  /** A list repeats the header. */
  readonly headers?: Readonly<Record<string, RecordContent | undefined>> | undefined
  /** By default chosen by the key, as Kafka's Java client does. Records without a key go to partition 0. */
  readonly partition?: number | undefined
  /** Milliseconds since 1970, a date, or ISO text. By default the broker's time. */
  readonly timestamp?: number | string | { getTime(): number } | undefined
}

/** Records by topic. A string is a record with only this value. */
export type RecordsByTopic = Readonly<Record<string, readonly (RecordToProduce | string)[]>>

/** The first records of a topic, with the options that `produce` has for formats and schemas. */
export interface RecordsWithOptions extends WritingOptions {
  readonly records: readonly (RecordToProduce | string)[]
}

/** Where a record was written. */
export interface RecordPosition {
  readonly partition: number
  readonly offset: number
}

/** A record that was read. */
export interface TopicRecord<Value = string | null, Text = string, Key = Text | null> {
  readonly key: Key
  readonly value: Value
  /** Absent if the record has none. A repeated header is a list. */
  readonly headers?: Record<string, Text | null | (Text | null)[]>
}

/** What `metadata: true` adds to each record. */
export interface RecordMetadata extends RecordPosition {
  /** Milliseconds since 1970. */
  readonly timestamp: number
}

export interface WaitOptions {
  /** How long to wait, in real time: milliseconds, or text such as '30s'. Default: 4 s, for writes 30 s. */
  readonly timeout?: number | string
  /** An AbortSignal that ends the wait. */
  readonly signal?: { readonly aborted: boolean; readonly reason?: unknown }
}

export interface ProduceOptions extends WaitOptions, WritingOptions {}

export interface RecordsOptions extends WaitOptions, EncodingOptions {
  /** Returns and counts only the records that match, for example `value.amount > 100`. */
  readonly filter?: string
  /** Waits until there are at least this many records. The result has all records, also if there are more. */
  readonly count?: number
  /** Reads only this partition. */
  readonly partition?: number
  /** Skips the records before this offset, in each partition. */
  readonly fromOffset?: number
  /**
   * 'json' parses the values. 'bytes' returns keys, values and headers as bytes. The default is text. With the argument
   * `schemas`, what has a schema is decoded unless the format is 'text' or 'bytes'.
   */
  readonly format?: 'text' | 'json' | 'bytes'
  /** Adds partition, offset and timestamp to each record. */
  readonly metadata?: boolean
  /** Includes the records of open and aborted transactions. */
  readonly uncommitted?: boolean
}

/** What JSON, a schema or a format gives. */
export type Decoded = ReturnType<JSON['parse']>

/** What `records` returns with these options. `Content` is the type of keys and values by default. */
export type RecordOf<Options, Content = string> = (Options extends { readonly format: 'bytes' }
  ? TopicRecord<ContentOf<Options, 'value', Uint8Array>, Uint8Array, ContentOf<Options, 'key', Uint8Array>>
  : Options extends { readonly format: 'json' }
    ? TopicRecord<Decoded, string, ContentOf<Options, 'key', Content>>
    : TopicRecord<ContentOf<Options, 'value', Content>, string, ContentOf<Options, 'key', Content>>) &
  (Options extends { readonly metadata: true } ? RecordMetadata : unknown)

/** The type of a key or value: `Otherwise`, unless the options have a format or a schema for it. */
export type ContentOf<Options, Name extends string, Otherwise> = Options extends
  | Readonly<Record<`${Name}Format`, string>>
  | Readonly<Record<`${Name}Schema`, string | object>>
  | Readonly<Record<`${Name}Subject`, string>>
  | Readonly<Record<`${Name}Message`, string>>
  ? Decoded
  : Otherwise | null

export interface GroupStableOptions extends WaitOptions {
  /** The exact number of members. By default at least one. With 0, waits until all members have left. */
  readonly members?: number
}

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
  /** By default the topics that the group subscribes to; without members, those for which it has offsets. */
  readonly topics?: readonly string[]
}

/** Reads and writes without a client. Needs no login, and faults and traces do not see it. */
export interface DataControls<Content = string> {
  /** Creates topics and waits until they have leaders. A topic that exists gets missing partitions and the config. */
  createTopics(topics: TopicDefinitions, options?: WaitOptions): Promise<void>
  /** Writes records with acks=all. A string is a record with only this value. */
  produce(
    topic: string,
    records: RecordToProduce | string | readonly (RecordToProduce | string)[],
    options?: ProduceOptions,
  ): Promise<RecordPosition[]>
  /** Returns the records of a topic, ordered by partition and offset. */
  records<Options extends RecordsOptions = RecordsOptions>(
    topic: string,
    options?: Options,
  ): Promise<RecordOf<Options, Content>[]>
  /** Waits until a group has finished rebalancing, and its members have begun to fetch. */
  groupStable(group: string, options?: GroupStableOptions): Promise<StableGroup>
  /** Waits until a group has committed the offsets of all records of its topics. */
  consumed(group: string, options?: ConsumedOptions): Promise<void>
}

/** The arguments that fill a broker or cluster at its start. */
export interface SeedOptions {
  /** Topics to create, for example `{ orders: 3 }`. */
  readonly topics?: TopicDefinitions
  /**
   * Schemas to register, by subject. It turns the registry on. `produce` and `records` then use the subjects of their
   * topic, also those that clients register.
   */
  readonly schemas?: SchemaDefinitions
  /** The first records of topics. A data directory that has them already does not get them again. */
  readonly records?: Readonly<Record<string, RecordsByTopic[string] | RecordsWithOptions>>
}
