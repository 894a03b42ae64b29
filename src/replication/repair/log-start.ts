/** Asks the other replicas where their logs start, when the beginning of this replica's log is in doubt. */

import { findLineageId } from '../../metadata/registration/integrity-feature.js'
import type { Partition } from '../partition/partition.js'
import { type Answer, askPeer } from './peer-tag.js'
import type { SourceParts } from './sources.js'

/**
 * A log that has lost its integrity record may have lost its first segments too. If a replica in sync starts earlier,
 * those offsets are marked for repair. The doubt stays while a replica that may have them cannot confirm that.
 */
export async function settleStart(parts: SourceParts, partition: Partition, nowMs: number): Promise<void> {
  const { log } = partition
  const { integrity, logStartOffset } = log.state
  const answers = await askStarts(parts, partition)
  if (partition.log !== log || log.isClosed || !integrity.isStartDoubted) return
  const deletedBelow = Math.max(0, ...answers.map(answer => answer?.deletedBelow ?? 0))
  const startOf = ({ nextOffset }: Answer): number => Math.max(nextOffset, deletedBelow)
  const mayHaveMore = (one: Answer | null) => one === null || (one.kind !== 'absent' && startOf(one) < logStartOffset)
  const [best] = answers
    .flatMap(one => (one !== null && mayHaveMore(one) && one.committedBelow >= logStartOffset ? [one] : []))
    .sort((left, right) => startOf(left) - startOf(right))
  if (best === undefined && deletedBelow < logStartOffset && answers.some(mayHaveMore)) return
  integrity.doubtStart(0)
  if (best !== undefined) log.restoreStart(best.baseOffset, startOf(best), nowMs)
  partition.wakeLater()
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
  const question = { action: 'start', topicId: topic.id, partition: index, fromOffset: log.logStartOffset }
  const others = replicas.filter(id => id !== nodeId && findLineageId(image()?.cluster.broker(id)) !== null)
  return Promise.all(others.map(id => askPeer(peers, id, question)))
}
