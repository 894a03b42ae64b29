import { ErrorCode } from '#protocol/errors.js'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { ListPartitionReassignments } from '#protocol/messages/list-partition-reassignments.js'
import type { Client } from '../client.js'
import { checked, type ResponseStatus } from '../failure.js'
import { byTopic, inOrder, nameOf, type TopicPartition } from '../partitions.js'

export interface Reassignment extends TopicPartition {
  /** The target replicas, or null to cancel the reassignment in progress. */
  readonly replicas: readonly number[] | null
}

export async function moving(client: Client) {
  const { topics } = await client.retrying(async () => {
    // Try any broker first. With KRaft, all forward the request, and `controllerId` is just a random broker.
    const forwarded = await client.toAny(ListPartitionReassignments, {})
    if (forwarded.errorCode !== ErrorCode.NOT_CONTROLLER) return checked(forwarded, 'reassignments')
    const { controllerId } = await client.metadata([])
    return checked(await client.toBroker(controllerId, ListPartitionReassignments, {}), 'reassignments')
  })
  return inOrder(
    topics.flatMap(({ name, partitions }) =>
      partitions.map(one => ({
        topic: name,
        partition: one.partitionIndex,
        replicas: one.replicas,
        adding: one.addingReplicas,
        removing: one.removingReplicas,
      })),
    ),
  )
}

/** Starts or cancels reassignments. Resolves with the refused ones, keyed by partition name. */
export async function reassign(client: Client, changes: readonly Reassignment[]): Promise<Map<string, ResponseStatus>> {
  const topics = byTopic(changes, ({ partition, replicas }) => ({ partitionIndex: partition, replicas }))
  const request = { topics, timeoutMs: client.brokerTimeoutMs }
  const { responses } = await client.toController('reassignments', AlterPartitionReassignments, request, all => [all])
  return new Map(
    responses.flatMap(({ name: topic, partitions }) =>
      partitions
        .filter(({ errorCode }) => errorCode !== ErrorCode.NONE)
        .map(result => [nameOf({ topic, partition: result.partitionIndex }), result] as const),
    ),
  )
}
