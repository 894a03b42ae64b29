import { ErrorCode } from '#protocol/errors.js'
import { ZERO_UUID } from '#protocol/schema.js'
import type { GroupCoordinator } from '../../coordinator/group/group-coordinator.js'
import type { Permissions } from '../../security/acl/authorizer.js'
import { PartitionResults } from './partition-results.js'

interface CommittedTopic<Partition> {
  readonly name: string
  readonly topicId: string
  readonly partitions: readonly Partition[]
}

/**
 * Splits the partitions of an OffsetCommit or TxnOffsetCommit. `known` lists those that exist and for which the client
 * has READ permission. `results` has an error for each of the others. `usesIds`: the request names topics by id.
 */
export function committedPartitions<Partition extends { readonly partitionIndex: number }>(
  topics: readonly CommittedTopic<Partition>[],
  lookup: TopicLookup,
  usesIds: boolean,
  permissions: Permissions,
): { readonly known: readonly CommittedTopic<Partition>[]; readonly results: PartitionResults } {
  const results = new PartitionResults(usesIds)
  const known: CommittedTopic<Partition>[] = []
  for (const { name: givenName, topicId: givenId, partitions } of topics) {
    const name = usesIds ? (lookup.topicNameOf(givenId) ?? '') : givenName
    const topicId = usesIds ? givenId : (lookup.topicIdOf(name) ?? ZERO_UUID)
    const refuse = ({ partitionIndex }: Partition, errorCode: ErrorCode) =>
      results.add(name, topicId, [{ partitionIndex, errorCode }])
    const errorCode = usesIds && name === '' ? ErrorCode.UNKNOWN_TOPIC_ID : topicError(name, topicId, permissions)
    if (errorCode !== ErrorCode.NONE) {
      results.add(name, topicId, [])
      for (const partition of partitions) refuse(partition, errorCode)
      continue
    }
    const existing = partitions.filter(({ partitionIndex }) => lookup.hasPartition(name, partitionIndex))
    for (const partition of partitions) {
      if (!lookup.hasPartition(name, partition.partitionIndex)) refuse(partition, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    }
    if (existing.length > 0) known.push({ name, topicId, partitions: existing })
  }
  return { known, results }
}

function topicError(name: string, topicId: string, permissions: Permissions): ErrorCode {
  if (!permissions.allows('READ', 'TOPIC', name)) return ErrorCode.TOPIC_AUTHORIZATION_FAILED
  return topicId === ZERO_UUID ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.NONE
}

/** What handlers need to know about topics. */
export interface TopicLookup {
  /** The id of a topic, or undefined if there is no topic with this name. */
  topicIdOf(name: string): string | undefined
  /** The name of a topic, or undefined if there is no topic with this id. */
  topicNameOf(topicId: string): string | undefined
  hasPartition(name: string, partition: number): boolean
}

export interface OffsetServices {
  readonly groups: GroupCoordinator
  readonly topics: TopicLookup
}
