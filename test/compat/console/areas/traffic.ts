import assert from 'node:assert/strict'
import { startCluster } from '#src/index.js'
import { runOrThrow } from '../../../harness/process.js'
import { clientOf } from '../../../support/clients/kafka-client.js'
import { eventually } from '../../../support/wait.js'
import { produceToAll } from '../produce.js'
import type { ConsoleSuite } from '../suite.js'
import { OTTLA } from '../target.js'
import { startOwnConsole } from '../two-nodes.js'

export async function checks({ bootstrap, check, consoleUrl, defer, isKafka, ottla }: ConsoleSuite): Promise<void> {
  await check('`ottla console` says that it has no broker metrics', async tab => {
    await ottla(['topics', 'create', 'traffic-remote'])
    const standalone = isKafka ? consoleUrl : (await startOwnConsole(bootstrap, defer)).consoleUrl
    for (const path of ['/topics?topic=traffic-remote', '/nodes?node=1']) {
      await tab.open(path, standalone)
      await tab.see("Kafka's protocol has no broker metrics")
      assert.equal(await tab.page.getByText('Bytes in').count(), 0)
    }
    await tab.audit('traffic-standalone')
  })
  if (isKafka) return

  await check('topics and brokers have charts, which say what they cover', async tab => {
    const topics = { orders: { partitions: 2, replicationFactor: 2 }, spread: { partitions: 2, replicationFactor: 1 } }
    await using kafka = await startCluster({ brokers: 2, console: true, topics })
    const client = await clientOf(kafka.bootstrapServers)
    defer(() => client.close())
    const seeWithTraffic = (...captions: RegExp[]) =>
      eventually(async () => {
        await produceToAll(client, 'orders', ['x'.repeat(50_000)])
        await runOrThrow(process.execPath, [OTTLA, 'consume', 'orders', '--group', 'g', '-b', kafka.bootstrapServers])
        const shown = (await tab.page.locator('figcaption').allTextContents()).join(' ')
        for (const caption of captions) assert.match(shown, caption)
      }, 90_000)

    await tab.open('/topics?topic=orders', kafka.consoleUrl!)
    await seeWithTraffic(/Bytes in [\d.]+ KiB\/s/, /Bytes out [\d.]+ KiB\/s/, /Failed produces 0\/s/)
    await tab.see('Covers all partitions')
    await tab.see('Covers only broker 1, which leads 1 of 2 partitions.')
    await tab.see('Request latency is not measured per topic')
    await tab.audit('traffic-topic')

    await tab.click('the latency of broker 1')
    await seeWithTraffic(
      /Replication in [\d.]+ KiB/,
      /Mean produce latency \d/,
      /Mean fetch latency \d/,
      /Failed requests 0/,
    )
    await tab.audit('traffic-broker')

    await tab.open('/topics?topic=spread')
    await tab.see('Covers only broker 1, which has replicas of 1 of 2 partitions.')
    await tab.open('/nodes?node=2')
    await tab.see('Open the console of broker 2 to see its charts.')
    await tab.audit('traffic-other-broker')
  })
}
