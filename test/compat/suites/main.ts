import { inParallel, part } from '../../harness/checks.js'
import { MATCH, number, text, texts, toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { attachToBroker, startKafka, startOttla } from '../broker.js'
import type { Suite } from '../suite.js'
import { compactionChecks } from './compaction.js'
import { confluentSuite } from './confluent.js'
import { franzGoSuite } from './franz-go.js'
import { kafkaToolsSuite } from './kafka-tools.js'
import { kafkajsSuite } from './kafkajs.js'
import { kcatSuite } from './kcat.js'
import { platformaticSuite } from './platformatic.js'

/** The client suites run in parallel. The slowest is listed first, so that it starts first. */
const ALL = [kafkaToolsSuite, kafkajsSuite, platformaticSuite, kcatSuite, confluentSuite, franzGoSuite]
const CLIENTS: Readonly<Record<string, Suite>> = Object.fromEntries(ALL.map(client => [client.name, client]))

export const suite = defineSuite({
  about: "Tests a broker with real clients and Apache Kafka's tools. By default it starts an Ottla.",
  parts: CLIENTS,
  flags: {
    bootstrap: text('HOST:PORT', 'test a running broker'),
    kafka: toggle('test Apache Kafka, to validate the checks themselves'),
    override: texts('NAME=VALUE', 'set an option of the started broker'),
    match: MATCH,
    jobs: number('run this many clients at a time', 2),
    list: toggle('list the clients'),
  },
  async install({ flags, parts }) {
    if (flags.list) {
      for (const { name, about } of ALL) console.log(`${name.padEnd(14)}${about}`)
      process.exit(0)
    }
    for (const name of parts) await CLIENTS[name]!.install()
  },
  async run(parent, { flags, parts }) {
    const start = flags.kafka ? startKafka : startOttla
    const broker = await (flags.bootstrap ? attachToBroker(flags.bootstrap) : start({ overrides: flags.override }))
    parent.defer(broker.stop)
    console.log(`${broker.name} at ${broker.bootstrap}`)
    const run = Math.random().toString(36).slice(2, 8)
    await inParallel(parts, flags.jobs, name =>
      part({ ...parent, bootstrap: broker.bootstrap, prefix: `${name}-${run}-` }, name, CLIENTS[name]!.run),
    )
    // These checks need a node of their own, because they write into its files.
    if (flags.bootstrap) return
    await part(parent, 'compaction', context => compactionChecks(context, flags.kafka ? 'kafka' : 'ottla', parts))
  },
})
