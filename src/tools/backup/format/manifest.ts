/**
 * A manifest describes one completed backup: the whole cluster at one moment. It is written after all objects that it
 * refers to, and is never changed. docs/internals/backup-design.md describes the format.
 */

import type { StateBatch } from '../../../coordinator/share/share-state.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { DOCUMENT_BYTES_MAX, damaged, decodeDocument, encodeDocument } from './document.js'
import { INDEX_REFERENCE, type IndexReference } from './index-pages.js'
import { type BackupName, MANIFESTS, parseManifestKey, sequenceOf } from './keys.js'
import {
  count,
  flag,
  integer,
  listOf,
  mapOf,
  nullable,
  number,
  optional,
  recordOf,
  type TypeGuard,
  text,
} from './shape.js'

const FORMAT_VERSION = 1
const FORMAT = 'ottla-backup'

export interface BackupManifest {
  readonly id: string
  /** The moment that the backup shows, ms since 1970. All that was committed before it is in the backup. */
  readonly timeMs: number
  readonly completedMs: number
  /**
   * Of the source. A restored cluster should get another id, because its logs differ from those that the next
   * incremental backup would continue.
   */
  readonly clusterId: string
  /** The flags of the backup. Manifests without this field may have been made with any. */
  readonly selection?: SavedSelection
  /** The selected topics that the user may not read. The next backup asks for them again. */
  readonly refusedTopics?: readonly string[]
  /** The sequence of the last `--full` among this backup and those that it continues, or 0. */
  readonly fullSequence?: number
  /** The largest producer id in the saved batches, or -1. A restored cluster must hand out only larger ones. */
  readonly producerIdMax: number
  readonly topics: readonly SavedTopic[]
  /** The groups that have offsets or options. */
  readonly groups: readonly SavedGroup[]
  /** Absent if the user may not read them, and in backups without `selection`. */
  readonly brokerOptions?: SavedBrokerOptions
  /** The options of each client metrics subscription. */
  readonly clientMetrics?: Readonly<Record<string, Readonly<Record<string, string>>>>
  /** Whether offsets that were committed in transactions match the saved output. Otherwise they may be behind it. */
  readonly hasExactOffsets: boolean
  /** With the codes of the protocol. */
  readonly acls: readonly SavedAcl[]
  readonly quotas: readonly SavedQuota[]
  /** The protocol cannot read their secrets. */
  readonly scramUsers: readonly { readonly user: string; readonly mechanism: string }[]
  /** Sentences about what is missing or not proven. */
  readonly problems: readonly string[]
  /** Sentences about events that took nothing from this backup. */
  readonly notes: readonly string[]
  /** The bytes of batches that this backup has added to the destination. */
  readonly addedBytes: number
  /** The pages that list the data objects, the oldest first. */
  readonly index: readonly IndexReference[]
  /** The number of chunks in the index from which the next backup removes those that it no longer needs. */
  readonly indexChunksMax: number
}

export interface SavedBrokerOptions {
  /** The dynamic defaults of the cluster, without secrets. */
  readonly cluster: Readonly<Record<string, string>>
  /** The options of `brokerDefaultNames` that one broker has from its file, or as its own dynamic options. */
  readonly node: Readonly<Record<string, string>>
}

export interface SavedSelection {
  /** Names, in which `*` stands for any text. Empty for all. */
  readonly topics: readonly string[]
  readonly exclude: readonly string[]
  /** Some of groups, acls, quotas and users. */
  readonly without: readonly string[]
}

export interface SavedTopic {
  readonly name: string
  /** As Metadata responses have it. Null if the source has no topic ids. */
  readonly id: string | null
  readonly replicationFactor: number
  /** The options that are set for the topic itself. */
  readonly options: Readonly<Record<string, string>>
  /** The values that the topic takes from its brokers. Backups without `selection` have only eight of them. */
  readonly inherited: Readonly<Record<string, string>>
  /** In the order of their numbers. */
  readonly partitions: readonly SavedPartition[]
}

