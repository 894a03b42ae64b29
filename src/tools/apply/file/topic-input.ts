import { type Place, shown, suggestion } from '../../../base/place.js'
import type { ConfigMap } from '../../../config/layers.js'
import { brokerOptionOf, findOption, optionsOf } from '../../../config/options.js'
import { withoutUnit } from '../../../config/units.js'
import { parseValue } from '../../../config/values.js'
import { USER_PARTITIONS_MAX } from '../../../controller/command.js'
import { INTERNAL_TOPICS } from '../../../controller/internal-topics.js'
import { topicNameProblem } from '../../../controller/topic-name.js'
import { METADATA_TOPIC } from '../../../metadata/metadata-log.js'

/** A checked topic definition. Null stands for the broker's default. */
export interface InputTopic {
  readonly name: string
  readonly partitions: number | null
  readonly replicationFactor: number | null
  readonly config: ConfigMap
  readonly place: Place
}

const REPLICAS_MAX = 0x7fff
/** The maximum length of a name. It stays below the 32767 bytes that a string in a Kafka request can hold. */
const NAME_BYTES_MAX = 32_000

/** Validates the user's `TopicDefinitions`, and converts them to a list. */
export function parseTopics(given: unknown, place: Place): InputTopic[] {
  if (!Array.isArray(given)) {
    return place
      .entries(given, '{ orders: 3 }')
      .map(([name, definition]) => parseTopic(name, definition, place.at(name)))
  }
  const topics = place.list(given).map((name, index) => parseTopic(name, null, place.at(index)))
  return [...new Map(topics.map(topic => [topic.name, topic])).values()]
}

export function parseTopic(name: unknown, definition: unknown, place: Place): InputTopic {
  const isCount = typeof definition !== 'object' && definition !== undefined
  const names = ['partitions', 'replicationFactor', 'config'] as const
  const { partitions, replicationFactor, config } = place.fields(
    isCount ? { partitions: definition } : (definition ?? {}),
    names,
  )
  const checkedName = parseTopicName(name, place)
  if (checkedName === METADATA_TOPIC || INTERNAL_TOPICS.includes(checkedName)) {
    throw place.error('only brokers create this internal topic and write to it')
  }
  return {
    name: checkedName,
    partitions: (isCount ? place : place.at('partitions')).integer(partitions, 1, USER_PARTITIONS_MAX),
    replicationFactor: place.at('replicationFactor').integer(replicationFactor, 1, REPLICAS_MAX),
    config: parseConfig('topic', config ?? {}, place.at('config')),
    place,
  }
}

export function parseTopicName(name: unknown, place: Place): string {
  const problem = typeof name === 'string' ? topicNameProblem(name) : 'expected the name of a topic'
  if (problem !== null) throw place.error(problem)
  return name as string
}

/** Checks the name and the value of each option. */
export function parseConfig(scope: 'topic' | 'broker' | 'group', given: unknown, place: Place): ConfigMap {
  const config = new Map<string, string>()
  const example = scope === 'group' ? "{ 'share.auto.offset.reset': 'earliest' }" : "{ 'min.insync.replicas': 2 }"
  for (const [name, value] of place.entries(given, example)) {
    const at = place.at(name)
    const option = scope === 'broker' ? brokerOptionOf(name) : findOption(scope, name)
    if (option === null) throw at.error(`unknown ${scope} config${suggestion(name, Object.keys(optionsOf(scope)))}`)
    if (!['string', 'number', 'boolean'].includes(typeof value))
      throw at.error('expected text, a number, true or false')
    if (Number.isInteger(value) && !Number.isSafeInteger(value)) throw at.error('put such a large number in quotes')
    const converted = withoutUnit(name, String(value))
    if (!converted.ok) throw at.error(shown(converted.message))
    const parsed = parseValue(name, option, converted.text)
    if (!parsed.ok) throw at.error(shown(parsed.message))
    config.set(name, converted.text)
  }
  return config
}

export function expectName(name: unknown, place: Place): string {
  if (Buffer.byteLength(place.text(name)) > NAME_BYTES_MAX) throw place.error(`longer than ${NAME_BYTES_MAX} bytes`)
  return name as string
}
