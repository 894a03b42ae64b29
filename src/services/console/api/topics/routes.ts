import { HttpError } from '../../../../base/http.js'
import { parseProperties } from '../../../../config/properties.js'
import { readTopicWarnings } from '../../../../kafka-client/admin/config-warnings.js'
import { configResource, toPlainValue, withOptionHint } from '../../../../kafka-client/admin/configs.js'
import { deletedBy, deleteRecords, keptBy, planEmptying } from '../../../../kafka-client/admin/delete-records.js'
import { tieredTopics, turnOn } from '../../../../kafka-client/admin/tier-options.js'
import {
  createPartitions,
  createTopic,
  deleteTopic,
  expectNotInternal,
  expectSettled,
  untilLed,
} from '../../../../kafka-client/admin/topics.js'
import { findTopics, type Topic, topicNames } from '../../../../kafka-client/partitions.js'
import type { HttpRequest } from '../../../http/route.js'
import { type ConsoleContext, type ConsoleRoute, route } from '../../route.js'
import { index, integer, nonEmpty, object, optional, parseBody, parseQuery, setOf, text } from '../fields.js'
import { sharedByPages } from '../shared-reading.js'
import { untilVisible } from '../waiting.js'
import { listRetentions, readRetention, readTopicSchemas } from './settings.js'
import type { EmptyingPreview, TopicChange, TopicDetail, TopicList } from './types.js'
import { topicsNamed, watchesOf } from './watches.js'

const PARTITIONS_MAX = 100_000
const topicOf = (request: HttpRequest) => parseQuery(request, { topic: nonEmpty }).topic
const partitionCount = integer(1, 2 ** 31 - 1)
const NEW_TOPIC = {
  topic: nonEmpty,
  partitions: optional(partitionCount),
  replicationFactor: optional(integer(1, 2 ** 15 - 1)),
  configs: optional(text),
}
/** A topic as the user has seen it. The id tells whether it was recreated since. */
const SEEN_TOPIC = { topic: nonEmpty, id: nonEmpty }

export const topicRoutes: readonly ConsoleRoute[] = [
  route('GET', '/api/topic-names', (_request, { client }) => topicNames(client)),
  route('GET', '/api/topics', list),
  route('POST', '/api/topics', create),
  route(
    'GET',
    '/api/topics/retention',
    sharedByPages(({ client }) => listRetentions(client)),
  ),
  route('GET', '/api/topic', describe),
  route('PATCH', '/api/topic', addPartitions),
  route('DELETE', '/api/topic', remove),
  route('POST', '/api/topic/tiering', tier),
  route('GET', '/api/topic/empty', previewEmptying),
  route('POST', '/api/topic/empty', empty),
  route('GET', '/api/topic/retention', (request, { client }) => readRetention(client, topicOf(request))),
  route('GET', '/api/topic/schemas', (request, { registry }) => readTopicSchemas(registry, topicOf(request))),
]

async function list(_request: HttpRequest, context: ConsoleContext): Promise<TopicList> {
  const { rows, gaps } = await watchesOf(context).read(null)
  return { topics: rows, gaps }
}

async function describe(request: HttpRequest, context: ConsoleContext): Promise<TopicDetail> {
  const { topics, rows, history, gaps } = await watchesOf(context).read(topicOf(request))
  const { id, partitions, groups } = topics[0]!
  return { id, topic: rows[0]!, partitions, groups, history, gaps }
}

/** Creates a topic. The field `configs` has the syntax of a properties file. */
async function create(request: HttpRequest, context: ConsoleContext): Promise<TopicChange> {
  const { topic, configs = '', ...counts } = await parseBody(request, NEW_TOPIC)
  const parsed = parseProperties(configs.trim(), 'configs')
  if (!parsed.ok) throw new HttpError(400, 'configs: expected one name=value on each line')
  const options = [...parsed.properties].map(([name, text]) => [name, toPlainValue(name, text)] as const)
  const count = await createTopic(context.client, topic, { ...counts, config: options })
  const { warning } = await untilUsable(context, topic, count)
  const ofConfigs = await readTopicWarnings(context.client, topic, options)
  return { warning: warning ?? (ofConfigs.length === 0 ? null : `Created ${topic}. ${ofConfigs.join(' ')}`) }
}

async function addPartitions(request: HttpRequest, context: ConsoleContext): Promise<TopicChange> {
  const { topic, id, partitions } = await parseBody(request, { ...SEEN_TOPIC, partitions: partitionCount })
  await expectChangeable(context, topic, id)
  await expectSettled(context.client, [topic])
  await createPartitions(context.client, topic, partitions)
  return untilUsable(context, topic, partitions)
}

/** Turns on tiered storage for a topic. `localRetention` is a time such as 1h, or a size such as 10GiB. */
async function tier(request: HttpRequest, context: ConsoleContext): Promise<TopicChange> {
  const { client } = context
  const { topic, id, localRetention } = await parseBody(request, { ...SEEN_TOPIC, localRetention: nonEmpty })
  const found = await expectChangeable(context, topic, id)
  const isTiered = async () => (await tieredTopics(client, [found])).has(topic)
  const changes = turnOn([localRetention], await isTiered())
  try {
    await configResource(client, 'topic', topic).change(changes, false)
  } catch (error) {
    throw withOptionHint(error, changes)
  }
  await untilVisible(isTiered)
  watchesOf(context).expire(topic)
  return { warning: null }
}

async function remove(request: HttpRequest, context: ConsoleContext): Promise<TopicChange> {
  const { topic, id } = parseQuery(request, SEEN_TOPIC)
  await expectChangeable(context, topic, id)
  await deleteTopic(context.client, topic, id)
  await untilVisible(async () => (await findTopics(context.client, [topic]))[0]?.id !== id)
  watchesOf(context).expire(topic)
  return { warning: null }
}

async function previewEmptying(request: HttpRequest, context: ConsoleContext): Promise<EmptyingPreview> {
  const { topic, id } = parseQuery(request, SEEN_TOPIC)
  const truncations = await planEmptying(context.client, await expectChangeable(context, topic, id))
  const starts = truncations.map(({ partition, start }) => ({ partition, start }))
  return { plan: { topic, id, starts }, deleted: deletedBy(truncations), kept: keptBy(truncations) }
}

async function empty(request: HttpRequest, context: ConsoleContext): Promise<TopicChange> {
  const { topic, id, starts } = await parseBody(request, {
    ...SEEN_TOPIC,
    starts: setOf(object({ partition: index, start: integer(0) }), PARTITIONS_MAX, one => one.partition),
  })
  const found = await expectChangeable(context, topic, id)
  await deleteRecords(context.client, found, starts).finally(() => watchesOf(context).expire(topic))
  return { warning: null }
}

/** Returns the topic. Throws if it is internal, or if it was recreated since the user saw it with this `id`. */
async function expectChangeable(context: ConsoleContext, name: string, id: string): Promise<Topic> {
  const topics = await topicsNamed(context, name)
  expectNotInternal(topics)
  if (topics[0]!.id !== id) throw new HttpError(409, `${name} was deleted and created again. Nothing was changed.`)
  return topics[0]!
}

async function untilUsable(context: ConsoleContext, topic: string, partitions: number): Promise<TopicChange> {
  const warning = await untilLed(context.client, topic, partitions)
  watchesOf(context).expire(topic)
  return { warning }
}
