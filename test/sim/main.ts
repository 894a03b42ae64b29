import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { choice, type Flag, number, text, toggle } from '../harness/flags.js'
import { WANTED } from './coverage.js'
import { FAULTY } from './damage/plan.js'
import { groupKindsOf } from './group-plan.js'
import { ioChoiceOf } from './io-plan.js'
import { CLUSTER_MUTANTS, WITHOUT_ASSERTIONS } from './mutants/mutants.js'
import type { Wanted } from './plan.js'
import { runSeed } from './run.js'
import { runSimulator } from './search.js'
import { CONDITION_NAMES } from './sick/conditions.js'

/** With this many runs, report expected events that never occurred. */
const COVERING_RUNS = 50
const SICK_EVENTS = CONDITION_NAMES.map(name => `sick: ${name}`)
const MOVE_EVENTS = ['leader moved', 'restart', 'restart of the active controller', 'elected', 'reassignment'].map(
  what => `moves: ${what}`,
)

/** A seed, and the options that flags have chosen for it. */
interface ChosenRun extends Omit<Wanted, 'isSmall'> {
  readonly seed: number
  readonly mistake: string | null
  readonly sick: string | null
  readonly moves: boolean | null
  readonly threads: boolean | null
}

/** Wraps a flag so that its value is null if the flag is omitted. The seed then decides the value. */
function drawn<Given, Value>(flag: Flag<Given | undefined>, convert: (given: Given) => Value): Flag<Value | null> {
  const read = (given: readonly string[]) => (given.length === 0 ? null : convert(flag.read(given)!))
  return { ...flag, read }
}

const yesOrNo = (help: string) => drawn(choice(['yes', 'no'], help), word => word === 'yes')

const FLAGS = {
  nodes: drawn(number('the number of nodes'), Number),
  dirs: drawn(number('the number of log directories of a node'), Number),
  faults: drawn(text('A,B', 'only these faults'), list => list.split(',')),
  'fault-ms': number('how long faults happen'),
  transactions: yesOrNo('whether clients use transactions'),
  groups: drawn(text('A,B', 'the kinds of groups besides classic ones, or no'), groupKindsOf),
  io: drawn(text('MODE', 'the log.dir.io.mode of all nodes, or mixed (the default), or no'), ioChoiceOf),
  drill: yesOrNo('whether a run ends with the stall drill'),
  balance: yesOrNo('whether the cluster balances automatically'),
  tiered: yesOrNo('whether the topics are tiered'),
  damage: drawn(
    choice(['yes', 'no', ...FAULTY], 'whether files are damaged and clocks are wrong, or on how many machines'),
    word => word === 'yes' || (word !== 'no' && word),
  ),
  demotion: yesOrNo('whether sick brokers are demoted; with --sick, they always are'),
  sync: yesOrNo('whether nodes sync each write before they acknowledge it'),
  threads: yesOrNo('whether nodes validate batches on threads; with --sick, they never do'),
  mistake: drawn(text('NAME', "the operator's mistake, or no"), String),
  sick: drawn(choice(['yes', ...CONDITION_NAMES], 'keep one node or link sick, and demand progress'), String),
  moves: yesOrNo('whether leaders move in every planned way, instead of faults; by default, they do not'),
  debug: toggle('add debug lines to the trace'),
  dump: text('FOLDER', 'write the files of all nodes to FOLDER when a run fails'),
  brief: toggle('print failures without the last lines of the trace'),
}

function writeInto(folder: string): (path: string, content: Buffer) => void {
  return (path, content) => {
    mkdirSync(dirname(`${folder}/${path}`), { recursive: true })
    writeFileSync(`${folder}/${path}`, content)
  }
}

await runSimulator<typeof FLAGS, ChosenRun>({
  script: 'sim',
  about: 'Runs clusters with simulated clocks, networks and disks. The seed decides what no flag decides.',
  flags: FLAGS,
  mutants: CLUSTER_MUTANTS,
  sharedEdits: WITHOUT_ASSERTIONS,
  runOf: (seed, { nodes, faults, dirs, io, sync, ...flags }) => {
    const { transactions, groups, drill, balance, tiered, damage, mistake, sick, demotion, threads } = flags
    const features = { transactions, groups, drill, balance, tiered, damage, mistake, sick, demotion, threads }
    return { seed, nodes, faults, directories: dirs, io: io ?? 'mixed', sync, moves: flags.moves, ...features }
  },
  flagsOf: ({ seed: _seed, directories, groups, io, ...same }, flags) => ({
    ...same,
    dirs: directories,
    groups: groups?.length === 0 ? 'no' : groups,
    io: io === 'mixed' ? null : io,
    'fault-ms': flags['fault-ms'],
  }),
  run: async (run, { debug, dump, brief, 'fault-ms': safetyMs }, echo) => {
    const result = await runSeed(run.seed, {
      ...run,
      debug,
      ...(safetyMs !== undefined && { safetyMs }),
      ...(echo !== null && { echo }),
      ...(dump !== undefined && { dump: writeInto(dump) }),
    })
    const { failure, coverage, events, virtualMs } = result
    coverage.count('total: events', events)
    coverage.count('total: seconds of virtual time', Math.round(virtualMs / 1000))
    coverage.count('total: records acknowledged', result.acknowledged)
    coverage.count('total: records read', result.read)
    coverage.count('total: group commits', result.commits)
    const report = [`after ${(virtualMs / 1000).toFixed(1)} s: ${failure?.message}`, ...(brief ? [] : result.tail)]
    return {
      failure,
      ...(failure !== null && { report: report.join('\n') }),
      fingerprint: `${result.hash} of ${events} events`,
      counts: coverage.counts,
    }
  },
  summarize: (runs, totals) => {
    const isSick = SICK_EVENTS.some(what => totals.has(what))
    const wanted = isSick ? SICK_EVENTS : totals.has(MOVE_EVENTS[0]!) ? MOVE_EVENTS : WANTED
    const missing = wanted.filter(what => !totals.has(what))
    return runs >= COVERING_RUNS && missing.length > 0 ? [`never occurred: ${missing.join('; ')}`] : []
  },
})
