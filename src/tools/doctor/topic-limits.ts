/** Finds the topic configs, broker configs and quotas with which brokers refuse or hold back ordinary requests. */

import { BATCH_HEADER_BYTES } from '#protocol/records/batch.js'
import { allFinished } from '../../base/concurrency.js'
import { groupBy, unique } from '../../base/lists.js'
import { COPY_WRITER_OPTION } from '../../config/copy-writer.js'
import type { ConfigMap } from '../../config/layers.js'
import { OFFSETS_TOPIC } from '../../controller/internal-topics.js'
import { parseRetentionLimit, topicValues } from '../../kafka-client/admin/configs.js'
import { toCopyState } from '../../kafka-client/admin/copy-states.js'
import { allQuotas } from '../../kafka-client/admin/quotas.js'
import type { Client } from '../../kafka-client/client.js'
import { nullIfFailure } from '../../kafka-client/failure.js'
import { nameOf, type Topic } from '../../kafka-client/partitions.js'
import type { Millis } from '../../runtime/ports.js'
import { abridged } from '../../runtime/text.js'
import { doubt, limit, type Note, refused } from './claims.js'
import { type Finding, firstFew, newError, newWarning } from './finding.js'

export interface LimitFacts {
  /** The properties of the client. */
  readonly properties: ConfigMap
  /** The client's user, if its login tells the name. */
  readonly user: string | undefined
  /** The brokers that the doctor has reached, and that are not sick. */
  readonly reached: readonly number[]
  /** The readable configs of the brokers, by node id. */
  readonly brokers: ReadonlyMap<number, ConfigMap>
  /** The brokers that are known to run Ottla. */
  readonly ottlaBrokers: readonly number[]
  /** How far this machine's clock is ahead of the cluster's. It is 0 if that is unknown, or already reported. */
  readonly aheadMs: Millis
}

/** How many of the writes of ordinary producers a config refuses. For `some`, the user may well have meant that. */
type Share = 'all' | 'most' | 'some'

interface Rule {
  readonly name: string
  shareOf(value: string, topic: ReadonlyMap<string, string | null>, facts: LimitFacts): Share | null
  /** Which writes are refused. */
  readonly effect: string
  readonly condition?: string
}

/** A batch with one record that has neither key nor value. */
const BATCH_BYTES_MIN = BATCH_HEADER_BYTES + 7
/** Below this size, a batch has room for only a few words. */
const USABLE_BYTES_MIN = 256
/** The default `batch.size` of producers. */
const USUAL_BATCH_BYTES = 16_384
/** A record is older than this when it has lingered in its producer and crossed the network. */
const USUAL_AGE_MS: Millis = 100
const SHORT_MS: Millis = 60_000

function bySize(value: string): Share | null {
  const bytes = Number(value)
  return bytes < BATCH_BYTES_MIN ? 'all' : bytes < USABLE_BYTES_MIN ? 'most' : bytes < USUAL_BATCH_BYTES ? 'some' : null
}

function timestampRule(side: 'before' | 'after'): Rule {
  return {
    name: `message.timestamp.${side}.max.ms`,
    effect: side === 'before' ? 'older records' : 'records that are further in the future',
    shareOf: (value, topic, { aheadMs }) => {
      if (topic.get('message.timestamp.type') === 'LogAppendTime') return null
      const marginMs = Number(value) + (side === 'before' ? aheadMs : -aheadMs)
      if (marginMs < (side === 'before' ? USUAL_AGE_MS : 0)) return 'most'
      return marginMs < SHORT_MS ? 'some' : null
    },
  }
}

