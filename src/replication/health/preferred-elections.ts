import { ErrorCode, errorName } from '#protocol/errors.js'
import { ElectLeaders } from '#protocol/messages/elect-leaders.js'
import { batches, groupBy } from '../../base/lists.js'
import type { ControllerChannel } from '../../peers/controller-channel.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'

export interface PreferredElectionsParts {
  readonly controller: ControllerChannel
  readonly clock: Clock
  readonly logger: Logger
}

const PREFERRED = 0
/** The maximum number of partitions in one ElectLeaders request. */
const BATCH_MAX = 1000
const TIMEOUT_MS: Millis = 30_000

/**
 * Asks the controller to elect the preferred leaders of partitions. A failure is only logged, because
 * `auto.leader.rebalance.enable` elects them later.
 */
export async function electPreferred(parts: PreferredElectionsParts, partitions: readonly Partition[]): Promise<void> {
  const { controller, clock, logger } = parts
  const text = 'cannot take back the leaderships of a log directory: they return with the next preferred election'
  try {
    for (const batch of batches(partitions, BATCH_MAX)) {
      const byTopic = groupBy(batch, ({ topic }) => topic.name)
      const topicPartitions = [...byTopic].map(([topic, all]) => ({ topic, partitions: all.map(({ index }) => index) }))
      const request = { electionType: PREFERRED, topicPartitions, timeoutMs: TIMEOUT_MS }
      const { errorCode = ErrorCode.NONE } = await controller.call(ElectLeaders, request, clock.now() + TIMEOUT_MS)
      if (errorCode !== ErrorCode.NONE) return logger.warn({ reason: errorName(errorCode as ErrorCode) }, text)
    }
  } catch (error) {
    logger.warn({ reason: String(error) }, text)
  }
}
