/** Runs the real restore onto a disk in memory, and reads the files that a node would start with. */

import { entryOf } from '#src/base/lists.js'
import { type TopicOptionName, topicDefaults } from '#src/config/topic-config.js'
import { decodeGroupRecord } from '#src/coordinator/group/records.js'
import { decodeShareRecord } from '#src/coordinator/share/records.js'
import { type MetadataImage, ResourceType } from '#src/metadata/image.js'
import { readStoredImage } from '#src/metadata/stored-image.js'
import type { ObjectStore } from '#src/object-store/object-store.js'
import { Restore, type RestoreOptions } from '#src/tools/backup/restore/restore.js'
import { logStartCheckpointName, readOffsetCheckpoint } from '#storage/checkpoints/checkpoint.js'
import { nodeWith } from '../../src/tools/backup/restore/restoring.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { type Batch, committed, decodeBatches, type Row, rowsFrom, toBytes } from './batches.js'
import { ACKNOWLEDGED, BROKERS, KAFKA_DEFAULTS, OFFSETS_TOPIC, type Options, SHARE_TOPIC } from './source/cluster.js'

/** One of two nodes, which has a replica of each partition. The new cluster can have all that the source had. */
const NODE = nodeWith({
  'offsets.topic.num.partitions': '1',
  'offsets.topic.replication.factor': '2',
  'share.coordinator.state.topic.num.partitions': '1',
  'share.coordinator.state.topic.replication.factor': '2',
  'remote.log.storage.system.enable': 'true',
  'remote.log.storage.url': 's3://tiers/new',
})

export interface RestoredLog {
  readonly start: number
  readonly end: number
  readonly batches: readonly Batch[]
  /** What a consumer of committed records gets, by offset. */
  readonly rows: ReadonlyMap<number, Row>
}

export interface RestoredTopic {
  readonly id: string
  readonly options: Options
  readonly logs: readonly RestoredLog[]
}

export interface RestoredGroup {
  options: Options
  /** Both are by the name of the partition. */
  readonly commits: Map<string, { readonly offset: number; readonly metadata: string }>
  /** The first offsets that a share group gets. */
  readonly shareStarts: Map<string, number>
}

export interface Restored {
  /** Without the internal ones. */
  readonly topics: ReadonlyMap<string, RestoredTopic>
  readonly groups: ReadonlyMap<string, RestoredGroup>
  /** What a topic has without options of its own. */
  readonly defaults: Options
  /** What the user was told about the backup. */
  readonly told: Pick<Restore['manifest'], 'timeMs' | 'problems' | 'notes' | 'hasExactOffsets'>
}

export async function restore(store: ObjectStore, choices: Partial<RestoreOptions> = {}): Promise<Restored> {
  const disk = Object.assign(new SimDisk(), { keepsTrace: false })
  const cluster = { nodes: [NODE], brokers: BROKERS.map(id => ({ id, rack: null })) }
  const prepared = await Restore.prepare({
    store,
    disk,
    ...cluster,
    label: 'today',
    keepsOldRecords: false,
    ...choices,
  })
  await prepared.run()
  const image = readStoredImage(disk, '/data/__cluster_metadata-0')
  const starts = readOffsetCheckpoint(disk, `/data/${logStartCheckpointName}`)
  const topics = new Map<string, RestoredTopic>()
  for (const { name, id, partitions } of image.topics.all()) {
    const logs = partitions.map((_, at) => readLog(disk, `/data/${name}-${at}`, starts.get(`${name}-${at}`) ?? 0))
    topics.set(name, { id, logs, options: Object.fromEntries(image.configs.of(ResourceType.TOPIC, name)) })
  }
  const groups = readGroups(image, topics)
  for (const name of [OFFSETS_TOPIC, SHARE_TOPIC]) topics.delete(name)
  return { topics, groups, defaults: readDefaults(image), told: prepared.manifest }
}

function readLog(disk: SimDisk, folder: string, checkpointedStart: number): RestoredLog {
  const segments = disk
    .list(folder)
    .map(({ name }) => name)
    .filter(name => name.endsWith('.log'))
    .sort()
  const batches = segments.flatMap(name => decodeBatches(disk.readFile(`${folder}/${name}`)))
  const start = Math.max(checkpointedStart, Number.parseInt(segments[0]!, 10))
  const end = Math.max(batches.at(-1)?.endOffset ?? 0, Number.parseInt(segments.at(-1)!, 10))
  return { start, end, batches, rows: new Map(rowsFrom(committed(batches), start).map(row => [row.offset, row])) }
}

const knownDefaults = new Map<string, Options>()

function readDefaults(image: MetadataImage): Options {
  const ofCluster = image.configs.of(ResourceType.BROKER, '')
  return entryOf(knownDefaults, String([...ofCluster]), () => {
    const all = topicDefaults(NODE.config.withDynamic(ofCluster, new Map()).config)
    return Object.fromEntries(Object.keys(KAFKA_DEFAULTS).map(name => [name, all.get(name as TopicOptionName)!.text!]))
  })
}

function readGroups(image: MetadataImage, topics: ReadonlyMap<string, RestoredTopic>): Map<string, RestoredGroup> {
  const groups = new Map<string, RestoredGroup>()
  const group = (id: string) => entryOf(groups, id, () => ({ options: {}, commits: new Map(), shareStarts: new Map() }))
  const rowsOf = (name: string) => topics.get(name)?.logs[0]?.rows.values() ?? []
  for (const id of image.configs.resourceNames(ResourceType.GROUP)) {
    group(id).options = Object.fromEntries(image.configs.of(ResourceType.GROUP, id))
  }
  for (const { key, value } of rowsOf(OFFSETS_TOPIC)) {
    const content = decodeGroupRecord(toBytes(key), toBytes(value))?.content
    if (content?.type !== 'offset') continue
    const { offset, metadata } = content.value!
    group(content.groupId).commits.set(`${content.topic}-${content.partition}`, { offset, metadata })
  }
  for (const { key, value } of rowsOf(SHARE_TOPIC)) {
    const record = decodeShareRecord(toBytes(key), toBytes(value))
    if (record?.type !== 'snapshot') continue
    const { groupId, topicId, partition } = record.shareKey
    let first = record.snapshot!.startOffset
    for (const { firstOffset, lastOffset, deliveryState } of record.snapshot!.stateBatches) {
      if (deliveryState === ACKNOWLEDGED && firstOffset <= first) first = Math.max(first, lastOffset + 1)
    }
    group(groupId).shareStarts.set(`${image.topics.byId(topicId)?.name}-${partition}`, first)
  }
  return groups
}
