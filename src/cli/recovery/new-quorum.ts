/**
 * Makes a stopped node the only voter, by writing a snapshot far beyond the end of its metadata log. In this picture,
 * offsets grow to the right, and | is the end of an old log:
 *
 *   survivor     ...-----------|              gap              [snapshot]------ new log
 *   other nodes  ...--------------|  <- they all fetch the snapshot, and set their logs aside
 *
 * The snapshot is installed by one rename, so a crash leaves either the old or the new state. In Ottla as in Kafka, a
 * node whose newest snapshot is beyond its log continues from that snapshot. Simply appending a new voter set to the
 * log would not work: a node with a longer log would have to truncate committed records.
 *
 * The history file, which records where each epoch begins, assigns the gap to the new epoch. A node that has committed
 * records in the gap can therefore tell that its log has diverged.
 */
import { dirname } from 'node:path'
import type { Disk } from '#storage/disk.js'
import { setFolderAside } from '#storage/set-aside/write-entry.js'
import { isElrEnabled } from '../../controller/cluster-view.js'
import { type MetadataImage, NO_LEADER, type PartitionImage } from '../../metadata/image.js'
import { imageToRecords } from '../../metadata/image-to-records.js'
import { METADATA_TOPIC, METADATA_TOPIC_ID, type SnapshotId } from '../../metadata/metadata-log.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { SnapshotWriter } from '../../metadata/snapshot-file.js'
import type { Voter } from '../../metadata/voters.js'
import type { EpochSpan } from '../../raft/history/history.js'
import { writeHistoryFile } from '../../raft/history/history-files.js'
import { ABSTAINS_NAME } from '../../raft/repair/folder-check.js'

/**
 * How far a recovery skips ahead in offsets, epochs and producer ids. The lost nodes may have used higher numbers than
 * the surviving log shows. Brokers and clients may remember those numbers, so they must not be reused.
 */
const OFFSET_GAP = 100_000_000
const EPOCH_GAP = 10_000
const PRODUCER_ID_GAP = 100_000_000

export interface NewQuorum {
  /** The metadata folder of the new voter. */
  readonly folder: string
  readonly voter: Voter
  readonly image: MetadataImage
  /** The leader epochs of the metadata log that led to `image`. */
  readonly spans: readonly EpochSpan[]
  /** The old log's highest known end offset and epoch. The new snapshot is placed far beyond both. */
  readonly after: SnapshotId
  readonly lost: readonly number[]
}

/**
 * Backs up the metadata folder, then writes the snapshot that starts the new quorum. Returns the path of the backup.
 * The caller must hold the log directory's lock.
 */
export function writeNewQuorum(
  disk: Disk,
  { folder, voter, image, spans, after, lost }: NewQuorum,
  nowMs: number,
): string {
  const id = { endOffset: after.endOffset + OFFSET_GAP, epoch: after.epoch + EPOCH_GAP }
  disk.makeDirectory(folder)
  disk.syncDirectory(dirname(folder))
  const log = { topic: METADATA_TOPIC, partition: 0, topicId: METADATA_TOPIC_ID, startOffset: 0, endOffset: null }
  const copy = setFolderAside(disk, folder, {
    ...log,
    // The kind 'loss' makes this copy show up in monitoring. Only the copy can undo a mistaken recovery.
    kind: 'loss',
    reason: 'recover-quorum replaced it',
    timeMs: nowMs,
  })
  // Add the recovery to the history file before writing the snapshot. A crash in between is harmless, because the new
  // history entry is ignored until its snapshot exists.
  const recovery = { ...id, startOffset: spans.at(-1)!.endOffset, timeMs: nowMs, isFromStart: true, lost }
  writeHistoryFile(disk, folder, { spans: [...spans, recovery], followsRecovery: false })
  const content = { id, lastContainedLogTimestamp: nowMs, kraftVersion: 1, voters: [voter] }
  const writer = new SnapshotWriter(disk, folder, content, () => nowMs)
  try {
    for (const record of recoveredRecords(image, lost)) writer.append(record)
    writer.finishNow()
  } catch (error) {
    writer.discard()
    throw error
  }
  // Let the node become leader even if corruption has removed metadata records: the operator has chosen this log.
  disk.remove(`${folder}/${ABSTAINS_NAME}`)
  disk.syncDirectory(folder)
  return copy.path
}

function* recoveredRecords(image: MetadataImage, lost: readonly number[]): Iterable<MetadataRecord> {
  const hasElr = isElrEnabled(image)
  for (const record of imageToRecords(image)) {
    if (record.type === 'RegisterBrokerRecord' && lost.includes(record.value.brokerId)) {
      yield { ...record, value: { ...record.value, fenced: true } }
    } else if (record.type === 'PartitionRecord') {
      const { topicId, partitionId } = record.value
      const partition = image.topics.byId(topicId)!.partitions[partitionId]!
      yield { ...record, value: { ...record.value, ...withoutLost(partition, lost, hasElr) } }
    } else if (record.type !== 'ProducerIdsRecord') yield record
  }
  const nextProducerId = image.producerIds.nextProducerId + PRODUCER_ID_GAP
  yield { type: 'ProducerIdsRecord', version: 0, value: { brokerId: -1, brokerEpoch: -1, nextProducerId } }
}

/**
 * Removes the lost nodes from a partition's ISR, ELR and leadership. This is needed because surviving brokers drop out
 * of the ISR when they register again. The ISR would then hold only lost nodes, and the partition would stay offline.
 */
function withoutLost(partition: PartitionImage, lost: readonly number[], hasElr: boolean) {
  const survives = (id: number) => !lost.includes(id)
  const orNull = (ids: readonly number[]) => (ids.length === 0 ? null : [...ids])
  const isr = partition.isr.filter(survives)
  const { leader } = partition
  return {
    // If all ISR members are lost and ELR is disabled, keep the old ISR, because it must not be empty then.
    isr: isr.length > 0 || hasElr ? isr : [...partition.isr],
    leader: survives(leader) ? leader : (partition.replicas.find(id => isr.includes(id)) ?? NO_LEADER),
    leaderEpoch: partition.leaderEpoch + EPOCH_GAP,
    partitionEpoch: partition.partitionEpoch + EPOCH_GAP,
    eligibleLeaderReplicas: orNull(partition.elr.filter(survives)),
    lastKnownElr: orNull(partition.lastKnownElr.filter(survives)),
  }
}

/** Returns the partitions whose in-sync and eligible leader replicas were all on lost nodes. */
export function orphanedPartitions(image: MetadataImage, lost: readonly number[]): string[] {
  return [...image.topics.all()].flatMap(({ name, partitions }) =>
    partitions.flatMap(({ isr, elr }, number) =>
      [...isr, ...elr].every(id => lost.includes(id)) ? [`${name}-${number}`] : [],
    ),
  )
}
