import { joinTags, type Tagged } from '#protocol/ottla/private-tag.js'
import { PRODUCER_REFUSAL_TAG, REFUSALS_TAG, type ReportedRefusal } from '#protocol/ottla/refusals-tag.js'
import type { TrafficCounters } from '#protocol/ottla/traffic-tag.js'
import { sum } from '../../base/lists.js'
import { listRefusals } from '../../replication/partition/recent-refusals.js'
import { addTraffic, type TopicIndex, type TopicTraffic } from '../../replication/partition/topic-index.js'
import type { Clock, Millis } from '../../runtime/ports.js'
import type { Permissions } from '../../security/acl/authorizer.js'
import { type Principal, principalText } from '../../security/principal.js'

/** The most topics in one response, at 57 bytes each. */
const TOPICS_MAX = 10_000
const REFUSALS_MAX = 10_000
/** A refused producer is reported for as long as the alert OttlaProducersRefused fires. */
const PRODUCER_REFUSAL_MS: Millis = 600_000

export interface TrafficSources {
  readonly incarnationId: string
  readonly topics: TopicIndex
  /** The request counters of the broker listeners. */
  apis(): readonly { apiName: string; responses: number; timeMs: number; errors: number }[]
}

export interface RefusalSources {
  readonly topics: TopicIndex
  readonly clock: Pick<Clock, 'now'>
  producerRefusedAt(): Millis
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

/** Returns the tagged fields that report the broker's recent refusals. */
export function writeRefusals(
  sources: RefusalSources,
  permissions: Pick<Permissions, 'allowsQuietly'>,
  caller: Principal,
): Tagged {
  const ageMs = Math.round(sources.clock.now() - sources.producerRefusedAt())
  return joinTags(
    REFUSALS_TAG.write({ refusals: readRefusals(sources, permissions, caller) }),
    ageMs < PRODUCER_REFUSAL_MS ? PRODUCER_REFUSAL_TAG.write({ ageMs }) : {},
  )
}

/** Lists the recent refusals in the topics that the `caller` may describe. */
function readRefusals(
  { topics, clock }: RefusalSources,
  permissions: Pick<Permissions, 'allowsQuietly'>,
  caller: Principal,
): ReportedRefusal[] {
  const seesPrincipals = permissions.allowsQuietly('DESCRIBE', 'CLUSTER')
  const all = [...topics.all()].flatMap(topic => {
    if (topic.refusals.length === 0 || !permissions.allowsQuietly('DESCRIBE', 'TOPIC', topic.name)) return []
    return listRefusals(topic, clock.now()).map(one => {
      const principal = principalText(one.principal)
      const isOwn = principal === principalText(caller)
      return { ...one, topic: topic.name, isOwn, principal: seesPrincipals ? principal : '' }
    })
  })
  return all.slice(0, REFUSALS_MAX)
}
