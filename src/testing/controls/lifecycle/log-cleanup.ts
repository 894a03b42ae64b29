import { CompactionAbortedError, compact } from '#storage/compaction/compaction.js'
import { planCompaction } from '#storage/compaction/compaction-plan.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import type { NodeParts } from '../../../broker/node-parts.js'
import { OFFSETS_TOPIC, TRANSACTION_TOPIC } from '../../../controller/internal-topics.js'
import type { Partition } from '../../../replication/partition/partition.js'
import type { Millis } from '../../../runtime/ports.js'
import type { Tier } from '../../../tiered/tier.js'
import type { LogAges, UndatedSegment } from './log-ages.js'
import { nextTurn } from './settle.js'

/** Yields a node's online replicas, except those of __consumer_offsets and __transaction_state. */
export function* userReplicas({ broker }: NodeParts): Generator<Partition> {
  for (const partition of broker?.replicas.onlinePartitions() ?? []) {
    const { name } = partition.topic
    if (name !== OFFSETS_TOPIC && name !== TRANSACTION_TOPIC && !partition.log.isClosed) yield partition
  }
}

/**
 * Runs retention and compaction after the virtual clock has jumped from the time `from` to `wallTime`. The node's own
 * periodic cleanup does not see the jump, because it uses real time.
 */
export async function cleanLogs(node: NodeParts, ages: LogAges, from: Millis, wallTime: Millis): Promise<void> {
  await node.broker?.replicas.cleaner.exclusively(async () => {
    for (const partition of userReplicas(node)) {
      enforceRetention(node, partition, ages, wallTime)
      if (!partition.config.cleanupPolicy.compact || !node.config().get('log.cleaner.enable')) continue
      try {
        // Compact twice: the first pass starts each tombstone's `delete.retention.ms` timer, and the second pass
        // removes the expired tombstones.
        const first = Math.min(from + partition.config.minCompactionLagMs, wallTime)
        for (const time of new Set([first, wallTime])) await compactAll(node, partition, ages, time)
      } catch (error) {
        // Ignore an aborted compaction: the topic was deleted, or the node was stopped.
        if (!(error instanceof CompactionAbortedError)) throw error
      }
    }
  })
}

function enforceRetention({ broker, ports }: NodeParts, partition: Partition, ages: LogAges, wallTime: Millis): void {
  const { log, config, highWatermark } = partition
  const startBefore = log.logStartOffset
  if (config.cleanupPolicy.delete && config.retentionMs >= 0) {
    for (const segment of ages.segmentsOf(log, remoteSegmentsOf(broker!.tier, partition))) {
      if (wallTime - segment.wallTime < config.retentionMs || segment.endOffset > highWatermark) break
      log.advanceStart(segment.endOffset)
    }
  }
  log.deleteOldSegments(ports.clock.wallTime(), highWatermark)
  if (log.logStartOffset !== startBefore) broker!.replicas.onLogStartMoved(partition)
}

/** Lists the segments that are only in the object store. Tiering deletes them once the log start has passed them. */
function remoteSegmentsOf(tier: Tier | null, { topic, index, log }: Partition): UndatedSegment[] {
  const { logStartOffset, localStartOffset, logEndOffset } = log
  if (tier === null || logStartOffset >= localStartOffset) return []
  const of = { topic: topic.name, topicId: topic.id, partition: index }
  const lineage = { epochs: log.epochEntries(), logStartOffset, logEndOffset }
  return [...tier.catalog.segmentsFrom(of, lineage, logStartOffset)]
    .filter(({ startOffset }) => startOffset < localStartOffset)
    .map(({ startOffset, endOffset, maxTimestampMs }) => ({
      baseOffset: startOffset,
      endOffset: Math.min(endOffset + 1, localStartOffset),
      largestTimestamp: maxTimestampMs,
    }))
}

/** Compacts a partition regardless of its dirty ratio, so that the result does not depend on record sizes. */
async function compactAll(node: NodeParts, partition: Partition, ages: LogAges, wallTime: Millis): Promise<void> {
  const { log, config, directory } = partition
  if (partition.future !== null) return
  const segments = ages.segmentsOf(log)
  const lagMs = config.minCompactionLagMs
  const young = segments.find(segment => lagMs > 0 && wallTime - segment.wallTime < lagMs)
  const endOffset = Math.min(partition.lastStableOffset, young?.baseOffset ?? segments.at(-1)?.endOffset ?? 0)
  const options = node.config()
  const pace = (): Promise<void> => nextTurn(node.ports.clock)
  // Compact in several passes if necessary: a pass ends early when the offset map is full.
  for (let offset = log.logStartOffset; offset < endOffset && !log.isClosed;) {
    const plan = planCompaction(log, offset, endOffset, Number.POSITIVE_INFINITY)
    if (plan.cleanableBytes === 0) return
    const map = new OffsetMap(
      options.get('log.cleaner.dedupe.buffer.size'),
      options.get('log.cleaner.io.buffer.load.factor'),
    )
    const result = await compact(log, plan, { nowMs: wallTime, map, pace, runJob: node.broker!.replicas.runJob })
    if (result.endOffset <= offset || log.isClosed) return
    offset = result.endOffset
    directory.checkpointCleanerOffset(log, offset)
  }
}
