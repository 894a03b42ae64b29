import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { formatCells, publish } from '../../bench/page.js'
import { logDirectory } from '../../harness/folders.js'
import { IO_MODES, ioModeOf } from '../../support/disks/io-modes.js'
import { projectDirectory } from '../broker.js'
import { largeBatches } from './batches.js'
import type { Subject } from './cluster.js'
import { coldConsumer, coldSpeed, emptyReplica } from './cold.js'
import { deadName } from './dead-name.js'
import { frozenFileSystem, stoppedProcess } from './frozen.js'
import { type Case, Report } from './report.js'
import { rollingPartitions } from './roll.js'
import { stalledDirectory, stalledOnlyDisk } from './stall.js'

const CASES: readonly Case[] = [
  coldConsumer,
  emptyReplica,
  stalledDirectory,
  stalledOnlyDisk,
  frozenFileSystem,
  stoppedProcess,
  largeBatches,
  rollingPartitions,
  deadName,
  coldSpeed,
]

const usage = `npm run compat -- slow [options]

Measures what a slow disk, a slow name server or one client does to the other clients of a cluster. Needs an idle
machine with Linux and a C compiler. The cases with a slow disk also need root, FUSE and loop devices.

  --only A,B             only run these cases
  --mode MODE            log.dir.io.mode: ${IO_MODES.join(', ')}; inline has no limits of time to meet
  --runs N               how often each case is repeated on its cluster
  --program FOLDER       test another built checkout, such as a release
  --entry FILE           the script in its dist/bundle: main.cjs (default) or main.js
  --override NAME=VALUE  set an option of the nodes (repeatable)
  --write                put the times into docs/internals/performance.md

${CASES.map(({ name, about, runs }) => `  ${name.padEnd(17)}${about} (runs: ${runs})`).join('\n')}
`

const OPTIONS = {
  only: { type: 'string', default: CASES.map(({ name }) => name).join() },
  mode: { type: 'string' },
  runs: { type: 'string' },
  program: { type: 'string', default: projectDirectory },
  entry: { type: 'string', default: 'main.cjs' },
  override: { type: 'string', multiple: true, default: [] as string[] },
  write: { type: 'boolean', default: false },
  help: { type: 'boolean', default: false },
} as const

function caseOf(name: string): Case {
  const found = CASES.find(one => one.name === name)
  if (found === undefined) throw new Error(`unknown case ${name}; there are ${CASES.map(one => one.name).join(', ')}`)
  return found
}

/** Returns whether the case has passed, its row for the manual, and its part of the summary. */
async function runCase(one: Case, subject: Subject, runs: number) {
  const begun = performance.now()
  const report = new Report(one.name)
  const errors: string[] = []
  await one.run(subject, runs, report).catch((error: Error) => {
    console.log(`${one.name}: ${error.stack}`)
    errors.push(error.message)
  })
  const missed = report.runs.filter(run => run.misses.length > 0).length
  const isAdaptive = (subject.mode ?? 'adaptive') === 'adaptive'
  const tolerated = one.isStall === true && isAdaptive ? Math.floor(runs / 10) : 0
  const isPassed = errors.length === 0 && (missed <= tolerated || subject.mode === 'inline')
  const seconds = Math.round((performance.now() - begun) / 1000)
  const details = [...(report.runs.length === 0 ? [] : report.table()), ...errors].map(line => `     ${line}`)
  return {
    isPassed,
    row: [one.about, report.describeTimes()],
    lines: [`${isPassed ? 'ok  ' : 'FAIL'} ${one.name}: ${one.about} (${seconds} s)`, ...details],
  }
}

/** `npm run compat -- slow`. Returns the exit status. */
export async function slowMain(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({ args: [...args], options: OPTIONS })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  const cases = values.only.split(',').map(caseOf)
  if (values.runs !== undefined && !/^[1-9]\d*$/.test(values.runs)) throw new Error('--runs must be 1 or more')
  const entry = join(resolve(values.program), 'dist', 'bundle', values.entry)
  if (!existsSync(entry)) throw new Error(`${entry} does not exist: run npm run build`)
  const subject = { entry, mode: values.mode === undefined ? null : ioModeOf(values.mode), overrides: values.override }
  // Nodes, clients and disks are removed when the process exits.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(130))
  const results = []
  for (const one of cases) results.push(await runCase(one, subject, Number(values.runs ?? one.runs)))
  for (const { lines } of results) console.log(`\n${lines.join('\n')}`)
  const failed = results.filter(({ isPassed }) => !isPassed).length
  if (values.write) {
    const table = formatCells(
      ['Case', 'Times in ms'],
      results.map(({ row }) => row),
    )
    publish('slow', table, 'The lowest and the highest value of all runs', { isComplete: failed === 0 })
  }
  console.log(`\nlogs: ${join(logDirectory, 'slow-*.log')}\n${results.length - failed} passed, ${failed} failed`)
  return failed === 0 ? 0 : 1
}
