import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { checkBatchesNow } from '#src/raft/repair/batch-check.js'
import { writeCleanShutdown } from '#storage/directory/clean-shutdown.js'
import type { SimDisk } from '../../../support/disks/sim-disk.js'
import {
  assertRepairedOnce,
  change,
  countLines,
  cut,
  fileOf,
  filledCluster,
  kill,
  quick,
  segmentDamage,
  snapshotDamage,
  swap,
  topics,
  voters,
} from '../support/damage.js'
import { Cluster } from '../support/driver-cluster.js'
import {
  directoryPath,
  endpoint,
  openNode,
  partitionPath,
  type RaftNode,
  staticVoters,
  stop,
  topicRecord,
} from '../support/rig.js'

const marker = `${partitionPath}/quorum-abstains`
const quorumState = `${partitionPath}/quorum-state`

function followersOf(cluster: Cluster): RaftNode[] {
  const { leader } = cluster
  return [...cluster.nodes.values()].filter(node => node !== leader)
}

function restartWith(cluster: Cluster, nodeId: number, damage: (disk: SimDisk) => void = () => {}): RaftNode {
  const disk = kill(cluster, nodeId)
  damage(disk)
  return cluster.start(nodeId, { voters, config: quick, disk })
}

const setField = (name: string, digit: string) => (disk: SimDisk) =>
  change(disk, quorumState, bytes => bytes.write(digit, bytes.indexOf(`"${name}":`) + name.length + 3))

const voteDamage = {
  'a deleted quorum-state': (disk: SimDisk) => disk.remove(quorumState),
  'a zeroed quorum-state': (disk: SimDisk) => change(disk, quorumState, content => content.fill(0)),
}

for (const [what, damage] of Object.entries({
  ...segmentDamage,
  ...voteDamage,
  'a lower epoch in quorum-state': setField('leaderEpoch', '0'),
  'another leader in quorum-state': setField('leaderId', '7'),
  'swapped snapshots': (disk: SimDisk) => swap(disk, fileOf(disk, '.checkpoint', -1), fileOf(disk, '.checkpoint', -2)),
  'a later snapshot in place of the bootstrap snapshot': (disk: SimDisk) =>
    disk.writeFile(fileOf(disk, '.checkpoint', 0), disk.readFile(fileOf(disk, '.checkpoint', -1))),
  'a snapshot of another epoch': (disk: SimDisk) =>
    swap(disk, fileOf(disk, '.checkpoint', -1), fileOf(disk, '.checkpoint', 0)),
})) {
  test(`a voter that starts with ${what} sets its folder aside, and votes again when it has caught up`, async () => {
    const cluster = await filledCluster()
    const node = restartWith(cluster, cluster.leader.nodeId, damage)
    assert(node.disk.exists(marker))
    assert.equal(node.log.logEndOffset > 0, what in voteDamage)
    await cluster.clock.advance(6000)
    assert.deepEqual(node.witness.topics, topics)
    assertRepairedOnce(node)
    assert(!node.disk.exists(marker))
    kill(cluster, cluster.leader.nodeId)
    await cluster.clock.advance(3000)
    await cluster.append('i')
    cluster.assertHealthy()
  })
}

for (const [what, damage] of Object.entries(snapshotDamage)) {
  test(`a voter with ${what} fetches the metadata again only if its log does not replace the snapshot`, async () => {
    for (const retentionBytes of [-1, 1]) {
      const cluster = await filledCluster({ limits: { retentionBytes } })
      const node = restartWith(cluster, followersOf(cluster)[0]!.nodeId, damage)
      assert.equal(node.disk.exists(marker), retentionBytes === 1)
      await cluster.clock.advance(1000)
      assert.deepEqual(node.witness.topics, topics)
    }
  })
}

test('damage to the derived files costs a voter nothing', async () => {
  const cluster = await filledCluster({ limits: { retentionBytes: 1 } })
  const node = restartWith(cluster, followersOf(cluster)[0]!.nodeId, disk => {
    disk.writeFile(`${partitionPath}/leader-epoch-checkpoint`, Buffer.from('0\n1\n9 0\n'))
    for (const name of ['quorum-history', 'quorum-committed', 'quorum-synced'])
      change(disk, `${partitionPath}/${name}`, content => content.fill(0))
  })
  assert.equal(node.log.latestEpoch, cluster.leader.log.latestEpoch)
  await cluster.append('i')
  assert.deepEqual(node.witness.topics, [...topics, 'i'])
  assert.equal(countLines(node, 'warn'), 0)
})

