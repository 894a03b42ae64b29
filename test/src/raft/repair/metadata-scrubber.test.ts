import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchPositions } from '#protocol/records/batch.js'
import {
  assertRepairedOnce,
  change,
  countLines,
  fileOf,
  filledCluster,
  kill,
  segmentDamage,
  snapshotDamage,
  swap,
  takeSnapshots,
  topics,
  voters,
} from '../support/damage.js'
import { type Cluster, threeVoters } from '../support/driver-cluster.js'
import { appendTopic, partitionPath, type RaftNode, snapshotsOf } from '../support/rig.js'

async function scrub(node: RaftNode): Promise<void> {
  const scrubbed = node.driver.scrub()
  await node.clock.advance(1000)
  await scrubbed
}

/** Checks that a new broker gets all metadata from the node, and that the node starts again from its own files. */
async function assertIntact(cluster: Cluster, node: RaftNode, expected = topics): Promise<void> {
  const broker = cluster.start(4, { voters, config: { isController: false } })
  await cluster.clock.advance(1000)
  assert.deepEqual(broker.witness.topics, expected)
  cluster.assertHealthy()
  const next = cluster.start(node.nodeId, { voters, disk: cluster.kill(node.nodeId).disk.killed() })
  assert.deepEqual(next.witness.topics, expected)
  assert.equal(countLines(next, 'warn found damage'), 0)
}

const swappedSnapshots = ({ disk }: RaftNode) =>
  swap(disk, fileOf(disk, '.checkpoint', -1), fileOf(disk, '.checkpoint', -2))

for (const [index, [what, damage]] of Object.entries({ ...segmentDamage, ...snapshotDamage }).entries()) {
  const mode = index % 2 === 0 || what.includes('deleted') ? 'queued' : 'inline'
  test(`a scrub finds ${what}, and the leader repairs it from memory (${mode})`, async () => {
    const cluster = await filledCluster({ mode })
    const { leader } = cluster
    damage(leader.disk)
    await scrub(leader)
    assertRepairedOnce(leader)
    await scrub(leader)
    assertRepairedOnce(leader)
    assert.equal(cluster.leader, leader)
    await assertIntact(cluster, leader)
  })
}

test('a scrub finds swapped snapshots, even if they have the same size', async () => {
  const cluster = await filledCluster()
  const { driver, witness } = cluster.leader
  driver.setSnapshotSource(() => ({ offset: witness.offset, epoch: witness.epoch, records: [] }))
  for (const name of ['i', 'j']) {
    await cluster.append(name)
    await takeSnapshots(cluster)
  }
  swappedSnapshots(cluster.leader)
  await scrub(cluster.leader)
  assertRepairedOnce(cluster.leader)
})

test('a scrub of intact files reads all of them at the given pace, and changes nothing', async () => {
  const { leader } = await filledCluster()
  const sizes = leader.disk.list(partitionPath).filter(({ name }) => /\.(log|checkpoint)$/.test(name))
  let bytes = 0
  await leader.driver.scrub(async count => void (bytes += count))
  assert.equal(
    bytes,
    sizes.reduce((sum, { name }) => sum + leader.disk.fileSize(`${partitionPath}/${name}`), 0),
  )
  assert.equal(countLines(leader, 'warn'), 0)
})

test('periodic scrubs keep their delay, rate and interval, and end with the driver', async () => {
  const { leader, clock } = await filledCluster()
  const began = clock.now()
  const times: number[] = []
  leader.driver.scrubber.repeat({ initialDelayMs: 30, intervalMs: 100, bytesPerSecond: 1000 }, async pace => {
    times.push(clock.now() - began)
    await pace(times.length === 1 ? 20 : 150)
  })
  await clock.advance(300)
  leader.driver.abandon()
  await clock.advance(300)
  assert.deepEqual(times, [30, 130, 280])
})

test('files that retention deletes during a scrub are no damage', async () => {
  const cluster = await filledCluster({ limits: { retentionBytes: 1 } })
  let isFirst = true
  await cluster.leader.driver.scrub(async () => {
    if (isFirst) await takeSnapshots(cluster)
    isFirst = false
  })
  assert.equal(countLines(cluster.leader, 'warn'), 0)
})

for (const what of [
  'a bit of a record',
  'a bit of a base offset',
  'a bit of a leader epoch',
  'a bit of a length',
  'a zeroed block',
] as const) {
  test(`the leader finds ${what} when a new node fetches it`, async () => {
    const cluster = await threeVoters({ segmentBytes: 350 })
    for (const name of topics) await cluster.append(name)
    const { leader } = cluster
    snapshotsOf(leader)
    segmentDamage[what](leader.disk)
    await assertIntact(cluster, leader)
    assertRepairedOnce(leader)
  })
}

test('the leader of an idle cluster writes a damaged snapshot again instead of sending it', async () => {
  const cluster = await filledCluster()
  await takeSnapshots(cluster)
  const { leader } = cluster
  const path = fileOf(leader.disk, '.checkpoint', -1)
  snapshotDamage['a bit of a snapshot'](leader.disk)
  await assertIntact(cluster, leader)
  assertRepairedOnce(leader)
  assert.equal(fileOf(leader.disk, '.checkpoint', 0), path)
  assert.equal(countLines(cluster.nodes.get(4)!, 'error'), 0)
})

