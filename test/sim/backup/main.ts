/**
 * npm run sim:backup -- [--seed S | --from S --runs N | --kept] [--episode NAME] [--trace] [--twice] [--until TEXT]
 *   | --mutants [--only NAME] [--from S] [--runs N]
 * Backs up a model of a cluster, restores each backup, and compares it with the model. See docs/internals/simulator.md.
 */
import { readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { OCCURRENCES } from './coverage.js'
import { runMutants } from './mutants.js'
import { EPISODES, type Episode } from './operator.js'
import { runSeed } from './run.js'
import { Violation } from './world.js'

/** From this many seeds on, all that is counted must occur. */
const COVERING_RUNS = 200
const PROGRESS_RUNS = 25

const { values: options } = parseArgs({
  options: {
    seed: { type: 'string' },
    from: { type: 'string' },
    runs: { type: 'string' },
    episode: { type: 'string' },
    kept: { type: 'boolean' },
    trace: { type: 'boolean' },
    twice: { type: 'boolean' },
    until: { type: 'string' },
    mutants: { type: 'boolean' },
    only: { type: 'string' },
  },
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
  const [first, length] = [Number(options.seed ?? options.from ?? 1), Number(options.runs ?? 1)]
  if (!Number.isInteger(first) || !(length >= 1)) throw new Error('--seed, --from and --runs take whole numbers')
  return Array.from({ length }, (_, at) => parseRun(first + at, options.episode))
}

async function search(runs: readonly Run[]): Promise<boolean> {
  const totals = new Map(OCCURRENCES.map(what => [what, 0]))
  const failed: string[] = []
  for (const [done, { seed, episode }] of runs.entries()) {
    if (done > 0 && done % PROGRESS_RUNS === 0) console.log(`${done} of ${runs.length} seeds, ${failed.length} failed`)
    const world = await runSeed(seed, { episode, echo: options.trace ? console.log : null })
    for (const [what, total] of totals) totals.set(what, total + (world.counts.get(what) ?? 0))
    if (options.twice && (await runSeed(seed, { episode })).scheduler.hash !== world.scheduler.hash)
      world.fail(new Error('it is not deterministic'))
    const { failure } = world
    if (failure === null) continue
    failed.push(episode === undefined ? `--seed ${seed}` : `--seed ${seed} --episode ${episode}`)
    console.log(`seed ${seed} FAILED ${failure instanceof Violation ? failure.message : failure.stack}`)
    if (options.until !== undefined && failure.message.includes(options.until)) return false
  }
  if (runs.length > 1 && !options.kept)
    for (const [what, total] of totals) console.log(`${String(total).padStart(8)}  ${what}`)
  const missing =
    options.episode !== undefined || runs.length < COVERING_RUNS
      ? []
      : OCCURRENCES.filter(what => totals.get(what) === 0)
  if (missing.length > 0) console.log(`never occurred: ${missing.join('; ')}`)
  const { user, system } = process.cpuUsage()
  console.log(`${runs.length} seeds, ${failed.length} failed, ${((user + system) / 1e6).toFixed(1)} s of CPU time`)
  if (failed.length > 0) console.log(`to see the first: npm run sim:backup -- ${failed[0]} --trace`)
  return failed.length + missing.length === 0
}

const hasPassed = options.mutants ? runMutants(options) : await search(chooseRuns())
process.exitCode = hasPassed ? 0 : 1