test('a voter that has lost a committed record elects no leader without it, also after another restart', async () => {
  const cluster = await filledCluster()
  const { leader } = cluster
  const [behind, damaged] = followersOf(cluster) as [RaftNode, RaftNode]
  cluster.kill(behind.nodeId)
  await cluster.append('i')
  cluster.kill(leader.nodeId)
  restartWith(cluster, damaged.nodeId, segmentDamage['a lost last batch'])
  const waiting = restartWith(cluster, damaged.nodeId)
  cluster.start(behind.nodeId, { voters, disk: behind.disk.killed() })
  cluster.network.sent.length = 0
  await cluster.clock.advance(10_000)
  for (const node of cluster.nodes.values()) assert.notEqual(node.driver.leaderPlace.leaderId, node.nodeId)
  assert(!cluster.network.sent.some(text => text.startsWith(`${damaged.nodeId}->`) && text.endsWith(' Vote')))
  assert(waiting.logger.lines.some(line => line.includes('ottla recover-quorum')))
  cluster.start(leader.nodeId, { voters, disk: leader.disk.killed() })
  await cluster.clock.advance(10_000)
  for (const node of cluster.nodes.values()) assert.deepEqual(node.witness.topics, [...topics, 'i'])
})

test('a voter that has lost its vote acknowledges nothing until a deposed leader has resigned', async () => {
  const cluster = await filledCluster()
  const { driver } = cluster.leader
  const [gone, damaged] = followersOf(cluster) as [RaftNode, RaftNode]
  cluster.kill(gone.nodeId)
  const node = restartWith(cluster, damaged.nodeId, voteDamage['a deleted quorum-state'])
  await cluster.clock.advance(600)
  driver.append(driver.leader.epoch, [topicRecord('i')])
  const refused = assert.rejects(driver.whenCommitted(driver.leader.epoch, driver.endOffset))
  await cluster.clock.advance(8000)
  await refused
  assert(node.disk.exists(marker))
})

/** Stops all voters, and deletes `quorum-state` on some. Returns a function that starts a voter again. */
function stopAndDeleteVotes(cluster: Cluster, nodeIds: readonly number[]): (nodeId: number) => RaftNode {
  const disks = new Map([1, 2, 3].map(nodeId => [nodeId, kill(cluster, nodeId)]))
  for (const nodeId of nodeIds) disks.get(nodeId)!.remove(quorumState)
  return nodeId => cluster.start(nodeId, { voters, config: quick, disk: disks.get(nodeId)! })
}

for (const nodeIds of [
  [1, 2, 3],
  [1, 2],
  [1, 3],
  [2, 3],
]) {
  test(`a leader is elected after quorum-state was deleted on the voters ${nodeIds}`, async () => {
    const cluster = await filledCluster()
    const nodes = [1, 2, 3].map(stopAndDeleteVotes(cluster, nodeIds))
    await cluster.clock.advance(10_000)
    await cluster.append('i')
    for (const node of nodes) {
      assert.deepEqual(node.witness.topics, [...topics, 'i'])
      assert(!node.disk.exists(marker))
    }
  })
}

test('voters that have lost their votes wait for a silent voter, which may know a later epoch', async () => {
  const cluster = await filledCluster()
  const nodes = [1, 2].map(stopAndDeleteVotes(cluster, [1, 2]))
  await cluster.clock.advance(10_000)
  for (const node of nodes) assert(node.disk.exists(marker))
})

test('voters that have lost records still abstain if they then lose their votes too', async () => {
  const cluster = await filledCluster()
  for (const { disk } of cluster.nodes.values()) disk.replaceFile(marker, Buffer.from('a lost batch'))
  const nodes = [1, 2, 3].map(stopAndDeleteVotes(cluster, [1, 2, 3]))
  await cluster.clock.advance(10_000)
  for (const node of nodes) assert(node.disk.exists(marker))
})

test('a power failure of all voters during an append is no damage', async () => {
  for (let seed = 1; seed <= 6; seed++) {
    const cluster = await filledCluster()
    const { driver } = cluster.leader
    for (const { disk } of cluster.nodes.values()) disk.holdSyncs()
    for (const name of ['x', 'y', 'z']) {
      driver.append(driver.leader.epoch, [topicRecord(name)])
      await cluster.clock.settle()
    }
    const disks = [1, 2, 3].map(nodeId => cluster.kill(nodeId).disk.crashed(seed))
    const nodes = disks.map((disk, index) => cluster.start(index + 1, { voters, disk }))
    await cluster.clock.advance(5000)
    for (const node of nodes) assert.equal(countLines(node, 'warn found damage'), 0, `seed ${seed}`)
    await cluster.append('i')
  }
})

test('a voter still abstains if the power fails while it sets its folder aside', async () => {
  const cluster = await filledCluster()
  let disk = kill(cluster, 1)
  segmentDamage['a bit of a record'](disk)
  for (const { name } of disk.list(partitionPath)) disk.open(`${partitionPath}/${name}`).syncNow()
  disk.syncDirectory(partitionPath)
  for (let at = 1, isDone = false; !isDone; at += 7) {
    disk.failAt(at, 'crash')
    try {
      isDone = Boolean(openNode({ voters, disk }))
    } catch (error) {
      if (!disk.isDead) throw error
    }
    disk = disk.crashed(at)
  }
  assert(disk.exists(marker))
  const node = cluster.start(1, { voters, disk })
  await cluster.clock.advance(5000)
  assert.deepEqual(node.witness.topics, topics)
})

