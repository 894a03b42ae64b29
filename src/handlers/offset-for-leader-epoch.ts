import { ErrorCode } from '#protocol/errors.js'
import { OffsetForLeaderEpoch } from '#protocol/messages/offset-for-leader-epoch.js'
import type { RequestOf } from '#protocol/schema.js'
import { lookUpIn } from '../replication/partition/partition-lookup.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import { errorCodeOf, isExpectedError } from '../replication/replication-error.js'
import { pipelinedHandler } from '../request/handler.js'
import { splitAllowed } from '../security/acl/authorizer.js'

type PartitionRequest = RequestOf<typeof OffsetForLeaderEpoch>['topics'][number]['partitions'][number]

interface EpochEnd {
  readonly errorCode: ErrorCode
  readonly partition: number
  readonly leaderEpoch: number
  readonly endOffset: number
}

/**
 * OffsetForLeaderEpoch 2-4.
 * Behaviour: returns the end offset of the requested epoch, or of the largest smaller one; -1 and -1 if it is unknown.
 *            Followers and consumers use it to detect that the log was truncated.
 * Needs:     CLUSTER_ACTION on the cluster, or DESCRIBE on the topic.
 * Versions:  3 replica id, 4 flexible.
 */
export const offsetForLeaderEpoch = pipelinedHandler(
  'lookup',
  OffsetForLeaderEpoch,
  ({ replicas }: { readonly replicas: ReplicaManager }, { topics, replicaId }, _context, permissions) => {
    const isBroker = permissions.allowsQuietly('CLUSTER_ACTION', 'CLUSTER')
    const { allowed, denied } = splitAllowed(
      topics,
      ({ topic }) => isBroker || permissions.allows('DESCRIBE', 'TOPIC', topic),
    )
    const results = allowed.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(asked => findEpochEnd(replicas, topic, asked, replicaId)),
    }))
    const refusals = denied.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition }) => ({ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, partition })),
    }))

    // Respond synchronously, unless a lookup has to wait for the disk.
    if (results.every(isFound)) return { topics: [...results, ...refusals] }
    const found = results.map(async ({ topic, partitions }) => ({ topic, partitions: await Promise.all(partitions) }))
    return Promise.all(found).then(all => ({ topics: [...all, ...refusals] }))
  },
)

function isFound(result: {
  topic: string
  partitions: unknown[]
}): result is { topic: string; partitions: EpochEnd[] } {
  return !result.partitions.some(end => end instanceof Promise)
}

function findEpochEnd(
  replicas: ReplicaManager,
  topic: string,
  asked: PartitionRequest,
  replicaId: number,
): EpochEnd | Promise<EpochEnd> {
  const { partition, currentLeaderEpoch, leaderEpoch } = asked
  const failed = (error: unknown): EpochEnd => {
    if (!isExpectedError(error)) throw error
    return { errorCode: errorCodeOf(error), partition, leaderEpoch: -1, endOffset: -1 }
  }
  try {
    const replica = replicas.partitionOf(topic, partition)
    replica.requireLeader(currentLeaderEpoch)
    if (replicaId < 0) replica.requireReadable()
    // After a restart, each consumer that had caught up asks for the epoch of the last batch, which needs no disk.
    if (replicaId < 0 && replica.log.endsWithUnloadedEpoch(leaderEpoch))
      return { errorCode: ErrorCode.NONE, partition, leaderEpoch, endOffset: replica.log.logEndOffset }
    const findEnd = (): EpochEnd => {
      replica.requireLeader(currentLeaderEpoch)
      const end = replica.logWithEpoch.endOffsetOf(leaderEpoch)
      if (end.epoch !== leaderEpoch) replica.log.requireCompleteEpochs()
      return { errorCode: ErrorCode.NONE, partition, leaderEpoch: end.epoch, endOffset: end.endOffset }
    }
    // Load only the epochs. The producer state and the end of the active segment would take several more reads.
    const found = lookUpIn(replica, findEnd, log => log.prepareEpochs())
    return found instanceof Promise ? found.catch(failed) : found
  } catch (error) {
    return failed(error)
  }
}