test('a repair covers a control batch at the end of the log', async () => {
  const cluster = await filledCluster()
  cluster.leader.driver.resign(cluster.leader.driver.leader.epoch)
  await cluster.clock.advance(3000)
  const { leader } = cluster
  segmentDamage['a bit of the last batch'](leader.disk)
  await scrub(leader)
  assertRepairedOnce(leader)
  await assertIntact(cluster, leader)
})

test('a leader resigns if a damaged committed batch hides an uncommitted one', async () => {
  const cluster = await filledCluster({ segmentBytes: 100_000 })
  const { leader } = cluster
  for (const other of [1, 2, 3]) cluster.network.cut(leader.nodeId, other)
  await appendTopic(leader, 'hidden')
  change(leader.disk, fileOf(leader.disk, '.log', -1), content => content.fill(0xff, 8, 12))
  void leader.driver.scrub()
  await cluster.clock.advance(50)
  cluster.network.heal()
  await cluster.clock.advance(5000)
  assert.notEqual(cluster.leader, leader)
  await cluster.append('i')
})

test('a leader with a damaged uncommitted batch resigns, and ends its repair under the next leader', async () => {
  const cluster = await filledCluster()
  const { leader } = cluster
  for (const other of [1, 2, 3]) cluster.network.cut(leader.nodeId, other)
  await appendTopic(leader, 'lost')
  segmentDamage['a bit of the last batch'](leader.disk)
  cluster.network.heal()
  await cluster.clock.advance(3000)
  assert.notEqual(cluster.leader, leader)
  await cluster.append('i')
  assertRepairedOnce(leader)
  assert.deepEqual(leader.witness.topics, [...topics, 'i'])
  cluster.assertHealthy()
})

test('a scrub writes a changed quorum-state again', async () => {
  const { leader } = await filledCluster()
  const path = `${partitionPath}/quorum-state`
  const content = Buffer.from(leader.disk.readFile(path))
  change(leader.disk, path, bytes => bytes.write('7', bytes.indexOf('"leaderEpoch":') + 14))
  await scrub(leader)
  assert.deepEqual(leader.disk.readFile(path), content)
  assert.equal(leader.driver.scrubber.repairCount, 1)
})

test('a scrub checks quorum-state even if this process has not written it', async () => {
  const cluster = await filledCluster()
  const nodeId = (cluster.leader.nodeId % 3) + 1
  const node = cluster.start(nodeId, { voters, disk: kill(cluster, nodeId) })
  await cluster.clock.advance(100)
  const path = `${partitionPath}/quorum-state`
  const content = Buffer.from(node.disk.readFile(path))
  change(node.disk, path, bytes => bytes.fill(0))
  await scrub(node)
  assert.deepEqual(node.disk.readFile(path), content)
})

test('listeners never get a damaged batch', async () => {
  const { leader } = await filledCluster()
  segmentDamage['a bit of the last batch'](leader.disk)
  let offset = -1
  const onCommitted = ({ lastOffset }: { lastOffset: number }) => void (offset = lastOffset)
  leader.driver.register({ onSnapshot: () => {}, onLeaderChange: () => {}, onCommitted })
  assert.equal(offset, leader.log.logEndOffset - 2)
  assert.match(leader.faults[0]!.message, /the batch at offset \d+ is damaged/)
})

for (const [what, byte, line] of [
  ['checksum', 70, /^warn metadata quorum: refused a response of node \d: .* offset 0 is damaged/],
  ['epoch', 14, /^warn metadata quorum: leader \d of epoch \d sent a batch of epoch 10\d\d/],
] as const) {
  test(`a follower logs that it refuses a batch with a wrong ${what}`, async () => {
    const cluster = await threeVoters()
    // Make the leader behave like Kafka, which sends whatever it reads from disk without checking it.
    const { driver } = cluster.leader
    const ask = driver.ask.bind(driver)
    driver.ask = async (call, onGone) => {
      const result = await ask(call, onGone)
      for (const position of batchPositions(result.bytes)) result.bytes[position + byte]! ^= 4
      return result
    }
    const broker = cluster.start(4, { voters, config: { isController: false } })
    await cluster.clock.advance(200)
    assert(
      broker.logger.lines.some(text => line.test(text)),
      broker.logger.lines.join('\n'),
    )
  })
}

test('a node lists its last 100 repairs, and counts all', async () => {
  const { scrubber } = (await filledCluster()).leader.driver
  for (let count = 1; count <= 101; count++) scrubber.noteRepaired(String(count))
  assert.deepEqual([scrubber.repairCount, scrubber.repairs.length, scrubber.repairs[0]!.reason], [101, 100, '2'])
  assert.equal(await scrubber.isIntact({ endOffset: 999_999, epoch: 1 }), false)
})

test('a periodic scrub that fails is logged and repeated, until the scrubber is closed', async () => {
  const { leader } = await filledCluster()
  const { scrubber } = leader.driver
  let count = 0
  scrubber.repeat({ initialDelayMs: 10, intervalMs: 100, bytesPerSecond: 1 }, async () => {
    if (++count === 3) scrubber.close()
    throw new Error(`failure ${count}`)
  })
  await leader.clock.advance(1000)
  assert.deepEqual([count, countLines(leader, 'error cannot check the metadata log')], [3, 2])
})
