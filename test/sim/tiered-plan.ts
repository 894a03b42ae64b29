import type { Millis } from '#src/runtime/ports.js'
import { SeededRandom } from '../support/random.js'
import type { TopicPlan } from './plan.js'

export const SEGMENTS_TOPIC = '__remote_log_metadata'
/** This topic is deleted and created again, so its name stands for several logs. */
export const RECREATED_TOPIC = 'recreated'
/** The prefix of the cluster in the bucket. */
export const PREFIX = 'cluster/'
const SWEEP_INTERVAL_MS: Millis = 2000

export const TIERED_FAULTS = [
  'slow store',
  'store fails',
  'store is down',
  'late store',
  'crash during an upload',
  'pause during an upload',
  'replicas take turns',
]

export interface TieredTopic {
  readonly name: string
  /** The limits for both tiers together; -1 for none. */
  readonly retentionMs: Millis
  readonly retentionBytes: number
  /** The options of the topic while it is tiered and copies. */
  readonly configs: ReadonlyMap<string, string>
  /** What an administrator does to tiering: nothing, turning it on late, disabling copies, or also turning it off. */
  readonly switches: 'never' | 'on' | 'copies' | 'off'
}

/** What happens in a run with tiered storage. */
export interface TieredPlan {
  readonly topics: readonly TieredTopic[]
  /** The topics of the plan, with their options of tiered storage. */
  readonly topicPlans: readonly TopicPlan[]
  readonly hasRecreatedTopic: boolean
  readonly sweepAgeMs: Millis
  /** The number of entries on a page of a list. */
  readonly pageSize: number
  /** Additional faults, with weights. */
  readonly faults: ReadonlyMap<string, number>
  readonly options: ReadonlyMap<string, string>
}

/** It has its own generator, so that seeds without tiered storage stay as they are. */
export function drawTiered(seed: number, nodes: number, plans: readonly TopicPlan[]): TieredPlan {
  const random = new SeededRandom(Math.imul(seed + 31, 0x846ca68b) >>> 0)
  const drawn = plans.map(plan => drawTopic(random, nodes, plan))
  const faults = new Map<string, number>()
  for (const fault of TIERED_FAULTS) if (random.below(4) > 0) faults.set(fault, 1 + random.below(6))
  const sweepAgeMs = random.pick([1500, 5000])
  const segments = 'rlmm.config.remote.log.metadata.topic'
  return {
    topics: drawn.map(([topic]) => topic),
    topicPlans: drawn.map(([, plan]) => plan),
    hasRecreatedTopic: random.below(2) === 0,
    sweepAgeMs,
    pageSize: random.pick([7, 50, 1000]),
    faults,
    options: new Map([
      ['remote.log.storage.system.enable', 'true'],
      ['remote.log.storage.url', '/bucket'],
      ['remote.log.manager.task.interval.ms', String(random.pick([300, 1000]))],
      ['remote.log.sweep.interval.ms', String(SWEEP_INTERVAL_MS)],
      ['remote.log.sweep.min.age.ms', String(sweepAgeMs)],
      [`${segments}.num.partitions`, String(1 + random.below(2))],
      [`${segments}.replication.factor`, String(Math.min(3, nodes))],
      [`${segments}.min.isr`, String(Math.min(2, nodes))],
      ['follower.fetch.last.tiered.offset.enable', String(random.below(2) === 0)],
      ['log.initial.task.delay.ms', '500'],
      ['log.retention.check.interval.ms', String(random.pick([200, 1000]))],
    ]),
  }
}

/** The topics of transactions and groups keep all their records, because their checkers need them. */
function drawTopic(random: SeededRandom, nodes: number, plan: TopicPlan): [TieredTopic, TopicPlan] {
  const isPlain = plan.name.startsWith('topic')
  const ifPlain = <T>(choices: readonly T[]): T => (isPlain ? random.pick(choices) : choices[0]!)
  const retentionMs = ifPlain([-1, -1, 5000])
  const retentionBytes = ifPlain([-1, -1, 20_000])
  const switches = ifPlain(['never', 'never', 'on', 'copies', 'off', 'off'] as const)
  const allowsUnclean = nodes > 1 && ifPlain([false, true])
  const localMs = random.pick([1, 1000, -2])
  const tiering = new Map([
    ['remote.storage.enable', 'true'],
    ['local.retention.ms', String(localMs)],
    ['local.retention.bytes', String(localMs === -2 ? random.pick([1, 5000]) : -2)],
    ['remote.copy.lag.ms', String(localMs === 1000 ? random.pick([0, 500]) : 0)],
  ])
  const configs = new Map([
    ['retention.ms', String(retentionMs)],
    ['retention.bytes', String(retentionBytes)],
    ['internal.segment.bytes', '16384'],
    ['segment.ms', String(random.pick([700, 2000]))],
    ['index.interval.bytes', String(random.pick([100, 4096]))],
    // With two replicas of which one suffices, an unclean election is possible while the quorum works.
    ...(allowsUnclean ? Object.entries({ 'unclean.leader.election.enable': 'true', 'min.insync.replicas': '1' }) : []),
    ...(switches === 'on' ? [] : tiering),
  ])
  return [
    { name: plan.name, retentionMs, retentionBytes, configs: tiering, switches },
    {
      ...plan,
      replicationFactor: allowsUnclean ? 2 : plan.replicationFactor,
      configs: [...configs].map(([name, value]) => ({ name, value })),
      allowsUnclean,
      deletes: ifPlain(['never', 'never', 'on demand'] as const),
    },
  ]
}
