import { ErrorCode } from '#protocol/errors.js'
import type { ShareAcknowledgeRequest } from '#protocol/messages/share-acknowledge.js'
import { isStagingPartition } from '../config/copy-writer.js'
import type { StateResult } from '../coordinator/share/share-state.js'
import type { HostedTopic, TopicIndex } from '../replication/partition/topic-index.js'
import type { Permissions } from '../security/acl/authorizer.js'
import { areWellFormed } from './partition/acknowledge.js'
import { type SharePartition, SUCCESS } from './partition/share-partition.js'
import type { DeliveryConfig } from './share-config.js'
import type { SharePartitions } from './share-partitions.js'
import type { ShareSession } from './share-sessions.js'

const NOT_LOADED: StateResult = {
  errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  errorMessage: 'This server does not host this topic-partition.',
}

/** The maximum number of duplicate partitions in a request. Each duplicate can scan all in-flight records. */
const REPEATS_MAX = 100

export interface Requester {
  readonly session: ShareSession
  readonly permissions: Permissions
  readonly config: DeliveryConfig
}

export interface AcknowledgedPartition {
  readonly topicId: string
  readonly index: number
  result: StateResult
}

/** Checks that the partition exists and that the client may read it. Returns an error code, or NONE. */
export function accessCode(topic: HostedTopic | undefined, index: number, permissions: Permissions): ErrorCode {
  if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID
  if (!permissions.allows('READ', 'TOPIC', topic.name)) return ErrorCode.TOPIC_AUTHORIZATION_FAILED
  if (isStagingPartition(topic.name, index) && !permissions.allows('ALTER', 'CLUSTER')) {
    return ErrorCode.TOPIC_AUTHORIZATION_FAILED
  }
  const exists = !topic.isRemoved && index >= 0 && index < topic.partitionCount
  return exists ? ErrorCode.NONE : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
}

/** Applies the acknowledgements of a request. Calls `done` when all are committed or have failed. */
export function acknowledgeAll(
  topics: TopicIndex,
  shares: SharePartitions,
  { session, permissions, config }: Requester,
  request: Pick<ShareAcknowledgeRequest, 'topics' | 'isRenewAck'>,
  done: (partitions: readonly AcknowledgedPartition[]) => void,
): void {
  const all: AcknowledgedPartition[] = []
  const seen = new Set<SharePartition>()
  let repeats = 0
  let hasValid = false
  let waiting = 1

  const finishOne = (): void => {
    if (--waiting > 0) return
    // List the failures again at the end, so that they win if the request names a partition twice. As in Kafka, a
    // request without any valid acknowledgement gets only the failures.
    const failed = all.filter(({ result }) => result !== SUCCESS)
    done(hasValid ? all.concat(failed) : failed)
  }

  for (const { topicId, partitions } of request.topics) {
    const topic = topics.byId(topicId)
    for (const { partitionIndex: index, acknowledgementBatches: batches } of partitions) {
      const entry: AcknowledgedPartition = { topicId, index, result: SUCCESS }
      all.push(entry)

      const isMalformed = topic !== undefined && !areWellFormed(batches, request.isRenewAck)
      const errorCode = isMalformed ? ErrorCode.INVALID_REQUEST : accessCode(topic, index, permissions)
      if (errorCode !== ErrorCode.NONE) entry.result = { errorCode, errorMessage: null }
      if (errorCode !== ErrorCode.NONE || batches.length === 0) continue
      hasValid = true

      const share = shares.find(session.groupId, topic!.hosted[index])
      if (share === undefined) {
        entry.result = NOT_LOADED
        continue
      }
      if (seen.has(share) && ++repeats > REPEATS_MAX) {
        entry.result = { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: null }
        continue
      }

      seen.add(share)
      waiting++
      share.acknowledge(session.memberId, batches, config, result => {
        entry.result = result
        finishOne()
      })
    }
  }

  finishOne()
}
