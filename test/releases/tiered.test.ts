/**
 * A directory and a bucket of the first release with tiered storage. The topic `orders` starts at offset 1:
 *
 *   remote, epoch 0   0 'deleted'   1 'first'
 *   remote, epoch 2   2 'aborted'   3 abort   4 'committed'   5 commit
 *   local             6 'local'
 */

import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { startBroker } from '#src/index.js'
import { askAddress } from '../support/cluster-client.js'
import { valuesOf } from '../support/plain-requests.js'
import { unpackedFolder } from '../support/system/scratch-folder.js'
import { until } from '../support/wait.js'

function unpacked(t: TestContext) {
  const path = unpackedFolder(t, 'test/releases/tiered.tar.gz')
  const bucket = join(path, 'bucket')
  const options = {
    'remote.log.storage.system.enable': true,
    'remote.log.storage.url': bucket,
    'remote.log.manager.task.interval.ms': 20,
    'rlmm.config.remote.log.metadata.topic.num.partitions': 2,
  }
  const storedOffsets = (): number[] =>
    readdirSync(bucket, { recursive: true }).flatMap(
      key => /(\d{20})-[\w-]+\.log$/.exec(`${key}`)?.slice(1).map(Number) ?? [],
    )
  return { start: () => startBroker({ dataDirectory: join(path, 'data'), options }), storedOffsets }
}

/** The offset and its leader epoch. */
async function lookUp(address: string, timestamp: number): Promise<string> {
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp }] }]
  const response = await askAddress(address, ListOffsets, { replicaId: -1, topics })
  const { offset, leaderEpoch } = response.topics[0]!.partitions[0]!
  return `${offset} in ${leaderEpoch}`
}

test('the records of both tiers are read at their offsets, twice', async t => {
  const { start } = unpacked(t)
  for (let round = 0; round < 2; round++) {
    await using kafka = await start()
    const address = kafka.bootstrapServers
    await until(
      () => lookUp(address, -5),
      found => found === '5 in 2',
    )
    assert.deepEqual(await Promise.all([-2, -4, 1].map(time => lookUp(address, time))), ['1 in 0', '6 in 2', '1 in 0'])
    assert.deepEqual(await valuesOf(kafka, 'orders'), ['first', 'committed', 'local'])
  }
})

test('its objects are deleted when the log start offset passes them', async t => {
  const { start, storedOffsets } = unpacked(t)
  await using kafka = await start()
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: 2 }] }]
  await askAddress(kafka.bootstrapServers, DeleteRecords, { topics, timeoutMs: 60_000 })
  await until(
    () => lookUp(kafka.bootstrapServers, -2).then(storedOffsets),
    offsets => `${offsets}` === '2',
  )
})