function schemaRule(part: 'key' | 'value'): Rule {
  return {
    name: `confluent.${part}.schema.validation`,
    effect: `${part}s without a registered schema`,
    condition: 'On a broker without registry.listener, it refuses all records.',
    shareOf: (value, _, { brokers, ottlaBrokers }) => {
      if (value !== 'true') return null
      // Other brokers than Ottla's find their registry in another way.
      const lacking = ottlaBrokers.filter(id => brokers.has(id) && !brokers.get(id)!.get('registry.listener')).length
      return lacking === 0 ? 'some' : lacking === brokers.size ? 'all' : 'most'
    },
  }
}

const RULES: readonly Rule[] = [
  { name: 'max.message.bytes', shareOf: bySize, effect: 'larger batches' },
  { name: 'segment.bytes', shareOf: bySize, effect: 'larger batches' },
  { name: 'internal.segment.bytes', shareOf: bySize, effect: 'larger batches' },
  {
    name: 'max.decompressed.message.bytes',
    shareOf: value => (bySize(value) === 'all' ? 'most' : bySize(value)),
    effect: 'larger records in compressed batches',
  },
  timestampRule('before'),
  timestampRule('after'),
  schemaRule('key'),
  schemaRule('value'),
]
const OTHER_NAMES = [
  'message.timestamp.type',
  'cleanup.policy',
  'retention.ms',
  'retention.bytes',
  'unclean.leader.election.enable',
]

/** A topic's config as one broker applies it. `places` names the partitions that it leads. */
interface LedConfig {
  readonly topic: Topic
  readonly places: readonly string[]
  readonly config: ReadonlyMap<string, string | null>
}

/** Asks each leader, because a topic inherits the configs of the broker. Any broker answers for the rest. */
async function readConfigs(client: Client, topics: readonly Topic[], reached: readonly number[]): Promise<LedConfig[]> {
  const names = [...RULES.map(({ name }) => name), ...OTHER_NAMES, COPY_WRITER_OPTION]
  const parts = topics.flatMap(topic => {
    const byNode = groupBy(topic.partitions, ({ leader }) => reached.find(id => id === leader))
    return [...byNode].map(([node, led]) => ({ node, topic, places: led.map(nameOf) }))
  })
  const read = [...groupBy(parts, ({ node }) => node)].map(async ([node, led]) => {
    const toAny: Client['toAny'] = (api, request) => client.toBroker(node!, api, request)
    const configs = await topicValues(
      node === undefined ? client : { toAny },
      led.map(({ topic }) => topic),
      names,
    )
    return led.map(one => ({ ...one, config: configs.get(one.topic.name) ?? new Map() }))
  })
  return (await allFinished(read)).flat()
}

/** Names the topics, or only their partitions if some leader has another config. */
function placesOf(configs: readonly LedConfig[]): string[] {
  return [...groupBy(configs, ({ topic }) => topic)].flatMap(([topic, same]) => {
    const places = same.flatMap(({ places }) => places)
    return places.length === topic.partitions.length ? topic.name : places
  })
}

