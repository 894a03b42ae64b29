import { LONG_MAX_TEXT } from '#src/config/option.js'
import { SeededRandom } from '../../support/random.js'
import { drawHabits, HABITS, type Habit } from '../backup/source/habits.js'
import { drawIo } from '../io-plan.js'
import { CLUSTER_FAULTS, drawJournalPartBytes, type Plan, SINGLE_FAULTS } from '../plan.js'
import { AIMED_POWER_FAULTS } from '../power-faults.js'

/** The ways in which a run comes to its promotion. */
export const ENDINGS = [
  'planned',
  'source dies',
  'source dies during a catch-up',
  'source dies at a checkpoint',
  'source goes on',
] as const
/** What may happen to a mirror before that. */
export const MISHAPS = [
  'killed',
  'interrupted',
  'started twice',
  'frozen',
  'frozen and replaced',
  'source away',
  'source in a rush',
  'source forgets',
  'leader cut off',
] as const

interface Choices extends Partial<Pick<MirrorPlan, 'ending' | 'mishaps'>> {
  readonly nodes?: number
  readonly isFlushed?: boolean
  readonly faults?: readonly string[]
  readonly options?: Readonly<Record<string, string>>
}

const CALM = { nodes: 1, faults: [] }
export const SASL_PORT = 9094
/**
 * Broker configs for a target with ACLs. The mirror's commands and the broker itself connect as ANONYMOUS, which is a
 * super user. The ordinary user Alice authenticates with SASL.
 */
const WITH_ACLS = {
  listeners: `PLAINTEXT://node1:9092,CONTROLLER://node1:9093,SASL_PLAINTEXT://node1:${SASL_PORT}`,
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN',
  'listener.name.sasl_plaintext.plain.sasl.jaas.config':
    'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="alice";',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}
/** One in this many seeds simulates a migration in stages (staged.ts). */
const STAGED_ONE_IN = 25

/**
 * Named scenarios. Each presets some of the seed's random choices, so that a few seeds are enough to find a deliberate
 * bug. Each peculiarity of the source in `HABITS`, such as old brokers, has a scenario with a fault-free target. The
 * scenario `restore` runs restore.ts, without a mirror.
 */
export const EPISODES = {
  ...(Object.fromEntries(HABITS.map(habit => [habit, CALM])) as Record<Habit, typeof CALM>),
  'no-habits': {},
  restore: {},
  stages: { ...CALM, ending: 'planned', options: WITH_ACLS },
  trial: { ...CALM, mishaps: ['source in a rush'] },
  move: { ...CALM, ending: 'planned', mishaps: ['source forgets'] },
  failover: { ...CALM, ending: 'source goes on', mishaps: ['source in a rush'] },
  checkpoint: { ...CALM, ending: 'source dies at a checkpoint', mishaps: ['killed'] },
  power: { nodes: 1, isFlushed: false, faults: ['power'], ending: 'planned', mishaps: ['frozen'] },
  blackout: { nodes: 1, isFlushed: false, faults: ['power'], ending: 'source dies', mishaps: ['frozen'] },
  purge: { nodes: 1, isFlushed: false, faults: ['power'], ending: 'source dies', mishaps: ['frozen'] },
  elections: { nodes: 3, faults: [], mishaps: ['leader cut off'] },
} satisfies Record<string, Choices>

export type Episode = keyof typeof EPISODES

export interface MirrorPlan {
  readonly mishaps: readonly (typeof MISHAPS)[number][]
  readonly habits: ReadonlySet<Habit>
  /**
   * Set if a consumer reads a mirrored topic in the target while the mirror still runs. `groupOffsets` is the value of
   * --group-offsets with which the operator promotes the mirror.
   */
  readonly trial: { readonly groupOffsets: 'source' | 'target' | undefined } | null
  readonly target: Plan
  readonly ending: (typeof ENDINGS)[number]
  /** Whether the run ends when both clusters have lost records of the repartition topic. */
  readonly losesPurgedRecords: boolean
  /** Whether the target compacts within seconds. */
  readonly compacts: boolean
  /** Whether the operator deletes stopped copies, so that the mirror copies them anew. */
  readonly copiesAnew: boolean
  /** The number of steps that the source takes before the mirror starts. */
  readonly pastSteps: number
  readonly excluded: readonly string[]
}

export function drawEpisode(seed: number): Episode | undefined {
  return seed % STAGED_ONE_IN === 0 ? 'stages' : undefined
}

