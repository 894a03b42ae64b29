/** Makes mechanical mutants of the product, and lists those that no test kills. See docs/internals/mutants.md. */
import { existsSync, readFileSync } from 'node:fs'
import { availableParallelism, constants } from 'node:os'
import { relative } from 'node:path'
import { describeFlags, number, parseFlags, text, toggle, UsageError } from '../harness/flags.js'
import { Judge, type Verdict } from './judge.js'
import { findMutants, type Mutant } from './mutants.js'
import { Sandbox } from './sandbox.js'
import { listSources, PRODUCT_FOLDERS, readChanges, readEquivalents, shuffle } from './selection.js'

const FLAGS = {
  sample: number('judge this many mutants of each path, instead of all'),
  seed: number('chooses the sample and its order', 1),
  minutes: number('stop after this time'),
  since: text('REV', 'only lines that changed since this Git revision'),
  near: toggle("only use the tests of the source's folder and of the folder above it"),
  unreached: toggle('run no mutant, and list those that no test infects'),
  seconds: number('the CPU time for the tests of one mutant', 15),
  jobs: number('how many tests run at once', Math.min(availableParallelism(), 8)),
  only: text('ID,ID', 'only these mutants'),
  list: toggle('list the mutants without judging them'),
  verbose: toggle('also print each kill and its test file'),
  help: toggle('print this text'),
}

/** The mutants of one PATH argument, in the order in which they are tested. */
interface Group {
  readonly path: string
  readonly total: number
  readonly sample: readonly Mutant[]
}
/** `reached` occurs only with --unreached: the mutant affects a test, but that test has not been run against it. */
type Outcome = 'killed' | 'survived' | 'equivalent' | 'reached'

function readFlags() {
  const { flags, operands } = parseFlags(FLAGS, process.argv.slice(2), true)
  for (const name of ['sample', 'jobs', 'minutes', 'seconds'] as const) {
    const isCount = name === 'sample' || name === 'jobs'
    const value = flags[name] ?? 1
    if (value > 0 && (!isCount || Number.isInteger(value))) continue
    throw new UsageError(`--${name}: expected a positive ${isCount ? 'integer' : 'number'}, not "${value}"`)
  }
  const paths = [...new Set(operands.map(path => relative('.', path) || '.'))]
  const { sample = Infinity, minutes = Infinity } = flags
  return { ...flags, paths, sample, minutes, only: flags.only?.split(',') }
}
type Flags = ReturnType<typeof readFlags>

function select({ paths, since, only, seed, sample }: Flags) {
  if (paths.length === 0 && since === undefined) throw new UsageError('Give a PATH or --since.')
  const changes = since === undefined ? null : readChanges(since)
  const isChanged = ({ path, line, lastLine }: Mutant) =>
    changes === null || changes.get(path)!.some(([first, last]) => line <= last && lastLine >= first)
  const sources = new Map<string, { text: string; mutants: Mutant[] }>()
  const groups = (paths.length > 0 ? paths : PRODUCT_FOLDERS).map((path): Group => {
    const files = listSources(path).filter(file => changes?.has(file) ?? true)
    for (const file of files) {
      const text = readFileSync(file, 'utf8')
      sources.set(file, { text, mutants: findMutants(file, text) })
    }
    const mutants = files.flatMap(file => sources.get(file)!.mutants).filter(isChanged)
    const wanted = mutants.filter(({ id }) => only?.includes(id) ?? true)
    return {
      path,
      total: mutants.length,
      sample: shuffle(wanted, seed).slice(0, only === undefined ? sample : Infinity),
    }
  })
  const unknown = only?.find(id => !groups.some(group => group.sample.some(mutant => mutant.id === id)))
  if (unknown !== undefined) throw new UsageError(`No mutant there has the id "${unknown}". Its code may have changed.`)
  return { sources, groups }
}

function describeSurvivor({ path, line, change, id, key }: Mutant, { infecting, ran }: Verdict, near = false): string {
  const kind = near ? 'nearby test file' : 'test file'
  const evidence = infecting === 0 ? `no ${kind} infects it` : `${ran} of ${infecting} infecting ${kind}s ran`
  return `SURVIVED ${path}:${line} ${change} (${evidence})
  repeat: npm run mutate -- ${path} --only ${id}${near ? ' --near' : ''}
  key:    ${key}`
}

/**
 * Returns the summary line for a path. If the time limit has cut the run short, only the mutants before the first
 * unfinished one count. Otherwise the kill rate would be too high, because kills finish sooner.
 */
