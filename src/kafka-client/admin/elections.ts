import { ErrorCode } from '#protocol/errors.js'
import { DescribeTopicPartitions } from '#protocol/messages/describe-topic-partitions.js'
import { ElectLeaders } from '#protocol/messages/elect-leaders.js'
import type { ResponseOutputOf } from '#protocol/schema.js'
import { batches } from '../../base/lists.js'
import type { Client } from '../client.js'
import { type ApiOutcome, checked, fallback } from '../failure.js'
import { byTopic, nameOf, type PartitionInfo, type TopicPartition } from '../partitions.js'

/** The errors of the partitions whose election has failed, by partition name. */
export type ElectionErrors = Map<string, ApiOutcome>

const ELECTION_TYPES = { preferred: 0, unclean: 1 } as const
/** Keeps a request below the 10,000 records that a controller writes at once. */
const PARTITIONS_PER_REQUEST = 5000

export function lacksPreferredLeader({ leader, replicas }: PartitionInfo): boolean {
  return leader !== replicas[0]
}

/** Whether the preferred replica is in sync but not the leader. */
export function isElectable(partition: PartitionInfo): boolean {
  return lacksPreferredLeader(partition) && partition.isr.includes(partition.replicas[0]!)
}

/** Elects leaders for the partitions. Resolves with the failures, keyed by partition name. */
export async function runElection(
  client: Client,
  type: keyof typeof ELECTION_TYPES,
  partitions: readonly TopicPartition[],
): Promise<ElectionErrors> {
  const failures = new Map<string, ApiOutcome>()
  for (const batch of batches(partitions, PARTITIONS_PER_REQUEST)) {
    const topicPartitions = byTopic(batch, one => one.partition).map(one => ({ ...one, topic: one.name }))
    const request = { electionType: ELECTION_TYPES[type], topicPartitions, timeoutMs: client.brokerTimeoutMs }
    const response = await client.toController('the election', ElectLeaders, request, whole => [whole])
    for (const { topic, partitionResult } of response.replicaElectionResults) {
      for (const result of partitionResult) {
        if (result.errorCode === ErrorCode.NONE || result.errorCode === ErrorCode.ELECTION_NOT_NEEDED) continue
        failures.set(nameOf({ topic, partition: result.partitionId }), result)
      }
    }
  }
  return failures
}

export interface EligibleLeaders {
  /** The eligible leader replicas (ELR): they have left the ISR, but have all committed records. */
  readonly elr: readonly number[]
  readonly lastKnownElr: readonly number[]
}

type Described = ResponseOutputOf<typeof DescribeTopicPartitions>

/** Reads the ELR of the topics' partitions, keyed by partition name. Before Kafka 3.8, the result is empty. */
export async function readEligibleLeaders(client: Client, names: readonly string[]) {
  const found = new Map<string, EligibleLeaders>()
  // A request without names would describe all topics.
  if (names.length === 0) return found
  const topics = names.map(name => ({ name }))
  let cursor: Described['nextCursor'] = null
  do {
    const response: Described | null = await client
      .toAny(DescribeTopicPartitions, { topics, cursor })
      .catch(fallback(null, ErrorCode.UNSUPPORTED_VERSION))
    for (const topic of response?.topics ?? []) {
      for (const one of checked(topic, `topic '${topic.name}'`).partitions) {
        const name = nameOf({ topic: topic.name!, partition: one.partitionIndex })
        found.set(name, { elr: one.eligibleLeaderReplicas ?? [], lastKnownElr: one.lastKnownElr ?? [] })
      }
    }
    cursor = response?.nextCursor ?? null
  } while (cursor !== null)
  return found
}
