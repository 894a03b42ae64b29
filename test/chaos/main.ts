import assert from 'node:assert/strict'
import { copyFileSync, createReadStream, mkdirSync, readdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { check, type SuiteContext } from '../harness/checks.js'
import { forbidRepairs } from '../harness/false-alarms.js'
import {
  choices,
  describeList,
  type Flag,
  type FlagValues,
  number,
  text,
  texts,
  toggle,
  UsageError,
} from '../harness/flags.js'
import { logDirectory } from '../harness/folders.js'
import { freePort } from '../harness/ports.js'
import { defineSuite } from '../harness/suite.js'
import { testSeed } from '../support/random.js'
import { whyNoSlowDisk } from '../support/slow/disk.js'
import { HistoryChecker } from './checker.js'
import { FAULTS } from './faults.js'
import type { ChaosEvent } from './history.js'
import { type Happened, type Outcome, PORTS, run } from './run.js'
import { CLIENTS } from './workload.js'

/** Declares a flag like `choices`. Without the flag, all words are selected. An empty value selects none. */
function someOf<Word extends string>(words: readonly Word[], help: string): Flag<readonly Word[]> {
  const flag = choices(words, help)
  return { ...flag, read: given => (given.length === 0 ? words : (flag.read(given.filter(Boolean)) ?? [])) }
}

const FAULT_NAMES = FAULTS.map(({ name }) => name)

/** Copies the logs and the history to the folder for logs, because the runner deletes all temporary files. */
function keepEvidence(folder: string): void {
  mkdirSync(logDirectory, { recursive: true })
  for (const name of readdirSync(folder).filter(name => /\.(log|jsonl)$/.test(name))) {
    copyFileSync(join(folder, name), join(logDirectory, `chaos-${name}`))
  }
}

const FLAGS = {
  minutes: number('how long faults happen; the final checks follow', 10),
  seed: number('chooses the faults (default: random)'),
  only: someOf(FAULT_NAMES, 'only these faults'),
  clients: someOf(CLIENTS, 'only these real clients'),
  port: number(`the first of ${PORTS} ports, instead of free ones`),
  host: text('ADDRESS', 'the address of the nodes', process.platform === 'linux' ? '127.0.46.1' : '127.0.0.1'),
  'slow-disk': toggle('put log directories on devices like cloud volumes, and throttle and stall them; needs root'),
  override: texts('OPTION=VALUE', 'set an option of the nodes; by default, they take turns with log.dir.io.mode'),
  folder: text('DIR', 'the parent of the folder with logs and data', tmpdir()),
  check: text('HISTORY', 'only check the history of an earlier run again'),
  list: toggle('only describe the faults'),
}

function pair(text: string): [string, string] {
  const at = text.indexOf('=')
  if (at <= 0) throw new UsageError(`--override ${text}: must be option=value`)
  return [text.slice(0, at), text.slice(at + 1)]
}

function printTable(rows: readonly (readonly (string | number)[])[]): void {
  const widths = rows[0]!.map((_, column) => Math.max(...rows.map(row => String(row[column]).length)))
  for (const row of rows) {
    console.log(
      row.map((cell, i) => (i === 0 ? String(cell).padEnd(widths[i]!) : String(cell).padStart(widths[i]!))).join('  '),
    )
  }
}

function printHappened(happened: readonly Happened[]): void {
  const rows: (readonly (string | number)[])[] = [['fault', 'times', 'hit', 'others', ...CLIENTS, 'recovered after']]
  for (const { name } of FAULTS) {
    const those = happened.filter(({ fault }) => fault === name)
    if (those.length === 0) continue
    const most = (pick: (one: Happened) => number) => Math.max(...those.map(pick))
    const clients = CLIENTS.map((_, i) => most(one => one.clientsMs[i]!))
    rows.push([
      name,
      those.length,
      most(one => one.hitMs),
      most(one => one.otherMs),
      ...clients,
      most(one => one.wholeMs),
    ])
  }
  console.log(
    'Longest time without an acknowledgement in ms, for partitions led by affected nodes, others, and real clients,',
  )
  console.log('and time from the end of the fault until the cluster had recovered.')
  printTable(rows)
}

function printTotals({ checker, events }: Pick<Outcome, 'checker' | 'events'>): void {
  const { sent, acknowledged, gaveUp, reads, commits, topics } = checker.totals
  console.log(
    `${sent} records sent, ${acknowledged} acknowledged, ${gaveUp} abandoned, ${reads} read, ${commits} commits, ` +
      `${topics} topics, ${events} events`,
  )
  console.log([...checker.acknowledgedBy].map(([name, count]) => `${name} ${count}`).join(', '))
  console.log([...checker.transactionsBy].map(([group, count]) => `${group} ${count} transactions`).join(', '))
  for (const text of checker.replaced) console.log(`replaced ${text}`)
}

function checkViolations(context: SuiteContext, violations: Outcome['violations'], advice: readonly string[]) {
  const lines = [...violations.map(({ kind, text }) => `VIOLATION ${kind}: ${text}`), ...advice]
  return check(context, 'no violations', () => assert.ok(violations.length === 0, lines.join('\n')))
}

async function checkAgain(context: SuiteContext, path: string): Promise<void> {
  const checker = new HistoryChecker()
  let events = 0
  for await (const line of createInterface({ input: createReadStream(path) })) {
    if (line === '') continue
    checker.add(JSON.parse(line) as ChaosEvent)
    events++
  }
  const violations = checker.finish()
  printTotals({ checker, events })
  await checkViolations(context, violations, [])
}

async function injectFaults(context: SuiteContext, flags: FlagValues<typeof FLAGS>): Promise<void> {
  const { minutes, seed = testSeed(), only, clients, 'slow-disk': hasSlowDisks } = flags
  const obstacle = hasSlowDisks ? whyNoSlowDisk() : null
  if (obstacle !== null) throw new UsageError(obstacle)
  console.log(`seed ${seed}, ${minutes} minutes`)
  const begun = performance.now()
  const outcome = await run(context, {
    minutes,
    seed,
    faults: FAULTS.filter(({ name }) => only.includes(name)),
    clients,
    host: flags.host,
    firstPort: flags.port ?? (await freePort(PORTS)),
    overrides: Object.fromEntries(flags.override.map(pair)),
    hasSlowDisks,
    parent: flags.folder,
    print: line => console.log(`${((performance.now() - begun) / 1000).toFixed(1).padStart(6)} s  ${line}`),
  })
  for (const line of outcome.skipped) console.log(line)
  printHappened(outcome.happened)
  printTotals(outcome)
  if (outcome.violations.length > 0) keepEvidence(outcome.folder)
  await checkViolations(context, outcome.violations, [
    `repeat it: npm run chaos -- ${[...process.argv.slice(2).map(arg => arg || "''"), '--seed', seed].join(' ')}`,
    `logs and data: ${outcome.folder}; history: ${outcome.historyFile}; copies of the logs: ${logDirectory}`,
  ])
}

await defineSuite({
  about: `Runs three nodes with real clients, connects everything through a proxy, and injects faults. At the end, it
compares the final state with what the clients were promised.`,
  flags: FLAGS,
  run: (context, { flags }) => {
    if (flags.list) {
      console.log(describeList(FAULTS.map(({ name, about }) => [name, about])))
      process.exit(0)
    }
    if (flags.check !== undefined) return checkAgain(context, flags.check)
    forbidRepairs(context)
    return injectFaults(context, flags)
  },
})('npm run chaos --', process.argv.slice(2))
