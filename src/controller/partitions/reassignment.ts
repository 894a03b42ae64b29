import { ApiError, ErrorCode } from '#protocol/errors.js'
import type {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from '#protocol/messages/alter-partition-reassignments.js'
import type {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from '#protocol/messages/list-partition-reassignments.js'
import type { MetadataImage, PartitionImage, TopicImage } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { reportsLogEnds } from '../../metadata/registration/recovery-features.js'
import { allowsUncleanElection, isReassigning } from '../cluster-view.js'
import {
  batchTooLargeError,
  type Command,
  type ControllerContext,
  type ItemError,
  itemError,
  NO_ERROR,
  toItemError,
  USER_RECORDS_MAX,
} from '../command.js'
import { shownTopicName } from '../topic-name.js'
import { endGrowth } from '../topics/default-factor.js'
import { checkManualAssignment } from '../topics/replica-assignment.js'
import { type SequentialChanges, sequentialChanges } from './partition-changer.js'
import { type AwaitedMove, afterMoves } from './planned-moves.js'

const NOT_CANCELLED = itemError(
  ErrorCode.REQUEST_TIMED_OUT,
  'The reassignment was not cancelled, because its leader could not hand over to one of the old replicas. Try again.',
)

/**
 * Starts, changes or cancels the reassignment of partitions. For example, while a partition moves from brokers [1, 2]
 * to [2, 3], its replicas are [2, 3, 1]. They become [2, 3] once broker 3 is in sync, or [2, 1] after a cancellation.
 * If the request itself replaces a leader, the response waits for the hand-over.
 */
export function alterPartitionReassignments(
  request: AlterPartitionReassignmentsRequest,
): Command<AlterPartitionReassignmentsResponse> {
  return context => {
    const records: MetadataRecord[] = []
    const changes = sequentialChanges(context)
    const awaited: AwaitedMove[] = []
    const { allowReplicationFactorChange } = request
    const changedIds = new Set<string>()

    const responses = request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex, replicas }) => {
        const result = alterOne(context, changes, name, partitionIndex, replicas, allowReplicationFactorChange)
        if (result.record !== null) {
          records.push(result.record)
          changedIds.add(context.image.topics.byName(name)!.id)
        }
        if (records.length > USER_RECORDS_MAX) throw batchTooLargeError()
        const response = { partitionIndex, ...result.error }
        const topic = result.error === NO_ERROR ? context.image.topics.byName(name)! : null
        if (topic === null || !context.moves.isWaiting(topic.id, partitionIndex)) return response

        // A reassignment goes on without its request. A cancellation that has to wait has changed nothing yet.
        const { addingReplicas } = topic.partitions[partitionIndex]!
        const settle = (partition: PartitionImage | undefined): void => {
          const isKept = replicas === null && addingReplicas.some(id => partition?.replicas.includes(id))
          if (isKept) Object.assign(response, NOT_CANCELLED)
        }
        awaited.push({ topicId: topic.id, partitionId: partitionIndex, settle })
        return response
      }),
    }))

    // The user has chosen the replicas of these topics, so the controller must add no more.
    for (const id of changedIds) records.push(...endGrowth(context, id))

    // Kafka responds to an empty request with an empty message instead of null.
    const isForNothing = request.topics.length === 0
    const response = {
      throttleTimeMs: 0,
      allowReplicationFactorChange: isForNothing || allowReplicationFactorChange,
      errorCode: ErrorCode.NONE,
      errorMessage: isForNothing ? '' : null,
      responses,
    }
    return afterMoves({ records, response }, awaited)
  }
}

interface Altered {
  readonly record: MetadataRecord | null
  readonly error: ItemError
}

function alterOne(
  context: ControllerContext,
  changes: SequentialChanges,
  topicName: string,
  partitionIndex: number,
  replicas: readonly number[] | null,
  mayChangeFactor: boolean,
): Altered {
  try {
    const topic = context.image.topics.byName(topicName)
    if (topic === undefined) {
      const message = `Unable to find a topic named ${shownTopicName(topicName)}.`
      throw new ApiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message)
    }
    const partition = changes.partition(topic, partitionIndex)
    if (partition === undefined) {
      const message = `Unable to find partition ${topicName}:${partitionIndex}.`
      throw new ApiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message)
    }

    if (replicas === null && !isReassigning(partition)) {
      return { record: null, error: { errorCode: ErrorCode.NO_REASSIGNMENT_IN_PROGRESS, errorMessage: null } }
    }
    const record =
      replicas === null
        ? cancel(context, changes, topic, partitionIndex, partition)
        : reassign(context, changes, topic, partitionIndex, partition, replicas, mayChangeFactor)
    return { record, error: NO_ERROR }
  } catch (error) {
    if (error instanceof ApiError) return { record: null, error: toItemError(error) }
    throw error
  }
}

