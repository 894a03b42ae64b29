/**
 * Counts what a request costs a real broker, and compares that with budgets.ts.
 *
 * Timers, probes and a busy machine add to the counts, and `adaptive` may rightly queue appends for a while. So a work
 * passes if its best window of requests meets all budgets, and a work that misses one gets more windows.
 */

import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { check, part, type SuiteContext } from '../../harness/checks.js'
import { toggle } from '../../harness/flags.js'
import { cacheDirectory } from '../../harness/folders.js'
import { defineSuite } from '../../harness/suite.js'
import { type Budget, budgets, costNames } from './budgets.js'
import { type CountedBroker, installCounters, startCountedBroker, type Variant } from './counted-broker.js'
import { startCountedCluster } from './counted-cluster.js'
import { fillDirectory, type Window, type Work, waitForLeaders, works } from './works.js'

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
  { title: 'default options without syncs', mode: 'default' },
  { title: 'with syncs', overrides: { 'log.flush.interval.messages': '1' }, mode: 'synced' },
  {
    title: 'without inline appends (queued)',
    overrides: { 'log.dir.io.mode': 'queued' },
    mode: 'queued',
    proof: { cost: 'hand-overs', works: ['produce 16 KiB', 'produce 1 MiB', 'produce 64 KiB, rolling'] },
  },
  {
    title: 'without sendfile',
    missingCall: 'sendfile',
    proof: { cost: 'KiB via kernel', works: ['produce and tail fetch 1 MiB'] },
  },
]

const CLUSTER: Setup = { title: 'three nodes together', mode: 'cluster' }

interface Result {
  readonly best: Window
  readonly passed: boolean
  readonly remark: string
}

export const suite = defineSuite({
  about: `Counts the system calls, hand-overs to threads and copied bytes of a request, and compares them with budgets.
Each figure is the count per request / its budget. ! marks an exceeded budget.`,
  flags: { calls: toggle('list the system calls of each work, not only of those that fail') },
  async run(parent, { flags }) {
    if (process.platform !== 'linux') throw new Error('counting system calls needs Linux')
    // The system's temporary folder may be in memory, where no file is ever cold.
    mkdirSync(cacheDirectory, { recursive: true })
    const folder = mkdtempSync(join(cacheDirectory, 'costs-'))
    parent.defer(() => rmSync(folder, { recursive: true, force: true }))
    const data = join(folder, 'data')
    await installCounters(folder)
    await fillDirectory(data)
    for (const setup of setups) {
      await part(parent, setup.title, async context =>
        checkSetup(context, await startCountedBroker(context, folder, data, setup), setup, flags.calls),
      )
    }
    await part(parent, CLUSTER.title, async context =>
      checkSetup(context, await startCountedCluster(context, folder), CLUSTER, flags.calls),
    )
  },
})

async function checkSetup(context: SuiteContext, broker: CountedBroker, { mode, proof }: Setup, listsCalls: boolean) {
  if (mode !== 'cluster') await waitForLeaders(broker.producer)
  for (const budget of budgets) {
    const [work, budgetMode] = budget
    const isProof = budgetMode === 'default' && proof?.works.includes(work)
    if (budgetMode !== mode && !isProof) continue
    await check(context, work, async () => {
      const judging = budgetMode === mode ? checkMet(broker, budget) : checkExceeded(broker, budget, proof!.cost)
      const { best, passed, remark } = await judging
      const costs = `${describeCosts(best, budget)}; ${remark}`
      const withCalls = `${costs}\n${describeCalls(best)}`
      assert.ok(passed, withCalls)
      return listsCalls ? withCalls : costs
    })
  }
}

async function checkMet(broker: CountedBroker, budget: Budget): Promise<Result> {
  const usedShare = (window: Window) => Math.max(...compare(window, budget).map(({ cost, limit }) => cost / limit))
  const { best, windows } = await findBest(broker, budget[0], usedShare, WINDOWS_MAX)
  return { best, passed: usedShare(best) <= 1, remark: `best of ${windows}` }
}

async function checkExceeded(broker: CountedBroker, budget: Budget, costName: string): Promise<Result> {
  const usedShare = (window: Window) => {
    const { cost, limit } = compare(window, budget).find(({ name }) => name === costName)!
    return cost / limit
  }
  const { best } = await findBest(broker, budget[0], usedShare, WINDOWS_MIN)
  return { best, passed: usedShare(best) > 1, remark: `must exceed ${costName}` }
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

function describeCosts(window: Window, budget: Budget): string {
  return compare(window, budget)
    .map(({ name, cost, limit }) => `${name} ${cost > limit ? '! ' : ''}${cost.toFixed(cost < 10 ? 2 : 0)} / ${limit}`)
    .join(', ')
}

function describeCalls({ calls, requests }: Window): string {
  const sorted = [...calls].sort(([, a], [, b]) => b - a)
  return sorted.map(([name, count]) => `${name} ${(count / requests).toFixed(2)}`).join(', ')
}
