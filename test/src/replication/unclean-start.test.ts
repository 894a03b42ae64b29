/** After an unclean start, the high watermark checkpoint is old, and the log is synced before its end is served. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { createShardLog } from '#src/broker/coordinators/partition-shard-log.js'
import type { WireClient } from '../../support/wire-client.js'
import { batchOf, produceTo, restartBroker, settingWithTopic } from '../handlers/replica-support.js'

/** A restarted broker whose three records are above the checkpointed high watermark, and whose syncs hang. */
async function restartWithSlowSyncs() {
  const old = await settingWithTopic()
  produceTo(old.client, batchOf(['a', 'b', 'c']))
  const disk = old.disk.killed()
  const releaseSyncs = disk.holdSyncs()
  const setting = await restartBroker(old, { config: { flushMessages: 1 } }, { disk })
  const partition = setting.broker.replicas.partitionOf('t', 0)
  assert.equal(partition.highWatermark, 0)
  const release = (): Promise<void> => {
    releaseSyncs()
    return setting.clock.advance(10)
  }
  return { ...setting, partition, release }
}

function sendListOffsets(client: WireClient, timestamp: number): void {
  const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp }]
  client.send(ListOffsets, 5, { replicaId: -1, isolationLevel: 0, topics: [{ name: 't', partitions }] })
}

function receiveOffset(client: WireClient) {
  const { errorCode, offset } = client.receive(ListOffsets, 5).topics[0]!.partitions[0]!
  return { error: errorName(errorCode), offset }
}

test('a lookup of the latest offset waits for the sync, and one of the earliest does not', async () => {
  const { client, clock, release } = await restartWithSlowSyncs()
  sendListOffsets(client, -2)
  await clock.advance(10)
  assert.deepEqual(receiveOffset(client), { error: 'NONE', offset: 0 })
  sendListOffsets(client, -1)
  await clock.advance(5000)
  assert.throws(() => receiveOffset(client), /no answer/)
  await release()
  assert.deepEqual(receiveOffset(client), { error: 'NONE', offset: 3 })
})

test('a lookup that waits for the sync fails when the leadership moves', async () => {
  const { broker, client, clock } = await restartWithSlowSyncs()
  sendListOffsets(client, -1)
  await clock.advance(10)
  broker.changePartition('t', 0, { leader: -1 })
  await clock.advance(10)
  assert.deepEqual(receiveOffset(client), { error: 'NOT_LEADER_OR_FOLLOWER', offset: -1 })
})

test('a fetch gets no unsynced records, but is in range and shows the end of the log', async () => {
  const { client, clock, release } = await restartWithSlowSyncs()
  const fetchAt = async (fetchOffset: number) => {
    const topics = [{ topic: 't', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1000 }] }]
    client.send(Fetch, 4, { replicaId: -1, maxWaitMs: 0, minBytes: 0, maxBytes: 1000, isolationLevel: 1, topics })
    await clock.advance(10)
    const { errorCode, highWatermark, lastStableOffset, records } = client.receive(Fetch, 4).responses[0]!
      .partitions[0]!
    return { error: errorName(errorCode), highWatermark, lastStableOffset, hasRecords: (records?.length ?? 0) > 0 }
  }
  const empty = { error: 'NONE', highWatermark: 3, lastStableOffset: 3, hasRecords: false }
  assert.deepEqual(await fetchAt(0), empty)
  assert.deepEqual(await fetchAt(3), empty)
  await release()
  assert.deepEqual(await fetchAt(0), { ...empty, hasRecords: true })
})

test('DeleteRecords up to the high watermark waits for the sync, and then deletes all records', async () => {
  const { client, clock, release } = await restartWithSlowSyncs()
  const partitions = [{ partitionIndex: 0, offset: -1 }]
  client.send(DeleteRecords, 2, { timeoutMs: 1000, topics: [{ name: 't', partitions }] })
  await clock.advance(10)
  await release()
  assert.equal(client.receive(DeleteRecords, 2).topics[0]!.partitions[0]!.lowWatermark, 3)
})

test('a coordinator loads its whole log, which counts as committed only after the sync', async () => {
  const { clock, partition, release } = await restartWithSlowSyncs()
  const log = createShardLog(partition, () => clock.wallTime())
  assert.equal(log.endOffset, 3)
  let isCommitted = false
  log.whenCommitted(log.endOffset, () => {
    isCommitted = true
  })
  await clock.advance(10)
  assert.equal(isCommitted, false)
  await release()
  assert.equal(isCommitted, true)
})
