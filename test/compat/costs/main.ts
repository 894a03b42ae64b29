/**
 * Counts what a request costs a real broker, and compares that with budgets.ts.
 *
 * Timers, probes and a busy machine add to the counts, and `adaptive` may rightly queue appends for a while. So a work
 * passes if its best window of requests meets all budgets, and a work that misses one gets more windows.
 */

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { cacheDirectory } from '../../harness/folders.js'
import { type Budget, budgets, costNames } from './budgets.js'
import { type CountedBroker, installCounters, type Variant, withCountedBroker } from './counted-broker.js'
import { fillDirectory, type Window, type Work, waitForLeaders, works } from './works.js'

const usage = `npm run compat -- costs [--calls]

Counts the system calls, hand-overs to threads and copied bytes of a request, and compares them with budgets.

  --calls   list the system calls of each work, not only of those that fail
`

const WINDOWS_MIN = 3
const WINDOWS_MAX = 25
/** The pause before each extra window lets a disturbance pass. */
const RETRY_PAUSE_MS = 300

interface Setup extends Variant {
  readonly title: string
  /** The broker must meet the budgets of this mode. */
  readonly mode?: Budget[1]
  /** The broker lacks a fast path. These works must exceed their default budget for this cost in every window. */
  readonly proof?: { readonly cost: (typeof costNames)[number]; readonly works: readonly Work[] }
}

const setups: readonly Setup[] = [
  { title: 'default options', mode: 'default' },
  {
    title: 'without inline appends (queued)',
    overrides: { 'log.dir.io.mode': 'queued' },
    mode: 'queued',
    proof: { cost: 'hand-overs', works: ['produce 16 KiB', 'produce 1 MiB', 'produce 64 KiB, rolling'] },
  },
  {
    title: 'without sendfile',
    missingCall: 'sendfile',
    proof: { cost: 'KiB via kernel', works: ['catch-up 8 x 256 KiB, all cached'] },
  },
]

interface Result {
  readonly budget: Budget
  readonly best: Window
  readonly passed: boolean
  readonly remark: string
}

export async function costsMain(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({ args: [...args], options: { calls: { type: 'boolean' }, help: { type: 'boolean' } } })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  if (process.platform !== 'linux') throw new Error('counting system calls needs Linux')
  // The system's temporary folder may be in memory, where no file is ever cold.
  mkdirSync(cacheDirectory, { recursive: true })
  const folder = mkdtempSync(join(cacheDirectory, 'costs-'))
  const data = join(folder, 'data')
  const results: Result[] = []
  try {
    await installCounters(folder)
    await fillDirectory(data)
    console.log('Each cell is the count per request / its budget. ! marks an exceeded budget.')
    for (const setup of setups) {
      console.log(`\n${formatRow(setup.title, costNames)}`)
      await withCountedBroker(folder, data, setup, async broker => {
        for await (const result of checkSetup(broker, setup)) {
          results.push(result)
          printResult(result)
          if (values.calls || !result.passed) printCalls(result.best)
        }
      })
    }
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
  const failed = results.filter(({ passed }) => !passed).length
  console.log(`\n${results.length - failed} passed, ${failed} failed`)
  return failed > 0 ? 1 : 0
}

async function* checkSetup(broker: CountedBroker, { mode, proof }: Setup): AsyncGenerator<Result> {
  await waitForLeaders(broker.producer)
  for (const budget of budgets) {
    const [work, budgetMode] = budget
    if (budgetMode === mode) yield checkMet(broker, budget)
    else if (budgetMode === 'default' && proof?.works.includes(work)) yield checkExceeded(broker, budget, proof.cost)
  }
}

async function checkMet(broker: CountedBroker, budget: Budget): Promise<Result> {
  const usedShare = (window: Window) => Math.max(...compare(window, budget).map(({ cost, limit }) => cost / limit))
  const { best, windows } = await findBest(broker, budget[0], usedShare, WINDOWS_MAX)
  return { budget, best, passed: usedShare(best) <= 1, remark: `best of ${windows}` }
}

async function checkExceeded(broker: CountedBroker, budget: Budget, costName: string): Promise<Result> {
  const usedShare = (window: Window) => {
    const { cost, limit } = compare(window, budget).find(({ name }) => name === costName)!
    return cost / limit
  }
  const { best } = await findBest(broker, budget[0], usedShare, WINDOWS_MIN)
  return { budget, best, passed: usedShare(best) > 1, remark: `must exceed ${costName}` }
}

/** Repeats a work, and returns the window that used the smallest share of its budget. */
async function findBest(broker: CountedBroker, work: Work, usedShare: (window: Window) => number, windowsMax: number) {
  let best = await works[work](broker)
  let windows = 1
  for (; windows < (usedShare(best) > 1 ? windowsMax : WINDOWS_MIN); windows++) {
    if (windows >= WINDOWS_MIN) await pause(RETRY_PAUSE_MS)
    const window = await works[work](broker)
    if (usedShare(window) < usedShare(best)) best = window
  }
  return { best, windows }
}

/** Returns each cost per request beside its limit. */
function compare({ requests, calls, handOvers, kernelBytes, memoryBytes }: Window, [, , ...limits]: Budget) {
  const totals = [
    [...calls.values()].reduce((sum, count) => sum + count),
    handOvers,
    kernelBytes / 1024,
    memoryBytes / 1024,
  ]
  return costNames.map((name, index) => ({ name, cost: totals[index]! / requests, limit: limits[index]! }))
}

function printResult({ budget, best, passed, remark }: Result): void {
  const cells = compare(best, budget).map(({ cost, limit }) => {
    return `${cost > limit ? '! ' : ''}${cost.toFixed(cost < 10 ? 2 : 0)} / ${String(limit).padStart(4)}`
  })
  console.log(`${formatRow(`${passed ? 'ok  ' : 'FAIL'} ${budget[0]}`, cells)}  ${remark}`)
}

function printCalls({ calls, requests }: Window): void {
  const sorted = [...calls].sort(([, a], [, b]) => b - a)
  console.log(`       ${sorted.map(([name, count]) => `${name} ${(count / requests).toFixed(2)}`).join(', ')}`)
}

function formatRow(title: string, cells: readonly string[]): string {
  return title.padEnd(40) + cells.map(cell => cell.padStart(16)).join('')
}
