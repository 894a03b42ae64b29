import { ErrorCode } from '#protocol/errors.js'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { ListPartitionReassignments } from '#protocol/messages/list-partition-reassignments.js'
import { allFinished } from '../../base/concurrency.js'
import { groupBy, sum } from '../../base/lists.js'
import type { Client } from '../client.js'
import { type ApiOutcome, checked } from '../failure.js'
import { byTopic, findTopics, inOrder, nameOf, type TopicPartition } from '../partitions.js'
import { readLogDirs } from './brokers.js'
import type { Survey } from './survey.js'

export interface Reassignment extends TopicPartition {
  /** The target replicas, or null to cancel the reassignment in progress. */
  readonly replicas: readonly number[] | null
}

export async function moving(client: Client) {
  const { topics } = await client.retrying(async () => {
    // Try any broker first. In a KRaft cluster, every broker forwards this request to the controller.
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
export async function reassign(client: Client, changes: readonly Reassignment[]): Promise<Map<string, ApiOutcome>> {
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

/** Adds the copied and total bytes to each reassignment. Both are null if the leader reports no size. */
export async function withCopiedBytes(survey: Survey, rows: Awaited<ReturnType<typeof moving>>) {
  // List all topics, because asking by name fails for a moving topic that the user may not describe.
  const topics = rows.length === 0 ? [] : await findTopics(survey.client, null)
  const partitions = new Map(topics.flatMap(topic => topic.partitions.map(one => [nameOf(one), one] as const)))
  const replicas = rows.flatMap(row =>
    [partitions.get(nameOf(row))?.leader ?? [], row.adding].flat().map(broker => ({ ...row, broker })),
  )
  const sizes = await replicaSizes(survey, replicas)
  return rows.map(row => {
    const { leader = null, isr = row.replicas.filter(id => !row.adding.includes(id)) } =
      partitions.get(nameOf(row)) ?? {}
    const sizeAt = (broker: number | null) => sizes.get(`${broker} ${nameOf(row)}`)
    const waitingFor = row.replicas.filter(id => !isr.includes(id) && !row.removing.includes(id))
    const size = sizeAt(leader)
    if (size === undefined) return { ...row, waitingFor, copiedBytes: null, totalBytes: null }
    const copied = row.adding.map(id => (isr.includes(id) ? size : Math.min(sizeAt(id) ?? 0, size)))
    return { ...row, waitingFor, copiedBytes: sum(copied), totalBytes: size * row.adding.length }
  })
}

/** Reads the sizes of replicas. The keys name the broker and the partition: '1 orders-0'. */
async function replicaSizes(survey: Survey, replicas: readonly (TopicPartition & { readonly broker: number })[]) {
  const sizes = new Map<string, number>()
  await allFinished(
    [...groupBy(replicas, ({ broker }) => broker)].map(async ([broker, held]) => {
      const topics = byTopic(held, ({ partition }) => partition).map(one => ({ ...one, topic: one.name }))
      const logDirs = (await readLogDirs(survey, broker, topics)) ?? []
      for (const { name: topic, partitions } of logDirs.flatMap(logDir => logDir.topics)) {
        for (const { partitionIndex: partition, partitionSize, isFutureKey } of partitions) {
          if (!isFutureKey) sizes.set(`${broker} ${nameOf({ topic, partition })}`, partitionSize)
        }
      }
    }),
  )
  return sizes
}
