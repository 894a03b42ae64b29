import assert from 'node:assert/strict'
import { join } from 'node:path'
import { startBroker } from '#src/index.js'
import { check } from '../../harness/checks.js'
import { runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { defineSuite } from '../../harness/suite.js'
import { scrape } from '../../src/services/metrics/scrape.js'
import { eventually } from '../../support/wait.js'
import { compatDirectory } from '../broker.js'
import { requireJava } from '../cache.js'
import { kafkaClasspath, startJava } from '../java.js'
import { examples } from '../monitoring/manual.js'
import { confluentPython } from '../suites/confluent.js'

const WAIT_MS_MAX = 90_000

export const suite = defineSuite({
  about: 'Lets a Java client and librdkafka push their metrics, which /metrics must show.',
  async run(context) {
    await requireJava()
    const [classpath, python] = [await kafkaClasspath(), await confluentPython()]
    const broker = await startBroker({ options: { 'http.listener': 0 }, topics: { events: {} } })
    const bootstrap = broker.bootstrapServers
    context.defer(() => broker.close())
    const tool = (name: string, args: string) => [
      `org.apache.kafka.tools.${name}`,
      '--bootstrap-server',
      bootstrap,
      ...args.split(' '),
    ]
    const keep = (program: Program) => context.defer(() => program.kill())

    /** Waits until a series has at least this value. */
    const reaches = (pattern: RegExp, least: number): Promise<void> =>
      eventually(async () => {
        const series = [...(await scrape(broker))].filter(([name]) => name.startsWith('kafka_client_'))
        const isReached = series.some(([name, value]) => pattern.test(name) && value >= least)
        assert.ok(isReached, `${pattern} did not reach ${least}:\n${series.join('\n')}`)
      }, WAIT_MS_MAX)

    await check(context, 'the command of the manual creates a subscription', async () => {
      const args = examples('text')[0]!
        .replace(/^.*localhost:9092|['\\]/g, '')
        .trim()
        .replace(/\s+/g, ' ')
      const { stdout } = await runOrThrow('java', ['-cp', classpath, ...tool('ClientMetricsCommand', args)])
      assert.match(stdout, /Altered client metrics config for billing/)
    })
    await check(context, 'kafka-client-metrics subscribes', async () => {
      const args =
        '--alter --name all --metrics * --interval 500 --match client_software_name=apache-kafka-java|confluent.*'
      await runOrThrow('java', ['-cp', classpath, ...tool('ClientMetricsCommand', args)])
    })
    await check(context, 'the pushes of a Java producer add up', async () => {
      const args = tool('VerifiableProducer', '--topic events --throughput 50 --max-messages 6000')
      keep(startJava('telemetry-java', classpath, args))
      await reaches(/^kafka_client_producer_topic_record_send_total\{client_id="producer-1".*topic="events"/, 100)
      await reaches(/^kafka_client_producer_record_size_max\{/, 1)
    })
    await check(context, 'a producer and a consumer of librdkafka push', async () => {
      keep(new Program('telemetry-librdkafka', [python, join(compatDirectory, 'telemetry', 'clients.py'), bootstrap]))
      await reaches(/^kafka_client_producer_request_latency_max\{client_id="librdkafka"/, 1)
      await reaches(/^kafka_client_consumer_coordinator_assigned_partitions\{.*group_id="readers"/, 1)
      assert.equal((await scrape(broker)).get('ottla_client_metrics_dropped_total'), 0)
    })
  },
})
