import assert from 'node:assert/strict'
import { clientOf } from '../../../support/clients/kafka-client.js'
import { eventually } from '../../../support/wait.js'
import { registryClient } from '../registry-client.js'
import type { ConsoleSuite } from '../suite.js'
import type { Tab } from '../tab.js'
import { startThreeNodes } from '../three-nodes.js'

const WAIT_MS = 60_000

export async function checks({ check, defer, isKafka }: ConsoleSuite): Promise<void> {
  if (isKafka) return
  await check('registry and console of three processes work after one is killed', async tab => {
    const { port, nodes } = await startThreeNodes(defer)
    const client = await clientOf(`127.0.0.1:${port}`)
    defer(() => client.close())
    await tab.open('/topics', nodes[0]!.consoleUrl)
    await tab.click('Create topic')
    await tab.fill({ Name: 'orders', Partitions: '3' })
    await tab.submit('Create')
    await registerAndProduce(tab, 'before')
    const { leaderId } = await eventually(async () => {
      const { topics } = await client.metadata(null)
      for (const { isrNodes } of topics.flatMap(({ partitions }) => partitions)) assert.equal(isrNodes.length, 3)
      return topics.find(({ name }) => name === '_schemas')!.partitions[0]!
    }, WAIT_MS)
    process.kill(nodes.find(({ id }) => id === leaderId)!.pid, 'SIGKILL')

    const survivors = nodes.filter(({ id }) => id !== leaderId)
    await tab.open('/', survivors[0]!.consoleUrl)
    await tab.see('Show unhealthy topics')
    await registerAndProduce(tab, 'after')
    for (const { consoleUrl, registryUrl } of survivors) {
      await tab.open('/messages?topic=orders', consoleUrl)
      for (const [at, name] of ['before', 'after'].entries()) {
        await tab.see(`{"${name}":7}`)
        assert.equal((await registryClient(registryUrl)(`/subjects/${name}/versions/1`)).id, at + 1)
      }
    }
  })
}

async function registerAndProduce(tab: Tab, name: string): Promise<void> {
  await tab.open('/schemas')
  await tab.click('New subject')
  await tab.fill({ Subject: name, Schema: JSON.stringify({ type: 'record', name, fields: [{ name, type: 'int' }] }) })
  await tab.submit('Register')
  await tab.open('/messages?topic=orders')
  await tab.click('Produce')
  await tab.fill({ Value: `{"${name}":7}`, 'Value format': 'schema', 'Value subject': name })
  await tab.submit('Send')
}
