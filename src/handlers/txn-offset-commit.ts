import { ErrorCode } from '#protocol/errors.js'
import { TxnOffsetCommit } from '#protocol/messages/txn-offset-commit.js'
import type { VerificationGuard } from '#storage/producers/verification-guards.js'
import { OFFSETS_TOPIC } from '../controller/internal-topics.js'
import { coordinatorError } from '../coordinator/coordinator-error.js'
import type { PartitionErrors } from '../coordinator/group/group-commands.js'
import { commitFailed } from '../coordinator/group/group-coordinator.js'
import { errorForOldClients, type PartitionVerifier } from '../coordinator/transaction/partition-verifier.js'
import type { TransactionRequest } from '../coordinator/transaction/transaction-coordinator.js'
import { lookUpIn } from '../replication/partition/partition-lookup.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import { errorCodeOf, isExpectedError } from '../replication/replication-error.js'
import { handler } from '../request/handler.js'
import { committedPartitions, type OffsetServices } from './support/committed-partitions.js'

const LOADING_FROM = 2
const ABORTABLE_FROM = 4
const ADDS_PARTITION_FROM = 5
const TOPIC_IDS_FROM = 6

export interface TxnOffsetCommitServices extends OffsetServices {
  readonly replicas: ReplicaManager
  readonly partitionVerifier: PartitionVerifier
}

/**
 * TxnOffsetCommit 0-6.
 * Behaviour: stores offsets of a group as part of a transaction, which is verified first, as for Produce. The offsets
 *            take effect when the transaction is committed. Unknown partitions fail alone, as in OffsetCommit.
 * Needs:     WRITE on the transactional id, READ on the group and the topic.
 * Versions:  2 leader epoch, COORDINATOR_LOAD_IN_PROGRESS (before: COORDINATOR_NOT_AVAILABLE), 3 flexible, member and
 *            generation (KIP-447), 4 TRANSACTION_ABORTABLE (before: INVALID_TXN_STATE), 5 adds the partition of the
 *            group to the transaction (KIP-890), 6 topic ids instead of names, GROUP_ID_NOT_FOUND for an unknown group
 *            (before: ILLEGAL_GENERATION).
 */
export const txnOffsetCommit = handler(
  TxnOffsetCommit,
  async (services: TxnOffsetCommitServices, request, { apiVersion }, permissions) => {
    permissions.require('WRITE', 'TRANSACTIONAL_ID', request.transactionalId)
    permissions.require('READ', 'GROUP', request.groupId)
    const usesIds = apiVersion >= TOPIC_IDS_FROM
    const { known, results } = committedPartitions(request.topics, services.topics, usesIds, permissions)
    if (known.length === 0) return { topics: results.topics }
    const { groupId, memberId, groupInstanceId, producerId, producerEpoch, generationIdOrMemberEpoch } = request
    const { errorCode, guard } = await verify(services, request, apiVersion)
    const committed =
      errorCode === ErrorCode.NONE
        ? await services.groups.commitTransactional({
            groupId,
            memberId,
            groupInstanceId,
            generationId: generationIdOrMemberEpoch,
            knowsMemberEpochs: apiVersion >= TOPIC_IDS_FROM,
            producer: { producerId, producerEpoch, guard },
            topics: known,
          })
        : commitFailed({ topics: known }, errorCode)
    return { topics: results.merge(apiVersion >= LOADING_FROM ? committed.topics : withoutLoading(committed.topics)) }
  },
)

interface Verdict {
  readonly errorCode: ErrorCode
  /** Proves to the log that the transaction was verified. Null on error, or if it is already open in that log. */
  readonly guard: VerificationGuard | null
}

/** Verifies that the group's partition of `__consumer_offsets` is in the producer's open transaction (KIP-890). */
async function verify(
  { groups, replicas, partitionVerifier }: TxnOffsetCommitServices,
  request: TransactionRequest & { readonly groupId: string },
  apiVersion: number,
): Promise<Verdict> {
  const { groupId, transactionalId, producerId, producerEpoch } = request
  if (groupId === '') return rejected(ErrorCode.INVALID_GROUP_ID)
  const partition = groups.partitionOf(groupId)
  const addsPartition = apiVersion >= ADDS_PARTITION_FROM
  let guard: VerificationGuard | null
  try {
    const replica = replicas.partitionOf(OFFSETS_TOPIC, partition)
    replica.requireLeader(-1)
    const begin = () =>
      replica.appender.beginVerification({ producerId, producerEpoch, addsPartition }, replicas.wallTime())
    const begun = lookUpIn(replica, begin)
    guard = begun instanceof Promise ? await begun : begun
  } catch (error) {
    if (!isExpectedError(error)) throw error
    return rejected(errorCodeOf(error))
  }
  if (guard === null) return { errorCode: ErrorCode.NONE, guard }
  const partitions = [{ topic: OFFSETS_TOPIC, partition }]
  const producer = { producerId, producerEpoch }
  const [code] = await partitionVerifier.verify(transactionalId, producer, partitions, addsPartition)
  if (code === ErrorCode.NONE) return { errorCode: code, guard }
  return rejected(apiVersion >= ABORTABLE_FROM ? code! : errorForOldClients(code!))
}

function rejected(code: ErrorCode): Verdict {
  return { errorCode: coordinatorError(code), guard: null }
}

/** Replaces COORDINATOR_LOAD_IN_PROGRESS, which producers before Kafka 2.0 may treat as fatal. */
function withoutLoading(topics: PartitionErrors['topics']): PartitionErrors['topics'] {
  const codeOf = (code: ErrorCode) =>
    code === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ? ErrorCode.COORDINATOR_NOT_AVAILABLE : code
  return topics.map(topic => ({
    ...topic,
    partitions: topic.partitions.map(({ partitionIndex, errorCode }) => ({
      partitionIndex,
      errorCode: codeOf(errorCode),
    })),
  }))
}
