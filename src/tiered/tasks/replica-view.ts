import type { EpochEntry } from '#storage/log/epochs/epoch-history.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { Partition } from '../../replication/partition/partition.js'
import { epochsBetween } from '../metadata/lineage.js'
import type { Lineage, TieredPartitionId } from '../remote-segment.js'
import type { TieringContext } from './task-context.js'

export function idOf({ topic, index }: Partition): TieredPartitionId {
  return { topic: topic.name, topicId: topic.id, partition: index }
}

/** Takes a snapshot of a log's leader epochs and offsets. Throws ColdRead if the epochs are not in memory. */
export function lineageOf(log: PartitionLog): Lineage {
  return { epochs: log.epochEntries(), logStartOffset: log.logStartOffset, logEndOffset: log.logEndOffset }
}

/** Updates the log's highest remote offset, and runs local retention if it has risen. May throw ColdRead. */
export function noteRemoteOffset({ metadata, enforceRetention }: TieringContext, partition: Partition): void {
  const { log } = partition
  const of = idOf(partition)
  if (!log.isTiered || log.isClosed) return
  const before = log.highestRemoteOffset
  log.noteUploaded(metadata.segmentsOf(of)?.highestOffset(lineageOf(log), log.localStartOffset) ?? -1)
  partition.noteUploads(metadata.isReady(of))
  if (log.highestRemoteOffset > before) enforceRetention(partition)
}

/**
 * Restores the leader epochs of remote records from the segment metadata, because new followers need them. These epochs
 * get lost when a damaged `leader-epoch-checkpoint` is rebuilt from the local batches. May throw ColdRead.
 */
export function restoreLostEpochs({ metadata }: TieringContext, partition: Partition): void {
  const { log } = partition
  const lineage = lineageOf(log)
  const knownFrom = lineage.epochs[0]?.[1] ?? log.logEndOffset
  if (!log.isTiered || knownFrom <= log.logStartOffset) return
  const earlier: EpochEntry[] = []
  let reached = 0
  for (const { segment, fromOffset, endOffset } of metadata.segmentsOf(idOf(partition))?.rangesFrom(lineage, 0) ?? []) {
    if (fromOffset >= knownFrom) break
    earlier.push(...epochsBetween(segment.epochs, fromOffset, endOffset + 1))
    reached = endOffset + 1
  }
  // A follower's remote log metadata may be behind, so `earlier` may end before the log's first known epoch begins. In
  // that case the follower adds nothing yet. Epochs can only be prepended, so it could not fill the hole later.
  if (partition.isLeader || reached >= knownFrom) log.prependEpochs(earlier)
}
