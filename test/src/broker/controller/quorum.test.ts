import assert from 'node:assert/strict'
import { existsSync, readdirSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { startBroker } from '#src/testing/start-broker.js'
import { startCluster } from '#src/testing/start-cluster.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'
import { until } from '../../../support/wait.js'

test('internal.metadata.log.segment.bytes sets the size of a segment of the metadata log', async context => {
  const dataDirectory = scratchFolder(context)
  await using _broker = await startBroker({
    dataDirectory,
    options: { 'internal.metadata.log.segment.bytes': '800' },
  })
  const segments = readdirSync(join(dataDirectory, '__cluster_metadata-0')).filter(name => name.endsWith('.log'))
  assert.ok(segments.length > 1, `segments: ${segments.join(', ')}`)
})

test('a broker repairs its metadata when it starts, and a controller without a broker scrubs its own', async () => {
  await using cluster = await startCluster({ brokers: 1 })
  const options = { 'log.scrub.bytes.per.second': '1000000', 'log.scrub.interval.ms': '50' }
  const controller = await cluster.addNode({
    roles: 'controller',
    options: { ...options, 'log.initial.task.delay.ms': '0' },
  })
  const broker = await cluster.addNode({ roles: 'broker' })
  const fileOf = ({ directory }: typeof broker, name: string) => join(directory, '__cluster_metadata-0', name)
  const hasSetAside = ({ directory }: typeof broker) =>
    existsSync(join(directory, '__cluster_metadata-1.set-aside-stray'))
  const segment = '00000000000000000000.log'

  await broker.stop()
  truncateSync(fileOf(broker, segment), 100)
  await broker.start()
  assert(hasSetAside(broker))

  truncateSync(fileOf(controller, segment), 100)
  await until(() => !existsSync(fileOf(controller, segment)))
  assert(hasSetAside(controller))
})
