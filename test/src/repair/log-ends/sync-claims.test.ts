import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { ResourceType } from '#src/metadata/image.js'
import { wasKilled } from '#src/metadata/registration/recovery-features.js'
import { parseSyncClaim } from '#src/repair/log-ends/sync-claim-file.js'
import { copyDisk } from '../../../sim/disk-files.js'
import { StallingCluster, type StallingNode } from '../../health/stalling-cluster.js'

const NEVER = '9223372036854775807'
const TIMING = { 'broker.session.timeout.ms': '2000', 'broker.heartbeat.interval.ms': '500' }

/** Starts three nodes. Node 1 leads the topic `a`, and node 2 the topic `b`. Each topic has one record. */
async function begin(t: TestContext, options: Readonly<Record<string, string>> = {}) {
  const cluster = await StallingCluster.start(t, { ...TIMING, ...options })
  const [first, second, third] = cluster.nodes
  await cluster.createTopic('a', [[1, 2, 3]])
  await cluster.createTopic('b', [[2, 3, 1]])
  const names = ['a', 'b']

  const write = async () => {
    for (const name of names) assert.equal(await cluster.produce(cluster.partition(name).leader, name), 0)
  }
  const start = async (...nodes: StallingNode[]) => {
    await cluster.finish(Promise.all(nodes.map(node => node.start())))
    await cluster.clock.advance(6000)
  }
  const cutPower = () => {
    for (const node of cluster.nodes) node.losePower()
  }
  const configure = async (resourceType: number, resourceName: string, name: string, value: string) => {
    const resources = [{ resourceType, resourceName, configs: [{ name, configOperation: 0, value }] }]
    const { responses } = await cluster.ask(3, [IncrementalAlterConfigs, 1], { resources, validateOnly: false })
    assert.equal(responses[0]!.errorCode, 0)
    await cluster.clock.advance(200)
  }
  /** Returns the log end offset of each topic's leader, or null for a topic without a leader. */
  const ends = () =>
    names.map(name => {
      const node = cluster.nodes[cluster.partition(name).leader - 1]
      return node === undefined ? null : node.broker.parts!.broker!.replicas.partitionOf(name, 0).log.logEndOffset
    })
  const untilInSync = () => cluster.until(() => names.every(name => cluster.state(name).endsWith(': 1,2,3')))

  await write()
  return { cluster, first, second, third, write, start, cutPower, configure, ends, untilInSync }
}

test('two of three nodes bring back all acknowledged records after a power failure, again and again', async t => {
  const { first, second, third, write, start, cutPower, ends, untilInSync } = await begin(t)
  cutPower()
  await start(second, third)
  assert.deepEqual(ends(), [1, 1])
  await write()
  await start(first)
  await untilInSync()

  await write()
  cutPower()
  await start(first, third)
  assert.deepEqual(ends(), [3, 3])
})

test('two nodes go on if the power fails again before they have stored their new claims', async t => {
  const { cluster, second, third, start, cutPower, ends } = await begin(t)
  const nodes = [second, third]
  const claims = () => nodes.map(({ disk }) => parseSyncClaim(disk.readFile('/metadata/sync-claim')))
  const before = claims()
  cutPower()
  for (const { disk } of nodes) {
    const replace = disk.replaceFileAsync.bind(disk)
    disk.replaceFileAsync = (path, ...rest) =>
      path.endsWith('/sync-claim') ? new Promise(() => {}) : replace(path, ...rest)
  }
  await cluster.finish(Promise.all(nodes.map(node => node.start())))
  cutPower()
  assert.deepEqual(claims(), before)
  await start(second, third)
  assert.deepEqual(ends(), [1, 1])
})

test('a topic that was unsynced earlier in the run waits for all nodes, and the other topics do not', async t => {
  const { first, second, third, write, start, configure, ends } = await begin(t)
  await configure(ResourceType.TOPIC, 'a', 'flush.messages', NEVER)
  await write()
  await configure(ResourceType.TOPIC, 'a', 'flush.messages', '1')
  first.kill()
  for (const node of [second, third]) node.losePower()
  await start(second, third)
  assert.deepEqual(ends(), [null, 2])
  await start(first)
  assert.deepEqual(ends(), [2, 2])
})

test('a replica goes on syncing until its claim lists the topic', async t => {
  const { cluster, second, configure } = await begin(t)
  const flushMessages = () => second.broker.parts!.broker!.replicas.partitionOf('a', 0).config.flushMessages
  const { disk } = second
  const replace = disk.replaceFileAsync.bind(disk)
  const held = Promise.withResolvers<void>()
  disk.replaceFileAsync = (...given) => held.promise.then(() => replace(...given))
  await configure(ResourceType.TOPIC, 'a', 'flush.messages', '5')
  assert.equal(flushMessages(), 1)
  held.resolve()
  await cluster.until(() => flushMessages() === 5)
  assert.deepEqual(parseSyncClaim(disk.readFile('/metadata/sync-claim'))?.unsyncedTopics, ['a'])
})

