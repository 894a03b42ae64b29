import { EPISODES, Operator } from './operator.js'
import { drawHabits, HABITS, isHabit } from './source/habits.js'
import { BackupWorld } from './world.js'

/**
 * The values of --episode, which selects a scenario. A value from `EPISODES` runs only a first backup and that
 * scenario. A value from `HABITS` runs the operator's usual random scenarios against a source with one peculiarity,
 * such as old brokers. 'no-habits' runs them against a source without any peculiarity.
 */
export const RUN_EPISODES = [...EPISODES, ...HABITS, 'no-habits'] as const
export type RunEpisode = (typeof RUN_EPISODES)[number]

interface RunOptions {
  readonly episode?: RunEpisode | undefined
  /** Gets the lines of the trace. */
  readonly echo?: ((line: string) => void) | null
}

/** Only one seed may run at a time, because it replaces the clock of the process. */
export async function runSeed(seed: number, { episode, echo = null }: RunOptions = {}): Promise<BackupWorld> {
  const world = new BackupWorld(seed)
  world.scheduler.echo = echo
  const operator = new Operator(world, drawHabits(seed, episode))
  const isWhole = episode === undefined || episode === 'no-habits' || isHabit(episode)
  await world.run(() => (isWhole ? operator.run() : operator.runOnly(episode)))
  return world
}
