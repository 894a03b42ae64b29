import { test } from 'node:test'
import type { IoMode } from '#storage/directory-io.js'
import { SeededRandom, testSeed } from '../../support/random.js'
import { DriverSimulation } from './support/driver-simulation.js'

/** SEED=n RUNS=m changes the runs. A failure prints its seed. */
const runs = Number(process.env.RUNS ?? 6)

/** Seeds that once found a bug. */
const remembered: readonly number[] = [3002, 3014]

const modes: readonly IoMode[] = ['inline', 'adaptive', 'queued']

async function run(seed: number, mode: IoMode): Promise<Record<string, number>> {
  const simulation = new DriverSimulation(new SeededRandom(seed), mode)
  try {
    await simulation.act(60)
    await simulation.heal(200)
  } catch (error) {
    throw new Error(`SEED=${seed} RUNS=1, ${mode}: ${(error as Error).message}`, { cause: error })
  }
  return { ...simulation.counts, elections: simulation.elections }
}

test('listeners of all nodes receive the same complete log despite faults of disks and network', async t => {
  const first = testSeed()
  const totals: Record<string, number> = {}
  for (const seed of [...remembered, ...Array.from({ length: runs }, (_, index) => first + index)]) {
    // The remembered seeds need the mode in which they found their bugs.
    const mode = remembered.includes(seed) ? 'inline' : modes[seed % modes.length]!
    for (const [name, count] of Object.entries(await run(seed, mode))) totals[name] = (totals[name] ?? 0) + count
  }
  t.diagnostic(`seeds ${first} to ${first + runs - 1}: ${JSON.stringify(totals)}`)
})
