import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster, threeVoters } from './support/driver-cluster.js'
import { partitionPath, snapshotsOf, staticVoters, takeSnapshot, topicRecord } from './support/rig.js'

const OBSERVER = { voters: staticVoters([1, 2, 3]), config: { isController: false }, format: { isController: false } }

function replicaIds(replicas: readonly { readonly replicaId: number }[]): number[] {
  return replicas.map(replica => replica.replicaId)
}

test('three voters elect a leader, and all nodes receive its records', async () => {
  const cluster = await threeVoters()
  await cluster.append('a', 'b')
  await cluster.append('c')
  for (const node of cluster.nodes.values()) {
    assert.deepEqual(node.witness.topics, ['a', 'b', 'c'])
    assert.equal(node.witness.leader?.leaderId, cluster.leader.nodeId)
  }
  const logs = [...cluster.nodes.values()].map(node => node.disk.readFile(`${partitionPath}/00000000000000000000.log`))
  assert(
    logs.every(log => log.equals(logs[0]!)),
    'the logs are the same byte by byte',
  )
  cluster.assertHealthy()
})

test('a new leader replaces a failed one, which follows it after a restart', async () => {
  const cluster = await threeVoters()
  await cluster.append('a')
  const old = cluster.kill(cluster.leader.nodeId)
  await cluster.clock.advance(8000)
  assert.notEqual(cluster.leader.nodeId, old.nodeId)
  await cluster.append('b')
  const back = cluster.start(old.nodeId, { voters: staticVoters([1, 2, 3]), disk: old.disk.killed() })
  await cluster.clock.advance(5000)
  assert.deepEqual(back.witness.topics, ['a', 'b'])
  cluster.assertHealthy()
})

test('a restarted leader truncates records that had no majority', async () => {
  const cluster = await threeVoters()
  await cluster.append('a')
  const { leader } = cluster
  for (const other of [1, 2, 3]) if (other !== leader.nodeId) cluster.network.cut(leader.nodeId, other)
  const { epoch } = leader.driver.leader
  leader.driver.append(epoch, [topicRecord('lost')])
  const refused = assert.rejects(leader.driver.whenCommitted(epoch, leader.driver.endOffset))
  await cluster.clock.advance(10_000)
  await refused
  await cluster.append('b')
  cluster.network.heal()
  await cluster.clock.advance(5000)
  assert.deepEqual(leader.witness.topics, ['a', 'b'])
  cluster.assertHealthy()
})

test('records without a majority are not delivered after a snapshot replaced the log', async () => {
  const cluster = await threeVoters({ limits: { retentionBytes: 1 }, segmentBytes: 200 })
  const { leader: old } = cluster
  for (const other of [1, 2, 3]) if (other !== old.nodeId) cluster.network.cut(old.nodeId, other)
  const { epoch } = old.driver.leader
  for (const name of ['a', 'b', 'c', 'd', 'e', 'f']) {
    old.driver.append(epoch, [topicRecord(`lost-${name}`)])
    await cluster.clock.settle()
  }
  await cluster.clock.advance(10_000)
  for (const node of cluster.nodes.values()) if (node !== old) snapshotsOf(node)
  for (const name of ['a', 'b']) await cluster.append(`kept-${name}`)
  const { leader } = cluster
  for (const name of ['c', 'd']) {
    void leader.driver.takeSnapshot()
    await cluster.clock.settle()
    await cluster.append(`kept-${name}`)
  }
  assert(leader.log.logStartOffset > 1)
  cluster.network.heal()
  await cluster.clock.advance(5000)
  assert.deepEqual(old.witness.topics, leader.witness.topics)
  assert.equal(old.witness.snapshot?.endOffset, old.log.logStartOffset)
  cluster.assertHealthy()
})

test('a snapshot is dropped if one from the leader is installed while it is written', async () => {
  const cluster = await threeVoters({ limits: { retentionBytes: 1 }, segmentBytes: 200 })
  for (const node of cluster.nodes.values()) snapshotsOf(node)
  await cluster.append('a')
  const slow = [...cluster.nodes.values()].find(node => node !== cluster.leader)!
  const release = slow.disk.holdSyncs()
  void slow.driver.takeSnapshot()
  await cluster.clock.settle()
  for (const other of [1, 2, 3]) if (other !== slow.nodeId) cluster.network.cut(slow.nodeId, other)
  const { leader } = cluster
  leader.driver.resign(leader.driver.leader.epoch)
  await cluster.clock.advance(10_000)
  for (const name of ['b', 'c']) {
    await cluster.append(name)
    void cluster.leader.driver.takeSnapshot()
    await cluster.clock.settle()
  }
  assert(cluster.leader.log.logStartOffset > slow.log.logEndOffset)
  cluster.network.heal()
  await cluster.clock.advance(5000)
  assert.equal(slow.log.logStartOffset, cluster.leader.log.logStartOffset)
  release()
  await cluster.clock.advance(100)
  const names = slow.disk.list(partitionPath).map(entry => entry.name)
  assert.equal(names.filter(name => name.endsWith('.checkpoint')).length, 1)
  while (cluster.leader !== slow) {
    const { driver } = cluster.leader
    driver.resign(driver.leader.epoch)
    await cluster.clock.advance(10_000)
  }
  // A follower that has the newest snapshot must not fetch it repeatedly.
  const observer = cluster.start(4, OBSERVER)
  await cluster.clock.advance(5000)
  assert.deepEqual(observer.witness.topics, ['a', 'b', 'c'])
  await cluster.append('d')
  assert.deepEqual(observer.witness.topics, ['a', 'b', 'c', 'd'])
  cluster.assertHealthy()
})

