import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { batchOf, produceTo, replicaSetting, settingWithTopic } from './replica-support.js'

test('log directories have all replicas or the requested ones, in every version', async () => {
  const { client } = await settingWithTopic(4, {}, { logDirs: ['/one', '/two'] })
  const batch = batchOf(['a'])
  for (const partition of [0, 2]) produceTo(client, batch, { partition })
  for (let version = 1; version <= 5; version++) {
    const { errorCode, results } = client.ask(DescribeLogDirs, version, { topics: null })
    assert.equal(errorCode, 0)
    assert.deepEqual(
      results.map(({ logDir, errorCode, topics }) => [logDir, errorCode, topics.map(({ name }) => name)]),
      [
        ['/one', 0, ['t']],
        ['/two', 0, ['t']],
      ],
    )
    const partitions = results.flatMap(({ topics }) => topics[0]!.partitions)
    assert.deepEqual(partitions.map(({ partitionIndex }) => partitionIndex).sort(), [0, 1, 2, 3])
    for (const { partitionIndex, partitionSize, offsetLag, isFutureKey } of partitions) {
      assert.deepEqual([partitionSize, offsetLag, isFutureKey], [partitionIndex % 2 === 0 ? batch.length : 0, 0, false])
    }
    if (version >= 4) assert.ok(results[0]!.totalBytes >= results[0]!.usableBytes && results[0]!.usableBytes > 0)
  }
  const named = client.ask(DescribeLogDirs, 4, {
    topics: [
      { topic: 't', partitions: [0, 9] },
      { topic: 'nope', partitions: [0] },
    ],
  })
  assert.equal(named.results.flatMap(({ topics }) => topics.flatMap(({ partitions }) => partitions)).length, 1)
  assert.deepEqual(
    client.ask(DescribeLogDirs, 4, { topics: [] }).results.flatMap(({ topics }) => topics),
    [],
  )
})

test('an offline directory has an error', async () => {
  const { client, disk } = await settingWithTopic(1, {}, { logDirs: ['/one', '/two'] })
  produceTo(client, batchOf(['a']))
  disk.failAt(1, 'EIO')
  produceTo(client, batchOf(['b']))
  const { results } = client.ask(DescribeLogDirs, 4, { topics: null })
  assert.deepEqual(results.map(({ errorCode }) => errorName(errorCode)).sort(), ['KAFKA_STORAGE_ERROR', 'NONE'])
})

test('a queued directory reports its current free space, and the previous one if its disk is late', async () => {
  const { client, disk, clock } = await replicaSetting({ ioMode: 'queued' })
  const freeWith = async (usableBytes: number) => {
    await clock.settle()
    disk.space = () => ({ totalBytes: 1000, usableBytes })
    client.send(DescribeLogDirs, 4, { topics: [] })
    await clock.settle()
    await clock.advance(500)
    return client.receive(DescribeLogDirs, 4).results[0]!.usableBytes
  }
  assert.deepEqual([await freeWith(700), await freeWith(30)], [700, 30])
  disk.waitForThread = () => new Promise(() => {})
  assert.equal(await freeWith(20), 30)
})

test('a queued directory whose free space cannot be read reports none, and stays online', async () => {
  const { client, disk, clock } = await replicaSetting({ ioMode: 'queued' })
  await clock.settle()
  disk.space = () => {
    throw Object.assign(new Error('i/o error'), { code: 'EIO' })
  }
  client.send(DescribeLogDirs, 4, { topics: [] })
  await clock.settle()
  const { errorCode, totalBytes, usableBytes } = client.receive(DescribeLogDirs, 4).results[0]!
  assert.deepEqual([errorCode, totalBytes, usableBytes], [0, -1, -1])
})
