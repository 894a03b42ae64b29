import { ApiError, ErrorCode } from '#protocol/errors.js'
import { StreamsGroupHeartbeat } from '#protocol/messages/streams-group-heartbeat.js'
import { hashMapOrder, javaHash } from '../base/java-order.js'
import { INTERNAL_TOPICS } from '../controller/internal-topics.js'
import { topicNameProblem } from '../controller/topic-name.js'
import { clientMessageOf } from '../coordinator/coordinator-error.js'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.js'
import { formatClientHost } from '../coordinator/group/member-id.js'
import {
  bareResponse,
  heartbeat,
  onResponseLost,
  type StreamsHeartbeatResult,
} from '../coordinator/group/streams/heartbeat.js'
import { invalidTopology } from '../coordinator/group/streams/partition-counts.js'
import { isStreamsEnabled, requestError } from '../coordinator/group/streams/request.js'
import { StatusCode } from '../coordinator/group/streams/status.js'
import type { StreamsTopics } from '../coordinator/group/streams/streams-topics.js'
import { nameOf, type TopologyValue, topicNamesOf } from '../coordinator/group/streams/topology.js'
import { handler } from '../request/handler.js'
import { abridged } from '../runtime/text.js'
import type { Permissions } from '../security/acl/authorizer.js'

export interface StreamsServices {
  readonly groups: GroupCoordinator
  readonly streamsTopics: StreamsTopics
}

const FAILURES_SHOWN = 3
/** A list of topic names in an error message is cut to this length, so that it fits into a protocol string. */
const NAMES_LENGTH_MAX = 10_000

/**
 * StreamsGroupHeartbeat 0-1.
 * Behaviour: a stream thread joins with its topology, gets and confirms tasks, or leaves (KIP-1071). The broker creates
 *            missing internal topics. Topic problems are reported in the status list, not as an error.
 * Needs:     READ on the group. To join, DESCRIBE on all topics of the topology. For missing internal topics, CREATE on
 *            the cluster or on all of them.
 * Versions:  1 acceptable recovery lag, status for missing client tags, request for the topology description.
 */
export const streamsGroupHeartbeat = handler(
  StreamsGroupHeartbeat,
  async ({ groups, streamsTopics }: StreamsServices, request, context, permissions) => {
    const { groupId, topology } = request
    if (!isStreamsEnabled(groups.cluster)) return bareResponse(ErrorCode.UNSUPPORTED_VERSION)
    if (!permissions.allows('READ', 'GROUP', groupId)) return bareResponse(ErrorCode.GROUP_AUTHORIZATION_FAILED)
    const error = (topology && topicsError(topology, permissions)) ?? requestError(request)
    if (error !== null) return bareResponse(error.code, clientMessageOf(error))
    const { clientId, clientAddress, apiVersion, connectionId } = context
    const client = { clientId: clientId ?? '', clientHost: formatClientHost(clientAddress), apiVersion, connectionId }
    const { response, missingTopics } = await groups.run(groupId, turn => heartbeat(turn, request, client), failed, {
      isHeartbeat: true,
    })
    if (response.errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE) {
      void groups.run(groupId, turn => onResponseLost(turn, groupId, request.memberId), failed)
    }
    if (response.memberEpoch > 0) groups.connections?.onHeartbeat(groupId, request.memberId, context)
    if (missingTopics.length === 0) return response
    const backoffMs = 2 * groups.cluster.optionsOf(groupId)['streams.heartbeat.interval.ms']
    const names = missingTopics.map(nameOf)
    const denial = creationDenial(names, permissions)
    if (denial === null) streamsTopics.create(missingTopics, context, backoffMs)
    const problem = denial ?? creationFailures(names, streamsTopics)
    if (problem === null) return response
    const status = response.status!.map(({ statusCode, statusDetail }) => ({
      statusCode,
      statusDetail: statusCode === StatusCode.MISSING_INTERNAL_TOPICS ? `${statusDetail}; ${problem}.` : statusDetail,
    }))
    return { ...response, status }
  },
)

function failed(errorCode: ErrorCode, errorMessage: string | null): StreamsHeartbeatResult {
  return { response: bareResponse(errorCode, errorMessage), missingTopics: [] }
}

function topicsError(topology: TopologyValue, permissions: Permissions): ApiError | null {
  const names = topicNamesOf(topology.subtopologies)
  const reserved = names.filter(name => INTERNAL_TOPICS.includes(name))
  if (reserved.length > 0) {
    return invalidTopology(`Use of Kafka internal topics ${reserved.join()} in a Kafka Streams topology is prohibited.`)
  }
  const invalid = names.filter(name => topicNameProblem(name) !== null)
  if (invalid.length > 0) {
    return invalidTopology(`Topic names ${invalid.join().slice(0, NAMES_LENGTH_MAX)} are not valid topic names.`)
  }
  const isAllowed = names.every(name => permissions.allows('DESCRIBE', 'TOPIC', name))
  return isAllowed ? null : new ApiError(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
}

function creationDenial(names: readonly string[], permissions: Permissions): string | null {
  if (permissions.allowsQuietly('CREATE', 'CLUSTER')) return null
  const denied = names.filter(name => !permissions.allows('CREATE', 'TOPIC', name))
  return denied.length === 0 ? null : `Unauthorized to CREATE on topics ${denied.join(', ').slice(0, NAMES_LENGTH_MAX)}`
}

function creationFailures(names: readonly string[], topics: StreamsTopics): string | null {
  const failures = names.map(name => ({ name, reason: topics.failureOf(name) })).filter(each => each.reason !== null)
  if (failures.length === 0) return null
  const texts = hashMapOrder(failures, ({ name }) => javaHash(name)).map(({ name, reason }) => `${name} (${reason})`)
  return `Creation failed: ${abridged(texts, FAILURES_SHOWN)}`
}