export interface SavedPartition {
  /** Names the chunks of this partition in the index. A partition that is copied anew gets another one. */
  readonly log: string
  /** The log start offset. The first chunk may have batches before it. */
  readonly startOffset: number
  /** The offset of the next record. It may be after the end of the last batch. */
  readonly endOffset: number
  /** The partition's leader epoch in the source, or -1. */
  readonly leaderEpoch: number
  /** Null if no batch was saved. The next backup checks that the source still has it. */
  readonly lastBatch: LastBatch | null
  /** The transactions without a marker before `endOffset`. A restore must abort them. */
  readonly openTransactions: readonly OpenTransaction[]
  /** The offsets of COMMIT markers whose transactions ended after the cut. `readBatches` turns them into ABORT. */
  readonly lateCommits: readonly number[]
  /** The bytes of all chunks that this log has ever got, including those before `startOffset`. */
  readonly bytes: number
  /** The value of `bytes` after the first backup of this log. */
  readonly firstBytes: number
  /** When the log last had all records of the source, or else when its copy began. Ms since 1970. */
  readonly timeMs: number
  /** The partition could not be read up to the cut. Earlier backups may have records that this one lacks. */
  readonly isStale?: true
  /** The first copy of this log has not reached the end of the partition yet. */
  readonly isUnfinished?: true
  /** Of a stale partition: the copy has skipped some or all of these offsets, because they could not be read. */
  readonly unread?: UnreadRange
  /** Of a stale partition. */
  readonly progress?: UnfinishedCopy
}

export interface UnreadRange {
  readonly startOffset: number
  readonly endOffset: number
}

/** What a later backup must know to continue a copy that has not reached a cut. `holes.ts` explains the terms. */
export interface UnfinishedCopy {
  /** The largest producer id in the batches since the last cut, or -1. */
  readonly producerIdMax: number
  /** The lowest `delete.retention.ms` since the last cut. */
  readonly tombstoneMs: number
  /** The longest time from the partition's `timeMs` until the copy met a hole, or -1. */
  readonly holeAgeMs: number
  /** Whether records that are not saved yet may have caused holes. */
  readonly needsLaterValues: boolean
  /** Of the checksums and offsets of all batches. Null if the copy has once had all records. */
  readonly digest: number | null
}

export interface LastBatch {
  readonly endOffset: number
  readonly leaderEpoch: number
  readonly crc: number
}

export interface OpenTransaction {
  readonly producerId: number
  readonly producerEpoch: number
  readonly firstOffset: number
}

export interface SavedGroup {
  readonly id: string
  /** classic, consumer, share or streams */
  readonly type: string
  /** The options that are set for the group itself. */
  readonly options: Readonly<Record<string, string>>
  /** Only of saved partitions, and never after their `endOffset`. For a share group, these are its start offsets. */
  readonly offsets: readonly SavedOffset[]
}

export interface SavedOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** -1 if it is not known. */
  readonly leaderEpoch: number
  readonly metadata: string
  /**
   * For a share group: the states of the records from `offset` on that it has received. If this is absent, the group
   * may have acknowledged any of them.
   */
  readonly deliveries?: readonly StateBatch[]
}

export interface SavedAcl {
  readonly resourceType: number
  readonly resourceName: string
  readonly patternType: number
  readonly principal: string
  readonly host: string
  readonly operation: number
  readonly permissionType: number
}

export interface SavedQuota {
  /** Names by entity type. The name of a default entity is null. */
  readonly entity: Readonly<Record<string, string | null>>
  readonly values: Readonly<Record<string, number>>
}

/** The backup was written by a later version of Ottla. */
export class NewerFormatError extends Error {}

const UNFINISHED_COPY = recordOf<UnfinishedCopy>({
  producerIdMax: number,
  tombstoneMs: number,
  holeAgeMs: number,
  needsLaterValues: flag,
  digest: nullable(count),
})

export const PARTITION = recordOf<SavedPartition>({
  log: text,
  startOffset: count,
  endOffset: count,
  leaderEpoch: integer,
  lastBatch: nullable(recordOf<LastBatch>({ endOffset: count, leaderEpoch: integer, crc: count })),
  openTransactions: listOf(recordOf({ producerId: number, producerEpoch: integer, firstOffset: count })),
  lateCommits: listOf(count),
  bytes: count,
  firstBytes: count,
  timeMs: count,
  isStale: optional(value => value === true),
  isUnfinished: optional(value => value === true),
  unread: optional(recordOf<UnreadRange>({ startOffset: count, endOffset: count })),
  progress: optional(UNFINISHED_COPY),
})

/** A restore makes a directory of the name, so it must be one that Kafka allows. */
const topicName: TypeGuard<string> = (value): value is string => text(value) && /^(?!\.\.?$)[\w.-]{1,249}$/.test(value)

const TOPIC = recordOf<SavedTopic>({
  name: topicName,
  id: nullable(text),
  replicationFactor: count,
  options: mapOf(text),
  inherited: mapOf(text),
  partitions: listOf(PARTITION),
})

const DELIVERY = recordOf({ firstOffset: count, lastOffset: count, deliveryState: integer, deliveryCount: integer })

const OFFSET = recordOf<SavedOffset>({
  topic: text,
  partition: count,
  offset: count,
  leaderEpoch: integer,
  metadata: text,
  deliveries: optional(listOf(DELIVERY)),
})

