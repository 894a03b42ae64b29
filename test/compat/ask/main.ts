import { parseArgs } from 'node:util'
import { attachToBroker, type StartedBroker, startKafka, startOttla } from '../broker.js'
import { allowedDifferences } from './allowed.js'
import { compare, type Difference, report } from './compare.js'
import { script } from './script.js'
import { startSecuredKafka, startSecuredOttla } from './security/secured.js'

/** Options that both brokers need for comparable responses. */
const OPTIONS = [
  'group.streams.topology.description.plugin.class=org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin',
  'log.flush.offset.checkpoint.interval.ms=60000',
  'transaction.state.log.num.partitions=5',
  'group.share.min.record.lock.duration.ms=1000',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms=200',
]

/**
 * `npm run compat -- ask [--ottla HOST:PORT] [--kafka HOST:PORT] [--only PART,PART]`: sends the same requests to Ottla
 * and Apache Kafka and compares the responses. Returns the exit status. The secured parts have brokers of their own;
 * with a running broker, they run only if `--only` names them. `--short` keeps every part, but sends fewer random
 * requests of transactions, and tries a sample of the single permissions.
 */
export async function askMain(args: readonly string[]): Promise<number> {
  const text = { type: 'string' } as const
  const { values } = parseArgs({
    args: [...args],
    options: { ottla: text, kafka: text, only: text, short: { type: 'boolean', default: false } },
  })
  const { plain, secured } = script(values.only?.split(','), values.short)
  const skipsSecured = values.only === undefined && (values.ottla ?? values.kafka) !== undefined
  const runs = [
    { steps: plain, ottla: () => startOttla({ overrides: OPTIONS }), kafka: () => startKafka({ overrides: OPTIONS }) },
    { steps: skipsSecured ? [] : secured, ottla: startSecuredOttla, kafka: startSecuredKafka },
  ]
  let same = 0
  const differences: Difference[] = []
  for (const { steps, ...start } of runs.filter(each => each.steps.length > 0)) {
    const brokers: StartedBroker[] = []
    try {
      for (const name of ['ottla', 'kafka'] as const) {
        const address = values[name]
        brokers.push(await (address === undefined ? start[name]() : attachToBroker(address)))
      }
      const compared = await compare(steps, brokers[0]!.bootstrap, brokers[1]!.bootstrap)
      if (compared === null) return 2
      same += compared.same
      differences.push(...compared.differences)
    } finally {
      for (const broker of brokers) await broker.stop()
    }
  }
  return report(same, differences, allowedDifferences)
}
