import { loadCompression } from '#protocol/records/compression.js'
import { Operator } from './operator.js'
import { BackupWorld } from './world.js'

/** Only one seed may run at a time, because it replaces the clock of the process. `echo` gets the lines of the trace. */
export async function runSeed(seed: number, echo: ((line: string) => void) | null = null): Promise<BackupWorld> {
  // A backup loads this codec, which takes real time only once.
  await loadCompression('zstd').catch(() => {})
  const world = new BackupWorld(seed)
  world.scheduler.echo = echo
  await world.run(() => new Operator(world).run())
  return world
}