/** Examines the configs of all topics. Those of the `writable` ones must be known for a claim that writes work. */
export async function examineLimits(
  client: Client,
  topics: readonly Topic[],
  writable: ReadonlySet<string>,
  facts: LimitFacts,
) {
  const configs = await readConfigs(client, topics, facts.reached)
  const namesWith = (test: (config: ReadonlyMap<string, string | null>) => boolean) =>
    unique(configs.flatMap(({ topic, config }) => (test(config) ? topic.name : [])))
  const stateOf = (config: ReadonlyMap<string, string | null>) => toCopyState(config.get(COPY_WRITER_OPTION))?.state
  const halfRestored = namesWith(config => stateOf(config) === 'half-restored')
  const copies = namesWith(config => stateOf(config) !== undefined).filter(name => writable.has(name))
  const notes = [...refused('write', copies), ...refused('read', halfRestored), ...brokerNotes(facts.brokers)]
  const hidden = namesWith(config => !config.has('max.message.bytes')).filter(name => writable.has(name))
  if (hidden.length > 0) notes.push(...doubt(['write'], `it may not read the configs of ${abridged(hidden, 3)}`))

  const unclean = namesWith(config => config.get('unclean.leader.election.enable') === 'true')
  if (unclean.length > 0) notes.push(...limit('data', `unclean elections may lose records of ${abridged(unclean, 3)}`))
  const brief = namesWith(config => {
    const isBelow = (name: string, floor: number) => (parseRetentionLimit(config.get(name)) ?? Infinity) < floor
    const isBrief = isBelow('retention.ms', SHORT_MS) || isBelow('retention.bytes', USUAL_BATCH_BYTES)
    return isBrief && config.get('cleanup.policy')?.includes('delete') === true
  })
  if (brief.length > 0) notes.push(...limit('data', `records of ${abridged(brief, 3)} expire almost at once`))

  const findings: Finding[] = []
  for (const rule of RULES) {
    const hits = configs.flatMap(one => {
      const value = one.config.get(rule.name)
      const share = value == null ? null : rule.shareOf(value, one.config, facts)
      return share === null ? [] : { ...one, value: value!, share }
    })
    for (const [share, same] of groupBy(hits, ({ share }) => share)) {
      const names = placesOf(same)
      const text = `${rule.name}=${same[0]!.value} of ${names[0]}${names.length > 1 ? ' and others' : ''} refuses ${rule.effect}`
      if (share !== 'some') findings.push(refusingConfig(rule, share, same, same[0]!.value))
      else notes.push(...limit('write', text))
      // A coordinator cannot make its records smaller.
      if (rule.shareOf === bySize && same.some(({ topic }) => topic.name === OFFSETS_TOPIC))
        notes.push(...doubt(['read'], `${rule.name} of ${OFFSETS_TOPIC} may keep groups from forming`))
    }
  }
  const quotas = await examineQuotas(client, facts)
  return { findings: [...findings, ...quotas.findings], notes: [...notes, ...quotas.notes], halfRestored }
}

function refusingConfig(
  { name, effect, condition }: Rule,
  share: 'all' | 'most',
  configs: readonly LedConfig[],
  value: string,
): Finding {
  const [topics, places] = [unique(configs.map(({ topic }) => topic.name)), placesOf(configs)]
  const setting = `${name}=${value}${topics.length > 1 ? ` on ${topics[0]}` : ''}`
  const verb = share === 'all' ? 'refuse every write' : 'may refuse most writes'
  return (share === 'all' ? newError : newWarning)('topic-config', {
    problem: `The brokers ${verb} to ${abridged(places)}, because of ${setting}. ${condition ?? `That config refuses ${effect}.`}`,
    fix: "Change the config. If the topic inherits it, change it on the leaders. To remove a topic's own value:",
    commands: firstFew(topics).map(topic => `ottla configs unset --topic ${topic} ${name}`),
    notes:
      share === 'all'
        ? [{ kind: 'refused', claim: 'write', topics, places, lacksAcl: false }]
        : doubt(['write'], `${name} may refuse the records`),
  })
}

/** A broker config, the values that do not fit the defaults of clients, the claim that suffers, and the effect. */
type BrokerLimit = readonly [string, (value: number) => boolean, 'write' | 'read', string]

const BROKER_REFUSALS: readonly BrokerLimit[] = [
  ['socket.request.max.bytes', bytes => bytes < USUAL_BATCH_BYTES, 'write', 'refuses batches of the default size'],
  ['max.connections.per.ip', count => count < 3, 'write', 'may refuse the connections of a client'],
  ['max.connections.per.ip', count => count < 3, 'read', 'may refuse the connections of a client'],
  ['transaction.max.timeout.ms', ms => ms < 60_000, 'write', 'refuses transactions with the default timeout'],
  ['offset.metadata.max.bytes', bytes => bytes < 0, 'read', 'refuses all commits'],
  ['group.min.session.timeout.ms', ms => ms > 45_000, 'read', 'refuses consumers with the default session timeout'],
  ['group.max.session.timeout.ms', ms => ms < 45_000, 'read', 'refuses consumers with the default session timeout'],
]
const BROKER_LIMITS: readonly BrokerLimit[] = [
  ['group.initial.rebalance.delay.ms', ms => ms > 30_000, 'read', 'makes new groups wait'],
  ['group.max.size', size => size < 10, 'read', 'allows only small groups'],
  ['group.consumer.max.size', size => size < 10, 'read', 'allows only small groups'],
  ['max.connections', count => count < 100, 'write', 'allows only a few clients'],
  ['max.connections.per.ip', count => count < 20, 'write', 'allows only a few clients'],
]

