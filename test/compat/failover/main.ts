import assert from 'node:assert/strict'
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { commandOf, OTTLA_MAIN } from '../../bench/brokers.js'
import { JAVA } from '../../bench/sick/cluster.js'
import { whyNoNamespaces } from '../../bench/sick/network.js'
import { installNetworkTools, runTrial } from '../../bench/sick/trial-process.js'
import { check, inParallel } from '../../harness/checks.js'
import { type FlagValues, number, text, texts, toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { isTimeOver, minutesFlag } from '../../harness/time-limit.js'
import { buildRevision } from '../../releases/builds.js'
import { whyNoSlowDisk } from '../../support/slow/disk.js'
import { classpathFlags } from '../broker.js'
import { pythonPackages } from '../cache.js'
import { compileJava } from '../java.js'
import { loggingKafkaJars } from '../mixed/programs.js'
import { kafkajsPackages } from '../suites/kafkajs.js'
import { versions } from '../versions.js'
import { CLIENTS_FOLDER } from './crowd.js'
import { FAULTS } from './faults.js'
import type { Outcome, Plan } from './plan.js'
import { ROWS, type Row } from './rows.js'
import { describeScenario, drawScenario, isLasting, type Scenario } from './scenario.js'
import { findExcess, findJudged } from './verdict.js'

const FLAGS = {
  seed: number('the first seed', 1),
  count: number('the number of seeds (default 3, or none with --rows or --only)'),
  minutes: minutesFlag('seeds', '--count'),
  lasting: toggle('draw faults of 15 s instead of 0.5 to 5 s'),
  rows: toggle('run all of the fixed scenarios above'),
  build: text('DIR', 'run the Ottla that is built or installed in DIR'),
  kafka: toggle('run Apache Kafka instead of Ottla; implies --once'),
  once: toggle('run each seed once and print its counts, without a comparison'),
  set: texts('NAME=VALUE', "a further config for the tested brokers, but not for Kafka's comparison runs"),
  jobs: number('the number of trials that run side by side', 1),
  keep: toggle('keep the logs, the data and timeline.txt of each trial'),
}

/** Java starts faster if it logs less. */
const QUIET = '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn'

type Broker = 'Ottla' | 'Kafka'
/** Runs a scenario on a new cluster. */
type Run = (broker: Broker) => Promise<Outcome>

async function install() {
  await installNetworkTools()
  const jars = await loggingKafkaJars()
  const classes = await compileJava('failover', [join(CLIENTS_FOLDER, 'NoRetries.java')], jars)
  const programs = {
    kafkajs: await kafkajsPackages(),
    python: await pythonPackages('failover', {
      'confluent-kafka': versions.confluentKafka,
      aiokafka: versions.aiokafka,
    }),
    java: [...JAVA, QUIET, ...classpathFlags(classes), 'NoRetries'],
  }
  return { programs, kafka: classpathFlags(jars) }
}

function createPlan(
  scenario: Scenario,
  broker: Broker,
  flags: FlagValues<typeof FLAGS>,
  installed: Awaited<ReturnType<typeof install>>,
): Plan {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-failover-'))
  return {
    scenario,
    programs: installed.programs,
    folder,
    network: basename(folder),
    keepsFolder: flags.keep,
    ottla: flags.build === undefined ? OTTLA_MAIN : commandOf(flags.build),
    kafka: broker === 'Kafka' ? [...(flags.keep ? [] : [QUIET]), ...installed.kafka] : null,
    configs: broker === 'Ottla' || flags.kafka ? flags.set : [],
    nodes: 3,
    hasTls: false,
    hasBrokerListener: false,
  }
}

function describeOutcome({ scenario, keepsFolder, folder }: Plan, outcome: Outcome): string {
  const { counts, acknowledged, isrChanges, demotions, fencings, faultMs } = outcome
  const harm = Object.entries(counts).map(([name, count]) => `${name} ${count}`)
  const details = [
    `${acknowledged} records, ${isrChanges} ISR changes, ${demotions} demotions, ${fencings} fenced`,
    ...(faultMs > scenario.faultMs && !isLasting(scenario) ? [`HEALED LATE, after ${faultMs} ms`] : []),
    ...(keepsFolder ? [folder] : []),
  ]
  return `${harm.join(', ') || 'no harm'} (${details.join('; ')})`
}

/** Returns the counts that exceed Kafka's twice. Timing affects both brokers, so Kafka gets a second run too. */
async function judgeSeed(scenario: Scenario, run: Run): Promise<string[]> {
  const lasting = isLasting(scenario)
  const first = await run('Ottla')
  if (findJudged(first.counts, lasting).length === 0) return []
  const onKafka = [await run('Kafka')]
  if (findExcess(first.counts, onKafka, lasting).length === 0) return []

  const second = await run('Ottla')
  const findRepeated = () =>
    findExcess(first.counts, onKafka, lasting).filter(name =>
      findExcess(second.counts, onKafka, lasting).includes(name),
    )
  if (findRepeated().length > 0) onKafka.push(await run('Kafka'))
  return findRepeated()
}

async function judgeRow({ zero }: Row, outcome: Promise<Outcome>): Promise<string[]> {
  return Object.keys((await outcome).counts).filter(name => zero.test(name))
}

/** Yields the fixed scenarios, and then the seeds. With `minutes`, at least one seed runs. */
function* planTrials(
  rows: readonly string[],
  { seed, count = rows.length > 0 ? 0 : 3, minutes, lasting }: FlagValues<typeof FLAGS>,
): Iterable<{ name: string; row?: Row; scenario: Scenario }> {
  for (const name of rows) yield { name, row: ROWS[name]!, scenario: ROWS[name]!.scenario }
  let started = 0
  for (; minutes === undefined ? started < count : started === 0 || !isTimeOver(minutes); started++) {
    yield { name: `seed ${seed + started}`, scenario: drawScenario(seed + started, lasting ? 'lasting' : 'short') }
  }
  const repeat = `--seed ${seed} --count ${started}${lasting ? ' --lasting' : ''}`
  if (started > 0) console.log(`${started} seeds were started. To repeat them: ${repeat}`)
}

export const suite = defineSuite({
  about: `Runs a crowd of default clients through a fault of a node, disk or link, on three nodes in network namespaces.
A seed draws the fault and the load. Where a count is not zero, the seed also runs on Apache Kafka, and fails if that
count is above Kafka's twice. Needs Linux and root. These fixed scenarios have fixed expectations:`,
  parts: ROWS,
  flags: FLAGS,
  install: async () => (whyNoNamespaces() === null ? install() : null),
  async run(context, { flags, parts, isNarrowed }) {
    if (whyNoNamespaces() !== null) {
      console.log(`SKIPPED: no check has run, because ${whyNoNamespaces()}.`)
      process.exit(0)
    }
    const installed = await install()
    const tested = flags.kafka ? 'Kafka' : 'Ottla'
    const rows = flags.rows || isNarrowed ? parts : []
    await inParallel(planTrials(rows, flags), flags.jobs, async ({ name, row, scenario }) => {
      const whyNot = FAULTS[scenario.fault].slowDisk === undefined ? null : whyNoSlowDisk()
      if (whyNot !== null) return console.log(`SKIPPED ${name}: ${whyNot}`)
      const lines: string[] = []
      const run: Run = async broker => {
        const earlier = scenario.release === undefined ? undefined : (await buildRevision(scenario.release)).main
        const plan = { ...createPlan(scenario, broker, flags, installed), earlier }
        const outcome = await runTrial<Outcome>(new URL('trial.js', import.meta.url), plan)
        assert.ok(outcome !== null, [...lines, `the trial on ${broker} has failed: see ${plan.folder}`].join('\n'))
        lines.push(`${broker}: ${describeOutcome(plan, outcome)}`)
        return outcome
      }
      await check(context, `${name}: ${describeScenario(scenario)}`, async () => {
        let harm: string[] = []
        if (row !== undefined) harm = await judgeRow(row, run(tested))
        else if (flags.kafka || flags.once) await run(tested)
        else harm = await judgeSeed(scenario, run)
        // A thrown string is printed without a stack, which would say nothing here.
        if (harm.length > 0) throw [...lines, `worse than Kafka: ${harm.join(', ')}`].join('\n')
        return lines.join('\n')
      })
    })
  },
})
