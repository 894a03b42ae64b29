import { ApiError, ErrorCode } from '#protocol/errors.js'
import { ListOffsets, type ListOffsetsRequest } from '#protocol/messages/list-offsets.js'
import { LAST_EPOCH_TAG } from '#protocol/ottla/last-epoch-tag.js'
import type { ResponseOf } from '#protocol/schema.js'
import { groupBy } from '../base/lists.js'
import { listLastEpochs } from '../repair/log-ends/log-end-reporter.js'
import { readErrorCode } from '../replication/fetch/fetch-reading.js'
import { findOffset } from '../replication/partition/offset-lookup.js'
import type { Partition } from '../replication/partition/partition.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import { pipelinedHandler } from '../request/handler.js'
import type { Millis } from '../runtime/ports.js'
import { splitAllowed } from '../security/acl/authorizer.js'
import { mergeTopics } from './support/merged-topics.js'

const CONSUMER = -1
const DEBUGGING_CONSUMER = -2
const READ_UNCOMMITTED = 0
const READ_COMMITTED = 1

/** The limit on parallel offset lookups per request. Each lookup may hold a record batch in memory. */
const LOOKUPS_AT_ONCE_MAX = 8

/** The first version with OFFSET_NOT_AVAILABLE, the error of a new leader without a high watermark (KIP-207). */
const OFFSET_NOT_AVAILABLE_FROM = 5

/** Special timestamps, each with the version that introduced it. */
const SPECIAL_FROM: ReadonlyMap<number, number> = new Map([
  [-1, 0],
  [-2, 0],
  [-3, 7],
  [-4, 8],
  [-5, 9],
  [-6, 11],
])

type PartitionRequest = ListOffsetsRequest['topics'][number]['partitions'][number]
type PartitionResponse = ResponseOf<typeof ListOffsets>['topics'][number]['partitions'][number]

/**
 * ListOffsets 1-11.
 * Behaviour: returns the offset of the first record at or after a timestamp. Negative timestamps are special: -1 means
 *            the end of the log as far as the client may read it, -2 the log start offset, -3 the record with the
 *            greatest timestamp, -4 the local log start offset, -5 and -6 offsets of tiered storage. If there is no
 *            such record, the offset is -1 without an error. A search in remote records ends with REQUEST_TIMED_OUT
 *            after the request's timeout, or after `remote.list.offsets.request.timeout.ms`.
 * Needs:     DESCRIBE on the topic.
 * Versions:  2 isolation, 4 leader epochs, 5 OFFSET_NOT_AVAILABLE, 6 flexible, 7 timestamp -3, 8 timestamp -4, 9
 *            timestamp -5, 10 timeout, 11 timestamp -6.
 */
export const listOffsets = pipelinedHandler(
  'lookup',
  ListOffsets,
  async ({ replicas }: { readonly replicas: ReplicaManager }, request, { apiVersion }, permissions) => {
    const { isolationLevel } = request
    const asked = { version: apiVersion, startedAt: replicas.now(), ...request }
    if (isolationLevel !== READ_UNCOMMITTED && isolationLevel !== READ_COMMITTED) {
      // Kafka has no specific error code for an unknown isolation level.
      throw new ApiError(ErrorCode.UNKNOWN_SERVER_ERROR, `unknown isolation level ${isolationLevel}`)
    }

    const { allowed, denied } = splitAllowed(request.topics, ({ name }) =>
      permissions.allows('DESCRIBE', 'TOPIC', name),
    )

    const topics: { name: string; partitions: PartitionResponse[] }[] = []
    const lookups: (() => Promise<void>)[] = []
    for (const { name, partitions } of mergeTopics(allowed)) {
      const byIndex = groupBy(partitions, ({ partitionIndex }) => partitionIndex)
      const responses: PartitionResponse[] = []
      for (const [partitionIndex, mentions] of byIndex) {
        const at = responses.push({ partitionIndex, errorCode: ErrorCode.INVALID_REQUEST }) - 1
        if (mentions.length > 1) continue
        lookups.push(async () => {
          responses[at] = await lookUp(replicas, name, mentions[0]!, asked)
        })
      }
      topics.push({ name, partitions: responses })
    }

    // Run the lookups with limited concurrency. All workers share one iterator.
    const waiting = lookups.values()
    const work = async (): Promise<void> => {
      for (const run of waiting) await run()
    }
    await Promise.all(Array.from({ length: Math.min(LOOKUPS_AT_ONCE_MAX, lookups.length) }, work))

    for (const { name, partitions } of denied) {
      const errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED
      topics.push({ name, partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })) })
    }
    return { topics }
  },
)

async function lookUp(
  replicas: ReplicaManager,
  topic: string,
  { partitionIndex, timestamp, currentLeaderEpoch }: PartitionRequest,
  request: ListOffsetsRequest & { readonly version: number; readonly startedAt: Millis },
): Promise<PartitionResponse> {
  const { replicaId, isolationLevel, version, startedAt, timeoutMs } = request
  const nothing = { partitionIndex, timestamp: -1, offset: -1, leaderEpoch: -1 }

  if (timestamp < 0 && (SPECIAL_FROM.get(timestamp) ?? Infinity) > version) {
    return { errorCode: ErrorCode.UNSUPPORTED_VERSION, ...nothing }
  }

  let partition: Partition | undefined
  try {
    partition = replicas.partitionOf(topic, partitionIndex)
    const found = await findOffset(partition, {
      timestamp,
      currentLeaderEpoch,
      reader: replicaId !== CONSUMER ? 'replica' : isolationLevel === READ_COMMITTED ? 'committed' : 'uncommitted',
      onlyLeader: replicaId !== DEBUGGING_CONSUMER,
      startedAt,
      timeoutMs,
    })
    const { offset, leaderEpoch } = found
    const response = {
      partitionIndex,
      errorCode: ErrorCode.NONE,
      timestamp: found.exactTimestamp ?? found.timestamp,
      offset,
      leaderEpoch,
    }
    if (!LAST_EPOCH_TAG.isIn(request)) return response

    const { log } = partition
    await log.prepareEpochs()
    const last = listLastEpochs(log).at(-1)
    return { ...response, ...(last && LAST_EPOCH_TAG.write(last.epoch)) }
  } catch (error) {
    const code = readErrorCode(error, partition)
    if (code === ErrorCode.UNKNOWN_SERVER_ERROR && !(error instanceof ApiError)) throw error
    const isOld = code === ErrorCode.OFFSET_NOT_AVAILABLE && version < OFFSET_NOT_AVAILABLE_FROM
    return { errorCode: isOld ? ErrorCode.LEADER_NOT_AVAILABLE : code, ...nothing }
  }
}