function cancel(
  context: ControllerContext,
  { change }: SequentialChanges,
  topic: TopicImage,
  partitionId: number,
  partition: PartitionImage,
) {
  const replicas = partition.replicas.filter(replica => !partition.addingReplicas.includes(replica))
  const isr = partition.isr.filter(replica => !partition.addingReplicas.includes(replica))
  const target = { replicas, isr, removingReplicas: [], addingReplicas: [] }
  if (isr.length > 0) return change(topic, partitionId, { target, election: 'online' })

  const [first] = replicas
  if (first === undefined) {
    const message = 'Invalid replica assignment: addingReplicas contains all replicas.'
    throw new ApiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message)
  }

  // None of the old replicas is in sync, so cancelling the reassignment would lose records.
  if (!allowsUncleanElection(context, topic.name)) {
    throw new ApiError(
      ErrorCode.INVALID_REPLICA_ASSIGNMENT,
      `Unable to revert partition assignment for ${topic.name}:${partitionId} because it would require an unclean ` +
        'leader election.',
    )
  }

  if (replicas.every(replica => reportsLogEnds(context.image.cluster.broker(replica)))) {
    return change(topic, partitionId, { target, election: 'unclean', mayEmptyIsr: true })
  }
  return change(topic, partitionId, { target: { ...target, isr: [first] }, election: 'unclean' })
}

function reassign(
  context: ControllerContext,
  { change }: SequentialChanges,
  topic: TopicImage,
  partitionId: number,
  partition: PartitionImage,
  replicas: readonly number[],
  mayChangeFactor: boolean,
) {
  checkManualAssignment(context.image.cluster, replicas, null, partition.replicas)
  const settled = partition.replicas.filter(replica => !partition.removingReplicas.includes(replica))
  if (!mayChangeFactor && settled.length !== replicas.length) {
    throw new ApiError(
      ErrorCode.INVALID_REPLICATION_FACTOR,
      `The replication factor is changed from ${settled.length} to ${replicas.length}`,
    )
  }
  // A replica that is being added stays in addingReplicas only if the new target contains it. (Kafka always keeps it; a
  // reassignment back to the original replicas then never completes.)
  const isNew = (replica: number): boolean =>
    !partition.replicas.includes(replica) || partition.addingReplicas.includes(replica)
  const addingReplicas = replicas.filter(isNew).sort((a, b) => a - b)
  const removingReplicas = partition.replicas.filter(replica => !replicas.includes(replica)).sort((a, b) => a - b)
  const target = { replicas: [...replicas, ...removingReplicas], addingReplicas, removingReplicas }
  return change(topic, partitionId, { target, election: 'online' })
}

/** Lists the ongoing reassignments, either for the requested topics or for all topics. */
export function listPartitionReassignments(
  image: MetadataImage,
  request: ListPartitionReassignmentsRequest,
): ListPartitionReassignmentsResponse {
  const topics: { name: string; partitions: ReturnType<typeof ongoing>[] }[] = []
  const list = (topic: TopicImage, numbers: Iterable<number>): void => {
    const partitions: ReturnType<typeof ongoing>[] = []
    for (const number of numbers) {
      const partition = topic.partitions[number]
      if (partition !== undefined && isReassigning(partition)) partitions.push(ongoing(number, partition))
    }
    if (partitions.length > 0) topics.push({ name: topic.name, partitions })
  }
  if (request.topics === null) for (const topic of image.topics.all()) list(topic, topic.partitions.keys())
  else {
    for (const { name, partitionIndexes } of request.topics) {
      const topic = image.topics.byName(name)
      if (topic !== undefined) list(topic, partitionIndexes)
    }
  }
  return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null, topics }
}

function ongoing(partitionIndex: number, { replicas, addingReplicas, removingReplicas }: PartitionImage) {
  return { partitionIndex, replicas, addingReplicas, removingReplicas }
}
