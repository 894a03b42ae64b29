import { ErrorCode } from '#protocol/errors.js'
import { DescribeProducers, type DescribeProducersResponse } from '#protocol/messages/describe-producers.js'
import type { RequestOf } from '#protocol/schema.js'
import { entryOf } from '../base/lists.js'
import { topicNameProblem } from '../controller/topic-name.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import { errorCodeOf, isExpectedError } from '../replication/replication-error.js'
import { handler } from '../request/handler.js'
import { DENIALS } from '../security/acl/authorizer.js'
import { RepeatedItems } from './support/repeated-items.js'

export interface DescribeProducersServices {
  readonly replicas: ReplicaManager
}

type AskedTopic = RequestOf<typeof DescribeProducers>['topics'][number]
type PartitionResponse = DescribeProducersResponse['topics'][number]['partitions'][number]

const NO_SUCH_TOPIC = 'This server does not host this topic-partition.'

/**
 * DescribeProducers 0.
 * Behaviour: returns the producers that a replica on this broker knows, with sequence number, time and open
 *            transaction. Followers respond too. A partition that the request names twice has two results (see
 *            `RepeatedItems` for the limit).
 * Needs:     READ on the topic.
 */
export const describeProducers = handler(
  DescribeProducers,
  ({ replicas }: DescribeProducersServices, { topics }, _context, permissions) => {
    const isAllowed = topics.map(
      ({ name }) => topicNameProblem(name) !== null || permissions.allows('READ', 'TOPIC', name),
    )
    const loading = loadProducers(
      replicas,
      topics.filter((_, index) => isAllowed[index]),
    )
    const respond = () => buildResponse(replicas, topics, isAllowed)
    return loading.length === 0 ? respond() : Promise.allSettled(loading).then(respond)
  },
)

/** Starts to load the producer state of the requested replicas, where needed. `describe` reports any load error. */
function loadProducers(replicas: ReplicaManager, topics: readonly AskedTopic[]): Promise<void>[] {
  const asked = topics.flatMap(({ name, partitionIndexes }) => {
    const hosted = replicas.topics.byName(name)?.hosted ?? []
    return partitionIndexes.flatMap(index => hosted[index] ?? [])
  })
  return [...new Set(asked)].flatMap(partition => (partition.isOffline ? null : partition.log.prepare()) ?? [])
}

function buildResponse(replicas: ReplicaManager, topics: readonly AskedTopic[], isAllowed: readonly boolean[]) {
  const repeated = new RepeatedItems()
  const described = new Map<string, Map<number, PartitionResponse>>()
  return {
    topics: topics.map(({ name, partitionIndexes }, at) => {
      const problem = topicNameProblem(name)
      if (!isAllowed[at]) {
        const { errorCode, errorMessage } = DENIALS.TOPIC
        return { name, partitions: partitionIndexes.map(index => failed(index, errorCode, errorMessage)) }
      }
      const known = entryOf(described, name, () => new Map<number, PartitionResponse>())
      const partitions = partitionIndexes.map(partitionIndex => {
        const before = known.get(partitionIndex)
        if (before !== undefined) repeated.add(before)
        const partition = before ?? describe(replicas, name, partitionIndex, problem)
        known.set(partitionIndex, partition)
        return partition
      })
      return { name, partitions }
    }),
  }
}

function describe(
  replicas: ReplicaManager,
  topic: string,
  partitionIndex: number,
  problem: string | null,
): PartitionResponse {
  if (problem !== null) return failed(partitionIndex, ErrorCode.INVALID_TOPIC_EXCEPTION, problem)
  try {
    const partition = replicas.partitionOf(topic, partitionIndex)
    // Throws if the log directory is offline.
    partition.requireEpoch(-1, false)
    const activeProducers = partition.log.activeProducers().map(producer => ({
      producerId: producer.producerId,
      producerEpoch: producer.producerEpoch,
      lastSequence: producer.lastSequence,
      lastTimestamp: producer.lastTimestamp,
      coordinatorEpoch: producer.coordinatorEpoch,
      currentTxnStartOffset: producer.currentTransactionStartOffset,
    }))
    return { partitionIndex, errorCode: ErrorCode.NONE, errorMessage: null, activeProducers }
  } catch (error) {
    if (!isExpectedError(error)) throw error
    // Kafka has a message for an unknown topic, but none for an unknown partition of a known topic.
    const isKnown = replicas.topics.byName(topic) !== undefined
    return failed(partitionIndex, errorCodeOf(error), isKnown ? null : NO_SUCH_TOPIC)
  }
}

function failed(partitionIndex: number, errorCode: number, errorMessage: string | null): PartitionResponse {
  return { partitionIndex, errorCode, errorMessage, activeProducers: [] }
}
