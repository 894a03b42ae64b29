/**
 * npm run sim:mirror -- [--seed S | --from S --runs N | --kept] [--trace] [--debug] [--twice] [--until TEXT]
 *   | --mutants [--only NAME] [--from S] [--runs N]
 * Mirrors a model of a cluster into simulated nodes, promotes them, and compares both. See docs/internals/simulator.md.
 */
import { readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { chooseSeeds, SEARCH_FLAGS, search } from '../search.js'
import { EXCUSES, OCCURRENCES } from './coverage.js'
import { runMutants } from './mutants.js'
import { runSeed } from './run.js'

/** From this many seeds on, all that is expected must occur. */
const COVERING_RUNS = 500

const { values: options } = parseArgs({ options: { ...SEARCH_FLAGS, debug: { type: 'boolean' } } })

function searchSeeds(): Promise<boolean> {
  const seeds = options.kept
    ? readFileSync('test/sim/mirror/seeds.txt', 'utf8').match(/^\d+/gm)!.map(Number)
    : chooseSeeds(options)
  return search(options, {
    script: 'sim:mirror',
    runs: seeds.map(seed => ({ seed })),
    counted: [...OCCURRENCES, ...EXCUSES],
    expected: seeds.length < COVERING_RUNS ? [] : OCCURRENCES,
    run: async ({ seed }, echo) => {
      const { failure, scheduler, coverage } = await runSeed(seed, { echo, debug: options.debug })
      return { failure, scheduler, counts: coverage.counts }
    },
  })
}

const hasPassed = options.mutants ? runMutants(options) : await searchSeeds()
process.exitCode = hasPassed ? 0 : 1
