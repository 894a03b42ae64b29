import { requestCodec } from '#protocol/codec.js'
import { ApiError, ErrorCode, errorName, ProtocolError } from '#protocol/errors.js'
import { encodeResponse } from '#protocol/frame.js'
import {
  type CopiesRequest,
  type CopiesResponse,
  isWriteCopies,
  type PartitionWrite,
  WRITES_MAX,
  WriteCopies,
  type WriteResult,
} from '#protocol/ottla/write-copies.js'
import { Reader } from '#protocol/reader.js'
import { parseCopyWriter } from '../../config/copy-writer.js'
import { type ItemError, itemError, NO_ERROR } from '../../controller/command.js'
import { CopyAppend } from '../../copies/copy-append.js'
import { CopyWaits } from '../../copies/copy-waits.js'
import { copySupportProblem } from '../../metadata/registration/copy-feature.js'
import type { Partition } from '../../replication/partition/partition.js'
import { KeptRequest } from '../../replication/produce/kept-request.js'
import type { ReplicaManager } from '../../replication/replica-manager.js'
import { apiError, errorCodeOf } from '../../replication/replication-error.js'
import type { Change } from '../../request/audit/audited-apis.js'
import type { AuditServices } from '../../request/audit/request-audit.js'
import { permissionsOf, type RawVariant } from '../../request/handler.js'
import type { RawRequest } from '../../request/raw-handler.js'
import type { RequestContext } from '../../request/request-context.js'
import type { Clock, Millis } from '../../runtime/ports.js'
import type { Permissions } from '../../security/acl/authorizer.js'

export interface CopyWritesServices extends AuditServices {
  readonly replicas: ReplicaManager
  readonly clock: Clock
}

const VERSION = 1
const TIMEOUT_MS_MAX: Millis = 60_000

/**
 * Handles WriteCopies. As with Produce, the records stay in the receive buffer, and that memory is returned before the
 * wait for replication: the followers' fetches may need it.
 */
export const copyWrites: RawVariant<CopyWritesServices> = {
  matches: ({ buffer, start, end }) => isWriteCopies(buffer, start, end),
  handleRaw(services, raw) {
    const { correlationId, channel } = raw
    const kept = new KeptRequest(raw)
    const request = decode(kept)
    const response = channel.responses.defer('serial', kept.copiedBytes)
    const finishAudit = beginAudit(services, request, kept.context())
    void appendAll(services, kept, request)
      .finally(() => {
        kept.release()
        response.allowNext?.()
      })
      .then(results => Promise.all(results))
      .then(
        (results): CopiesResponse => ({ ...NO_ERROR, results }),
        (error): CopiesResponse => ({ ...describeError(error), results: [] }),
      )
      .then(copies => {
        finishAudit(copies)
        response.send(encodeResponse(WriteCopies, VERSION, correlationId, { markers: [], copies }))
      })
  },
}

/**
 * Notes which writes delete records or abort transactions, and returns a function that logs them with their results.
 * Appends are not audited, as with Produce. The config change that gives a topic its copy writer is.
 */
function beginAudit({ replicas, audit }: CopyWritesServices, { writes }: CopiesRequest, context: RequestContext) {
  const requested = writes.flatMap(({ topicId, partition, startOffset, abortsOpen }, index) => {
    const hosted = replicas.topics.byId(topicId)?.hosted[partition]
    if (hosted === undefined) return []
    const details: string[] = []
    if (startOffset > hosted.log.logStartOffset)
      details.push(`partition ${partition} delete before offset ${startOffset}`)
    if (abortsOpen) details.push(`partition ${partition} abort open transactions`)
    return details.length === 0 ? [] : [{ object: `topic ${hosted.topic.name}`, details, index }]
  })

  return ({ errorCode, results }: CopiesResponse): void => {
    const changes: Change[] = requested.map(one => ({ ...one, errorCode: results[one.index]?.errorCode ?? errorCode }))
    // Tools give up if their first request, which has no writes, is denied. It is then the only trace of the attempt.
    if (changes.length === 0 && errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) {
      changes.push({ object: 'cluster', errorCode })
    }
    if (changes.length > 0) audit?.writeTagged('WriteCopies', changes, context)
  }
}

function decode(kept: KeptRequest): CopiesRequest {
  try {
    const reader = new Reader(kept.buffer, kept.start, kept.end, 2 * WRITES_MAX)
    const { copies } = requestCodec(WriteCopies, VERSION).read(reader)
    if (copies === null) throw new ProtocolError('the field with the copies is null')
    return copies
  } catch (error) {
    kept.release()
    throw error
  }
}

/** Resolves when the request's bytes are no longer needed. Each of the results then still waits for replication. */
async function appendAll(
  services: CopyWritesServices,
  raw: RawRequest,
  request: CopiesRequest,
): Promise<Promise<WriteResult>[]> {
  const { replicas, clock } = services
  const permissions = permissionsOf(services, WriteCopies, raw.context())
  if (!permissions.allows('ALTER', 'CLUSTER')) {
    throw apiError('CLUSTER_AUTHORIZATION_FAILED', 'Restoring and mirroring need ALTER on the cluster.')
  }
  if (request.writes.length === 0) {
    const problem = replicas.image && copySupportProblem(replicas.image.cluster)
    if (problem !== null) throw apiError('UNSUPPORTED_VERSION', problem)
    return []
  }
  const writer = parseCopyWriter(request.writer)
  if (writer === null) throw apiError('INVALID_REQUEST', 'The copy writer is malformed.')
  const waits = new CopyWaits(clock, replicas.parking, raw.channel, Math.min(request.timeoutMs, TIMEOUT_MS_MAX))
  const appends = request.writes.map(async write => {
    const append = new CopyAppend(replicas, findPartition(replicas, write, permissions), writer, waits)
    await append.append(write)
    return append
  })
  const results = request.writes.map(({ startOffset }, index) =>
    appends[index]!.then(append => append.commit(startOffset)).catch(failedWrite),
  )
  await Promise.allSettled(appends)
  return results
}

function findPartition(replicas: ReplicaManager, write: PartitionWrite, permissions: Permissions): Partition {
  const topic = replicas.topics.byId(write.topicId)
  if (topic === undefined) throw new ApiError(ErrorCode.UNKNOWN_TOPIC_ID)
  if (!permissions.allows('WRITE', 'TOPIC', topic.name)) throw new ApiError(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  return replicas.partitionOf(topic.name, write.partition)
}

function failedWrite(error: Error): WriteResult {
  return { ...describeError(error), leaderEpoch: -1, startOffset: -1, endOffset: -1, open: [] }
}

function describeError(error: Error): ItemError {
  const code = errorCodeOf(error)
  // Cut the message, because it may quote a writer's name that is as long as a string of the protocol can be.
  return itemError(code, error.message === errorName(code) ? null : error.message.slice(0, 1000))
}
