import assert from 'node:assert/strict'
import { startBroker, startCluster } from '#src/index.js'
import { pause } from '#src/runtime/node/real-time.js'
import type { Overview } from '#src/services/console/api/health/types.js'
import type { ConsoleSuite } from '../suite.js'

export async function checks({ check, isKafka }: ConsoleSuite): Promise<void> {
  await check('shows the checks and the activity of the cluster', async tab => {
    await tab.open('/')
    await tab.seeRows('Checks', [
      ['Connection', 'Passed'],
      ['Brokers', 'Passed'],
      ['Disks'],
      ['Partitions'],
      ['Integrity', isKafka ? 'Skipped' : 'Passed'],
      ['Configs'],
      ['Quorum', 'Passed'],
      ['Clock'],
      ['Writes and reads', 'Passed'],
      ['Committed offsets', 'Passed'],
      ['Balance'],
      ['Transactions'],
      ['Tiering', 'Passed', 'off'],
      ['Backups', 'Passed', /^none is recorded/],
      ['Mirrors and restores', 'Passed', /^no mirror/],
      ['Consumer groups', 'Passed'],
    ])
    await tab.see('Brokers online')
    await tab.audit('health')
  })
  if (isKafka) return

  await check('the busiest topics leave out empty ones', async tab => {
    await using kafka = await startBroker({ console: true, topics: ['empty', 'used'] })
    await tab.open('/', kafka.consoleUrl!)
    await tab.see('No topic with messages found')
    await kafka.produce('used', ['x'])
    await tab.seeRows('Busiest topics', [['used']])
    await tab.see('Max consumer lag')
  })

  await check('the charts of a node open with the time before', async tab => {
    await using kafka = await startBroker({ console: true, topics: ['orders'] })
    // No request may reach the console in this time: it would cause the samples that the node has to take by itself.
    for (let round = 0; round < 40; round++) {
      await kafka.produce('orders', Array(10 + round).fill('x'))
      await pause(250)
    }
    const response = tab.page.waitForResponse(/api\/overview/)
    await tab.open('/', kafka.consoleUrl!)
    const { history } = (await (await response).json()) as Overview
    assert.ok(history.length > 1 && history.every(({ rate }) => rate !== null), JSON.stringify(history))
    await tab.see(/Messages written [1-9]/)
    await tab.audit('health-history')
  })

  await check('recommends actions while a node is down, and leads to the topics', async tab => {
    await using cluster = await startCluster({ console: true, topics: ['orders'] })
    const node = cluster.nodes[2]!
    await node.stop()
    await tab.open('/', cluster.consoleUrl!)
    await tab.see(/^Node 3 .* down.* Clients can write and read/)
    await tab.see('1 partition is under-replicated')
    await tab.audit('health-problems')
    await tab.click('Show unhealthy topics')
    await tab.seeRows('Topics', [['orders', 'Under-replicated']])
    await node.start()
    await tab.see('All topics are healthy')
  })
}