function brokerNotes(brokers: ReadonlyMap<number, ConfigMap>): Note[] {
  const notesOf = (kind: 'doubt' | 'limit', rows: readonly BrokerLimit[]) =>
    rows.flatMap(([name, isTight, claim, effect]) => {
      const value = [...brokers.values()].map(options => Number(options.get(name))).find(isTight)
      return value === undefined ? [] : { kind, claim, text: `${name}=${value} ${effect}` }
    })
  return [...notesOf('doubt', BROKER_REFUSALS), ...notesOf('limit', BROKER_LIMITS)]
}

/** For each quota: the value below which clients stall, and the value below which they are slow. */
const QUOTA_FLOORS: Readonly<Record<string, readonly [number, number]>> = {
  producer_byte_rate: [1000, USUAL_BATCH_BYTES],
  consumer_byte_rate: [1000, USUAL_BATCH_BYTES],
  request_percentage: [0.1, 1],
  connection_creation_rate: [2, 2],
}

async function examineQuotas(client: Client, { user, properties }: LimitFacts) {
  const quotas = await allQuotas(client).catch(nullIfFailure)
  if (quotas === null) return { findings: [], notes: limit('write', 'its quotas are not checked') }
  const own = quotas.find(({ entity }) => user !== undefined && entity.user === user && entity['client-id'] == null)
  const differs = (named: string | null | undefined, ours: string | undefined) =>
    named != null && ours !== undefined && named !== ours
  const mayApply = (entity: Readonly<Record<string, string | null>>, name: string) => {
    // A quota that names the user replaces all that do not.
    const isReplaced = entity.user == null && own?.values[name] !== undefined
    return !isReplaced && !differs(entity.user, user) && !differs(entity['client-id'], properties.get('client.id'))
  }
  const low = quotas.flatMap(({ entity, values }) => {
    const owner = Object.entries(entity).map(([type, name]) => `${type} ${name ?? '<default>'}`)
    return Object.entries(values).flatMap(([name, value]) => {
      const [stalls, slows] = QUOTA_FLOORS[name] ?? [0, 0]
      const text = `${name}=${value} of ${owner.join(' with ')}`
      return value < slows ? { name, text, ip: entity.ip, stalls: value < stalls && mayApply(entity, name) } : []
    })
  })
  const stalling = low.filter(({ stalls }) => stalls)
  // The doctor does not know its own address, and such a quota often shuts out another one on purpose.
  const certain = stalling.filter(({ ip }) => ip == null)
  const finding = newWarning('quota-low', {
    problem: `A quota is so low that it stalls any client to which it applies: ${abridged(certain.map(({ text }) => text))}.`,
    fix: 'Raise it with `ottla configs set`, or remove it with `ottla configs unset`. Byte rates are in bytes per second.',
  })
  const notes = unique([...stalling, ...firstFew(low)]).flatMap(({ name, text, stalls }) => {
    const claims = (['write', 'read'] as const).filter(
      one => !name.startsWith(one === 'write' ? 'consumer' : 'producer'),
    )
    return stalls
      ? doubt(claims, `the quota ${text} may stall requests`)
      : limit(claims[0]!, `the quota ${text} is low`)
  })
  return { findings: certain.length > 0 ? [finding] : [], notes }
}
