import assert from 'node:assert/strict'
import { test } from 'node:test'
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
