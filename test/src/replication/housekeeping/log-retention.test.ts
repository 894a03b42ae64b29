import assert from 'node:assert/strict'
import { test } from 'node:test'
import { deferred } from '#storage/control-flow.js'
import { batchOf, produceTo, replicaSetting } from '../../handlers/replica-support.js'
import { ALL, DamagedCluster } from '../../repair/support.js'

test('segments that retention has announced to delete, but then keeps, are still there after a restart', async t => {
  const c = await DamagedCluster.start(t, {}, { 'log.dir.io.mode': 'queued' }, [1])
  const [partition, log] = [c.partition(1), c.log(1)]
  const { config } = partition
  const recordIntegrity = log.recordIntegrity.bind(log)
  const announcing = t.mock.method(log, 'recordIntegrity', async (firstOffset: number) => {
    await recordIntegrity(firstOffset)
    partition.updateConfig(config)
  })

  partition.updateConfig({ ...config, retentionMs: 1 })
  c.replicas(1).retention.enforce(partition)
  await c.cluster.clock.advance(100)
  assert.deepEqual(announcing.mock.calls[0]!.arguments, [8])

  await c.restart(1, () => {})
  assert.deepEqual(c.values(1), ALL)
})

test('segments that expire while retention writes the integrity record make no append wait for a sync', async t => {
  const c = await DamagedCluster.start(t, {}, { 'log.dir.io.mode': 'queued' }, [1])
  const [partition, log] = [c.partition(1), c.log(1)]
  const secondOffset = log.segments[1]!.baseOffset
  const storing = t.mock.method(log.state.integrity, 'store')
  const recordIntegrity = log.recordIntegrity.bind(log)
  t.mock.method(log, 'recordIntegrity', async (firstOffset: number) => {
    await recordIntegrity(firstOffset)
    partition.updateConfig({ ...partition.config, retentionBytes: 1 })
  })
  const enforce = async () => {
    c.replicas(1).retention.enforce(partition)
    await c.cluster.clock.advance(100)
    return log.logStartOffset
  }

  partition.updateConfig({ ...partition.config, retentionBytes: log.size - log.segments[0]!.size })
  assert.deepEqual([await enforce(), await enforce()], [secondOffset, log.activeBaseOffset])
  assert.equal(storing.mock.callCount(), 0)
})

test('the more logs wait for their disk, the more are handled at once, but none twice', async () => {
  const { broker, client, clock } = await replicaSetting()
  broker.createTopic('t', 300)
  const partitions = Array.from({ length: 300 }, (_, index) => broker.replicas.partitionOf('t', index)!)
  for (const partition of partitions) {
    produceTo(client, batchOf(['a']), { partition: partition.index })
    partition.updateConfig({ ...partition.config, retentionBytes: 0 })
  }
  const { io } = partitions[0]!.log
  const room = deferred()
  let waits = 0
  const whenRoom = (): Promise<void> => {
    waits++
    return room.promise
  }
  Object.assign(io, { isFull: true, whenRoom })
  const enforce = async (some: typeof partitions): Promise<number> => {
    for (const partition of some) broker.replicas.retention.enforce(partition)
    await clock.advance(1)
    return waits
  }
  assert.equal(await enforce([partitions[0]!, ...partitions.slice(0, 16)]), 1)
  assert.equal(await enforce(partitions.slice(0, 17)), 2)
  assert.equal(await enforce(partitions), 16)

  Object.assign(io, { isFull: false })
  room.resolve()
  await clock.advance(1)
  assert.deepEqual(new Set(partitions.map(({ log }) => log.logStartOffset)), new Set([1]))
})
