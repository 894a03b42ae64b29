import assert from 'node:assert/strict'
import { mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { Limiter } from '#storage/queue/limiter.js'
import { SeededRandom } from '../support/random.js'
import { KINDS, prepare, scrape } from './churn.js'
import { connect, type Round } from './clients.js'
import { growthPerRound, roundsBetweenFloors } from './growth.js'
import { findLeaks } from './mutants.js'
import { EXPIRY_MS, type Sample, SoakNodes } from './nodes.js'

const USAGE = `npm run soak -- [options]

Churns short-lived objects on three nodes, and fails if their memory, descriptors or files grow from round to round.

  --minutes N         run three processes in real time, instead of one with a virtual clock
  --rounds N          the number of rounds with the virtual clock (default 9)
  --seed N            chooses names, nodes and the order of the work (default 1)
  --only A,B          churn only these kinds: ${Object.keys(KINDS).join(', ')}
  --mutants           check that the suite finds leaks that are put into a copy of the code
  --snapshots FOLDER  write heap snapshots after the warm-up and at the end, to compare in Chrome's DevTools
`

const { values: flags } = parseArgs({
  options: {
    minutes: { type: 'string' },
    rounds: { type: 'string', default: '9' },
    seed: { type: 'string', default: '1' },
    only: { type: 'string', default: Object.keys(KINDS).join() },
    snapshots: { type: 'string' },
    mutants: { type: 'boolean' },
    help: { type: 'boolean' },
  },
})

const isVirtual = flags.minutes === undefined
/** With the virtual clock, all objects expire within their round. In real time, several rounds are alive at once. */
const ROUND_MS = isVirtual ? 180_000 : 30_000
const WARM_UP_ROUNDS = isVirtual ? 3 : 6
const JUDGED_ROUNDS_MIN = 6
const rounds = isVirtual ? Number(flags.rounds) : Math.floor((Number(flags.minutes) * 60_000) / ROUND_MS)
const kinds = flags.only.split(',')

interface Tolerance {
  /** What each round adds by design. */
  readonly perRound: number
  /** How much the floor may differ by chance. It does not add up, so a longer run finds smaller leaks. */
  readonly noise: number
}

/**
 * The heap grows because a log remembers up to 8,192 ended transactions, and a node up to 1,000 warnings. The files grow
 * by the DELETE_SUBJECT records of the registry.
 */
const TOLERANCES: Partial<Record<keyof Sample, Tolerance>> = {
  heap: { perRound: 3000, noise: isVirtual ? 50_000 : 600_000 },
  external: { perRound: 0, noise: isVirtual ? 100_000 : 1_500_000 },
  descriptors: { perRound: 0, noise: isVirtual ? 12 : 100 },
  files: { perRound: 0, noise: isVirtual ? 20 : 200 },
  fileBytes: { perRound: 1000, noise: isVirtual ? 30_000 : 400_000 },
}

const COLUMNS = ['heap', 'external', 'resident', 'descriptors', 'files', 'fileBytes', 'cpuMs'] as const

function printRow(first: string | number, cells: readonly (string | number)[]): void {
  console.log([first, ...cells].map(cell => cell.toLocaleString('en').padStart(13)).join(''))
}

async function churn(round: Round): Promise<void> {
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

/** Returns whether nothing grows. */
async function soak(nodes: SoakNodes): Promise<boolean> {
  await nodes.start()
  const admin = connect(nodes, 'admin')
  const postponed: { readonly dueAt: number; readonly task: () => Promise<unknown> }[] = []
  const later: Round['later'] = task => postponed.push({ dueAt: nodes.wallTime + 2 * EXPIRY_MS, task })
  const round = { nodes, admin, later, random: new SeededRandom(Number(flags.seed)), ...(await prepare(admin)) }
  let number = 0

  const run = async (count: number, label = ''): Promise<Sample[]> => {
    const samples: Sample[] = []
    while (samples.length < count) {
      number++
      const due = postponed.splice(0, postponed.filter(({ dueAt }) => dueAt <= nodes.wallTime).length)
      await Promise.all([churn(round), ...due.map(({ task }) => task())])
      await scrape(nodes)
      await nodes.endRound(ROUND_MS)
      await scrape(nodes)

      const isSaved = flags.snapshots !== undefined && (number === WARM_UP_ROUNDS || number === rounds)
      const sample = await nodes.measure(isSaved ? resolve(flags.snapshots!, `${number}.heapsnapshot`) : null)
      samples.push(sample)
      const cells = COLUMNS.map(name => sample[name])
      printRow(`${label}${number}`, cells)
      assert.deepEqual(nodes.errors, [], 'the nodes have logged errors')
    }
    return samples
  }

  printRow('round', COLUMNS)
  await run(WARM_UP_ROUNDS, 'warm-up ')
  let problems = findGrowth(await run(rounds - WARM_UP_ROUNDS))
  // Code that runs for the first time adds to the heap once. Among few rounds that looks like a leak, but only a leak
  // grows again.
  if (problems.length > 0 && isVirtual) problems = findGrowth(await run(rounds - WARM_UP_ROUNDS))
  console.log(problems.length === 0 ? 'nothing grows' : `FAILED: ${problems.join(', ')} (seed ${flags.seed})`)
  return problems.length === 0
}

/** Prints the growth beside its limits, and describes what exceeds them. */
function findGrowth(samples: readonly Sample[]): string[] {
  const growthOf = (name: keyof Sample) => growthPerRound(samples.map(sample => sample[name]))
  const limitOf = (name: keyof Sample) => {
    const { perRound, noise } = TOLERANCES[name] ?? { perRound: Infinity, noise: 0 }
    return perRound + noise / roundsBetweenFloors(samples.length)
  }
  const rounded = (value: number) => Math.round(value * 10) / 10
  printRow('per round', COLUMNS.map(growthOf).map(rounded))
  printRow('limit', COLUMNS.map(limitOf).map(rounded))
  const grown = COLUMNS.filter(name => !(growthOf(name) <= limitOf(name)))
  return grown.map(name => `${name} grows by ${Math.round(growthOf(name))} in each round`)
}

async function main(): Promise<number> {
  if (flags.help) {
    process.stdout.write(USAGE)
    return 0
  }
  if (flags.mutants) return findLeaks() ? 0 : 1
  const roundsMin = WARM_UP_ROUNDS + JUDGED_ROUNDS_MIN
  assert.ok(rounds >= roundsMin, `a verdict needs ${roundsMin} rounds of ${ROUND_MS / 1000} s`)
  for (const kind of kinds) assert.ok(kind in KINDS, `there is no kind '${kind}'`)
  if (flags.snapshots) mkdirSync(flags.snapshots, { recursive: true })
  const nodes = new SoakNodes(isVirtual)
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => nodes.close().then(() => process.exit(1)))
  try {
    return (await soak(nodes)) ? 0 : 1
  } finally {
    await nodes.close()
  }
}

process.exit(await main())
