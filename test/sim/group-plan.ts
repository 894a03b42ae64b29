import type { Millis } from '#src/runtime/ports.js'
import { SeededRandom } from '../support/random.js'

/** All groups of this plan read this topic. The administrator adds partitions to it. */
export const QUEUE_TOPIC = 'queue'
/** Members add this topic to their subscriptions and remove it again. It has no records. */
export const SIDE_TOPIC = 'side'
export const DEAD_LETTER_TOPIC = 'dlq.queue'
export const HEARTBEAT_MS = 300

/** Each kind is also the id of its group. Members of `migrating` change between the classic and the consumer protocol. */
export const GROUP_KINDS = ['consumer', 'migrating', 'share', 'streams'] as const
export type GroupKind = (typeof GROUP_KINDS)[number]

/** Groups whose partitions the broker assigns. */
export interface GroupPlan {
  readonly groups: readonly { readonly kind: GroupKind; readonly members: number; readonly staticMembers: number }[]
  readonly queuePartitions: number
  readonly sessionMs: Millis
  /** Mean time until a member leaves or crashes. */
  readonly lifeMs: Millis
  readonly deliveryLimit: number
  readonly hasDeadLetters: boolean
  readonly options: ReadonlyMap<string, string>
}

/** Parses 'no', or kinds with commas between them. */
export function groupKindsOf(text: string): GroupKind[] {
  if (text === 'no') return []
  return text.split(',').map(name => {
    const kind = GROUP_KINDS.find(known => known === name.trim())
    if (kind === undefined) throw new Error(`unknown kind of group '${name}': use no, or some of ${GROUP_KINDS}`)
    return kind
  })
}

/** Unless kinds are `wanted`, every fourth seed has a group of each kind. */
export function drawGroups(seed: number, nodes: number, wanted: readonly GroupKind[] | null): GroupPlan | null {
  const kinds = wanted ?? (seed % 4 === 1 ? GROUP_KINDS : [])
  if (kinds.length === 0) return null
  const random = new SeededRandom(Math.imul(seed + 19, 0x2545f491) >>> 0)
  const sessionMs = random.pick([2000, 4000])
  return {
    queuePartitions: 2 + random.below(2),
    sessionMs,
    lifeMs: random.pick([2000, 5000, 15_000]),
    deliveryLimit: random.pick([3, 25, 25]),
    hasDeadLetters: random.below(3) === 0 && kinds.includes('share'),
    options: drawOptions(random, nodes, sessionMs),
    groups: kinds.map(kind => {
      return { kind, members: 2 + random.below(3), staticMembers: kind === 'share' ? 0 : random.below(3) }
    }),
  }
}

function drawOptions(random: SeededRandom, nodes: number, sessionMs: Millis): Map<string, string> {
  const options: Record<string, number | string | boolean> = {
    'group.min.session.timeout.ms': sessionMs,
    'group.consumer.migration.policy':
      random.below(4) > 0 ? 'bidirectional' : random.pick(['upgrade', 'downgrade', 'disabled']),
    'group.fast.rebalance.enable': random.below(4) === 0,
    'group.streams.initial.rebalance.delay.ms': random.pick([0, 500]),
    'group.streams.num.standby.replicas': random.below(3),
    'group.share.initialize.retry.interval.ms': 5000,
    'group.share.max.delivery.count.limit': 25,
    'group.share.min.record.lock.duration.ms': 1000,
    'group.share.record.lock.duration.ms': random.pick([1000, 3000]),
    'group.share.partition.max.record.locks': random.pick([100, 2000]),
    'share.coordinator.state.topic.replication.factor': Math.min(3, nodes),
    'share.coordinator.state.topic.min.isr': Math.min(2, nodes),
    'share.coordinator.state.topic.num.partitions': 1 + random.below(2),
    'share.coordinator.snapshot.update.records.per.snapshot': random.pick([0, 3, 10, 500]),
    'share.coordinator.state.topic.prune.interval.ms': random.pick([300, 2000]),
    'share.coordinator.cold.partition.snapshot.interval.ms': random.pick([700, 3000, 300_000]),
  }
  for (const type of ['consumer', 'share', 'streams']) {
    options[`group.${type}.min.heartbeat.interval.ms`] = HEARTBEAT_MS
    options[`group.${type}.heartbeat.interval.ms`] = HEARTBEAT_MS
    options[`group.${type}.min.session.timeout.ms`] = sessionMs
    options[`group.${type}.session.timeout.ms`] = sessionMs
    options[`group.${type}.assignment.interval.ms`] = random.pick([0, 1000])
  }
  if (random.below(3) > 0) {
    // Coordinators load logs that were compacted or pruned a moment ago.
    options['log.roll.ms'] = 1000
    options['log.initial.task.delay.ms'] = 200
    options['log.retention.check.interval.ms'] = 1000
    options['log.cleaner.backoff.ms'] = 500
    options['log.cleaner.min.cleanable.ratio'] = 0.01
    // A follower that is away for longer would miss tombstones, as in Kafka.
    if (nodes === 1) options['log.cleaner.delete.retention.ms'] = random.pick([500, 86_400_000])
  }
  return new Map(Object.entries(options).map(([name, value]) => [name, String(value)]))
}
