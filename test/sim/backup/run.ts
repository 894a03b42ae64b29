import { loadCompression } from '#protocol/records/compression/compression.js'
import { type Episode, Operator } from './operator.js'
import { BackupWorld } from './world.js'

interface RunOptions {
  readonly episode?: Episode | undefined
  /** Gets the lines of the trace. */
  readonly echo?: ((line: string) => void) | null
}

/** Only one seed may run at a time, because it replaces the clock of the process. */
export async function runSeed(seed: number, { episode, echo = null }: RunOptions = {}): Promise<BackupWorld> {
  // A backup loads this codec, which takes real time only once.
  await loadCompression('zstd').catch(() => {})
  const world = new BackupWorld(seed)
  world.scheduler.echo = echo
  const operator = new Operator(world)
  await world.run(() => (episode === undefined ? operator.run() : operator.runOnly(episode)))
  return world
}
