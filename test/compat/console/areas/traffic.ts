import assert from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { buildBatch } from '#protocol/records/build.js'
import { startCluster } from '#src/index.js'
import type { Client } from '#src/kafka-client/client.js'
import { checked } from '#src/kafka-client/failure.js'
import { fetchFromLeader, produceToLeader } from '#src/kafka-client/leader-requests.js'
import { getTopics, type PartitionInfo } from '#src/kafka-client/partitions.js'
import { runOrThrow } from '../../../harness/process.js'
import { clientOf } from '../../../support/clients/kafka-client.js'
import { eventually } from '../../../support/wait.js'
import type { ConsoleSuite } from '../suite.js'
import type { Tab } from '../tab.js'
import { type Defer, OTTLA } from '../target.js'
import { startThreeNodes } from '../three-nodes.js'
import { startOwnConsole, startTwoNodes } from '../two-nodes.js'

const WAIT_MS = 120_000
const BATCHES_PER_SECOND = 10
const LOAD_SECONDS_MAX = 600
/** How often each batch is fetched, as if by this many groups. */
const READERS = 2
const TOLERANCE = 0.05
/** What a browser leaves of a screen of 1366 by 768 pixels. */
const SMALL_LAPTOP = { viewport: { width: 1366, height: 650 } }

export async function checks({ check, defer, isKafka, ottla }: ConsoleSuite): Promise<void> {
  const seePartitions = async (tab: Tab) => {
    await ottla(['topics', 'create', 'traffic-layout', '-p', '3'])
    await tab.open('/topics?topic=traffic-layout')
    await tab.see(isKafka ? 'report no traffic' : 'Bytes in')
    const { y, height } = (await tab.page.getByRole('table', { name: 'Partitions' }).boundingBox())!
    assert.ok(y + height <= SMALL_LAPTOP.viewport.height, `the table ends at ${y + height} px`)
  }
  await check("a topic's partitions are visible without scrolling", seePartitions, SMALL_LAPTOP)

  if (isKafka) {
    return await check('Apache Kafka is missing beside an Ottla broker that has charts', async tab => {
      await tab.open('/nodes?node=2', (await startTwoNodes(true, defer)).consoleUrl)
      await tab.see('Mean produce latency')
      await tab.open('/nodes?node=1')
      await tab.see('report no traffic. This applies to broker 1.')
      assert.equal(await tab.page.getByText('Bytes in').count(), 0)
      await tab.audit('traffic-kafka')
    })
  }

  const seeSecured = async (tab: Tab) => {
    const security = { tls: true, users: { ann: 'secret' }, acls: [], superUsers: ['ann'] }
    await using kafka = await startCluster({ brokers: 2, console: true, ...security })
    await tab.open('/nodes?node=2', kafka.consoleUrl!)
    await tab.logIn('ann', 'secret')
    await tab.see('Bytes in 0 B/s')
  }
  await check('another broker has charts with TLS, SASL and ACLs', seeSecured, { ignoreHTTPSErrors: true })
  await check('three brokers match known traffic, and a stopped one is missing', tab => compareThreeBrokers(tab, defer))
}

