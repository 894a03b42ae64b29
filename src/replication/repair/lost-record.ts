/** Asks the other replicas what a log should have, when its own files cannot tell. */

import { SegmentReading } from '#storage/integrity/segment-reading.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { Segment } from '#storage/segment/segment.js'
import { findLineageId } from '../../metadata/registration/integrity-feature.js'
import type { Partition } from '../partition/partition.js'
import { type Answer, askPeer } from './peer-tag.js'
import type { SourceParts } from './sources.js'

/**
 * A log that has lost its integrity record may have lost segments too. The offsets before its start, if a replica in
 * sync has them, and those between its segments are marked for repair. If the record is stale, all compacted segments
 * are marked. The doubt stays until other replicas can tell.
 */
export async function settleDoubt(parts: SourceParts, partition: Partition, nowMs: number): Promise<void> {
  const { log } = partition
  const { integrity, truncations } = log.state
  const gaps = await findGaps(log)
  const answers = await askStarts(parts, partition)
  if (partition.log !== log || log.isClosed || log.state.truncations !== truncations) return
  if (integrity.isStartDoubted && !settleStart(partition, answers, nowMs)) return

  // Compaction leaves gaps too. A replica that has its record then supplies no batches for them.
  const hasWitness = answers.some(answer => answer?.kind === 'intact')
  if ((gaps.length > 0 || integrity.isStale) && !hasWitness && answers.includes(null)) return
  if (integrity.isStale) {
    const { segments, cleanedOffset } = log.state
    const cleaned = segments.slice(0, -1).filter(({ baseOffset }) => baseOffset < cleanedOffset)
    integrity.compactedBelow = log.state.endOffsetOf(cleaned.at(-1)!)
    if (hasWitness) log.markOutdated(cleaned, 'older files have replaced those of a compacted log', nowMs)
  }
  for (const [segment, fromOffset] of hasWitness ? gaps : []) {
    if (segment.isRemoved || segment.damage.length > 0) continue
    const range = {
      fromOffset,
      toOffset: log.state.endOffsetOf(segment),
      position: segment.size,
      endPosition: segment.size,
    }
    log.markDamaged(segment, [
      { ...range, kind: 'outdated', reason: 'the integrity record is lost, and the log has gaps' },
    ])
  }
  integrity.doubtStart(-1)
}

/** Returns the closed segments that end before the next one, with their end offsets. Suspects unreadable ones. */
async function findGaps({ state }: PartitionLog): Promise<[Segment, number][]> {
  const gaps: [Segment, number][] = []
  for (const segment of state.segments.slice(0, -1)) {
    const reading = new SegmentReading(state, segment)
    const endOffset = (await reading.lookUp(() => segment.readNextOffset())) ?? Infinity
    if (endOffset === Infinity) state.environment.suspect(state.pathOf(reading.name))
    if (Math.max(endOffset, state.logStartOffset) < reading.toOffset) gaps.push([segment, endOffset])
    segment.closeIdleFiles()
  }
  return gaps
}

/** Returns false while a replica may have earlier records, but is down or not in sync. */
function settleStart(partition: Partition, answers: readonly (Answer | null)[], nowMs: number): boolean {
  const { log } = partition
  const { integrity, localStartOffset, isTiered } = log.state
  const deletedBelow = Math.max(0, ...answers.map(answer => answer?.deletedBelow ?? 0))
  const startOf = ({ nextOffset, baseOffset }: Answer): number => Math.max(nextOffset, baseOffset, deletedBelow)
  const mayHaveMore = (one: Answer | null) => one === null || (one.kind !== 'absent' && startOf(one) < localStartOffset)
  const [best] = answers
    .flatMap(one => (one !== null && mayHaveMore(one) && one.committedBelow >= localStartOffset ? [one] : []))
    .sort((left, right) => startOf(left) - startOf(right))
  if (best === undefined && deletedBelow < localStartOffset && answers.some(mayHaveMore)) return false
  integrity.doubtStart(0)
  if (best !== undefined) log.restoreStart(best.baseOffset, isTiered ? log.logStartOffset : startOf(best), nowMs)
  partition.wakeLater()
  return true
}

/** Raises the log start offset over missing first records, if all other replicas have deleted them by now. */
export async function dropExpiredStart(parts: SourceParts, partition: Partition, missingEnd: number): Promise<void> {
  const { log } = partition
  const answers = await askStarts(parts, partition)
  if (partition.log !== log || log.isClosed || answers.length === 0 || log.isTiered) return
  const start = Math.min(missingEnd, ...answers.map(answer => (answer?.kind === 'intact' ? answer.nextOffset : 0)))
  log.advanceStart(Math.min(start, partition.highWatermark), 0)
}

/** Null stands for a broker that does not answer. Kafka and older versions are left out. */
function askStarts({ nodeId, peers, image }: SourceParts, partition: Partition): Promise<(Answer | null)[]> {
  const { replicas, topic, index, log } = partition
  const question = { action: 'start', topicId: topic.id, partition: index, fromOffset: log.localStartOffset }
  const others = replicas.filter(id => id !== nodeId && findLineageId(image()?.cluster.broker(id)) !== null)
  return Promise.all(others.map(id => askPeer(peers, id, question)))
}