function summarize({ path, total, sample }: Group, outcomes: ReadonlyMap<Mutant, Outcome>): string {
  const firstOpen = sample.findIndex(mutant => !outcomes.has(mutant))
  const judged = firstOpen < 0 ? sample : sample.slice(0, firstOpen)
  const count = (outcome: Outcome) => judged.filter(mutant => outcomes.get(mutant) === outcome).length
  const [killed, survived] = [count('killed'), count('survived')]
  if (count('reached') > 0) return `${path}: no test infects ${survived} of ${judged.length} mutants`
  const share = killed + survived === 0 ? '' : `: ${((100 * killed) / (killed + survived)).toFixed(1)} % killed`
  const counts = `${killed} killed, ${survived} survived, ${count('equivalent')} equivalent`
  return `${path}: judged ${judged.length} of ${total} mutants, ${counts}${share}`
}

async function judgeAll(flags: Flags, { sources, groups }: ReturnType<typeof select>): Promise<void> {
  const equivalents = readEquivalents()
  const stale = [...equivalents].filter(key => {
    const path = key.split(' | ')[0]!
    return !existsSync(path) || sources.get(path)?.mutants.every(mutant => mutant.key !== key)
  })
  for (const key of stale) console.log(`STALE entry in test/mutate/equivalent: ${key}`)

  // With a time limit, take mutants from each path in turn, so that every path gets a share of the time.
  const turns = groups.flatMap(({ sample }) => sample.map((mutant, turn) => ({ mutant, turn })))
  if (flags.minutes < Infinity) turns.sort((a, b) => a.turn - b.turn)
  const queue = turns.map(({ mutant }) => mutant)
  const outcomes = new Map<Mutant, Outcome>()
  const sandboxes = Array.from({ length: Math.min(flags.jobs, queue.length) }, () => new Sandbox())
  const finish = (status?: number) => {
    console.log(`\nSeed ${flags.seed}, ${Math.round(process.uptime())} s.`)
    if (outcomes.size < new Set(turns.map(({ mutant }) => mutant)).size)
      console.log('Stopped before all mutants were judged.')
    for (const group of groups) console.log(summarize(group, outcomes))
    const hasJudgedNothing = turns.length > 0 && outcomes.size === 0
    process.exit(status ?? (hasJudgedNothing || [...outcomes.values()].includes('survived') ? 1 : 0))
  }
  process.on('exit', () => {
    for (const sandbox of sandboxes) sandbox.remove()
  })
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => finish(128 + constants.signals[signal]))
  if (flags.minutes < Infinity) setTimeout(finish, Math.min(flags.minutes * 60_000 - performance.now(), 2 ** 31 - 1))

  for (const sandbox of sandboxes) sandbox.fill()
  const { seconds, near, unreached } = flags
  const judge = new Judge({ sources, cpuSecondsPerMutant: seconds, distanceMax: near ? 2 : 3, runsMutants: !unreached })
  const work = async (sandbox: Sandbox) => {
    for (let mutant = queue.shift(); mutant !== undefined; mutant = queue.shift()) {
      const verdict = equivalents.has(mutant.key) ? null : await judge.judge(mutant, sandbox)
      if (unreached && verdict !== null && verdict.infecting > 0) {
        outcomes.set(mutant, 'reached')
        continue
      }
      outcomes.set(mutant, verdict === null ? 'equivalent' : verdict.killer === null ? 'survived' : 'killed')
      if (verdict?.killer === null) console.log(describeSurvivor(mutant, verdict, flags.near))
      else if (flags.verbose || flags.only) {
        const outcome = verdict === null ? 'noted as equivalent' : `killed by ${verdict.killer}`
        console.log(`${mutant.path}:${mutant.line} ${mutant.change}: ${outcome}`)
      }
    }
  }
  await Promise.all(sandboxes.map(work))
  finish()
}

try {
  const flags = readFlags()
  if (flags.help) console.log(`npm run mutate -- [options] PATH...\n\n${describeFlags(FLAGS)}`)
  else if (flags.list) {
    const mutants = select(flags).groups.flatMap(group => group.sample)
    for (const { id, line, key } of mutants) console.log(`${id} line ${line}: ${key}`)
  } else await judgeAll(flags, select(flags))
} catch (error) {
  console.error(error instanceof UsageError ? `${error.message}\nSee npm run mutate -- --help` : error)
  process.exit(2)
}
