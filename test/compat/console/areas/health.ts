import { startCluster } from '#src/index.js'
import type { ConsoleSuite } from '../suite.js'

export async function checks({ check, isKafka }: ConsoleSuite): Promise<void> {
  await check('shows the checks and the activity of the cluster', async tab => {
    await tab.open('/')
    await tab.seeRows('Checks', [
      ['Connection', 'Passed'],
      ['Brokers', 'Passed'],
      ['Disks'],
      ['Partitions'],
      ['Options'],
      ['Quorum', 'Passed'],
      ['Clock'],
    ])
    await tab.see('Brokers online')
    await tab.audit('health')
  })
  if (isKafka) return

  await check('recommends actions while a node is down, and leads to the topics', async tab => {
    await using cluster = await startCluster({ console: true, topics: ['orders'] })
    const node = cluster.nodes[2]!
    await node.stop()
    await tab.open('/', cluster.consoleUrl!)
    await tab.see('Recommended actions')
    await tab.see('1 unhealthy')
    await tab.audit('health-problems')
    await tab.click('Show unhealthy topics')
    await tab.seeRows('Topics', [['orders', 'Under-replicated']])
    await node.start()
    await tab.see('All topics are healthy')
  })
}
