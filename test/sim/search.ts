/** The flags and the loop over seeds that the simulators of backups and of mirrors share. */
import { readFileSync } from 'node:fs'
import type { parseArgs } from 'node:util'
import { isViolation } from './checkers/history.js'
import type { Scheduler } from './scheduler.js'

const PROGRESS_RUNS = 25

export const SEARCH_FLAGS = {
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
} as const

export type SearchFlags = ReturnType<typeof parseArgs<{ options: typeof SEARCH_FLAGS }>>['values']

interface SeedResult {
  readonly failure: Error | null
  readonly scheduler: Scheduler
  readonly counts: ReadonlyMap<string, number>
}

interface Search<Run> {
  /** The npm script that repeats a run. */
  readonly script: string
  readonly runs: readonly Run[]
  /** The events that the summary counts, and those without which the search fails. */
  readonly counted: readonly string[]
  readonly expected: readonly string[]
  run(run: Run, echo: Scheduler['echo']): Promise<SeedResult>
}

/** Each line of `keptFile` has a seed, and an episode if the run had one. */
export function chooseRuns<Episode>(flags: SearchFlags, keptFile: string, episodes: readonly Episode[]) {
  const parseRun = (seed: number, name: string | undefined) => {
    const episode = episodes.find(one => one === name)
    if (episode !== name) throw new Error(`--episode takes one of ${episodes.join(', ')}`)
    return { seed, episode }
  }
  if (flags.kept) {
    const lines = readFileSync(keptFile, 'utf8').matchAll(/^(\d+) *([\w-]+)?/gm)
    return [...lines].map(([, seed, episode]) => parseRun(Number(seed), episode))
  }
  const [first, length] = [Number(flags.seed ?? flags.from ?? 1), Number(flags.runs ?? 1)]
  if (!Number.isInteger(first) || !(length >= 1)) throw new Error('--seed, --from and --runs take whole numbers')
  return Array.from({ length }, (_, at) => parseRun(first + at, flags.episode))
}

/** Prints the failures and a summary. Resolves with whether the search has passed. */
export async function search<Run extends { readonly seed: number; readonly episode?: string | undefined }>(
  flags: SearchFlags,
  { script, runs, counted, expected, run }: Search<Run>,
): Promise<boolean> {
  const totals = new Map(counted.map(what => [what, 0]))
  const failed: string[] = []
  for (const [done, one] of runs.entries()) {
    if (done > 0 && done % PROGRESS_RUNS === 0) console.log(`${done} of ${runs.length} seeds, ${failed.length} failed`)
    const result = await run(one, flags.trace ? console.log : null)
    for (const [what, total] of totals) totals.set(what, total + (result.counts.get(what) ?? 0))
    const differs = flags.twice && (await run(one, null)).scheduler.hash !== result.scheduler.hash
    const failure = result.failure ?? (differs ? new Error('it is not deterministic') : null)
    if (failure === null) continue
    const { seed, episode } = one
    failed.push(episode === undefined ? `--seed ${seed}` : `--seed ${seed} --episode ${episode}`)
    console.log(`seed ${seed} FAILED ${isViolation(failure) ? failure.message : failure.stack}`)
    if (flags.until !== undefined && failure.message.includes(flags.until)) return false
  }
  if (runs.length > 1 && !flags.kept)
    for (const [what, total] of totals) console.log(`${String(total).padStart(8)}  ${what}`)
  const missing = expected.filter(what => totals.get(what) === 0)
  if (missing.length > 0) console.log(`never occurred: ${missing.join('; ')}`)
  const { user, system } = process.cpuUsage()
  console.log(`${runs.length} seeds, ${failed.length} failed, ${((user + system) / 1e6).toFixed(1)} s of CPU time`)
  if (failed.length > 0) console.log(`to see the first: npm run ${script} -- ${failed[0]} --trace`)
  return failed.length + missing.length === 0
}
