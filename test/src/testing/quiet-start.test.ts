import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { askAddress } from '../../support/cluster-client.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { startClusterFor } from '../../support/system/started-nodes.js'
import { commandsFor } from '../cli/admin/run.js'

test('a new cluster logs no warning and no failure when its first clients start together', async t => {
  const logger = keepingLogger()
  const cluster = await startClusterFor(t, { brokers: 3, keepAlive: true, registry: true, logger })

  // Each broker is asked for a new topic, and for the coordinators of a group, a transaction and a share group.
  const keys = ['billing', 'payments', 'workers:AAAAAAAAAAAAAAAAAAAAAg:0']
  await Promise.all(
    cluster.nodes.flatMap(({ bootstrapServers }) => [
      askAddress(bootstrapServers, Metadata, { topics: [{ name: 'orders' }], allowAutoTopicCreation: true }),
      ...keys.map((key, keyType) => askAddress(bootstrapServers, FindCoordinator, { keyType, coordinatorKeys: [key] })),
    ]),
  )
  const { ok } = commandsFor(cluster)
  await ok('topics create orders --if-not-exists')
  await ok('produce orders', { input: 'ink\n' })
  await Promise.all(['a', 'b', 'c'].map(group => ok(`consume orders --group ${group}`)))
  await ok('topics delete orders --yes')

  const alarming = logger.lines.filter(
    ({ level, message }) => ['warn', 'error', 'fatal'].includes(level) || (level === 'info' && /fail/.test(message)),
  )
  assert.deepEqual(alarming, [])
})
