/** Automatic balancing with real nodes. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { type EmbeddedCluster, startCluster } from '#src/index.js'
import { askAddress } from '../../../support/cluster-client.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { until } from '../../../support/wait.js'
import { scrape } from '../../services/metrics/scrape.js'

const FAST = { 'auto.balance.check.interval.ms': 100, 'auto.balance.node.timeout.ms': 1000 }

/** The first line with this text. */
async function lineWith({ lines }: ReturnType<typeof keepingLogger>, text: string) {
  const own = () => lines.filter(({ message }) => message.startsWith('automatic balancing'))
  const found = await until(own, all => all.some(({ message }) => message.includes(text)))
  return found.find(({ message }) => message.includes(text))!
}

test('switched on while the cluster runs, it fills a new node and replaces a dead one under the next controller', async () => {
  const logger = keepingLogger()
  const options = { ...FAST, 'http.listener': 0 }
  await using cluster = await startCluster({
    logger,
    options,
    topics: { orders: { partitions: 8, replicationFactor: 2 } },
  })
  const values = Array.from({ length: 80 }, (_, at) => `order ${at}`)
  await cluster.produce(
    'orders',
    values.map((value, at) => ({ value, partition: at % 8 })),
  )
  const added = await cluster.addNode()
  const configs = [{ name: 'auto.balance.enable', configOperation: 0, value: 'true' }]
  const resources = [{ resourceType: 4, resourceName: '', configs }]
  await askAddress(added.bootstrapServers, IncrementalAlterConfigs, { resources, validateOnly: false })
  const replicas = async () => {
    const request = { topics: [{ name: 'orders' }], allowAutoTopicCreation: false }
    const { topics } = await askAddress(added.bootstrapServers, Metadata, request)
    return topics[0]!.partitions.flatMap(({ replicaNodes }) => replicaNodes)
  }
  await lineWith(logger, 'has filled node 4')
  await until(replicas, all => all.length === 16 && all.filter(id => id === 4).length === 4)
  const series = await Promise.all(cluster.nodes.map(node => scrape(node)))
  assert.ok(series.some(one => one.get('ottla_auto_balance_moves_total{reason="fill",result="completed"}')! > 0))

  const activeId = await until(
    () => cluster.activeControllerId,
    id => id > 0,
  )
  const active = cluster.nodes[activeId - 1]!
  active.kill()
  await until(replicas, all => all.length === 16 && !all.includes(active.nodeId))
  const records = await cluster.records('orders', { count: values.length })
  assert.deepEqual(records.map(({ value }) => value).sort(), values.toSorted())
})

/** Adds two nodes that are only controllers, lets one of them become active, and adds a broker. */
async function growUnderControllers(cluster: EmbeddedCluster, options: Record<string, string>): Promise<void> {
  const joining = { 'controller.quorum.auto.join.enable': true, 'auto.balance.enable': true, 'http.listener': 0 }
  await cluster.produce(
    'orders',
    [0, 1].map(partition => ({ value: 'an order', partition })),
  )
  for (let count = 0; count < 2; count++) {
    const { httpUrl } = await cluster.addNode({ roles: 'controller', options: { ...joining, ...options } })
    // A controller that joins is ready when it is a voter.
    await until(async () => (await fetch(`${httpUrl}/readyz?in-sync`)).ok, Boolean)
  }
  await cluster.nodes[0]!.stop()
  await until(
    () => cluster.activeControllerId,
    id => id > 1,
  )
  await cluster.nodes[0]!.start()
  await cluster.addNode()
}

const SECURED = { brokers: 1, tls: true, users: { alice: 'secret' }, acls: [], topics: { orders: { partitions: 2 } } }

test('a node that is only a controller reads the sizes with TLS, a login and ACLs', async () => {
  const logger = keepingLogger()
  await using cluster = await startCluster({
    ...SECURED,
    logger,
    options: { ...FAST, 'auto.balance.node.timeout.ms': -1 },
  })
  await growUnderControllers(cluster, {})
  const { fields } = await lineWith(logger, 'moves orders-')
  assert.ok((fields as { bytes: number }).bytes > 0)
  await lineWith(logger, 'has filled node 4')
})

test('a controller that does not know the listener of the brokers says so, and fills a node all the same', async () => {
  const logger = keepingLogger()
  await using cluster = await startCluster({ brokers: 1, logger, options: FAST, topics: { orders: { partitions: 2 } } })
  await growUnderControllers(cluster, {
    'inter.broker.listener.name': 'OTHER',
    'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,OTHER:PLAINTEXT',
  })
  await lineWith(logger, 'has no listener OTHER with PLAINTEXT: give this controller the inter.broker.listener.name')
  await lineWith(logger, 'moves orders-')
})
