import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { CopyAppender } from '#src/kafka-client/copies/copy-appender.js'
import { EARLIEST_LOCAL } from '#src/kafka-client/leader-requests.js'
import { startCluster } from '#src/testing/start-cluster.js'
import { clientFor } from '../../../support/clients/kafka-client.js'
import { inTransaction, sourceBatch, sourceBatches } from '../../../support/copied-batches.js'
import { TieredCluster } from '../../../support/tiered-cluster.js'
import { newCopy } from './support.js'

test('writes find their leaders, also after an election, and leave the bytes of the caller alone', async t => {
  await using kafka = await startCluster({ brokers: 3 })
  const client = await clientFor(t, kafka.bootstrapServers)
  const { appender, first, writer, locate, write } = await newCopy(client, 't', { partitions: 4 })
  const build = (offset: number) =>
    [3, 0, 2, 1].map(partition => ({
      ...first,
      partition,
      records: sourceBatch(offset + partition, { ...inTransaction(1), bytes: 20_000 }),
    }))
  for (const offset of [10, 20]) {
    const writes = build(offset)
    const ends = await Promise.all([appender.append(writes.slice(0, 3)), appender.append(writes.slice(3))])
    assert.deepEqual(
      ends.flat().map(({ endOffset }) => endOffset - offset),
      [4, 1, 3, 2],
    )
    assert.deepEqual(writes, build(offset))
    const { leader } = await locate()
    if (offset === 10) await kafka.nodes.find(({ nodeId }) => nodeId === leader)!.stop()
  }
  await assert.rejects(write({ afterOffset: 22 }), { code: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER })
  await assert.rejects(write({ records: Buffer.alloc(5) }), { code: ErrorCode.INVALID_RECORD })
  await assert.rejects(new CopyAppender(client, writer, AbortSignal.abort()).append([first]), { name: 'AbortError' })
})

test('a copy with large gaps is tiered, and a new replica starts after the remote records', async t => {
  const cluster = await TieredCluster.start(t)
  const client = await clientFor(t, cluster.kafka.bootstrapServers)
  const options = { 'remote.storage.enable': 'true', 'segment.bytes': '1048576', 'local.retention.bytes': '500000' }
  const copy = await newCopy(client, 't', { replicationFactor: 1, options })
  const offsets = [2 ** 33, 2 ** 33 + 5, 2 ** 34, 2 ** 35]
  await copy.write({ records: sourceBatches(offsets, { bytes: 600_000 }) })
  await cluster.whenOffset('t', EARLIEST_LOCAL, 2 ** 35)
  const other = ((await copy.locate()).leader! % 3) + 1
  await cluster.reassign('t', [other])
  await cluster.whenInSync('t', [other])
  await copy.write({ records: sourceBatch(2 ** 35 + 1) })
  assert.equal((await cluster.read('t')).values, [...offsets, 2 ** 35 + 1].join(''))
  assert.equal(await cluster.offsetOf('t', 1000), 2 ** 33)
})
