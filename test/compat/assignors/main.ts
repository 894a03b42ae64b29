import { parseArgs } from 'node:util'
import { SeededRandom } from '../../support/random.js'
import { type Case, holdsUninitialized, resultOf, toJson } from './cases.js'
import { type KafkaAssignors, startKafkaAssignors } from './kafka-assignors.js'
import { casesOf, partitionHistory, randomTable, taskHistory } from './random-cases.js'

const usage = `npm run compat -- assignors [options]

Compares the assignors with Apache Kafka's classes for random groups: which members get a new target, and the content and
order of each record. Needs Java 17, because later versions size their hash tables differently.

  --groups N    groups per assignor (default 10000)
  --seed N      default 1
  --only TEXT   only run checks whose name contains TEXT
`

const JAVA_FLAGS = ['-Xmx256M', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']
/** So that Java and Node.js work at the same time. */
const CASES_IN_FLIGHT = 16

interface Check {
  readonly name: string
  /** The number of cases, relative to --groups. */
  readonly share: number
  history(random: SeededRandom): Iterable<Case>
}

const CHECKS: readonly Check[] = [
  { name: 'hash tables', share: 0.2, history: random => [randomTable(random)] },
  { name: 'uniform, homogeneous', share: 1, history: random => partitionHistory(random, 'uniform', true) },
  { name: 'uniform, heterogeneous', share: 1, history: random => partitionHistory(random, 'uniform', false) },
  { name: 'range', share: 1, history: random => partitionHistory(random, 'range', random.below(2) === 0) },
  { name: 'simple', share: 1, history: random => partitionHistory(random, 'simple', random.below(2) === 0) },
  { name: 'sticky', share: 1, history: taskHistory },
]

export async function assignorsMain(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      groups: { type: 'string', default: '10000' },
      seed: { type: 'string', default: '1' },
      only: { type: 'string', default: '' },
      help: { type: 'boolean', default: false },
    },
  })
  const checks = CHECKS.filter(({ name }) => name.includes(values.only))
  if (values.help || checks.length === 0 || !/^[1-9]\d*$/.test(values.groups) || !/^\d+$/.test(values.seed)) {
    process.stdout.write(usage)
    return values.help ? 0 : 2
  }
  const kafka = await startKafkaAssignors(JAVA_FLAGS)
  try {
    let failed = false
    for (const check of checks) {
      if (!(await compare(kafka, check, Math.ceil(Number(values.groups) * check.share), Number(values.seed))))
        failed = true
    }
    return failed ? 1 : 0
  } finally {
    kafka.stop()
  }
}

/**
 * Kafka's simple assignor can run out of members and throw, if members hold partitions that are no longer initialized.
 * Ottla returns an assignment. Such a case does not count, and another one takes its place.
 */
function isKnownFailure(input: Case, error: string | undefined): boolean {
  if (error !== 'java.util.NoSuchElementException' || 'operations' in input || input.assignor !== 'simple') return false
  return holdsUninitialized(input.group)
}

/** Prints the counts and the shortest difference. Returns whether all results are equal. */
async function compare(kafka: KafkaAssignors, { name, history }: Check, count: number, seed: number): Promise<boolean> {
  const random = new SeededRandom(seed)
  const cases = casesOf(Infinity, () => history(random))
  let started = 0
  let equal = 0
  let failures = 0
  let shortest = ''
  const work = async () => {
    while (started < count + failures) {
      started++
      const input: Case = cases.next().value
      const { result, error } = await kafka.ask(input)
      const ours = toJson(resultOf(input))
      const theirs = error ?? JSON.stringify(result)
      if (ours === theirs) {
        equal++
      } else if (isKnownFailure(input, error)) {
        failures++
      } else {
        const difference = `     input ${toJson(input)}\n     Ottla ${ours}\n     Kafka ${theirs}\n`
        if (shortest === '' || difference.length < shortest.length) shortest = difference
      }
    }
  }
  await Promise.all(Array.from({ length: CASES_IN_FLIGHT }, work))
  const counts = `${equal} of ${count} equal${failures > 0 ? `, Kafka throws for ${failures} more` : ''}`
  process.stdout.write(`${equal === count ? 'ok  ' : 'FAIL'} ${name}: ${counts} (seed ${seed})\n${shortest}`)
  return equal === count
}