test('a claim that cannot be amended is removed', async t => {
  const { second, configure } = await begin(t)
  const replace = second.disk.replaceFileAsync.bind(second.disk)
  second.disk.replaceFileAsync = (path, ...rest) =>
    path.endsWith('/sync-claim') ? Promise.reject(new Error('no space')) : replace(path, ...rest)
  await configure(ResourceType.TOPIC, 'a', 'flush.messages', NEVER)
  second.losePower()
  assert.equal(second.disk.exists('/metadata/sync-claim'), false)
})

test('brokers that do not sync store no claim, and all are awaited', async t => {
  const { second, third, start, cutPower, ends } = await begin(t, { 'log.flush.interval.messages': NEVER })
  assert.equal(second.disk.exists('/metadata/sync-claim'), false)
  cutPower()
  await start(second, third)
  assert.deepEqual(ends(), [null, null])
})

test('brokers that stop syncing at run time withdraw their claims', async t => {
  const { second, third, start, cutPower, configure, ends } = await begin(t)
  await configure(ResourceType.BROKER, '', 'log.flush.interval.messages', NEVER)
  cutPower()
  await start(second, third)
  assert.deepEqual(ends(), [null, null])
})

test('a process makes no claim before it has synced the records of a killed one', async t => {
  const { cluster, second, third, write, configure } = await begin(t)
  await configure(ResourceType.TOPIC, 'a', 'flush.messages', NEVER)
  await write()
  second.kill()
  await cluster.until(() => cluster.isFenced(2))
  await configure(ResourceType.TOPIC, 'a', 'flush.messages', '1')
  const path = second.pathOf('a')
  const { disk } = second
  const syncNode = disk.syncNode.bind(disk)
  const held = Promise.withResolvers<void>()
  disk.syncNode = async (node, file) => {
    if (file.startsWith(`${path}/a-0/`) || file === `${path}/journal`) await held.promise
    return syncNode(node, file)
  }
  const isClaimed = () =>
    parseSyncClaim(disk.readFile('/metadata/sync-claim'))?.brokerEpoch ===
    third.broker.parts!.image().cluster.broker(2)!.epoch

  await cluster.finish(second.start())
  await cluster.clock.advance(500)
  assert.equal(isClaimed(), false)
  held.resolve()
  await cluster.until(isClaimed)
})

test('a data volume from an earlier run voids the claim', async t => {
  const { cluster, second, third, write, start, cutPower, ends, untilInSync } = await begin(t)
  const old = new Map([second, third].map(node => [node, node.disk.readFile('/b/sync-claim')]))
  for (const node of old.keys()) {
    await cluster.finish(node.restart())
    await untilInSync()
  }
  await write()
  cutPower()
  for (const [{ disk }, content] of old) disk.replaceFile('/b/sync-claim', content)
  await start(second, third)
  assert.deepEqual(ends(), [null, null])
})

test('a journal that cannot be replayed voids the claim for all topics', async t => {
  const { second, third, write, start, cutPower, ends } = await begin(t)
  await write()
  const paths = new Map([second, third].map(node => [node, node.pathOf('a')]))
  cutPower()
  for (const [{ disk }, path] of paths) disk.rename(`${path}/a-0`, `${path}/elsewhere`)
  await start(second, third)
  assert.deepEqual(ends(), [null, null])
})

test('a killed process counts as killed only if its journal could be replayed', async t => {
  const { cluster, second, third, write, start, untilInSync } = await begin(t)
  const isKilledAfter = async (change: (path: string) => void) => {
    await write()
    const path = second.pathOf('a')
    second.kill()
    change(path)
    await start(second)
    return wasKilled(third.broker.parts!.image().cluster.broker(2))
  }
  second.pageCacheId = 'one boot'
  await cluster.finish(second.restart())
  await untilInSync()
  assert.equal(await isKilledAfter(() => {}), true)
  await untilInSync()
  assert.equal(await isKilledAfter(path => second.disk.rename(`${path}/a-0`, `${path}/elsewhere`)), false)
})

for (const id of [2, 3]) {
  test(`the longer log wins if node ${id} returns with a copy of its disk from the same run`, async t => {
    const { cluster, second, third, write, start, cutPower, ends } = await begin(t)
    const node = cluster.nodes[id - 1]!
    const copy = copyDisk(node.disk)
    await write()
    cutPower()
    node.disk = copy
    await start(second, third)
    assert.deepEqual(ends(), [2, 2])
  })
}

test('if two disks have lied, the third node sets the lost records aside when it returns', async t => {
  const { first, second, third, write, start, cutPower, ends, untilInSync } = await begin(t)
  const copies = new Map([second, third].map(node => [node, copyDisk(node.disk)]))
  await write()
  cutPower()
  for (const [node, copy] of copies) node.disk = copy
  await start(second, third)
  assert.deepEqual(ends(), [1, 1])

  await start(first)
  await untilInSync()
  const kept = ['a', 'b'].flatMap(name => {
    const { entries } = first.broker.parts!.broker!.replicas.partitionOf(name, 0).directory.setAside
    return entries.filter(({ topic }) => topic === name).map(({ topic, startOffset }) => ({ topic, startOffset }))
  })
  assert.deepEqual(kept, [
    { topic: 'a', startOffset: 1 },
    { topic: 'b', startOffset: 1 },
  ])
})
