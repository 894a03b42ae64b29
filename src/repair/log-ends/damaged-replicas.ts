import type { LogEnds } from '#protocol/ottla/log-ends-tag.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { MetadataImage } from '../../metadata/image.js'
import { isMisplaced } from '../../replication/directories/log-choice.js'
import type { Logger } from '../../runtime/ports.js'
import { named } from '../../runtime/text.js'

interface StartingBroker {
  readonly nodeId: number
  readonly directories: readonly LogDirectory[]
  readonly logger: Logger
}

/**
 * Finds the replicas of a starting broker that the controller may elect, although their log is missing or ends before
 * its checkpointed high watermark. A clean shutdown does not prove that nobody has deleted files since.
 */
export function findDamagedReplicas(broker: StartingBroker, image: MetadataImage): LogEnds['damaged'] {
  const { nodeId, directories, logger } = broker
  const damaged: LogEnds['damaged'] = []
  const shortened: string[] = []

  for (const topic of image.topics.all()) {
    for (const [partition, { isr, elr, replicas }] of topic.partitions.entries()) {
      if (!isr.includes(nodeId) && !elr.includes(nodeId)) continue

      const name = `${topic.name}-${partition}`
      let endOffset = -1
      let highWatermark = 0
      let hasLostTail = false
      for (const directory of directories) {
        const log = directory.get(topic.name, partition)
        if (log !== undefined && (log.topicId ?? topic.id) === topic.id && !isMisplaced(log, { replicas })) {
          endOffset = Math.max(endOffset, log.logEndOffset)
          // A clean shutdown checkpoints the high watermark of every log. If the checkpoint has no entry for this log,
          // we cannot tell whether the log has lost its last records. To be safe, we treat it as having lost them.
          const isUnvouched = directory.wasCleanShutdown && !directory.checkpointedHighWatermarks.has(name)
          hasLostTail ||= (log.integrity.hasLostTail || isUnvouched) && replicas.length > 1
        }
        highWatermark = Math.max(highWatermark, directory.checkpointedHighWatermarks.get(name) ?? 0)
      }

      if (endOffset >= highWatermark && !hasLostTail) continue
      // Warn only if a checkpoint proves that records were lost. Without one, the log may never have been created.
      if (highWatermark > 0 || hasLostTail) shortened.push(name)
      if (highWatermark > 0 || replicas.length > 1) damaged.push({ topicId: topic.id, partition })
    }
  }

  if (shortened.length > 0) {
    const fields = { partitions: shortened.length, names: named(shortened) }
    logger.warn(
      fields,
      'logs may have lost committed records while this broker was down: only other replicas can have them',
    )
  }
  return damaged
}
