/**
 * A manifest describes one completed backup: the whole cluster at one moment. It is written after all objects that it
 * refers to, and is never changed. docs/internals/copies.md#backups describes the format.
 */

import type { Acl } from '../../../kafka-client/admin/acls.js'
import type { ClusterTraits } from '../../../kafka-client/cluster-identity.js'
import type { OffsetRange } from '../../../kafka-client/gaps.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import type { Problem } from '../../transfer/report.js'
import type {
  LastBatch,
  LostRecords,
  SavedGroup,
  SavedOffset,
  SavedPartition,
  SavedTopic,
  UnfinishedLog,
} from '../../transfer/saved.js'
import type { TopicSelection } from '../../transfer/source/selection.js'
import { DOCUMENT_BYTES_MAX, damaged, decodeDocument, encodeDocument } from './document.js'
import { INDEX_REFERENCE, type IndexReference } from './index-pages.js'
import { type BackupName, MANIFESTS, parseManifestKey, sequenceOf } from './keys.js'
import { migrateManifest, type StoredManifest, toStoredManifest } from './migration.js'
import { count, flag, type Guard, integer, listOf, mapOf, nullable, number, optional, recordOf, text } from './shape.js'

const FORMAT_VERSION = 1
const FORMAT = 'ottla-backup'

export interface BackupManifest {
  readonly id: string
  /** The snapshot time, in Unix ms. The backup contains everything that was committed before it. */
  readonly timeMs: number
  readonly completedMs: number
  /**
   * The id of the source cluster. A restored cluster should get another id, so that no incremental backup mistakes its
   * logs for those of the source.
   */
  readonly clusterId: string
  /** Tells the source from other clusters with its id. */
  readonly clusterTraits: ClusterTraits
  /** The command-line flags that selected what to save. */
  readonly selection: SavedSelection
  /** Set if the backup has not recorded its flags. `selection` then names the whole cluster, which may be too much. */
  readonly isSelectionUnknown?: true
  /** The patterns of --allow-gaps. Gaps in these topics are not reported as problems. */
  readonly allowGaps?: readonly string[]
  /** The patterns of --allow-unknown-schemas. */
  readonly allowUnknownSchemas?: readonly string[]
  /** The selected topics that the user may not read. The next backup asks for them again. */
  readonly refusedTopics: readonly string[]
  /** The sequence number of the latest `--full` backup among this one and its ancestors, or 0 if none. */
  readonly fullSequence: number
  /** The largest saved producer id that is not foreign, or -1. A restored cluster must hand out only larger ones. */
  readonly producerIdMax: number
  readonly topics: readonly SavedTopic[]
  /** The groups that have offsets or options. */
  readonly groups: readonly SavedGroup[]
  /** The options of the brokers. Absent if they are unknown, as when the user may not read them. */
  readonly brokerOptions?: SavedBrokerOptions
  /** The options of each client metrics subscription. */
  readonly clientMetrics: Readonly<Record<string, Readonly<Record<string, string>>>>
  /** Whether transactional offset commits match the saved records exactly. If not, groups may repeat work. */
  readonly hasExactOffsets: boolean
  /** The ACLs, with the numeric codes of Kafka's protocol. */
  readonly acls: readonly Acl[]
  readonly quotas: readonly SavedQuota[]
  /** The SCRAM users, without their secrets, which the protocol cannot read. */
  readonly scramUsers: readonly { readonly user: string; readonly mechanism: string }[]
  /** Present if the backup connected with TLS or SASL. */
  readonly isSecured?: boolean
  /** The data that is missing from the backup, or not proven to be consistent. */
  readonly problems: readonly Problem[]
  /** Informational messages that do not indicate missing data. */
  readonly notes: readonly string[]
  /** Those of the notes that every backup of this source repeats. Absent in backups from before version 0.34. */
  readonly standingNotes?: readonly string[]
  /** The bytes of batches that this backup has added to the destination. */
  readonly addedBytes: number
  /** The pages that list the data objects, the oldest first. */
  readonly index: readonly IndexReference[]
  /** When the index exceeds this many chunks, the next backup rewrites it without the obsolete ones. */
  readonly indexChunksMax: number
}

