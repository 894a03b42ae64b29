/** Finds options that brokers accept at startup, but that conflict with each other or the cluster size. */

import { groupBy, unique } from '../../base/lists.js'
import { type ConfigLayers, findOverriddenSettings } from '../../broker/overridden-settings.js'
import type { ConfigMap } from '../../config/layers.js'
import { OFFSETS_TOPIC, TRANSACTION_TOPIC } from '../../controller/internal-topics.js'
import { abridged, counted, nodesText } from '../../runtime/text.js'
import { limit } from './claims.js'
import type { ListenerOption } from './configs.js'
import { type Finding, firstFew, newWarning } from './finding.js'
import type { ReplicaOverview } from './partitions.js'

/** The replication factor options to check. An option with a `topic` matters only until that topic exists. */
const FACTORS = [
  { name: 'offsets.topic.replication.factor', topic: OFFSETS_TOPIC, severity: 'error', what: 'Consumer groups' },
  {
    name: 'transaction.state.log.replication.factor',
    topic: TRANSACTION_TOPIC,
    severity: 'warning',
    what: 'Transactions',
  },
  { name: 'default.replication.factor', topic: null, severity: 'error', what: 'Topics with the default factor' },
] as const

/** Options that should be equal on all brokers. Otherwise a request's result depends on the broker. */
const SAME_EVERYWHERE = [
  'authorizer.class.name',
  'auto.create.topics.enable',
  'default.replication.factor',
  'log.cleanup.policy',
  'log.message.timestamp.type',
  'log.retention.bytes',
  'log.retention.hours',
  'log.retention.minutes',
  'log.retention.ms',
  'message.max.bytes',
  'min.insync.replicas',
  'num.partitions',
]

/** Checks the brokers' options. `brokers` maps each node id to its options. */
export function* brokerOptionFindings(
  brokers: ReadonlyMap<number, ConfigMap>,
  overview: ReplicaOverview,
): Generator<Finding> {
  yield* factorFindings([...brokers.values()], overview)
  yield* minIsrFindings(overview)
  for (const name of SAME_EVERYWHERE) {
    const brokerByValue = new Map([...brokers].map(([id, options]) => [options.get(name) ?? 'not set', id]))
    if (brokerByValue.size < 2) continue
    yield newWarning('broker-options', {
      problem: `${name} differs: ${abridged([...brokerByValue].map(([value, id]) => `${value} on node ${id}`))}.`,
      fix: 'Set on all brokers:',
      settings: { [name]: '<the same value>' },
    })
  }
  for (const [id, options] of brokers) {
    const batch = Number(options.get('message.max.bytes'))
    const request = Number(options.get('socket.request.max.bytes'))
    if (!(batch > request)) continue
    yield newWarning('broker-options', {
      problem: `Node ${id} has message.max.bytes=${batch}, but closes connections at requests above ${request} bytes.`,
      fix: `Lower message.max.bytes, or set on node ${id}:`,
      settings: { 'socket.request.max.bytes': String(Math.min(2 * batch, 2 ** 31 - 1)) },
    })
  }
}

/** Reports each durability or security config in a broker's static configuration that a dynamic config overrides. */
export function* overriddenSettingFindings(brokers: readonly ConfigLayers[]): Generator<Finding> {
  const all = brokers.flatMap(layers => findOverriddenSettings(layers).map(one => ({ ...one, nodeId: layers.nodeId })))
  for (const same of groupBy(all, ({ setting, winner }) => `${setting} ${winner}`).values()) {
    const { setting, winner } = same[0]!
    const nodes = nodesText(same.map(({ nodeId }) => nodeId))
    yield newWarning('overridden-setting', {
      problem: `${setting} in the configuration of ${nodes} is overridden by ${winner}, which is stored in the cluster.`,
      fix: 'If the stored value is right, correct the file, flag or environment variable. Otherwise run:',
      commands: unique(same.flatMap(({ commands }) => commands)),
    })
  }
}

/**
 * Reports each config with a listener prefix that is ignored by all brokers. A config that only some brokers ignore is
 * not reported: the brokers may share one config file, and the others may need that config.
 */
export function* ignoredSettingFindings(options: readonly ListenerOption[]): Generator<Finding> {
  for (const [name, same] of groupBy(options, ({ name }) => name)) {
    if (same.some(({ reason }) => reason === null)) continue
    yield newWarning('ignored-setting', {
      problem: `${name} has no effect on ${nodesText(same.map(({ nodeId }) => nodeId))}: ${same[0]!.reason}.`,
      fix: 'Correct or remove it in the file, flag or environment variable. Remove a dynamic value with ottla configs unset.',
    })
  }
}

function* factorFindings(
  all: readonly ConfigMap[],
  { brokers, down, partitions }: ReplicaOverview,
): Generator<Finding> {
  const size = brokers.length + down.length
  for (const { name, topic, severity, what } of FACTORS) {
    const factor = all.map(options => Number(options.get(name))).find(value => value > size)
    if (factor === undefined || partitions.some(one => one.topic === topic)) continue
    const minIsr = topic === TRANSACTION_TOPIC && { 'transaction.state.log.min.isr': String(Math.max(1, size - 1)) }
    yield {
      id: 'replication-factor',
      severity,
      problem: `${what} cannot be created: ${name} is ${factor}, but the cluster has ${counted(size, 'broker')}.`,
      fix: 'Add brokers, or set on all nodes and restart them:',
      settings: { [name]: String(size), ...minIsr },
      notes: topic === TRANSACTION_TOPIC ? limit('write', 'transactions cannot start') : [],
    }
  }
}

function* minIsrFindings({ brokers, partitions }: ReplicaOverview): Generator<Finding> {
  const tight = partitions.filter(({ minIsr, replicas }) => minIsr > 1 && minIsr >= replicas.length)
  if (tight.length === 0) return
  const factors = new Map(tight.map(({ topic, minIsr }) => [topic, minIsr + 1]))
  const topics = abridged([...factors.keys()])
  const fewest = tight.reduce((least, { replicas }) => Math.min(least, replicas.length), Infinity)
  const commands = firstFew([...factors].filter(([, factor]) => factor <= brokers.length)).map(
    ([topic, factor]) => `ottla topics alter ${topic} --replication-factor ${factor}`,
  )
  yield newWarning('min-isr', {
    problem: `Some topics have no spare replica: ${topics}. Their min.insync.replicas is not below their replication factor, so one stopped node blocks writes with acks=all.`,
    fix: `${commands.length > 0 ? 'Add replicas with the commands below' : 'Add nodes and replicas'}, or set on these topics:`,
    commands,
    settings: { 'min.insync.replicas': String(Math.max(1, fewest - 1)) },
  })
}
