/**
 * npm run sim:backup -- [--seed S | --from S --runs N | --kept] [--episode NAME] [--trace] [--twice] [--until TEXT]
 *   | --mutants [--only NAME] [--every N] [--from S] [--runs N]
 * Backs up a model of a cluster, restores each backup, and compares it with the model. See docs/internals/simulator.md.
 */
import { readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { chooseSeeds, SEARCH_FLAGS, search } from '../search.js'
import { OCCURRENCES } from './coverage.js'
import { runMutants } from './mutants.js'
import { EPISODES, type Episode } from './operator.js'
import { runSeed } from './run.js'

/** From this many seeds on, all that is counted must occur. */
const COVERING_RUNS = 200

const { values: options } = parseArgs({
  options: { ...SEARCH_FLAGS, episode: { type: 'string' }, every: { type: 'string' } },
})

interface Run {
  readonly seed: number
  readonly episode: Episode | undefined
}

function parseRun(seed: number, name: string | undefined): Run {
  const episode = EPISODES.find(one => one === name)
  if (episode !== name) throw new Error(`--episode takes one of ${EPISODES.join(', ')}`)
  return { seed, episode }
}

function chooseRuns(): Run[] {
  if (options.kept) {
    const lines = readFileSync('test/sim/backup/seeds.txt', 'utf8').matchAll(/^(\d+) *([\w-]+)?/gm)
    return [...lines].map(([, seed, episode]) => parseRun(Number(seed), episode))
  }
  return chooseSeeds(options).map(seed => parseRun(seed, options.episode))
}

function searchSeeds(runs: readonly Run[]): Promise<boolean> {
  return search(options, {
    script: 'sim:backup',
    runs,
    counted: OCCURRENCES,
    expected: options.episode !== undefined || runs.length < COVERING_RUNS ? [] : OCCURRENCES,
    run: ({ seed, episode }, echo) => runSeed(seed, { episode, echo }),
  })
}

const hasPassed = options.mutants ? runMutants(options, options.every) : await searchSeeds(chooseRuns())
process.exitCode = hasPassed ? 0 : 1