test('a new voter with a damaged bootstrap snapshot joins the others', async () => {
  const cluster = new Cluster()
  for (const nodeId of [1, 2, 3]) cluster.start(nodeId, { voters, config: quick })
  const node = restartWith(cluster, 3, snapshotDamage['a bit of a snapshot'])
  await cluster.clock.advance(3000)
  await cluster.append('a')
  assert.deepEqual(node.witness.topics, ['a'])
})

test('a truncation is no loss of synced records', async () => {
  const cluster = await filledCluster()
  const { leader: old } = cluster
  for (const other of [1, 2, 3]) cluster.network.cut(old.nodeId, other)
  old.driver.append(old.driver.leader.epoch, [topicRecord('lost')])
  await cluster.clock.advance(8000)
  const { logEndOffset } = old.log
  old.disk.holdSyncs()
  cluster.network.heal()
  await cluster.clock.advance(1000)
  assert.equal(old.log.epochOf(logEndOffset - 1), cluster.leader.log.latestEpoch)
  const node = restartWith(cluster, old.nodeId, segmentDamage['a lost last batch'])
  assert(!node.disk.exists(marker))
})

test('a broker fetches damaged metadata again, and ignores an epoch that its log does not confirm', async () => {
  const cluster = await filledCluster()
  const options = { voters, config: { isController: false } }
  let broker = cluster.start(4, options)
  await cluster.append('i')
  for (const damage of [setField('leaderEpoch', '9'), segmentDamage['a bit of the last batch']]) {
    await stop(cluster.kill(4))
    const disk = broker.disk.killed()
    damage(disk)
    broker = cluster.start(4, { ...options, disk })
    assert(!disk.exists(marker))
    await cluster.append('j')
    assert.deepEqual(broker.witness.topics, cluster.leader.witness.topics)
  }
  assertRepairedOnce(broker)
})

test('a hole in the log of a stopped voter is damage, even if `quorum-synced` does not reach it', async () => {
  const cluster = await filledCluster()
  const node = cluster.kill(followersOf(cluster)[0]!.nodeId)
  await stop(node)
  const disk = node.disk.killed()
  writeCleanShutdown(disk, directoryPath, 1)
  cut(disk, `${partitionPath}/quorum-synced`, () => 16)
  segmentDamage['a bit of a record'](disk)
  const again = cluster.start(node.nodeId, { voters, config: quick, disk })
  assert(disk.exists(marker))
  await cluster.clock.advance(6000)
  assert.deepEqual(again.witness.topics, topics)
})

test('one of two voters keeps its files, because the other cannot be elected without it', async () => {
  const cluster = new Cluster()
  const two = staticVoters([1, 2])
  for (const nodeId of [1, 2]) cluster.start(nodeId, { voters: two })
  await cluster.clock.advance(5000)
  await cluster.append('a')
  const disk = cluster.kill(1).disk.killed()
  cut(disk, fileOf(disk, '.log', -1), content => content.length - 1)
  const node = cluster.start(1, { voters: two, disk })
  assert(!disk.exists(marker))
  assert(node.log.logEndOffset > 0)
})

test('the voters of a dynamic quorum are taken from the log, not from the bootstrap servers', async () => {
  const cluster = new Cluster()
  const quorum = { kind: 'standalone', host: 'localhost', port: 9001 } as const
  const config = { bootstrapServers: [1, 2, 3].map(endpoint) }
  cluster.start(1, { format: { quorum }, config })
  await cluster.clock.advance(100)
  const disk = cluster.kill(1).disk.killed()
  disk.remove(quorumState)
  cluster.start(1, { format: { quorum }, config, disk })
  await cluster.clock.advance(100)
  await cluster.append('a')
})

test('batches are checked across the ends of reads', () => {
  const batchOf = (bytes: number) => buildBatch({ records: [{ timestamp: 0, key: null, value: Buffer.alloc(bytes) }] })
  const sizes = [700_000, 700_000, 1_500_000, 10]
  const file = Buffer.concat(sizes.map(batchOf))
  let count = 0
  const check = () =>
    checkBatchesNow(
      file.length,
      ({ position, length }) => file.subarray(position, position + length),
      () => {
        count++
        return null
      },
    )
  assert.equal(check(), null)
  assert.equal(count, sizes.length)
  file[file.length - 1]! ^= 1
  assert.equal(check(), `the batch at byte ${file.length - batchOf(10).length} has a wrong checksum`)
})

test('an older snapshot under the name of the newest one is found although its own name is gone', async () => {
  const cluster = await filledCluster()
  const node = restartWith(cluster, cluster.leader.nodeId, disk => {
    disk.rename(fileOf(disk, '.checkpoint', -2), fileOf(disk, '.checkpoint', -1))
  })
  assert.match(String(node.disk.readFile(marker)), /has the content of another snapshot/)
})