export interface SavedBrokerOptions {
  /** The dynamic defaults of the cluster, without secrets. */
  readonly cluster: Readonly<Record<string, string>>
  /** The non-default options of one representative broker. Only options in `brokerDefaultNames` are saved. */
  readonly node: Readonly<Record<string, string>>
}

export interface SavedSelection extends TopicSelection {
  /** The kinds of data to leave out: 'groups', 'acls', 'quotas' or 'users'. */
  readonly without: readonly string[]
}

export interface SavedQuota {
  /** Maps each entity type, such as 'user', to the entity's name, or to null for the default entity. */
  readonly entity: Readonly<Record<string, string | null>>
  readonly values: Readonly<Record<string, number>>
}

/** Thrown for a backup that was written by a newer version of Ottla. */
export class NewerFormatError extends Error {}

const UNFINISHED_LOG = recordOf<UnfinishedLog>({
  producerIdMax: number,
  tombstoneMs: number,
  holeAgeMs: number,
  needsLaterValues: flag,
  digest: nullable(count),
})

const RANGE = recordOf<OffsetRange>({ startOffset: count, endOffset: count })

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
  missing: optional(RANGE),
  lost: optional(recordOf<LostRecords>({ timeMs: count, endOffset: count })),
  unread: optional(RANGE),
  progress: optional(UNFINISHED_LOG),
})

/** Accepts only legal topic names, because a restore uses the name in the path of a directory. */
const topicName: Guard<string> = (value): value is string => text(value) && /^(?!\.\.?$)[\w.-]{1,249}$/.test(value)

const TOPIC = recordOf<SavedTopic>({
  name: topicName,
  id: nullable(text),
  replicationFactor: count,
  options: mapOf(text),
  inherited: mapOf(text),
  schemaIds: optional(listOf((id): id is number | string => count(id) || text(id))),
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

const ACL = recordOf<Acl>({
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

const MANIFEST = recordOf<StoredManifest>({
  id: text,
  timeMs: count,
  completedMs: count,
  clusterId: text,
  clusterTraits: optional(
    recordOf<ClusterTraits>({ foundedMs: optional(number), offsetsTopicId: optional(nullable(text)) }),
  ),
  selection: optional(SELECTION),
  allowGaps: optional(listOf(text)),
  allowUnknownSchemas: optional(listOf(text)),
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
  isSecured: optional(flag),
  problems: listOf(text),
  problemDetails: optional(listOf(recordOf({ kind: text, text }) as Guard<Problem>)),
  notes: listOf(text),
  standingNotes: optional(listOf(text)),
  addedBytes: count,
  index: listOf(INDEX_REFERENCE),
  indexChunksMax: count,
})

export function isOfSecuredCluster({ isSecured, scramUsers, acls }: BackupManifest): boolean {
  return isSecured === true || scramUsers.length + acls.length > 0
}

export function encodeManifest(manifest: BackupManifest): Promise<Buffer> {
  return encodeDocument({ format: FORMAT, version: FORMAT_VERSION, ...toStoredManifest(manifest) })
}

/** Reads, validates and migrates a manifest. Rejects with a StoreFailure or a NewerFormatError. */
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
  return migrateManifest(value)
}

/** Lists the completed backups lazily, the newest first, without reading their manifests. */
export async function* listBackups(store: ObjectStore, signal?: AbortSignal): AsyncGenerator<BackupName> {
  for await (const names of listSequences(store, signal)) yield* names
}

/** Lists the backups grouped by sequence number. Both the groups and their members come newest first. */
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

/** Finds the newest backup accepted by `matches`, or returns null. */
export async function findBackup(
  store: ObjectStore,
  matches: (name: BackupName) => boolean,
  signal?: AbortSignal,
): Promise<BackupName | null> {
  for await (const name of listBackups(store, signal)) if (matches(name)) return name
  return null
}
