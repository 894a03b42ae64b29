import { LONG_MAX_TEXT } from '#src/config/option.js'
import { SeededRandom } from '../../support/random.js'
import { drawIo, type IoChoice } from '../io-plan.js'
import type { Plan, TopicPlan } from '../plan.js'
import { CONDITION_NAMES, CONDITIONS } from './conditions.js'

/** Each broker is the preferred leader of one partition of this topic. */
export const PROBE_TOPIC = 'probe'
/** Nobody writes to this topic. Its ISR cannot spare a replica, so a demotion must not shrink it. */
export const TIGHT_TOPIC = 'tight'

/** The producers of this topic use acks=0 or acks=1. */
export const LOOSE_TOPIC = 'loose'
/** A fault of at most this length moves no leader. */
export const SHORT_MS = 5000

/** Writing down a default changes nothing. */
const DEFAULTS = Object.entries({ 'sick.broker.timeout.ms': '2000', 'log.dir.stall.timeout.ms': '2000' })
const UNSYNCED = Object.entries({ 'log.flush.interval.messages': LONG_MAX_TEXT })

/** All timers keep their defaults. */
const OPTIONS = Object.entries({
  'min.insync.replicas': '2',
  'log.segment.bytes': '1048576',
  'offsets.topic.num.partitions': '1',
  'offsets.topic.replication.factor': '3',
  'transaction.state.log.num.partitions': '1',
  'transaction.state.log.replication.factor': '3',
  'transaction.state.log.min.isr': '2',
})

export interface SickPlan extends Plan {
  /** A key of CONDITIONS. It lasts for `safetyMs`. */
  readonly condition: string
}

export interface Choices {
  readonly nodes?: number | null
  readonly io?: IoChoice
  readonly safetyMs?: number
}

/** With `condition` 'yes', consecutive seeds take the conditions in turn. */
export function drawSickPlan(seed: number, condition: string, choices: Choices): SickPlan {
  const random = new SeededRandom(Math.imul(seed + 43, 0x846ca68b) >>> 0)
  const drawnNodes = random.pick([3, 3, 3, 3, 5])
  const nodes = choices.nodes ?? drawnNodes
  if (nodes < 3) throw new RangeError('a run with a sick node needs at least three nodes')
  const all = Array.from({ length: nodes }, (_, index) => index + 1)
  const controllerIds = random.pick([all, all, [1, 2, 3], [nodes + 1, nodes + 2, nodes + 3]])
  const mode = random.pick(['adaptive', 'queued'] as const)
  const shortMs = Math.min(SHORT_MS, 2000 + random.below(5000))
  const lastingMs = SHORT_MS + random.below(11_000)
  // A few faults outlast replica.lag.time.max.ms, and many outlast a broker's session.
  const drawnMs = random.below(16) === 0 ? 50_000 : random.pick([shortMs, shortMs, lastingMs, lastingMs, lastingMs])
  const writesDefaults = random.below(4) === 0
  const io = (choices.io ?? 'mixed') === 'mixed' ? mode : choices.io!
  const name = condition === 'yes' ? CONDITION_NAMES[seed % CONDITION_NAMES.length]! : condition
  const initialVoters = random.pick([null, controllerIds.length])
  const metadataDirectory = random.pick(['/data', '/data', '/meta'])
  const tight = random.pick([planTopic(TIGHT_TOPIC, 1, 3, 3), planTopic(TIGHT_TOPIC, 1, 2, 1)])
  const isFlushed = random.below(4) > 0 || CONDITIONS[name]?.isInSyncs === true
  return {
    condition: name,
    safetyMs: choices.safetyMs ?? drawnMs,
    nodes,
    controllerIds,
    initialVoters,
    options: new Map([...OPTIONS, ...(writesDefaults ? DEFAULTS : []), ...(isFlushed ? [] : UNSYNCED)]),
    directories: ['/data'],
    metadataDirectory,
    io: drawIo(seed, Math.max(nodes, ...controllerIds), io, false),
    topics: [planTopic(PROBE_TOPIC, nodes, 3, 2), planTopic(LOOSE_TOPIC, nodes, 3, 2), tight],
    transactions: { inputPartitions: 0, outputPartitions: 0, processors: [], options: new Map() },
    racks: 0,
    isFlushed,
    producers: [],
    groups: [],
    assignedGroups: null,
    balance: null,
    tiered: null,
    damage: null,
    hasAdmin: false,
    faultMs: Infinity,
    faults: new Map(),
  }
}

export function planTopic(name: string, partitions: number, replicationFactor: number, minIsr: number): TopicPlan {
  const configs = [{ name: 'min.insync.replicas', value: String(minIsr) }]
  return { name, partitions, replicationFactor, configs, allowsUnclean: false, deletes: 'never' }
}
