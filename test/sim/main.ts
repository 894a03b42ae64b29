/**
 * npm run sim -- [--seed S] [--runs N] [--nodes N] [--faults A,B] [--fault-ms N] [--dirs N] [--transactions yes|no]
 *   [--groups KIND,KIND|no] [--io MODE|no] [--drill yes|no] [--balance yes|no] [--tiered yes|no] [--first] [--twice]
 *   [--mistake NAME|no] [--trace] [--debug] [--until TEXT] [--dump FOLDER] [--brief]
 *   | --kept [--every N] | --mutants [--only NAME] [--every N]
 * Runs clusters with simulated clocks, networks and disks. Each seed is one deterministic run. See docs/internals/simulator.md.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { parseArgs } from 'node:util'
import { loadCompression } from '#protocol/records/compression/compression.js'
import { takeEvery } from '../harness/selection.js'
import { Coverage } from './coverage.js'
import { groupKindsOf } from './group-plan.js'
import { ioChoiceOf } from './io-plan.js'
import { type KeptRun, keptRuns } from './kept.js'
import { runMutants } from './mutants/mutants.js'
import { type RunResult, runSeed } from './run.js'

const { values: options } = parseArgs({
  options: {
    seed: { type: 'string' },
    runs: { type: 'string' },
    nodes: { type: 'string' },
    twice: { type: 'boolean', default: false },
    trace: { type: 'boolean', default: false },
    debug: { type: 'boolean', default: false },
    kept: { type: 'boolean', default: false },
    dump: { type: 'string' },
    first: { type: 'boolean', default: false },
    until: { type: 'string' },
    faults: { type: 'string' },
    dirs: { type: 'string' },
    transactions: { type: 'string' },
    groups: { type: 'string' },
    io: { type: 'string', default: 'mixed' },
    drill: { type: 'string' },
    balance: { type: 'string' },
    tiered: { type: 'string' },
    mistake: { type: 'string' },
    'fault-ms': { type: 'string' },
    mutants: { type: 'boolean', default: false },
    only: { type: 'string' },
    every: { type: 'string' },
    brief: { type: 'boolean', default: false },
  },
})

if (options.mutants) {
  const survivors = runMutants(options, options.every)
  console.log(survivors.length === 0 ? 'every mutant was found' : `not found: ${survivors.join(', ')}`)
  process.exit(survivors.length === 0 ? 0 : 1)
}
await loadCompression('zstd')

function writeInto(folder: string): (path: string, content: Buffer) => void {
  return (path, content) => {
    mkdirSync(dirname(`${folder}/${path}`), { recursive: true })
    writeFileSync(`${folder}/${path}`, content)
  }
}

/** Options that the run depends on. */
function narrowed(run: KeptRun): string {
  const parts = []
  if (run.nodes !== null) parts.push(` --nodes ${run.nodes}`)
  if (run.faults !== null) parts.push(` --faults '${run.faults}'`)
  if (run.directories !== null) parts.push(` --dirs ${run.directories}`)
  if (run.transactions !== null) parts.push(` --transactions ${run.transactions ? 'yes' : 'no'}`)
  if (run.groups !== null) parts.push(` --groups ${run.groups.join(',') || 'no'}`)
  if (run.io !== 'mixed') parts.push(` --io ${run.io}`)
  if (run.drill !== null) parts.push(` --drill ${run.drill ? 'yes' : 'no'}`)
  if (run.balance !== null) parts.push(` --balance ${run.balance ? 'yes' : 'no'}`)
  if (run.tiered !== null) parts.push(` --tiered ${run.tiered ? 'yes' : 'no'}`)
  if (run.mistake !== null) parts.push(` --mistake ${run.mistake}`)
  if (options['fault-ms'] !== undefined) parts.push(` --fault-ms ${options['fault-ms']}`)
  return parts.join('')
}

function report(result: RunResult, run: KeptRun): void {
  console.log(
    `\nseed ${result.seed} FAILED after ${(result.virtualMs / 1000).toFixed(1)} s: ${result.failure!.message}`,
  )
  if (!options.brief) for (const line of result.tail) console.log(line)
  console.log(`repeat it: npm run sim -- --seed ${result.seed}${narrowed(run)}`)
}

const nodes = options.nodes === undefined ? null : Number(options.nodes)
const faults = options.faults?.split(',') ?? null
const directories = options.dirs === undefined ? null : Number(options.dirs)
const transactions = options.transactions === undefined ? null : options.transactions === 'yes'
const duration = options['fault-ms'] === undefined ? {} : { safetyMs: Number(options['fault-ms']) }
const drawn = Array.from({ length: Number(options.runs ?? 1) }, (_, i) => ({
  seed: Number(options.seed ?? 1) + i,
  nodes,
  faults,
  directories,
  transactions,
  groups: options.groups === undefined ? null : groupKindsOf(options.groups),
  io: ioChoiceOf(options.io),
  drill: options.drill === undefined ? null : options.drill === 'yes',
  balance: options.balance === undefined ? null : options.balance === 'yes',
  tiered: options.tiered === undefined ? null : options.tiered === 'yes',
  mistake: options.mistake ?? null,
}))
const runs: readonly KeptRun[] = takeEvery(options.kept ? keptRuns() : drawn, options.every)
/** With this many runs, report expected events that never occurred. */
const COVERING_RUNS = 50
const PROGRESS_RUNS = 25
const coverage = new Coverage()
const failed: number[] = []
let events = 0
let virtualMs = 0
let acknowledged = 0
let read = 0
let commits = 0
const begin = performance.now()
for (const [index, run] of runs.entries()) {
  if (index > 0 && index % PROGRESS_RUNS === 0) console.log(`${index} of ${runs.length} runs, ${failed.length} failed`)
  const { seed } = run
  const dump = options.dump === undefined ? {} : { dump: writeInto(options.dump) }
  const echo = options.trace ? { echo: (line: string) => console.log(line) } : {}
  const result = await runSeed(seed, { ...run, ...duration, debug: options.debug, ...echo, ...dump })
  coverage.add(result.coverage)
  events += result.events
  virtualMs += result.virtualMs
  acknowledged += result.acknowledged
  read += result.read
  commits += result.commits
  if (result.failure !== null) {
    failed.push(seed)
    report(result, run)
    if (options.first || (options.until !== undefined && result.failure.message.includes(options.until))) break
  }
  if (options.twice) {
    const again = await runSeed(seed, { ...run, ...duration, debug: options.debug })
    if (again.hash !== result.hash || again.events !== result.events) {
      failed.push(seed)
      console.log(
        `seed ${seed} IS NOT DETERMINISTIC: ${result.hash} of ${result.events} events, then ${again.hash} of ${again.events}`,
      )
    }
  }
}
const seconds = (performance.now() - begin) / 1000
console.log(`\n${runs.length} runs, ${failed.length} failed${failed.length > 0 ? `: ${failed.join(' ')}` : ''}`)
console.log(
  `${events} events, ${Math.round(virtualMs / 1000)} s of virtual time in ${seconds.toFixed(1)} s; ` +
    `${acknowledged} records acknowledged, ${read} read, ${commits} group commits`,
)
for (const line of coverage.lines()) console.log(line)
if (runs.length >= COVERING_RUNS && coverage.missing.length > 0) {
  console.log(`never occurred: ${coverage.missing.join('; ')}`)
}
process.exitCode = failed.length > 0 ? 1 : 0
