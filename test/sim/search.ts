/** The command line that the three simulators share. Each seed and each mutant is reported as one check. */
import { setFlagsFromString } from 'node:v8'
import { check, type SuiteContext } from '../harness/checks.js'
import { choice, type Flags, type FlagValues, number, text, toggle, UsageError } from '../harness/flags.js'
import { requireMatches, takeEvery } from '../harness/selection.js'
import { defineSuite } from '../harness/suite.js'
import { isViolation, Violation } from './checkers/history.js'
import { checkMutants, type Edit, type Trial } from './mutants/mutable-build.js'
import type { Scheduler } from './scheduler.js'

const LONG_SEARCH_RUNS = 16

const SEARCH_FLAGS = {
  seed: number('the first seed (default 1; a mutant has its own)'),
  from: number('the same as --seed'),
  runs: number('the number of seeds (default 1; a mutant gets more)'),
  minutes: number('after these seeds, take more until this much CPU time is used', 0),
  mutants: toggle('put bugs into a copy of the code, and check that each is found'),
  only: text('TEXT', 'only try the mutants whose name contains TEXT', ''),
  every: number('only take every Nth seed or mutant', 1),
  trace: toggle('print every event'),
  twice: toggle('run each seed twice, and compare the runs'),
  first: toggle('stop at the first failure'),
  until: text('TEXT', 'stop at the first failure that contains TEXT'),
}

type SearchFlags = FlagValues<typeof SEARCH_FLAGS>

interface SeedResult {
  readonly failure: Error | null
  /** A description of the failure. If it is set, it is printed instead of the error's message. */
  readonly report?: string
  /** A summary of the run that must be the same whenever the seed runs. --twice compares it, to check determinism. */
  readonly fingerprint: string
  readonly counts: ReadonlyMap<string, number>
}

/**
 * A deliberate bug (a mutant), and how to detect it. If `search` is set, `args` are the command line of the simulator,
 * which tries several seeds. Otherwise, `args` are the command line of a test.
 */
export interface SimMutant extends Trial {
  /** The first seed to try. It only saves time: if the code changes, a later seed finds the bug. */
  readonly search?: { readonly seed: number; readonly runs: number; readonly until: string }
}

interface Simulator<Declared extends Flags, Run> {
  /** The name of the npm script that runs the simulator. */
  readonly script: string
  readonly about: string
  readonly flags: Declared
  readonly mutants: readonly SimMutant[]
  /** Edits that apply to all mutants. */
  readonly sharedEdits?: readonly Edit[]
  runOf(seed: number, flags: FlagValues<Declared>): Run
  /** Returns the flags, other than --seed, that are needed to repeat a run. */
  flagsOf(run: Run, flags: FlagValues<Declared>): Readonly<Record<string, unknown>>
  run(run: Run, flags: FlagValues<Declared>, echo: Scheduler['echo']): Promise<SeedResult>
  /**
   * Returns the events that must occur at least once in the given number of runs. The simulator fails if one of these
   * events never occurs, because the checks that depend on that event have then tested nothing.
   */
  expected?(runs: number, flags: FlagValues<Declared>): readonly string[]
  /** Returns further lines for the table of events. */
  summarize?(runs: number, totals: ReadonlyMap<string, number>): readonly string[]
}

/** Runs a simulator with the arguments of this process, and exits. */
export function runSimulator<Declared extends Flags, Run extends { readonly seed: number }>(
  simulator: Simulator<Declared, Run>,
): Promise<never> {
  const command = `npm run ${simulator.script} --`
  return defineSuite<Flags>({
    about: `${simulator.about} See docs/internals/simulator.md.`,
    flags: { ...SEARCH_FLAGS, ...simulator.flags },
    run: async (context, selection) => {
      const flags = selection.flags as SearchFlags & FlagValues<Declared>
      const { seed, from, runs = 1, every, minutes } = flags as SearchFlags
      if (![seed ?? from ?? 1, runs, every].every(Number.isInteger) || runs < 1 || every < 1) {
        throw new UsageError('--seed, --from, --runs and --every take whole numbers')
      }
      tuneV8(flags.until === undefined && (minutes > 0 || runs / every >= LONG_SEARCH_RUNS))
      const repeat = (only: string) => `${command} --mutants${spell({ only })}`
      if (flags.mutants) return checkMutants(context, repeat, chooseMutants(simulator, flags), simulator.sharedEdits)
      const drawn = seedsOf(flags).map(seed => simulator.runOf(seed, flags))
      return checkSeeds(context, simulator, drawn, flags)
    },
  })(command, process.argv.slice(2))
}

/** Yields the seeds of a search. Its time is CPU time, so that it does the same work beside other programs. */
function* seedsOf({ seed, from, runs = 1, every, minutes }: SearchFlags): Generator<number> {
  const hasTime = () => Object.values(process.cpuUsage()).reduce((a, b) => a + b) < minutes * 60e6
  for (let at = 0; at < runs || hasTime(); at += every) yield (seed ?? from ?? 1) + at
}

