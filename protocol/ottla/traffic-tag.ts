/**
 * A private tagged field of DescribeCluster, with which a console reads the traffic counters of a broker. The broker
 * updates those counters anyway, so it does no work and keeps no state for consoles between their requests.
 */

import { sum } from '#src/base/lists.js'
import { addTraffic, type TopicIndex, type TopicTraffic } from '#src/replication/partition/topic-index.js'
import type { Permissions } from '#src/security/acl/authorizer.js'
import { array, bool, type DecodedFields, float64, message, struct, uuid } from '../schema.js'
import { privateMessageTag } from './private-tag.js'

/** The most topics in one response, at 57 bytes each. */
const TOPICS_MAX = 10_000

// The counters are doubles, as in the broker, because a count of bytes can outgrow the safe integers.
const COUNTERS = {
  bytesIn: float64,
  bytesOut: float64,
  replicationBytesIn: float64,
  failedProduces: float64,
  failedFetches: float64,
}
const RESPONSES = struct({ count: float64, totalMs: float64 })

const TrafficMessage = message({
  name: 'TrafficCounters',
  versions: '0',
  flexible: '0+',
  fields: {
    /** Changes when the broker restarts, which resets all counters. */
    incarnationId: uuid,
    /** Null unless the client may describe the cluster. */
    total: struct({
      ...COUNTERS,
      replicationBytesOut: float64,
      failedRequests: float64,
      produce: RESPONSES,
      fetch: RESPONSES,
    }).nullable('0+'),
    /** Topics that have never had traffic on this broker are left out. */
    topics: array(struct({ topicId: uuid, ...COUNTERS })),
    /** The client gets only the topics that it may describe. */
    isFiltered: bool,
    /** More topics have had traffic than fit into the response. */
    isTruncated: bool,
  },
})

export type TrafficCounters = DecodedFields<typeof TrafficMessage.fields>

export const TRAFFIC_TAG = privateMessageTag(30_040, TrafficMessage)

export interface TrafficSources {
  readonly incarnationId: string
  readonly topics: TopicIndex
  /** The request counters of the broker listeners. */
  apis(): readonly { apiName: string; responses: number; timeMs: number; errors: number }[]
}

/** Reads the counters that a client may see. With CLUSTER_ACTION it sees all, as it may also replicate all topics. */
export function readTrafficCounters(
  sources: TrafficSources,
  permissions: Pick<Permissions, 'allowsQuietly'>,
): TrafficCounters {
  const isFiltered = !permissions.allowsQuietly('CLUSTER_ACTION', 'CLUSTER')
  const total = { ...sources.topics.removedTraffic }
  const topics: TrafficCounters['topics'] = []
  let isTruncated = false
  for (const { id: topicId, name, traffic } of sources.topics.all()) {
    const { bytesIn, bytesOut, replicationBytesIn, replicationBytesOut, failedProduces, failedFetches } = traffic
    if (bytesIn + bytesOut + replicationBytesIn + replicationBytesOut + failedProduces + failedFetches === 0) continue
    addTraffic(total, traffic)
    if (isFiltered && !permissions.allowsQuietly('DESCRIBE', 'TOPIC', name)) continue
    if (topics.length === TOPICS_MAX) isTruncated = true
    else topics.push({ topicId, bytesIn, bytesOut, replicationBytesIn, failedProduces, failedFetches })
  }

  const seesTotal = !isFiltered || permissions.allowsQuietly('DESCRIBE', 'CLUSTER')
  const { incarnationId } = sources
  return { incarnationId, total: seesTotal ? withRequests(total, sources) : null, topics, isFiltered, isTruncated }
}

function withRequests(total: TopicTraffic, sources: TrafficSources): TrafficCounters['total'] {
  const apis = sources.apis()
  const responsesOf = (name: string) => {
    const api = apis.find(({ apiName }) => apiName === name)
    return { count: api?.responses ?? 0, totalMs: api?.timeMs ?? 0 }
  }
  const failedRequests = sum(apis.map(({ errors }) => errors))
  return { ...total, failedRequests, produce: responsesOf('Produce'), fetch: responsesOf('Fetch') }
}
