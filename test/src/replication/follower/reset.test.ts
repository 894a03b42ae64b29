/** Followers of tiered topics, in real clusters. */

import assert from 'node:assert/strict'
import { readdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { askAddress } from '../../../support/cluster-client.js'
import { TieredCluster } from '../../../support/tiered-cluster.js'

const [EARLIEST, LOCAL, TIERED] = [-2, -4, -5]
const RESTARTED = /the log continues behind the records in tiered storage/

function restartOffsets({ logger }: TieredCluster): number[] {
  return logger.lines
    .filter(({ message }) => RESTARTED.test(message))
    .map(({ fields }) => Reflect.get(fields, 'offset'))
}

test('a new replica copies only the local part, and as leader knows the epochs and producers of the rest', async t => {
  const cluster = await TieredCluster.start(t)
  const producer = { producerId: 77, producerEpoch: 0, baseSequence: 0 }
  await cluster.create('t', [1])
  await cluster.produce('t', 'a')
  await cluster.produce('t', 'b', producer)
  await cluster.node(1).stop()
  await cluster.node(1).start()
  await cluster.produceAll('t', 'cdef')
  await cluster.whenOffset('t', LOCAL, 4)
  await cluster.reassign('t', [2])
  await cluster.whenInSync('t', [2])
  assert.deepEqual([restartOffsets(cluster), cluster.segmentsOf(2, 't')], [[4], [4, 5]])
  cluster.node(2).kill()
  await cluster.node(2).start()
  const { values, epochs } = await cluster.read('t')
  assert.deepEqual([values, epochs.length, cluster.epochsOf(2, 't').slice(0, 2)], ['abcdef', 2, epochs])
  assert.equal(await cluster.produce('t', 'b', producer), 1)
})

test('with follower.fetch.last.tiered.offset.enable, it copies only what is not uploaded', async t => {
  const cluster = await TieredCluster.start(t, { 'follower.fetch.last.tiered.offset.enable': true })
  await cluster.create('t', [1], { 'local.retention.bytes': -2 })
  await cluster.produceAll('t', 'abcde')
  await cluster.whenOffset('t', TIERED, 3)
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: 1 }] }]
  await askAddress(cluster.node(1).bootstrapServers, DeleteRecords, { topics, timeoutMs: 60_000 })
  await cluster.reassign('t', [2])
  await cluster.whenInSync('t', [2])
  assert.deepEqual([cluster.segmentsOf(2, 't'), (await cluster.read('t')).values], [[4], 'bcde'])
})

test('while the store fails, a follower says so and fetches its other partitions', async t => {
  const cluster = await TieredCluster.start(t)
  await cluster.create('t', [1])
  await cluster.create('plain', [1], { 'remote.storage.enable': false })
  await cluster.produceAll('t', 'abcd')
  await cluster.whenOffset('t', LOCAL, 2)
  await cluster.whenOffset('t', TIERED, 2)
  const folder = join(cluster.store.path, readdirSync(cluster.store.path).find(name => name.startsWith('t-'))!)
  renameSync(folder, `${folder}.away`)
  await cluster.reassign('t', [1, 2])
  await cluster.whenLogged(/^cannot continue t-0 behind its records in tiered storage; retrying: /)
  await cluster.produce('plain', 'x')
  await cluster.reassign('plain', [1, 2])
  await cluster.whenInSync('plain', [1, 2])
  await cluster.whenInSync('t', [1])
  renameSync(`${folder}.away`, folder)
  await cluster.whenInSync('t', [1, 2])
})

test('a broker without a store says why it cannot catch up', async t => {
  const cluster = await TieredCluster.start(t)
  await cluster.create('t', [1])
  await cluster.produceAll('t', 'abcd')
  await cluster.whenOffset('t', LOCAL, 2)
  const { nodeId } = await cluster.kafka.addNode({ options: { 'remote.log.storage.system.enable': false } })
  await cluster.reassign('t', [1, nodeId])
  await cluster.whenLogged(
    /^cannot fetch from broker 1: the records are in tiered storage, and this broker has no object/,
  )
  await cluster.whenInSync('t', [1])
})

test('after an unclean election, a follower gives up its remote records and keeps the log start', async t => {
  const cluster = await TieredCluster.start(t)
  await cluster.create('t', [1, 2], { 'unclean.leader.election.enable': true })
  await cluster.produceAll('t', 'ab')
  await cluster.node(2).stop()
  await cluster.produceAll('t', 'cdefg')
  await cluster.whenOffset('t', LOCAL, 5)
  // The quorum needs two nodes, and the leader must not replicate meanwhile.
  await cluster.node(1).stop()
  await cluster.node(2).start()
  await cluster.whenInSync('t', [2])
  await cluster.produceAll('t', 'WXYZ')
  await cluster.whenOffset('t', LOCAL, 4)
  await cluster.node(1).start()
  await cluster.whenInSync('t', [1, 2])
  await cluster.reassign('t', [1])
  await cluster.whenInSync('t', [1])
  assert.deepEqual([restartOffsets(cluster), (await cluster.read('t')).values], [[4], 'abWXYZ'])
})

test('a leader that has lost its checkpoints finds its start and its epochs in the remote segments', async t => {
  const cluster = await TieredCluster.start(t)
  await cluster.create('t', [1])
  for (const values of ['ab', 'cdef']) {
    await cluster.produceAll('t', values)
    await cluster.whenOffset('t', LOCAL, values === 'ab' ? 0 : 4)
    await cluster.node(1).stop()
    if (values !== 'ab') {
      writeFileSync(cluster.pathOf(1, 't', 'leader-epoch-checkpoint'), 'damaged')
      writeFileSync(join(cluster.node(1).directory, 'log-start-offset-checkpoint'), 'damaged')
    }
    await cluster.node(1).start()
  }
  await cluster.reassign('t', [1, 2])
  await cluster.whenInSync('t', [1, 2])
  const { values, epochs } = await cluster.read('t')
  assert.deepEqual([await cluster.offsetOf('t', EARLIEST), values], [0, 'abcdef'])
  for (const nodeId of [1, 2]) assert.deepEqual(cluster.epochsOf(nodeId, 't').slice(0, 2), epochs)
})

test('the virtual clock expires records that are only remote', async t => {
  const cluster = await TieredCluster.start(t, {}, 'virtual')
  await cluster.create('t', [1, 2], { 'retention.ms': 3_600_000, 'local.retention.bytes': 0 })
  await cluster.produceAll('t', 'ab')
  await cluster.kafka.clock.advance('40m')
  await cluster.produceAll('t', 'c')
  await cluster.kafka.clock.advance('1m')
  await cluster.whenOffset('t', LOCAL, 3)
  await cluster.kafka.clock.advance('40m')
  assert.equal((await cluster.read('t')).values, 'c')
})
