/** Asks the other replicas which records a log should have, if the log's own files no longer show that. */

import type { Answer } from '#protocol/ottla/peer-tag.js'
import type { OffsetRange } from '#protocol/ottla/scrub-tag.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import { findLostEnd, skipLostFiles } from '#storage/integrity/lost-files.js'
import { findLineageId } from '../metadata/registration/integrity-feature.js'
import type { Partition } from '../replication/partition/partition.js'
import { askPeer } from './ask-peer.js'
import type { SourceParts } from './sources.js'

/**
 * Finds out which records a log has lost, if its integrity record (the file that lists its segments) is missing or
 * outdated. Whatever removed that file may have removed segments too, so we call such a log *doubted*. This function
 * asks the other replicas, and marks these parts for repair:
 *
 * - the offsets before the log's start, if an in-sync replica has them;
 * - the gaps between the log's segments;
 * - all compacted segments, if the integrity record was overwritten with an older version of itself.
 *
 * If a replica whose answer we need does not respond, `isDoubted` stays true, and a later call tries again.
 */
export async function settleDoubt(parts: SourceParts, partition: Partition, nowMs: number): Promise<void> {
  const { log } = partition
  const { integrity, truncations } = log
  const files = new LogRepair(log)
  const gaps = await files.findGaps()
  const answers = await askStarts(parts, partition)
  if (partition.log !== log || log.isClosed || log.truncations !== truncations) return
  if (integrity.isStartDoubted && !settleStart(partition, answers, nowMs)) return

  // A witness is another replica that still knows which segments it should have. If there is a witness, we try to
  // refill each of our gaps. This is harmless if compaction made the gap: the witness has no batches there either.
  const hasWitness = answers.some(answer => answer?.kind === 'intact')
  if ((gaps.length > 0 || integrity.isStale) && !hasWitness && answers.includes(null)) return
  files.endDoubt(gaps, hasWitness, nowMs)
}

/**
 * Decides from the other replicas' answers where the log should start. If our log starts too late, marks the missing
 * offsets for repair. Returns false if it cannot decide yet, because a replica that may have earlier records is down or
 * not in sync.
 */
function settleStart(partition: Partition, answers: readonly (Answer | null)[], nowMs: number): boolean {
  const { log } = partition
  const { localStartOffset, isTiered } = log
  const deletedBelow = Math.max(0, ...answers.map(answer => answer?.deletedBelow ?? 0))
  const startOf = ({ nextOffset, baseOffset }: Answer): number => Math.max(nextOffset, baseOffset, deletedBelow)
  const mayHaveMore = (one: Answer | null) => one === null || (one.kind !== 'absent' && startOf(one) < localStartOffset)
  const [best] = answers
    .flatMap(one => (one !== null && mayHaveMore(one) && one.committedBelow >= localStartOffset ? [one] : []))
    .sort((left, right) => startOf(left) - startOf(right))
  if (best === undefined && deletedBelow < localStartOffset && answers.some(mayHaveMore)) return false
  const files = new LogRepair(log)
  files.endStartDoubt()
  if (best !== undefined) files.restoreStart(best.baseOffset, isTiered ? log.logStartOffset : startOf(best), nowMs)
  partition.wakeLater()
  return true
}

/**
 * If this log lacks its first records and all other replicas have deleted them, raises the log start offset past those
 * records.
 */
export async function dropExpiredStart(parts: SourceParts, partition: Partition, missingEnd: number): Promise<void> {
  const { log } = partition
  const answers = await askStarts(parts, partition)
  if (partition.log !== log || log.isClosed || answers.length === 0 || log.isTiered) return
  const start = Math.min(missingEnd, ...answers.map(answer => (answer?.kind === 'intact' ? answer.nextOffset : 0)))
  log.advanceStart(Math.min(start, partition.highWatermark), 0)
}

/**
 * If this log has lost its first files, raises its start to the first offset that any replica still has. Resolves with
 * the skipped offsets, or null.
 */
export async function skipLostStart(parts: SourceParts, partition: Partition): Promise<OffsetRange | null> {
  const { log } = partition
  if (log.isTiered || findLostEnd(log) === 0) return null
  const answers = await askStarts(parts, partition, log.logStartOffset + 1)
  if (partition.log !== log || log.isClosed || log.isTiered || answers.length < partition.replicas.length - 1)
    return null
  const starts = answers.map(answer => {
    if (answer === null) return 0
    return answer.kind === 'absent' ? Infinity : Math.max(answer.nextOffset, answer.lostBelow)
  })
  const start = Math.min(findLostEnd(log), partition.highWatermark, ...starts)
  const fromOffset = log.logStartOffset
  if (start <= fromOffset) return null
  skipLostFiles(log, start)
  return { fromOffset, toOffset: start }
}

/**
 * Asks the other replicas where their logs start. The result has null for each broker that does not answer. Brokers
 * that run Kafka are not asked.
 */
function askStarts(
  { nodeId, peers, image }: SourceParts,
  partition: Partition,
  fromOffset = partition.log.localStartOffset,
): Promise<(Answer | null)[]> {
  const { replicas, topic, index } = partition
  const question = { action: 'start', topicId: topic.id, partition: index, fromOffset }
  const others = replicas.filter(id => id !== nodeId && findLineageId(image()?.cluster.broker(id)) !== null)
  return Promise.all(others.map(id => askPeer(peers, id, question)))
}
