import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { batchOf, produce } from '../../compat/slow/topics.js'
import { freePort } from '../../harness/ports.js'
import { connectTo } from '../../support/cluster-client.js'
import { newTopic } from '../../support/fixtures/new-topics.js'
import { spawnBroker } from '../../support/spawned-broker.js'
import { atEnd } from '../../support/system/at-end.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'
import { eventually } from '../../support/wait.js'

const BATCHES = 100
const BATCH_BYTES = 1_000_000

test('after kill -9, a node serves its unsynced records without reading them again', {
  skip: process.platform !== 'linux',
}, async t => {
  const options = { port: await freePort(2), data: join(scratchFolder(t), 'data') }
  const batch = batchOf(1, BATCH_BYTES)
  let broker = await spawnBroker(options)
  await using _broker = atEnd(() => broker.kill())
  const first = await connectTo(broker.port)
  await first.send(CreateTopics, 5, { topics: [newTopic('events')], timeoutMs: 10_000 })
  await eventually(() => produce(first, 'events', [0], batch))
  for (let count = 1; count < BATCHES; count++) await produce(first, 'events', [0], batch)
  await eventually(async () => {
    const [, endOffset] = /"endOffset":(\d+)/.exec(readFileSync(join(options.data, 'resume-checkpoint'), 'utf8'))!
    assert.ok(Number(endOffset) >= BATCHES - 2)
  })
  await broker.kill()

  broker = await spawnBroker(options)
  const second = await connectTo(broker.port)
  assert.equal(await eventually(() => produce(second, 'events', [0], batch)), BATCHES)
  const readBytes = Number(/^rchar: (\d+)/.exec(readFileSync(`/proc/${broker.program.pid}/io`, 'utf8'))![1])
  assert.ok(readBytes < (BATCHES * BATCH_BYTES) / 3, `the node has read ${readBytes} bytes`)
})
