/** Makes mechanical mutants of the product, and lists those that no test kills. See docs/internals/mutants.md. */
import { existsSync, readFileSync } from 'node:fs'
import { availableParallelism, constants } from 'node:os'
import { relative } from 'node:path'
import { parseArgs } from 'node:util'
import { Judge, type Verdict } from './judge.js'
import { findMutants, type Mutant } from './mutants.js'
import { Sandbox } from './sandbox.js'
import { BadInput, listSources, PRODUCT_FOLDERS, readChanges, readEquivalents, shuffle } from './selection.js'

const USAGE = `npm run mutate -- PATH... [--seed N] [--sample N] [--minutes N] [--since REV] [--jobs N]
                  [--seconds N] [--near] [--only ID,...] [--list] [--verbose]`

/** The mutants of one PATH, in the order in which they are judged. */
interface Group {
  readonly path: string
  readonly total: number
  readonly sample: readonly Mutant[]
}
type Outcome = 'killed' | 'survived' | 'equivalent'

function readFlags() {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const
  const numbers = { seed: text, sample: text, minutes: text, jobs: text, seconds: text }
  const options = { ...numbers, since: text, only: text, near: flag, list: flag, verbose: flag, help: flag }
  const { values, positionals } = parseArgs({ options, allowPositionals: true })
  const readNumber = (name: keyof typeof numbers, fallback: number) => {
    const value = values[name]
    if (value === undefined) return fallback
    const isTime = name === 'minutes' || name === 'seconds'
    if ((isTime ? /^\d*\.?\d+$/ : /^\d+$/).test(value) && (Number(value) > 0 || name === 'seed')) return Number(value)
    throw new BadInput(`--${name} needs a positive ${isTime ? 'number' : 'integer'}, not "${value}".`)
  }
  return {
    ...values,
    paths: [...new Set(positionals.map(path => relative('.', path) || '.'))],
    only: values.only?.split(','),
    seed: readNumber('seed', 1),
    sample: readNumber('sample', Infinity),
    minutes: readNumber('minutes', Infinity),
    jobs: readNumber('jobs', Math.min(availableParallelism(), 8)),
    seconds: readNumber('seconds', 15),
  }
}
type Flags = ReturnType<typeof readFlags>

function select({ paths, since, only, seed, sample }: Flags) {
  if (paths.length === 0 && since === undefined) throw new BadInput('Give a PATH or --since.')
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
    return { path, total: mutants.length, sample: shuffle(wanted, seed).slice(0, sample) }
  })
  const unknown = only?.find(id => !groups.some(group => group.sample.some(mutant => mutant.id === id)))
  if (unknown !== undefined) throw new BadInput(`No mutant there has the id "${unknown}". Its code may have changed.`)
  return { sources, groups }
}

function describeSurvivor({ path, line, change, id, key }: Mutant, { infecting, ran }: Verdict, near = false): string {
  const kind = near ? 'nearby test file' : 'test file'
  const evidence = infecting === 0 ? `no ${kind} infects it` : `${ran} of ${infecting} infecting ${kind}s ran`
  return `SURVIVED ${path}:${line} ${change} (${evidence})
  repeat: npm run mutate -- ${path} --only ${id}${near ? ' --near' : ''}
  key:    ${key}`
}

/** With a time limit, only the judged beginning of a sample counts. Otherwise quick kills would raise the share. */
function summarize({ path, total, sample }: Group, outcomes: ReadonlyMap<Mutant, Outcome>): string {
  const firstOpen = sample.findIndex(mutant => !outcomes.has(mutant))
  const judged = firstOpen < 0 ? sample : sample.slice(0, firstOpen)
  const count = (outcome: Outcome) => judged.filter(mutant => outcomes.get(mutant) === outcome).length
  const [killed, survived] = [count('killed'), count('survived')]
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

  // With a time limit, the paths take turns, so that each gets its part of the time.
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
    process.exit(status ?? ([...outcomes.values()].includes('survived') ? 1 : 0))
  }
  process.on('exit', () => {
    for (const sandbox of sandboxes) sandbox.remove()
  })
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => finish(128 + constants.signals[signal]))
  if (flags.minutes < Infinity) setTimeout(finish, Math.min(flags.minutes * 60_000 - performance.now(), 2 ** 31 - 1))

  for (const sandbox of sandboxes) sandbox.fill()
  const judge = new Judge({ sources, cpuSecondsPerMutant: flags.seconds, distanceMax: flags.near ? 2 : 3 })
  const work = async (sandbox: Sandbox) => {
    for (let mutant = queue.shift(); mutant !== undefined; mutant = queue.shift()) {
      const verdict = equivalents.has(mutant.key) ? null : await judge.judge(mutant, sandbox)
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
  if (flags.help) console.log(USAGE)
  else if (flags.list) {
    const mutants = select(flags).groups.flatMap(group => group.sample)
    for (const { id, line, key } of mutants) console.log(`${id} line ${line}: ${key}`)
  } else await judgeAll(flags, select(flags))
} catch (error) {
  const isBadInput = error instanceof BadInput || String((error as { code?: string }).code).startsWith('ERR_PARSE_ARGS')
  console.error(isBadInput ? `${(error as Error).message}\nUsage: ${USAGE}` : error)
  process.exit(2)
}
