import assert from 'node:assert/strict'
import { mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { Limiter } from '#storage/queue/limiter.js'
import { check } from '../harness/checks.js'
import { choices, type FlagValues, number, text, toggle, UsageError } from '../harness/flags.js'
import { defineSuite } from '../harness/suite.js'
import { checkMutants } from '../sim/mutants/mutable-build.js'
import { SeededRandom } from '../support/random.js'
import { KINDS, prepare, scrape } from './churn.js'
import { connect, type Round } from './clients.js'
import { growthPerRound, roundsBetweenFloors } from './growth.js'
import { LEAKS } from './mutants.js'
import { EXPIRY_MS, type Sample, SoakNodes } from './nodes.js'

const COMMAND = 'npm run soak --'
const JUDGED_ROUNDS_MIN = 6

const FLAGS = {
  minutes: number('run three processes in real time, instead of one with a virtual clock'),
  rounds: number('the number of rounds with the virtual clock', 9),
  seed: number('chooses names, nodes and the order of the work', 1),
  only: choices(Object.keys(KINDS), 'churn only these kinds'),
  mutants: toggle('check that the suite finds leaks that are put into a copy of the code'),
  snapshots: text('FOLDER', "write heap snapshots after the warm-up and at the end, to compare in Chrome's DevTools"),
}

function planOf({ minutes, rounds, only, ...flags }: FlagValues<typeof FLAGS>) {
  const isVirtual = minutes === undefined
  // With the virtual clock, all objects expire within their round. In real time, they live for several rounds.
  const [roundMs, warmUpRounds] = isVirtual ? [180_000, 3] : [30_000, 6]
  const total = isVirtual ? rounds : Math.floor((minutes * 60_000) / roundMs)
  const roundsMin = warmUpRounds + JUDGED_ROUNDS_MIN
  if (total < roundsMin) throw new UsageError(`a verdict needs ${roundsMin} rounds of ${roundMs / 1000} s`)
  return { ...flags, isVirtual, roundMs, warmUpRounds, rounds: total, kinds: only ?? Object.keys(KINDS) }
}

interface Tolerance {
  /** The growth per round that is expected and is not a leak. */
  readonly perRound: number
  /** The random variation that is allowed over the whole run. It is fixed, so a longer run finds smaller leaks. */
  readonly noise: number
}

/**
 * Returns the growth that is allowed for each measure. The heap may grow because a log remembers up to 8,192 ended
 * transactions, and a node up to 1,000 warnings. Files may grow by the schema registry's DELETE_SUBJECT records.
 */
const tolerances = (isVirtual: boolean): Partial<Record<keyof Sample, Tolerance>> => ({
  heap: { perRound: 3000, noise: isVirtual ? 50_000 : 600_000 },
  external: { perRound: 0, noise: isVirtual ? 100_000 : 1_500_000 },
  descriptors: { perRound: 0, noise: isVirtual ? 12 : 100 },
  files: { perRound: 0, noise: isVirtual ? 20 : 200 },
  fileBytes: { perRound: 1000, noise: isVirtual ? 30_000 : 400_000 },
})

const COLUMNS = ['heap', 'external', 'resident', 'descriptors', 'files', 'fileBytes', 'cpuMs'] as const

function printRow(first: string | number, cells: readonly (string | number)[]): void {
  console.log([first, ...cells].map(cell => cell.toLocaleString('en').padStart(13)).join(''))
}

async function churn(round: Round, kinds: readonly string[]): Promise<void> {
  const limiter = new Limiter(32)
  const work = kinds.flatMap(kind =>
    Array.from({ length: KINDS[kind]!.count }, (_, variant) => ({ kind, variant, order: round.random.next() })),
  )
  const tasks = work
    .sort((left, right) => left.order - right.order)
    .map(({ kind, variant }) => {
      const name = `${kind}-${round.random.bytes(8).toString('hex')}`
      return limiter.run(() => KINDS[kind]!.churn(round, name, variant))
    })
  await Promise.all(tasks)
}

async function soak(nodes: SoakNodes, plan: ReturnType<typeof planOf>): Promise<void> {
  const { isVirtual, roundMs, warmUpRounds, rounds, kinds, seed, snapshots } = plan
  if (snapshots) mkdirSync(snapshots, { recursive: true })
  await nodes.start()
  const admin = connect(nodes, 'admin')
  const postponed: { readonly dueAt: number; readonly task: () => Promise<unknown> }[] = []
  const later: Round['later'] = task => postponed.push({ dueAt: nodes.wallTime + 2 * EXPIRY_MS, task })
  const round = { nodes, admin, later, random: new SeededRandom(seed), ...(await prepare(admin)) }
  let ordinal = 0

  const run = async (count: number, label = ''): Promise<Sample[]> => {
    const samples: Sample[] = []
    while (samples.length < count) {
      ordinal++
      const due = postponed.splice(0, postponed.filter(({ dueAt }) => dueAt <= nodes.wallTime).length)
      await Promise.all([churn(round, kinds), ...due.map(({ task }) => task())])
      await scrape(nodes)
      await nodes.endRound(roundMs)
      await scrape(nodes)

      const isSaved = snapshots !== undefined && (ordinal === warmUpRounds || ordinal === rounds)
      const sample = await nodes.measure(isSaved ? resolve(snapshots!, `${ordinal}.heapsnapshot`) : null)
      samples.push(sample)
      const cells = COLUMNS.map(name => sample[name])
      printRow(`${label}${ordinal}`, cells)
      assert.deepEqual(nodes.errors, [], 'the nodes have logged errors')
    }
    return samples
  }

  printRow('round', COLUMNS)
  await run(warmUpRounds, 'warm-up ')
  let problems = findGrowth(await run(rounds - warmUpRounds), isVirtual)
  // Code that runs for the first time grows the heap once, which looks like a leak in a short run. So measure again:
  // only a real leak keeps the same measure growing.
  if (problems.length > 0 && isVirtual) {
    const suspects = problems.map(({ name }) => name)
    problems = findGrowth(await run(rounds - warmUpRounds), isVirtual).filter(({ name }) => suspects.includes(name))
  }
  assert.ok(problems.length === 0, `${problems.map(({ text }) => text).join(', ')} (seed ${seed})`)
}

/**
 * Prints the growth of each measure next to its limit,
 * and returns a message for each measure that exceeds its limit.
 */
function findGrowth(samples: readonly Sample[], isVirtual: boolean) {
  const growthOf = (name: keyof Sample) => growthPerRound(samples.map(sample => sample[name]))
  const limitOf = (name: keyof Sample) => {
    const { perRound, noise } = tolerances(isVirtual)[name] ?? { perRound: Infinity, noise: 0 }
    return perRound + noise / roundsBetweenFloors(samples.length)
  }
  const rounded = (value: number) => Math.round(value * 10) / 10
  printRow('per round', COLUMNS.map(growthOf).map(rounded))
  printRow('limit', COLUMNS.map(limitOf).map(rounded))
  const grown = COLUMNS.filter(name => !(growthOf(name) <= limitOf(name)))
  return grown.map(name => ({ name, text: `${name} grows by ${Math.round(growthOf(name))} in each round` }))
}

await defineSuite({
  about: 'Churns short-lived objects on three nodes, and fails if their memory, descriptors or files keep growing.',
  flags: FLAGS,
  run: async (context, { flags }) => {
    if (flags.mutants) return checkMutants(context, () => `${COMMAND} --mutants`, LEAKS)
    const plan = planOf(flags)
    await check(context, 'nothing grows', () => soak(new SoakNodes(context, plan.isVirtual), plan))
  },
})(COMMAND, process.argv.slice(2))
