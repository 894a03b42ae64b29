/**
 * npm run sim:mirror -- [--seed S | --from S --runs N | --kept] [--episode NAME] [--trace] [--debug] [--twice]
 *   [--until TEXT] | --mutants [--only NAME] [--every N] [--from S] [--runs N]
 * Mirrors a model of a cluster into simulated nodes, promotes them, and compares both. See docs/internals/simulator.md.
 */
import { parseArgs } from 'node:util'
import { chooseRuns, SEARCH_FLAGS, search } from '../search.js'
import { EXCUSES, OCCURRENCES } from './coverage.js'
import { runMutants } from './mutants.js'
import { EPISODES, type Episode } from './plan.js'
import { runSeed } from './run.js'

/** From this many seeds on, all that is expected must occur. */
const COVERING_RUNS = 500

const { values: options } = parseArgs({
  options: { ...SEARCH_FLAGS, debug: { type: 'boolean' }, every: { type: 'string' } },
})

function searchSeeds(): Promise<boolean> {
  const runs = chooseRuns(options, 'test/sim/mirror/seeds.txt', Object.keys(EPISODES) as Episode[])
  return search(options, {
    script: 'sim:mirror',
    runs,
    counted: [...OCCURRENCES, ...EXCUSES],
    expected: options.episode !== undefined || runs.length < COVERING_RUNS ? [] : OCCURRENCES,
    run: async ({ seed, episode }, echo) => {
      const { failure, scheduler, coverage } = await runSeed(seed, { episode, echo, debug: options.debug })
      return { failure, scheduler, counts: coverage.counts }
    },
  })
}

const hasPassed = options.mutants ? runMutants(options, options.every) : await searchSeeds()
process.exitCode = hasPassed ? 0 : 1