/**
 * A run calls thousands of functions often enough for V8 to optimize them, which pays only in a long search. So a short
 * search uses only the quick compiler.
 */
function tuneV8(isLong: boolean): void {
  if (!isLong) setFlagsFromString('--no-turbofan')
}

function chooseMutants({ mutants }: { readonly mutants: readonly SimMutant[] }, flags: SearchFlags): Trial[] {
  requireMatches(mutants, [flags.only])
  const named = mutants.filter(({ name }) => name.includes(flags.only))
  return takeEvery(named, flags.every).map(({ search, ...trial }) => {
    if (search === undefined) return trial
    const seeds = ['--seed', `${flags.seed ?? flags.from ?? search.seed}`, '--runs', `${flags.runs ?? search.runs}`]
    // Pass on the V8 flags of the npm script, because they save CPU time in the child process too.
    const options = process.execArgv.filter(option => /-space-size=|-gc$|-bytecode$/.test(option))
    return { ...trial, args: [...options, ...trial.args, ...seeds, '--until', search.until] }
  })
}

async function checkSeeds<Declared extends Flags, Run extends { readonly seed: number }>(
  context: SuiteContext,
  simulator: Simulator<Declared, Run>,
  runs: Iterable<Run>,
  flags: SearchFlags & FlagValues<Declared>,
): Promise<void> {
  const totals = new Map<string, number>()
  let count = 0
  for (const run of runs) {
    count++
    const startedAt = performance.now()
    const result = await simulator.run(run, flags, flags.trace ? console.log : null)
    for (const [what, times] of result.counts) totals.set(what, (totals.get(what) ?? 0) + times)
    const { fingerprint } = flags.twice ? await simulator.run(run, flags, null) : result
    const difference = `it is not deterministic: ${result.fingerprint}, then ${fingerprint}`
    const failure = result.failure ?? (fingerprint === result.fingerprint ? null : new Violation(difference))

    const name = { check: `seed ${run.seed}`, tookMs: performance.now() - startedAt }
    if (failure === null) {
      context.report(name)
      continue
    }
    const report = result.report ?? (isViolation(failure) ? failure.message : failure.stack)
    const repeat = `npm run ${simulator.script} -- --seed ${run.seed}${spell(simulator.flagsOf(run, flags))}`
    context.report({ ...name, error: `seed ${run.seed} FAILED ${report}\nrepeat it: ${repeat}` })
    if (flags.first || (flags.until !== undefined && failure.message.includes(flags.until))) return
  }

  const counted = [...totals.keys()].sort().map(what => `${String(totals.get(what)).padStart(11)}  ${what}`)
  console.log(['', ...counted, ...(simulator.summarize?.(count, totals) ?? [])].join('\n'))
  const expected = simulator.expected?.(count, flags) ?? []
  if (expected.length === 0) return
  await check(context, 'all expected events occur', () => {
    const missing = expected.filter(what => !totals.get(what))
    if (missing.length > 0) throw new Error(`never occurred: ${missing.join('; ')}`)
  })
}

/** Formats flags as a shell command line, and leaves out those without a value. */
function spell(flags: Readonly<Record<string, unknown>>): string {
  const given = Object.entries(flags).filter(([, value]) => value !== null && value !== undefined)
  const word = (value: unknown) => (typeof value === 'boolean' ? (value ? 'yes' : 'no') : String(value))
  const quote = (text: string) => (/^[\w,.-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`)
  return given.map(([name, value]) => ` --${name} ${quote(word(value))}`).join('')
}

/** Returns the flags and methods for a simulator whose runs are defined by a seed and a named scenario (an episode). */
export function withEpisodes<Episode extends string>(episodes: readonly Episode[]) {
  return {
    flags: { episode: choice(episodes, 'only run this episode') },
    runOf: (seed: number, flags: { readonly episode: Episode | undefined }) => ({ seed, episode: flags.episode }),
    flagsOf: (run: { seed: number; episode: Episode | undefined }) => ({ episode: run.episode }),
  }
}

export interface EpisodeMutant<Episode extends string, Check extends string = string> {
  readonly name: string
  /** The invariant whose check must fail. */
  readonly breaks: Check
  readonly episode?: Episode
  /** The first seed to try. */
  readonly seed: number
  /** Further edits turn off other protections, which would hide the bug. */
  readonly edits: readonly Edit[]
}

/** Builds the `SimMutant` for a mutant. `main` is the path of the simulator, and `runs` is the most seeds to try. */
export function episodeMutant(main: string, runs: number, mutant: EpisodeMutant<string>): SimMutant {
  const { name, edits, seed, breaks, episode } = mutant
  return {
    name,
    edits,
    // The optimizing compiler costs more than it saves in a few seeds.
    args: ['--no-opt', main, ...(episode === undefined ? [] : ['--episode', episode])],
    search: { seed, runs, until: `${breaks}: ` },
    isFound: line => line.includes(`FAILED ${breaks}: `),
  }
}