test('an observer fetches the log, or a snapshot in parts if it is far behind', async () => {
  const cluster = await threeVoters()
  for (const node of cluster.nodes.values()) snapshotsOf(node)
  await cluster.append(...Array.from({ length: 20 }, (_, i) => `topic-${i}`))
  const { leader } = cluster
  await takeSnapshot(leader)
  await cluster.append('later')
  cluster.network.sent.length = 0
  const observer = cluster.start(4, OBSERVER)
  await cluster.clock.advance(5000)
  assert.deepEqual(observer.witness.topics, leader.witness.topics)
  assert.equal(observer.witness.snapshot?.endOffset, 21)
  assert(cluster.network.sent.filter(line => line === `4->${leader.nodeId} FetchSnapshot`).length > 3)
  assert.equal(observer.log.logStartOffset, 21)
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  const described = await leader.driver.describeQuorum({ topics })
  const partition = described.topics[0]?.partitions[0]
  assert.deepEqual(replicaIds(partition?.observers ?? []), [4])
  assert.deepEqual(replicaIds(partition?.currentVoters ?? []), [1, 2, 3])
  cluster.assertHealthy()
  // The node stops and restarts with its disk.
  const gone = cluster.kill(4)
  await cluster.append('last')
  const again = cluster.start(4, { ...OBSERVER, disk: gone.disk.killed() })
  await cluster.clock.advance(5000)
  assert.equal(again.witness.events[0], 'snapshot 21-1 of 20')
  assert.deepEqual(again.witness.topics, cluster.leader.witness.topics)
})

test('a damaged snapshot is fetched again', async () => {
  const cluster = await threeVoters()
  for (const node of cluster.nodes.values()) snapshotsOf(node)
  await cluster.append('a', 'b', 'c')
  const { leader } = cluster
  await takeSnapshot(leader)
  // Make the leader behave like Kafka, which sends whatever it reads from disk without checking it.
  const ask = leader.driver.ask.bind(leader.driver)
  leader.driver.ask = async (call, onGone) => {
    const result = await ask(call, onGone)
    if (call.api === 'fetchSnapshot' && call.position === 100) result.bytes[0]! ^= 1
    return result
  }
  const observer = cluster.start(4, OBSERVER)
  await cluster.clock.advance(500)
  assert.equal(observer.witness.snapshot, null)
  assert(observer.logger.lines.some(line => line.includes('the leader sent a damaged metadata snapshot')))
  leader.driver.ask = ask
  await cluster.clock.advance(5000)
  assert.deepEqual(observer.witness.topics, ['a', 'b', 'c'])
  cluster.assertHealthy()
})

test('a second voter is added to the quorum, and the first is removed', async () => {
  const cluster = new Cluster()
  const dynamic = { format: { quorum: { kind: 'standalone', host: 'localhost', port: 9001 } } } as const
  const bootstrapServers = [{ host: 'localhost', port: 9001 }]
  const first = cluster.start(1, { ...dynamic, config: { bootstrapServers } })
  await cluster.clock.advance(100)
  assert.deepEqual(first.driver.leader, { leaderId: 1, epoch: 1 })
  // LeaderChange, KRaftVersion and Voters in one batch.
  assert.equal(first.driver.endOffset, 3)
  await cluster.append('a')
  const second = cluster.start(2, {
    format: { quorum: { kind: 'noInitialControllers' } },
    config: { bootstrapServers, autoJoin: true },
  })
  await cluster.clock.advance(8000)
  assert.deepEqual(
    first.driver.voters.map(voter => voter.key.id),
    [1, 2],
  )
  assert.deepEqual(second.driver.voters, first.driver.voters)
  assert.deepEqual(second.witness.topics, ['a'])
  const { response } = await first.driver.ask({ api: 'removeVoter', voter: first.driver.voters[0]!.key })
  assert.equal(response.api === 'removeVoter' ? response.error : -2, 0)
  await cluster.clock.advance(5000)
  assert.equal(cluster.leader.nodeId, 2)
  await cluster.append('b')
  assert.deepEqual(first.witness.topics, ['a', 'b'])
  const text = second.disk.readFile(`${partitionPath}/quorum-state`).toString()
  assert.match(
    text,
    /^\{"leaderId":2,"leaderEpoch":\d+,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1\}$/,
  )
  cluster.assertHealthy()
})

test('a leader that shuts down is replaced immediately', async () => {
  const cluster = await threeVoters()
  await cluster.append('a')
  const { leader } = cluster
  const closed = leader.driver.close()
  await cluster.clock.advance(200)
  await closed
  cluster.kill(leader.nodeId)
  assert.notEqual(cluster.leader.nodeId, leader.nodeId)
  cluster.assertHealthy()
})