async function compareThreeBrokers(tab: Tab, defer: Defer): Promise<void> {
  const { port, nodes } = await startThreeNodes(defer)
  const bootstrap = `127.0.0.1:${port}`
  const client = await clientOf(bootstrap)
  defer(() => client.close())
  await runOrThrow(process.execPath, [OTTLA, 'topics', 'create', 'orders', '-p', '3', '-b', bootstrap])
  const { id, partitions } = (await getTopics(client, ['orders']))[0]!
  assert.equal(partitions[0]!.replicas.length, 3)
  const loadOn = (broker: number) => startLoad(client, id, partitions.find(({ leader }) => leader === broker)!)
  await using first = loadOn(1)
  await using second = loadOn(2)
  const consoles = { node: nodes[0]!.consoleUrl, standalone: (await startOwnConsole(bootstrap, defer)).consoleUrl }

  {
    await using third = loadOn(3)
    for (const [kind, consoleUrl] of Object.entries(consoles)) {
      await tab.open('/topics?topic=orders', consoleUrl)
      await seeBytes(tab, `${kind}, topic`, first.rate + second.rate + third.rate)
      assert.doesNotMatch(await readCaption(tab), /≥|Missing/)
      for (const [at, { rate }] of [first, second, third].entries()) {
        await tab.open(`/nodes?node=${at + 1}`)
        await seeBytes(tab, `${kind}, broker ${at + 1}`, rate)
      }
    }
    for (const text of [/Replication in [\d.]+ KiB/, /Mean produce latency \d/, /Mean fetch latency \d/])
      await tab.see(text)
    await tab.see('Failed requests 0')
  }
  await tab.audit('traffic-broker')

  const seeCaption = (text: RegExp) => eventually(async () => assert.match(await readCaption(tab), text), WAIT_MS)
  const missing = /^Bytes in –Bytes out –Missing: broker 3$/
  process.kill(nodes[2]!.pid, 'SIGSTOP')
  await seeCaption(missing).finally(() => process.kill(nodes[2]!.pid, 'SIGKILL'))
  for (const [kind, consoleUrl] of Object.entries(consoles)) {
    await tab.open('/nodes?node=3', consoleUrl)
    await seeCaption(missing)
    await tab.open('/topics?topic=orders')
    await seeBytes(tab, `${kind}, topic without broker 3`, first.rate + second.rate)
    await seeCaption(/^Bytes in ≥ .*Bytes out ≥ .*Missing: broker 3$/)
    await tab.see('No traffic report has arrived from broker 3.')
  }
  await tab.audit('traffic-topic')
}

/** Writes and reads a partition on a fixed schedule. `rate`, the bytes written per second, differs for each leader. */
function startLoad(client: Client, topicId: string, partition: PartitionInfo) {
  const value = Buffer.alloc(5000 * partition.leader!)
  const records = buildBatch({ records: [{ timestamp: Date.now(), key: null, value }] })
  const limits = { isCommitted: false, waitMs: 0, partitionBytes: records.length }
  let isStopped = false
  const run = async () => {
    const start = performance.now()
    for (let offset = 0; !isStopped && offset < LOAD_SECONDS_MAX * BATCHES_PER_SECOND; offset++) {
      await setTimeout(Math.max(0, start + (offset * 1000) / BATCHES_PER_SECOND - performance.now()))
      await client.retrying(async () => {
        checked((await produceToLeader(client, [{ ...partition, topicId, records }], 30_000))[0]!, 'produce')
      })
      for (let reader = 0; reader < READERS; reader++) {
        const [fetched] = await fetchFromLeader(client, [{ ...partition, topicId, offset }], limits)
        assert.equal(fetched!.records.length, records.length)
      }
    }
  }
  const failure = run().catch((error: Error) => error)
  return {
    rate: records.length * BATCHES_PER_SECOND,
    async [Symbol.asyncDispose]() {
      isStopped = true
      assert.ifError(await failure)
    },
  }
}

async function readCaption(tab: Tab): Promise<string> {
  return (await tab.page.locator('figcaption', { hasText: 'Bytes in' }).textContent()) ?? ''
}

/** Waits until the chart shows the known rates, and prints both. */
async function seeBytes(tab: Tab, subject: string, bytesIn: number): Promise<void> {
  const lines = await eventually(async () => {
    const caption = await readCaption(tab)
    return Object.entries({ in: bytesIn / 1024, out: (READERS * bytesIn) / 1024 }).map(([direction, known]) => {
      const shown = Number(new RegExp(`Bytes ${direction} (?:≥ )?([\\d.]+) KiB/s`).exec(caption)?.[1])
      const line = `${direction} ${shown} KiB/s, known ${known.toFixed(1)}`
      assert.ok(Math.abs(shown / known - 1) <= TOLERANCE, `${subject}: ${line}`)
      return line
    })
  }, WAIT_MS)
  console.log(`  ${subject}: ${lines.join('; ')}`)
}
