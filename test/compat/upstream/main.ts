import { part, type SuiteContext } from '../../harness/checks.js'
import { number, text, texts, toggle, UsageError } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { attachToBroker, startKafka, startOttla } from '../broker.js'
import { franzGoNodesTests, franzGoTests } from './franz-go.js'
import { kafkajsTests } from './kafkajs/suite.js'
import { librdkafkaNodesTests, librdkafkaSecurityTests, librdkafkaTests } from './librdkafka.js'
import { librdkafkaGroupsTests } from './librdkafka-groups.js'
import { type SuiteBrokers, startNodes } from './nodes.js'
import { platformaticTests } from './platformatic/suite.js'
import { type BrokerKind, readRecord, writeScores } from './record.js'
import { type RunOptions, SuiteRun } from './run.js'
import type { InstalledSuite, UpstreamSuite } from './suite.js'

const suites: readonly UpstreamSuite[] = [
  franzGoTests,
  franzGoNodesTests,
  librdkafkaTests,
  librdkafkaNodesTests,
  librdkafkaSecurityTests,
  librdkafkaGroupsTests,
  kafkajsTests,
  platformaticTests,
]

const SUITES = Object.fromEntries(suites.map(one => [one.name, one]))
/** The chosen suites that can run on this machine. */
const installed = new Map<string, InstalledSuite>()

interface StartOptions extends RunOptions {
  readonly bootstrap: string | undefined
  readonly kafka: boolean
  readonly overrides: readonly string[]
}

export const suite = defineSuite({
  about: `Runs the clients' own test suites and compares every case with its recorded outcome on Apache Kafka
(SCORES.md). A case that passes there must pass here; it has two attempts. By default, each suite runs against a new
Ottla.`,
  parts: SUITES,
  flags: {
    'suite-dir': texts('NAME=FOLDER', 'the folder of a suite that no package registry contains'),
    bootstrap: text('HOST:PORT,...', 'test running brokers'),
    kafka: toggle('test Apache Kafka'),
    record: toggle('record the outcomes for the started broker'),
    render: toggle('only write SCORES.md from the records'),
    override: texts('NAME=VALUE', 'set an option of the started broker'),
    match: texts('TEXT', 'only run units whose name contains TEXT'),
    long: toggle('also run units that take more than a minute'),
    jobs: number('run N processes of a suite at a time (the default depends on the suite)'),
    list: toggle('list the suites'),
  },
  async install({ flags, parts }) {
    if (flags.list) for (const { name, about } of suites) console.log(`${name.padEnd(21)}${about}`)
    if (flags.render) writeScores(Object.keys(SUITES))
    if (flags.list || flags.render) process.exit(0)
    if (flags.record && flags.bootstrap !== undefined)
      throw new UsageError('--record cannot be combined with --bootstrap')
    const { jobs = 1 } = flags
    if (!Number.isInteger(jobs) || jobs < 1) throw new UsageError(`--jobs ${jobs}: expected a positive number`)
    const directories = readDirectories(flags['suite-dir'])
    for (const name of parts) {
      const ready = await SUITES[name]!.install(directories.get(name))
      if (typeof ready === 'string') console.log(`${name} is skipped: ${ready}`)
      else installed.set(name, ready)
    }
  },
  async run(parent, { flags }) {
    const kind: BrokerKind = flags.kafka ? 'kafka' : 'ottla'
    const options = { ...flags, record: flags.record ? kind : undefined, overrides: flags.override }
    for (const [name, ready] of installed)
      await part(parent, name, context => runSuite(context, SUITES[name]!, ready, options))
    if (flags.record) writeScores(Object.keys(SUITES))
  },
})

function readDirectories(given: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    given.map(pair => {
      const [, name = '', directory = ''] = /^([^=]+)=(.+)$/.exec(pair) ?? []
      if (!Object.hasOwn(SUITES, name)) throw new UsageError(`--suite-dir ${pair}: expected NAME=FOLDER`)
      return [name, directory]
    }),
  )
}

async function runSuite(context: SuiteContext, suite: UpstreamSuite, ready: InstalledSuite, options: StartOptions) {
  const record = readRecord(suite.name)
  const broker = await start(suite, options)
  context.defer(broker.stop)
  console.log(`${suite.name} ${ready.version} against ${broker.name} at ${broker.bootstrap}`)
  await new SuiteRun(context, suite, ready, record, broker, options).run()
}

function start(suite: UpstreamSuite, options: StartOptions): Promise<SuiteBrokers> {
  const { nodeIds } = suite.broker
  const overrides = [...suite.broker.overrides, ...options.overrides]
  if (options.bootstrap !== undefined) {
    const whose = nodeIds === undefined ? 'a broker' : `brokers ${nodeIds.join(', ')}`
    process.stdout.write(`${suite.name} expects ${whose} with ${overrides.join(', ')}\n`)
    return attachToBroker(options.bootstrap)
  }
  if (nodeIds !== undefined)
    return startNodes(options.kafka ? 'kafka' : 'ottla', suite.name, { ...suite.broker, overrides })
  return options.kafka ? startKafka({ overrides }) : startOttla({ overrides })
}