const GROUP = recordOf<SavedGroup>({
  id: text,
  type: text,
  options: mapOf(text),
  offsets: listOf(OFFSET),
})

const ACL = recordOf<SavedAcl>({
  resourceType: integer,
  resourceName: text,
  patternType: integer,
  principal: text,
  host: text,
  operation: integer,
  permissionType: integer,
})

export const SELECTION = recordOf<SavedSelection>({
  topics: listOf(text),
  exclude: listOf(text),
  without: listOf(text),
})

const MANIFEST = recordOf<BackupManifest>({
  id: text,
  timeMs: count,
  completedMs: count,
  clusterId: text,
  selection: optional(SELECTION),
  refusedTopics: optional(listOf(text)),
  fullSequence: optional(count),
  producerIdMax: number,
  topics: listOf(TOPIC),
  groups: listOf(GROUP),
  brokerOptions: optional(recordOf({ cluster: mapOf(text), node: mapOf(text) })),
  clientMetrics: optional(mapOf(mapOf(text))),
  hasExactOffsets: flag,
  acls: listOf(ACL),
  quotas: listOf(recordOf({ entity: mapOf(nullable(text)), values: mapOf(number) })),
  scramUsers: listOf(recordOf({ user: text, mechanism: text })),
  problems: listOf(text),
  notes: listOf(text),
  addedBytes: count,
  index: listOf(INDEX_REFERENCE),
  indexChunksMax: count,
})

export function encodeManifest(manifest: BackupManifest): Promise<Buffer> {
  return encodeDocument({ format: FORMAT, version: FORMAT_VERSION, ...manifest })
}

/** Rejects with a StoreFailure, or with NewerFormatError. */
export async function readManifest(
  store: ObjectStore,
  name: BackupName,
  signal?: AbortSignal,
): Promise<BackupManifest> {
  const { key } = name
  const value = await decodeDocument(store, key, await store.get(key, DOCUMENT_BYTES_MAX, signal))
  if (!recordOf({ format: text, version: count })(value) || value.format !== FORMAT) {
    throw damaged(store, key, 'it is not a manifest')
  }
  if (value.version > FORMAT_VERSION) {
    const versions = `format version ${value.version}, and this version of Ottla reads only ${FORMAT_VERSION}`
    throw new NewerFormatError(`backup ${name.id} in ${store.url} has ${versions}; use a newer one`)
  }
  if (!MANIFEST(value)) throw damaged(store, key, 'a field is missing or has a wrong type')
  if (value.id !== name.id) throw damaged(store, key, 'it belongs to another backup')
  return value
}

/** The completed backups, the newest first. It reads no manifest, and lists only as far as the caller goes. */
export async function* listBackups(store: ObjectStore, signal?: AbortSignal): AsyncGenerator<BackupName> {
  for await (const names of listSequences(store, signal)) yield* names
}

/** The backups of each sequence, the newest first. Their keys sort the other way, by ascending time. */
export async function* listSequences(store: ObjectStore, signal?: AbortSignal): AsyncGenerator<BackupName[]> {
  let names: BackupName[] = []
  for await (const page of store.list(MANIFESTS, signal)) {
    for (const name of page.flatMap(({ key }) => parseManifestKey(key) ?? [])) {
      if (names.length > 0 && sequenceOf(name.id) !== sequenceOf(names[0]!.id)) {
        yield names
        names = []
      }
      names.unshift(name)
    }
  }
  if (names.length > 0) yield names
}

/** The newest backup that `matches`, or null. */
export async function findBackup(
  store: ObjectStore,
  matches: (name: BackupName) => boolean,
  signal?: AbortSignal,
): Promise<BackupName | null> {
  for await (const name of listBackups(store, signal)) if (matches(name)) return name
  return null
}

/** Limits a position to a log that ends at `endOffset`. New records will get the later offsets. */
export function limitOffset(saved: SavedOffset, endOffset: number): SavedOffset {
  const deliveries = saved.deliveries
    ?.filter(({ firstOffset }) => firstOffset < endOffset)
    .map(range => ({ ...range, lastOffset: Math.min(range.lastOffset, endOffset - 1) }))
  return {
    ...saved,
    ...(saved.offset > endOffset && { offset: endOffset, leaderEpoch: -1 }),
    ...(deliveries && { deliveries }),
  }
}

/** Whether a share group may have acknowledged more records than the backup knows. */
export function mayRedeliver({ type, offsets }: SavedGroup): boolean {
  return type === 'share' && offsets.some(({ deliveries }) => deliveries === undefined)
}
