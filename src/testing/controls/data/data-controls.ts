import { Place, shown } from '../../../base/place.js'
import type { Broker } from '../../../broker/create-broker.js'
import { parseDuration } from '../../../runtime/duration.js'
import type { Millis } from '../../../runtime/ports.js'
import { parseGroupId } from '../../../tools/apply/file/group-input.js'
import { parseConfig, parseTopic, parseTopicName, parseTopics } from '../../../tools/apply/file/topic-input.js'
import { consumed } from './consumed.js'
import { configureGroup, createTopics } from './create-topics.js'
import type { DataControls, WaitOptions } from './data-types.js'
import { ENCODING_FIELDS, type GivenOptions, hasAny, NO_SCHEMAS, OVER_HTTP, WRITING_FIELDS } from './encoding-input.js'
import { evict } from './evict.js'
import { groupOffsets } from './group-offsets.js'
import { groupStable } from './group-stable.js'
import { Operation, type OperationLimits } from './operation.js'
import { OwnProducer } from './produce.js'
import { FORMATS, RecordCollector, type RecordsQuery } from './read-records.js'
import { rebalance } from './rebalance.js'
import { parseRecords } from './record-input.js'

/** The default wait timeout. It is below the 5 s test timeout of Jest and Vitest, so that users see our error. */
export const WAIT_MS = 4000
/** The default timeout of writes. It is long enough for a leader election. */
const WRITE_MS = 30_000
export const WAIT_FIELDS = ['timeout', 'signal'] as const
const DECODING_FIELDS = ['filter', ...ENCODING_FIELDS]
export const RECORDS_FIELDS = [
  'count',
  'partition',
  'fromOffset',
  'format',
  'metadata',
  'uncommitted',
  ...DECODING_FIELDS,
]
/** The controls that take a group id, each with the names of the options that are specific to it. */
export const GROUP_FIELDS = {
  groupStable: ['members'],
  consumed: ['topics'],
  offsets: [],
  evict: ['memberId', 'clientId'],
  rebalance: [],
  rewind: ['topics', 'to'],
} as const

/**
 * Creates the `Operation` for a call to a control. Throws if `options` has a property that is neither in `names` nor
 * one of `WaitOptions`.
 */
type Begin = (title: string, options: unknown, names: readonly string[], defaultMs: Millis) => Operation

const at = (name: string): Place => new Place([name])

/**
 * Creates the controls for topics, records and groups. They reject invalid arguments with TypeError. All controls of
 * one cluster must share `producer`, because it keeps their writes in order.
 */
export function createDataControls(
  brokers: () => readonly Broker[],
  producer = new OwnProducer(),
  support = NO_SCHEMAS,
): DataControls {
  const begin: Begin = (title, options, names, defaultMs) =>
    new Operation(title, brokers, limitsOf(at('options').fields(options, [...names, ...WAIT_FIELDS]), defaultMs))
  return {
    async createTopics(given, options = {}) {
      const topics = parseTopics(given, at('topics'))
      await begin('createTopics', options, [], WRITE_MS).run(operation => createTopics(operation, topics))
    },
    async produce(name, given, options = {}) {
      const topic = parseTopic(name, null, at('topic')).name
      const place = at('records')
      const operation = begin(`produce('${topic}')`, options, WRITING_FIELDS, WRITE_MS)
      const own: GivenOptions = { ...options }
      const mayHaveSchema = support.usesSubjects || hasAny(own, WRITING_FIELDS)
      const input = {
        topic,
        records: parseRecords(Array.isArray(given) ? given : [given], place, mayHaveSchema),
        place,
      }
      const encode = async () =>
        (await import('../schemas/produced-records.js')).encodeProduced(operation, input, own, support)
      const isPending = input.records.some(record => record.pending !== undefined)
      return await producer.produce(operation, input, isPending ? encode : undefined)
    },
    async records(name, options) {
      const topic = parseTopicName(name, at('topic'))
      const operation = begin(`records('${topic}')`, options ?? {}, RECORDS_FIELDS, WAIT_MS)
      const own: GivenOptions = { ...options }
      const query = queryOf(topic, own)
      const openDecoder = async () =>
        (await import('../schemas/record-decoder.js')).RecordDecoder.open(operation, topic, own, support)
      const collect = async () => {
        const decoder = support.usesSubjects || hasAny(own, DECODING_FIELDS) ? await openDecoder() : null
        return new RecordCollector(operation, query, decoder).collect()
      }
      return (await operation.run(collect)) as never
    },
    ...groupControls(begin),
  }
}

