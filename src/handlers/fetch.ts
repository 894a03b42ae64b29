import { requestCodec } from '#protocol/codec.js'
import { ErrorCode } from '#protocol/errors.js'
import { encodeResponse } from '#protocol/frame.js'
import { Fetch, type FetchResponse } from '#protocol/messages/fetch.js'
import { Reader } from '#protocol/reader.js'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.js'
import type { MemberConnections } from '../coordinator/group/member-connections.js'
import type { PublishedMetadata } from '../metadata/delta.js'
import type { FetchHandler } from '../replication/fetch/fetch-handler.js'
import { readFetchRequest } from '../replication/fetch/fetch-request.js'
import type { TopicIndex } from '../replication/topic-index.js'
import { errorResponse } from '../request/error-response.js'
import { type RawRequest, rawHandler } from '../request/raw-handler.js'

export interface FetchServices {
  readonly replicas: { readonly fetchHandler: FetchHandler; readonly topics: TopicIndex }
  readonly groups?: Pick<GroupCoordinator, 'connections'>
  readonly metadata?: PublishedMetadata
}

/** The highest version that kafkajs knows. */
const KAFKAJS_VERSION = 11

/**
 * Fetch 4-18.
 * Behaviour: returns records, starting with the batch that contains the offset. Fills the response in the order of the
 *            partitions, with at least one whole batch. Waits up to `maxWaitMs` for `minBytes`. Consumers read up to
 *            the high watermark, or up to the last stable offset.
 * Needs:     READ on the topic; for followers, CLUSTER_ACTION on the cluster instead.
 * Versions:  4 isolation, 5 log start offset, 7 sessions (KIP-227), 9 leader epochs, 11 rack, 12 flexible and diverging
 *            epochs, 13 topic ids, 15 the replica as a tagged field, 16 the current leader, 17 and 18 for the metadata
 *            quorum.
 */
export const fetch = rawHandler<FetchServices>(Fetch, 'alone', (services, request) => {
  const connections = services.groups?.connections
  if (connections == null || !noteFetch(services, connections, request)) services.replicas.fetchHandler.handle(request)
})

/**
 * Tells the group coordinator who fetches what. Returns true if it has responded, with REBALANCE_IN_PROGRESS. Kafka has
 * this error only in responses to group requests. kafkajs handles it here in the same way, seconds before its next
 * Heartbeat. Other clients do not expect it.
 */
function noteFetch({ replicas, metadata }: FetchServices, connections: MemberConnections, raw: RawRequest): boolean {
  const { buffer, start, end, apiVersion, channel } = raw
  const request = readFetchRequest(buffer, start, end, apiVersion, replicas.topics)
  connections.onFetch(request, raw.context(), replicas.topics)
  if (apiVersion !== KAFKAJS_VERSION || request.sessionEpoch !== -1) return false
  // With more brokers, the consumer could belong to a group that this one does not know.
  if (metadata?.image.cluster.brokers.size !== 1 || !connections.takeRebalanceNotice(channel.id)) return false
  const body = requestCodec(Fetch, apiVersion).read(new Reader(buffer, start, end))
  const response = errorResponse(Fetch, apiVersion, body, ErrorCode.REBALANCE_IN_PROGRESS, null)
  channel.responses.send(encodeResponse(Fetch, apiVersion, raw.correlationId, response as FetchResponse))
  return true
}
