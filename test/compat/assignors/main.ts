import assert from 'node:assert/strict'
import { join } from 'node:path'
import { check } from '../../harness/checks.js'
import { number, text, UsageError } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { SeededRandom } from '../../support/random.js'
import { condaPackages } from '../cache.js'
import { type Case, holdsUninitialized, resultOf, toJson } from './cases.js'
import { type KafkaAssignors, startKafkaAssignors } from './kafka-assignors.js'
import { casesOf, partitionHistory, randomTable, taskHistory } from './random-cases.js'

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

export const suite = defineSuite({
  about:
    "Compares the assignors with Apache Kafka's classes for random groups: which members get a new target, and the\n" +
    'content and order of each record. Installs Java 17, because later versions size their hash tables differently.',
  flags: {
    groups: number('groups per assignor', 10_000),
    seed: number('the seed of the groups', 1),
    only: text('TEXT', 'only run checks whose name contains TEXT', ''),
  },
  async run(context, { flags: { groups, seed, only } }) {
    const checks = CHECKS.filter(({ name }) => name.includes(only))
    if (checks.length === 0 || groups === 0) throw new UsageError('--only and --groups leave nothing to compare')
    const kafka = await startKafkaAssignors(join(await condaPackages('java-17', { openjdk: '17' }), 'java'), JAVA_FLAGS)
    context.defer(kafka.stop)
    for (const one of checks)
      await check(context, one.name, () => compare(kafka, one, Math.ceil(groups * one.share), seed))
  },
})

/**
 * Kafka's simple assignor can run out of members and throw, if members hold partitions that are no longer initialized.
 * Ottla returns an assignment. Such a case does not count, and another one takes its place.
 */
function isKnownFailure(input: Case, error: string | undefined): boolean {
  if (error !== 'java.util.NoSuchElementException' || 'operations' in input || input.assignor !== 'simple') return false
  return holdsUninitialized(input.group)
}

/** Compares Ottla's assignments with Kafka's, and returns a summary. If any differ, throws with the shortest case. */
async function compare(kafka: KafkaAssignors, { history }: Check, count: number, seed: number): Promise<string> {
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
        const difference = `input ${toJson(input)}\nOttla ${ours}\nKafka ${theirs}`
        if (shortest === '' || difference.length < shortest.length) shortest = difference
      }
    }
  }
  await Promise.all(Array.from({ length: CASES_IN_FLIGHT }, work))
  const counts = `${equal} of ${count} equal${failures > 0 ? `, Kafka throws for ${failures} more` : ''} (seed ${seed})`
  assert.ok(equal === count, `${counts}\n${shortest}`)
  return counts
}
