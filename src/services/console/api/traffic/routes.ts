/** Serves the traffic history. No broker authorizes these reads, so each route checks the user's permissions itself. */
import type { HttpRequest } from '../../../http/route.js'
import { type ConsoleContext, type ConsoleRoute, route } from '../../route.js'
import { index, literal, nonEmpty, parseQuery } from '../fields.js'
import { expectOnCluster } from '../permissions.js'
import { topicsNamed } from '../topics/watches.js'
import type { BrokerTraffic, TopicTraffic } from './types.js'

export function trafficRoutes(): ConsoleRoute[] {
  return [route('GET', '/api/traffic/broker', readBrokerTraffic), route('GET', '/api/traffic/topic', readTopicTraffic)]
}

async function readBrokerTraffic(request: HttpRequest, context: ConsoleContext): Promise<BrokerTraffic> {
  const { broker } = parseQuery(request, { broker: literal(index) })
  const measuredBroker = context.node?.nodeId ?? null
  if (broker !== measuredBroker) return { measuredBroker, points: [] }
  await expectOnCluster(context.client, "Seeing a broker's traffic", 'Describe')
  return { measuredBroker, points: context.history?.traffic?.ofBroker() ?? [] }
}

async function readTopicTraffic(request: HttpRequest, context: ConsoleContext): Promise<TopicTraffic> {
  // This lookup fails unless the user may describe the topic.
  const [topic] = await topicsNamed(context, parseQuery(request, { topic: nonEmpty }).topic)
  const { id, partitions } = topic!
  const measuredBroker = context.node?.nodeId ?? null
  const hosted = partitions.filter(({ replicas }) => replicas.some(replica => replica === measuredBroker))
  return {
    measuredBroker,
    partitions: partitions.length,
    hosted: hosted.length,
    led: hosted.filter(({ leader }) => leader === measuredBroker).length,
    points: context.history?.traffic?.ofTopic(id) ?? [],
  }
}
