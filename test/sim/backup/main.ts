/**
 * npm run sim:backup -- [--seed S | --from S --runs N | --kept] [--episode NAME] [--trace] [--twice] [--until TEXT]
 *   | --mutants [--only NAME] [--every N] [--from S] [--runs N]
 * Backs up a model of a cluster, restores each backup, and compares it with the model. See docs/internals/simulator.md.
 */
import { parseArgs } from 'node:util'
import { chooseRuns, SEARCH_FLAGS, search } from '../search.js'
import { OCCURRENCES } from './coverage.js'
import { runMutants } from './mutants.js'
import { EPISODES } from './operator.js'
import { runSeed } from './run.js'

/** From this many seeds on, all that is counted must occur. */
const COVERING_RUNS = 200

const { values: options } = parseArgs({ options: { ...SEARCH_FLAGS, every: { type: 'string' } } })

function searchSeeds(): Promise<boolean> {
  const runs = chooseRuns(options, 'test/sim/backup/seeds.txt', EPISODES)
  return search(options, {
    script: 'sim:backup',
    runs,
    counted: OCCURRENCES,
    expected: options.episode !== undefined || runs.length < COVERING_RUNS ? [] : OCCURRENCES,
    run: ({ seed, episode }, echo) => runSeed(seed, { episode, echo }),
  })
}

const hasPassed = options.mutants ? runMutants(options, options.every) : await searchSeeds()
process.exitCode = hasPassed ? 0 : 1
