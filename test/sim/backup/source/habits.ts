import { SeededRandom } from '../../../support/random.js'

/** A *habit* is a way in which the source cluster differs from a healthy Kafka 4. See docs/internals/simulator.md. */
export const HABITS = [
  'empty-answers',
  'late-answers',
  'offline-partitions',
  'hidden-groups',
  'hidden-topics',
  'missing-segments',
  'transaction-gaps',
  'old-cleaner',
  'old-topic',
  'old-brokers',
  'damaged-batches',
] as const

export type Habit = (typeof HABITS)[number]

export const BEFORE_KAFKA_4: readonly Habit[] = ['transaction-gaps', 'old-cleaner', 'old-topic', 'old-brokers']

export function isHabit(name: string | undefined): name is Habit {
  return HABITS.includes(name as Habit)
}

/**
 * Chooses the ways in which the source cluster is slow, old, damaged or restricted (its habits). Half of the seeds get
 * a healthy source, because the checks tolerate more problems with an unhealthy one and could miss a bug. If `episode`
 * is given, the source gets only the habit with that name, or none.
 */
export function drawHabits(seed: number, episode: string | undefined): ReadonlySet<Habit> {
  if (episode !== undefined) return new Set(isHabit(episode) ? [episode] : [])
  const random = new SeededRandom(Math.imul(seed + 97, 0x9e3779b1) >>> 0)
  return new Set(Array.from({ length: random.pick([0, 0, 0, 1, 1, 2]) }, () => random.pick(HABITS)))
}
