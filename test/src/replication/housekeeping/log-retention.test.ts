import assert from 'node:assert/strict'
import { test } from 'node:test'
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

/** Returns logs whose records have expired, in a directory whose queue is full. Each wait for room is in `waits`. */
async function backlogOf(count: number) {
  const { broker, client, clock } = await replicaSetting()
  broker.createTopic('t', count)
  const partitions = Array.from({ length: count }, (_, index) => broker.replicas.partitionOf('t', index)!)
  for (const partition of partitions) {
    produceTo(client, batchOf(['a']), { partition: partition.index })
    partition.updateConfig({ ...partition.config, retentionBytes: 0 })
  }
  const waits: PromiseWithResolvers<void>[] = []
  const whenRoom = (): Promise<void> => waits[waits.push(Promise.withResolvers<void>()) - 1]!.promise
  Object.assign(partitions[0]!.log.io, { isFull: true, whenRoom })

  /** Returns how many logs are being handled. */
  const enforce = async (some: typeof partitions): Promise<number> => {
    for (const partition of some) broker.replicas.retention.enforce(partition)
    await clock.advance(1)
    return waits.length
  }
  return { partitions, waits, enforce }
}

test('the more logs wait for their disk, the more are handled at once, but none twice', async () => {
  const { partitions, enforce } = await backlogOf(600)
  assert.equal(await enforce([partitions[0]!, ...partitions.slice(0, 16)]), 1)
  assert.equal(await enforce(partitions.slice(0, 18)), 2)
  assert.equal(await enforce(partitions), 32)
})

test('a backlog of retention keeps its pace until every log is done', async () => {
  const { partitions, waits, enforce } = await backlogOf(160)
  const logsAtOnce: number[] = []
  for (await enforce(partitions); waits.length > 0; await enforce([])) {
    logsAtOnce.push(waits.length)
    for (const wait of waits.splice(0)) wait.resolve()
  }
  assert.deepEqual(logsAtOnce, Array(16).fill(10))
  assert.deepEqual(new Set(partitions.map(({ log }) => log.logStartOffset)), new Set([1]))
})
