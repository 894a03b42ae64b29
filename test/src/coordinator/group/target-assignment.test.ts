import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TestShard } from './consumer/support.js'
import { ShareWorld } from './share/support.js'
import { StreamsShard, streamsCluster } from './streams/streams-shard.js'

/** More than one slice of every assignor. */
const PARTITIONS = 12_000

/** A group whose members a (static), b and c have joined a small topic, which has then become large. */
function grownGroup(options: Record<string, string> = {}, bytesMax = Infinity): TestShard {
  const shard = new TestShard(options, {}, bytesMax)
  shard.send('a', 0, { instanceId: 'static' })
  for (const memberId of ['b', 'c']) shard.send(memberId, 0)
  shard.cluster.setTopic('t', PARTITIONS)
  beat(shard, 'c')
  return shard
}

function beat(shard: TestShard, memberId: string): void {
  assert.equal(shard.send(memberId, shard.group.members.get(memberId)!.current.epoch).errorCode, 0)
}

function finish(shard: TestShard | StreamsShard): void {
  while (shard.group.isAssigning) shard.advance(1)
}

function loadsOf({ group, topicId }: TestShard): Record<string, number | undefined> {
  return Object.fromEntries([...group.targets].map(([memberId, target]) => [memberId, target.get(topicId)?.size]))
}

test('a large group is assigned in slices, with the same records and the same memory as at once', () => {
  for (const assignor of ['uniform', 'range']) {
    const sliced = grownGroup({ 'group.consumer.assignors': assignor })
    const atOnce = grownGroup({
      'group.consumer.assignors': assignor,
      'group.consumer.assignor.offload.enable': 'false',
    })
    assert.deepEqual([sliced.group.state, atOnce.group.state], ['Assigning', 'Reconciling'])
    const batchCount = sliced.batches.length
    finish(sliced)
    const targetsOf = (batch: TestShard['batches'][number]) =>
      batch
        .filter(({ content }) => 'kind' in content && content.kind === 'target')
        .map(({ key, value }) => [key, value])
    assert.equal(sliced.batches.length, batchCount + 1)
    assert.deepEqual(targetsOf(sliced.batches.at(-1)!), targetsOf(atOnce.batches.at(-1)!))
    beat(sliced, 'c')
    assert.equal(sliced.budget.bytes, atOnce.budget.bytes)
  }
})

test('what changes during an assignment is left to the next one', () => {
  const shard = grownGroup()
  const { epoch } = shard.group
  shard.send('b', -1)
  shard.send('d', 0)
  shard.cluster.setTopic('t', PARTITIONS + 3)
  finish(shard)
  assert.deepEqual([shard.group.assignmentEpoch, loadsOf(shard)], [epoch, { a: 4000, c: 4000 }])
  beat(shard, 'd')
  finish(shard)
  assert.deepEqual([shard.group.assignmentEpoch, loadsOf(shard)], [shard.group.epoch, { a: 4001, c: 4001, d: 4001 }])
})

test('a static member that is replaced during an assignment passes its new target on', () => {
  const shard = grownGroup()
  shard.send('a', -2, { instanceId: 'static' })
  shard.send('successor', 0, { instanceId: 'static' })
  finish(shard)
  assert.deepEqual(loadsOf(shard), { successor: 4000, b: 4000, c: 4000 })
  assert.equal(shard.group.assignmentEpoch, shard.group.epoch)
})

test('an assignment is dropped if the group becomes empty', () => {
  const shard = grownGroup()
  shard.send('a', -1, { instanceId: 'static' })
  for (const memberId of ['b', 'c']) shard.send(memberId, -1)
  const batchCount = shard.batches.length
  finish(shard)
  const { bytes } = shard.budget
  shard.reload()
  assert.deepEqual([shard.batches.length, shard.budget.bytes], [batchCount, bytes])
})

test('without memory to pause, an assignment is completed at once', () => {
  assert.equal(grownGroup({}, 1_200_000).group.state, 'Assigning')
  const shard = new TestShard({}, {}, 1_500_000)
  shard.send('a', 0)
  shard.budget.open().take(1_100_000)
  shard.cluster.setTopic('t', 6000)
  beat(shard, 'a')
  assert.deepEqual([shard.group.isAssigning, loadsOf(shard)], [false, { a: 6000 }])
})

test('a large streams group tells its members that it is being assigned', () => {
  const cluster = streamsCluster()
  for (const name of ['in', 'log']) cluster.setTopic(name, PARTITIONS)
  const shard = new StreamsShard(cluster)
  const { status, memberEpoch } = shard.join('a', { instanceId: 'static' })
  assert.deepEqual([status?.[0]?.statusDetail, memberEpoch], ['Assignment calculation is in progress.', 1])
  shard.beat('a', { memberEpoch: -2, instanceId: 'static' })
  shard.join('successor', { instanceId: 'static', processId: 'a' })
  finish(shard)
  assert.deepEqual(shard.confirm('successor').status, [])
  assert.equal(shard.activeOf('successor').length, PARTITIONS)
})

test('a large share group is assigned in slices', async () => {
  const world = new ShareWorld()
  world.cluster.setTopic('t', 6000)
  const joined = await world.beat('a')
  const waiting = await world.beat('a', joined.memberEpoch)
  assert.equal(waiting.partitions, undefined)
  await world.clock.advance(100)
  assert.equal((await world.beat('a', waiting.memberEpoch)).partitions?.length, 6000)
})