export function drawMirrorPlan(seed: number, episode?: Episode): MirrorPlan {
  const choices: Choices = episode === undefined ? {} : EPISODES[episode]
  const random = new SeededRandom(Math.imul(seed + 41, 0x85ebca6b) >>> 0)
  const compacts = random.below(3) === 0
  return {
    compacts,
    habits: drawHabits(seed, episode),
    trial: drawTrial(seed, episode),
    mishaps: choices.mishaps ?? MISHAPS,
    ending: choices.ending ?? random.pick(ENDINGS),
    losesPurgedRecords: episode === 'purge',
    copiesAnew: random.below(3) === 0,
    pastSteps: random.pick([1, 40, 150]),
    excluded: random.pick([[], ['archive'], ['archive', 'jobs'], ['archive', 'jobs', 'scratch']]),
    target: drawTarget(seed, random, compacts, choices),
  }
}

function drawTrial(seed: number, episode: Episode | undefined): MirrorPlan['trial'] {
  const random = new SeededRandom(Math.imul(seed + 59, 0xc2b2ae35) >>> 0)
  const hasTrial = episode === undefined ? random.below(4) === 0 : episode === 'trial'
  return hasTrial ? { groupOffsets: random.pick([undefined, undefined, 'source', 'target'] as const) } : null
}

/** A cluster without the usual clients. Its timeouts are short, because an idle second costs CPU time too. */
function drawTarget(seed: number, random: SeededRandom, compacts: boolean, choices: Choices): Plan {
  const nodes = choices.nodes ?? random.pick([1, 1, 3])
  const isFlushedDrawn = random.below(3) < 2
  const isFlushed = choices.isFlushed ?? isFlushedDrawn
  const directories = random.below(10) === 0 ? ['/data', '/data2'] : ['/data']
  const io = drawIo(seed, nodes, random.below(6) === 0 ? 'mixed' : 'no', false)
  const possible = [...SINGLE_FAULTS, ...(nodes > 1 ? CLUSTER_FAULTS : []), ...(io?.faults.keys() ?? [])]
  if (isFlushed) possible.push(...AIMED_POWER_FAULTS)
  // The checks of retention and tombstones assume that the clocks differ by little.
  const faults =
    choices.faults ?? possible.filter(fault => fault !== 'clock jump' && (fault === 'kill' || random.below(2) === 0))
  const minIsr = Math.min(2, nodes)
  const options = {
    'offsets.topic.replication.factor': nodes,
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.replication.factor': nodes,
    'transaction.state.log.num.partitions': 1,
    'transaction.state.log.min.isr': minIsr,
    'share.coordinator.state.topic.replication.factor': nodes,
    'share.coordinator.state.topic.num.partitions': 1,
    'share.coordinator.state.topic.min.isr': minIsr,
    'default.replication.factor': random.pick([1, nodes, nodes]),
    'min.insync.replicas': minIsr,
    'metadata.max.idle.interval.ms': 0,
    'replica.lag.time.max.ms': 3000,
    'broker.session.timeout.ms': 2000,
    'broker.heartbeat.interval.ms': 500,
    'log.segment.bytes': 1048576,
    'log.roll.ms': compacts || random.below(4) === 0 ? 1500 : 604_800_000,
    'log.initial.task.delay.ms': 1000,
    'log.retention.check.interval.ms': 1500,
    'log.cleaner.backoff.ms': compacts ? 700 : 3_600_000,
    'log.cleaner.min.cleanable.ratio': compacts ? 0.01 : 1,
    ...(isFlushed ? {} : { 'log.flush.interval.messages': LONG_MAX_TEXT }),
    ...choices.options,
  }
  return {
    nodes,
    options: new Map(Object.entries(options).map(([name, value]) => [name, String(value)])),
    directories,
    metadataDirectory: directories[0]!,
    isFlushed,
    journalPartBytes: drawJournalPartBytes(seed),
    io,
    safetyMs: 500 + random.below(2000),
    faultMs: random.pick([400, 1000, 3000]),
    faults: new Map(faults.map(fault => [fault, 1 + random.below(4)])),
    initialVoters: null,
    racks: 0,
    topics: [],
    producers: [],
    groups: [],
    assignedGroups: null,
    transactions: null,
    balance: null,
    tiered: null,
    damage: null,
    hasAdmin: false,
  }
}
