/** Serves the traffic history. A node's history covers everything, so each route checks the user's permissions. */
import { ascending, unique } from '../../../../base/lists.js'
import { Pace } from '../../../../base/pace.js'
import { now, soon, wallTime } from '../../../../runtime/node/real-time.js'
import type { Millis } from '../../../../runtime/ports.js'
import type { HttpRequest } from '../../../http/route.js'
import { TrafficHistory } from '../../history/traffic.js'
import { readTraffic } from '../../history/traffic-readings.js'
import { type ConsoleContext, type ConsoleRoute, route } from '../../route.js'
import { index, literal, nonEmpty, parseQuery } from '../fields.js'
import { expectOnCluster } from '../permissions.js'
import { SharedReading } from '../shared-reading.js'
import { topicsNamed } from '../topics/watches.js'
import type { BrokerTraffic, TopicTraffic } from './types.js'

/** However many pages are open, `ottla console` measures at most this often. Shorter intervals give noisy rates. */
const INTERVAL_MS_MIN: Millis = 4000

const standaloneHistories = new WeakMap<ConsoleContext, SharedReading<TrafficHistory>>()

export const trafficRoutes: readonly ConsoleRoute[] = [
  route('GET', '/api/traffic/broker', readBrokerTraffic),
  route('GET', '/api/traffic/topic', readTopicTraffic),
]

async function readBrokerTraffic(request: HttpRequest, context: ConsoleContext): Promise<BrokerTraffic> {
  const { broker } = parseQuery(request, { broker: literal(index) })
  await expectOnCluster(context.client, "Seeing a broker's traffic", 'Describe')
  return { intervals: (await historyOf(context))?.ofBroker(broker) ?? [] }
}

async function readTopicTraffic(request: HttpRequest, context: ConsoleContext): Promise<TopicTraffic> {
  // This lookup fails unless the user may describe the topic.
  const [topic] = await topicsNamed(context, parseQuery(request, { topic: nonEmpty }).topic)
  const { id, partitions } = topic!
  const history = await historyOf(context)
  const brokers = ascending(unique(partitions.flatMap(({ replicas }) => replicas)))
  return { intervals: history?.ofTopic(id, brokers) ?? [] }
}

/** A node measures in the background. `ottla console` measures through its user's client, when a page asks. */
async function historyOf(context: ConsoleContext) {
  if (context.history !== undefined) return context.history.traffic
  if (!standaloneHistories.has(context)) {
    const { client, signal } = context
    const history = new TrafficHistory()
    const measure = async () => {
      const brokers = (await client.metadata([])).brokers.map(({ nodeId }) => nodeId)
      const time = wallTime()
      await history.add(await readTraffic(client, brokers, now), time, new Pace({ now, soon }, signal))
      return history
    }
    standaloneHistories.set(context, new SharedReading(measure, now, INTERVAL_MS_MIN))
  }
  return await standaloneHistories.get(context)!.get()
}