function groupControls(begin: Begin): Omit<DataControls, 'createTopics' | 'produce' | 'records'> {
  const beginFor = (name: keyof typeof GROUP_FIELDS, group: string, options: unknown, defaultMs: Millis) =>
    begin(`${name}('${shownGroup(group)}')`, options, GROUP_FIELDS[name], defaultMs)
  return {
    async groupStable(group, options = {}) {
      const operation = beginFor('groupStable', group, options, WAIT_MS)
      const members = at('members').integer(options.members, 0)
      return await operation.run(() => groupStable(operation, group, members))
    },
    async consumed(group, options = {}) {
      const operation = beginFor('consumed', group, options, WAIT_MS)
      const topics = topicNamesOf(options.topics, at('topics'))
      await operation.run(() => consumed(operation, group, topics))
    },
    offsets: async (group, options = {}) =>
      await beginFor('offsets', group, options, WAIT_MS).run(operation => groupOffsets(operation, group)),
    async evict(group, options = {}) {
      const operation = beginFor('evict', group, options, WRITE_MS)
      for (const name of GROUP_FIELDS.evict) if (options[name] !== undefined) at(name).text(options[name])
      return await operation.run(() => evict(operation, group, options))
    },
    rebalance: async (group, options = {}) =>
      await beginFor('rebalance', group, options, WRITE_MS).run(operation => rebalance(operation, group)),
    async rewind(group, options = {}) {
      const operation = beginFor('rewind', group, options, WRITE_MS)
      const topics = topicNamesOf(options.topics, at('topics'))
      const { parseRewindTarget, rewind } = await import('./rewind.js')
      await operation.run(() => rewind(operation, group, topics, parseRewindTarget(options.to, at('to'))))
    },
    async configureGroup(name, config, options = {}) {
      const operation = begin(`configureGroup('${shownGroup(name)}')`, options, [], WRITE_MS)
      const group = { name, config: parseConfig('group', config, at('config')), place: new Place([]) }
      await operation.run(() => configureGroup(operation, group))
    },
  }
}

export function limitsOf({ timeout, signal }: Readonly<Record<string, unknown>>, defaultMs: Millis): OperationLimits {
  const given = signal as WaitOptions['signal']
  if (given !== undefined && typeof given?.aborted !== 'boolean') throw at('signal').error('expected an AbortSignal')
  return { timeoutMs: timeout === undefined ? defaultMs : parseDuration(timeout, 'timeout'), signal: given }
}

function queryOf(topic: string, options: GivenOptions): RecordsQuery {
  const format = FORMATS.find(name => name === (options.format ?? 'text'))
  if (format === undefined) throw at('format').error(`expected one of ${FORMATS.join(', ')}`)
  return {
    topic,
    format,
    count: at('count').integer(options.count, 0) ?? 0,
    partition: at('partition').integer(options.partition, 0),
    fromOffset: at('fromOffset').integer(options.fromOffset, 0) ?? 0,
    isOverHttp: options[OVER_HTTP] === true,
    metadata: at('metadata').flag(options.metadata),
    uncommitted: at('uncommitted').flag(options.uncommitted),
  }
}

function topicNamesOf(given: unknown, place: Place): string[] | null {
  if (given === undefined) return null
  const names = place.list(given).map((name, index) => parseTopicName(name, place.at(index)))
  if (names.length === 0) throw place.error('expected at least one topic')
  return [...new Set(names)]
}

/** Validates a group id, and formats it for error messages. */
function shownGroup(given: unknown): string {
  return shown(parseGroupId(given, at('group')))
}
