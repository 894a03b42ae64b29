import { SeededRandom } from '../../../support/random.js'

/** The ways in which a source differs from a healthy Kafka 4. docs/internals/simulator.md describes them. */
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
 * Half of the seeds have no habit, so that the other checks keep their strength. An episode has none either, unless it
 * is named after one.
 */
export function drawHabits(seed: number, episode: string | undefined): ReadonlySet<Habit> {
  if (episode !== undefined) return new Set(isHabit(episode) ? [episode] : [])
  const random = new SeededRandom(Math.imul(seed + 97, 0x9e3779b1) >>> 0)
  return new Set(Array.from({ length: random.pick([0, 0, 0, 1, 1, 2]) }, () => random.pick(HABITS)))
}
