/**
 * A data directory of Apache Kafka 4.4 and the bucket that Aiven's plugin wrote for it. The topic `orders` has offsets 0
 * to 3101 in the bucket and those up to 4007 on the disk. Of its 4,000 records, 3,000 are committed.
 */

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { startBroker } from '#src/index.js'
import { askAddress } from '../../support/cluster-client.js'
import { readCommitted, startProducer } from '../../support/transactional-producer.js'
import { until } from '../../support/wait.js'

const [LATEST, EARLIEST, EARLIEST_LOCAL, LATEST_TIERED] = [-1, -2, -4, -5]
const FOLDER = 'bucket/pre/orders-T8FXcMFISOCu4ZB45IkDCg/0'

function start(directory: string) {
  const options = {
    'log.retention.ms': -1,
    'log.initial.task.delay.ms': 0,
    'log.retention.check.interval.ms': 50,
    'remote.log.storage.system.enable': true,
    'remote.log.manager.task.interval.ms': 50,
    'remote.fetch.max.wait.ms': 60_000,
    'remote.log.storage.manager.class.name': 'io.aiven.kafka.tieredstorage.RemoteStorageManager',
    'rlmm.config.remote.log.metadata.topic.num.partitions': 7,
    'rlmm.config.remote.log.metadata.topic.replication.factor': 1,
    'rsm.config.storage.backend.class': 'io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage',
    'rsm.config.storage.root': join(directory, 'bucket'),
    'rsm.config.key.prefix': 'pre/',
    'rsm.config.chunk.size': 4_194_304,
  }
  return startBroker({ dataDirectory: join(directory, 'kafka-data'), options })
}

async function offsetOf(address: string, timestamp: number): Promise<number> {
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp }] }]
  return (await askAddress(address, ListOffsets, { replicaId: -1, topics })).topics[0]!.partitions[0]!.offset
}

function untilAtLeast(address: string, timestamp: number, offset: number): Promise<number> {
  const ask = () => pause(10).then(() => offsetOf(address, timestamp))
  return until(ask, found => found >= offset)
}

test("Ottla continues Kafka's tiered topic with the options of Aiven's plugin", async t => {
  const directory = mkdtempSync(join(tmpdir(), 'ottla-test-'))
  execFileSync('tar', ['-xzf', 'test/vectors/tiered-by-kafka.tar.gz', '-C', directory])
  let broker = await start(directory)
  t.after(async () => {
    await broker.stop()
    rmSync(directory, { recursive: true, force: true })
  })
  const addresses = () => [broker.bootstrapServers]

  assert.equal(await untilAtLeast(broker.bootstrapServers, LATEST_TIERED, 0), 3101)
  const offsets = await Promise.all(
    [EARLIEST, EARLIEST_LOCAL, LATEST].map(time => offsetOf(broker.bootstrapServers, time)),
  )
  assert.deepEqual(offsets, [0, 3102, 4008])
  const recorded = await readCommitted(addresses, 'orders', 0)
  assert.equal(recorded.length, 3000)

  // Each of these transactions is larger than half a segment.
  const producer = await startProducer(addresses, 'more', 2)
  const added: string[] = []
  for (const [index, isCommitted] of [true, false, true, true].entries()) {
    const value = String(index).padEnd(600_000)
    await producer.send('orders', 0, [value])
    await producer.end(isCommitted)
    if (isCommitted) added.push(value)
  }
  const localStart = await untilAtLeast(broker.bootstrapServers, EARLIEST_LOCAL, 4012)
  const uploaded = readdirSync(join(directory, FOLDER)).filter(name => name.endsWith('.rsm-manifest'))
  const starts = uploaded.map(name => Number.parseInt(name, 10)).sort((a, b) => a - b)
  assert.deepEqual(starts.slice(0, 6), [0, 1034, 2068, 3102, 4008, 4010])

  await broker.stop()
  broker = await start(directory)
  await untilAtLeast(broker.bootstrapServers, LATEST_TIERED, localStart - 1)
  const all = await readCommitted(addresses, 'orders', 0)
  assert.equal(all.length, 3003)
  assert.ok([...recorded, ...added].every((value, index) => value === all[index]))
})
