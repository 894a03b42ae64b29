import assert from 'node:assert/strict'
import { test } from 'node:test'
import { STATE_OPTION, storedStateText } from '#src/controller/balancer/state.js'
import { unregisterBroker } from '#src/controller/nodes/register-broker.js'
import { DEMOTION_OPTION } from '#src/metadata/demotion.js'
import { ResourceType } from '#src/metadata/image.js'
import { claimValue, RATE_OPTIONS } from '#src/planner/throttles.js'
import { CHECK_MS, type FileSystem, fileSystem, ModelCluster, TOPIC } from './model-cluster.js'

/** Lists of `factor` neighbours in a ring of nodes. */
function ring(nodes: number, factor: number): number[][] {
  return Array.from({ length: nodes }, (_, first) =>
    Array.from({ length: factor }, (_, at) => ((first + at) % nodes) + 1),
  )
}

/** Even nodes with four partitions led by each, after the calm that follows a start. */
async function calm(nodes: number, factor: number, options: Record<string, string> = {}, racks = 0) {
  const cluster = new ModelCluster(options)
  for (let id = 1; id <= nodes; id++) cluster.add(id, racks === 0 ? null : `rack${id % racks}`)
  cluster.create(4 * nodes, ring(nodes, factor))
  await cluster.pass(5)
  return cluster
}

/** Three nodes and a new one, to which two moves are stuck. */
async function filling(options: Record<string, string> = {}) {
  const cluster = await calm(3, 2, options)
  cluster.isCopying = false
  cluster.add(4)
  await cluster.pass(6)
  assert.equal(cluster.moving.length, 2)
  return cluster
}

/** One node for each list of disks. All partitions have one replica, on the first node. */
function withDisks(disks: readonly (readonly FileSystem[])[], partitions: number, bytes: number, options = {}) {
  const cluster = new ModelCluster(options)
  for (const [at, own] of disks.entries()) cluster.add(at + 1, null, own)
  cluster.create(partitions, [[1]], bytes)
  return cluster
}

test('a new node is filled, a few throttled moves at a time, and nothing is left behind', async () => {
  const cluster = await filling()
  assert.ok(cluster.throttles.includes('4 follower.replication.throttled.rate=52428779'))
  assert.ok(
    cluster.throttles.some(text => text.startsWith(`${TOPIC} follower`) && text.includes(`${cluster.moving[0]}:4`)),
  )
  cluster.isCopying = true
  await cluster.pass(20)
  assert.deepEqual(cluster.counts, [6, 6, 6, 6])
  assert.deepEqual(cluster.throttles, [])
  assert.deepEqual(cluster.said(/has filled/), ['has filled node 4'])
  assert.equal(storedStateText(cluster.controller.image), '{"settled":[1,2,3,4],"moves":[]}')
})

test('the moves onto a demoted node are cancelled, and start again when it is readmitted', async () => {
  const cluster = await filling()
  cluster.demote(4)
  await cluster.pass(20)
  assert.deepEqual({ moving: cluster.moving, counts: cluster.counts }, { moving: [], counts: [8, 8, 8, 0] })
  cluster.set(DEMOTION_OPTION, null)
  cluster.isCopying = true
  await cluster.pass(30)
  assert.deepEqual(cluster.counts, [6, 6, 6, 6])
})

test('with nothing to do, it neither asks for sizes nor writes records', async () => {
  const cluster = await calm(3, 2)
  const records = cluster.controller.log.length
  await cluster.pass(50)
  assert.deepEqual([cluster.surveys, cluster.controller.log.length, cluster.logger.lines], [0, records, []])
})

test('two new nodes get one replica of a partition at a time', async () => {
  const cluster = await calm(2, 2, { 'auto.balance.parallel.moves': '20' })
  for (const id of [3, 4, 5, 6]) cluster.add(id)
  for (let check = 0; check < 30; check++) {
    cluster.isCopying = check % 3 === 0
    await cluster.pass(1)
    assert.ok(cluster.partitions.every(({ addingReplicas }) => addingReplicas.length <= 1))
  }
  assert.deepEqual(cluster.counts.toSorted(), [2, 2, 3, 3, 3, 3])
})

test('replicas that were placed or moved by hand stay, even if a node is empty', async () => {
  const cluster = new ModelCluster()
  for (const id of [1, 2, 3]) cluster.add(id)
  cluster.create(4, [[1], [1], [1], [2]])
  await cluster.pass(10)
  cluster.reassign(3, [1])
  await cluster.pass(10)
  cluster.changeController()
  await cluster.pass(50)
  assert.deepEqual(cluster.counts, [4, 0, 0])
})

test('a new node from which someone takes a replica is not filled further', async () => {
  const cluster = await filling()
  const [partition] = cluster.moving
  cluster.isCopying = true
  await cluster.pass(1)
  const { replicas } = cluster.partitions[partition!]!
  const other = [1, 2, 3].find(id => !replicas.includes(id))!
  cluster.reassign(
    partition!,
    replicas.map(id => (id === 4 ? other : id)),
  )
  await cluster.pass(50)
  assert.equal(cluster.counts[3], 1)
})

test('a drained node is filled only when it is no longer cordoned', async () => {
  const cluster = await calm(2, 1)
  cluster.cordon(2)
  for (const partition of [1, 3, 5, 7]) cluster.reassign(partition, [1])
  await cluster.pass(50)
  assert.deepEqual(cluster.counts, [8, 0])
  cluster.cordon(2, false)
  await cluster.pass(20)
  assert.deepEqual(cluster.counts, [4, 4])
})

test('when it is switched on, only the nodes without replicas are new', async () => {
  const cluster = new ModelCluster({ 'auto.balance.enable': 'false' })
  for (const id of [1, 2, 3]) cluster.add(id)
  cluster.create(12, [[1], [1], [1], [1], [1], [1], [1], [1], [1], [1], [1], [2]])
  await cluster.pass(20)
  assert.deepEqual([cluster.counts, storedStateText(cluster.controller.image)], [[11, 1, 0], null])
  cluster.set('auto.balance.enable', 'true')
  await cluster.pass(20)
  assert.deepEqual(cluster.counts, [6, 1, 5])
})

test('nothing moves during a rolling restart, nor while the last node catches up', async () => {
  const cluster = await calm(3, 2)
  cluster.add(4)
  for (const id of [1, 2, 3]) {
    await cluster.pass(2)
    cluster.fence(id)
    await cluster.pass(6)
    cluster.unfence(id)
  }
  cluster.isCopying = false
  await cluster.pass(20)
  assert.deepEqual(cluster.said(/moves/), [])
  assert.equal(cluster.said(/waits/).at(-1), 'waits: node 3 is catching up')
  cluster.isCopying = true
  await cluster.pass(20)
  assert.deepEqual(cluster.counts, [6, 6, 6, 6])
})

test('the replicas of a node are re-created in its rack after the timeout, and it is filled when it returns', async () => {
  const cluster = await calm(6, 3, {}, 3)
  cluster.fence(6)
  await cluster.pass(9)
  assert.deepEqual(cluster.said(/moves/), [])
  await cluster.pass(20)
  assert.deepEqual(cluster.counts, [12, 12, 24, 12, 12, 0])
  cluster.unfence(6)
  await cluster.pass(30)
  assert.deepEqual(cluster.counts, [12, 12, 12, 12, 12, 12])
})

test('the replicas of a node that was unregistered are re-created too, and none with a timeout of -1', async () => {
  const cluster = await calm(3, 2, { 'auto.balance.node.timeout.ms': '-1' })
  cluster.controller.run(unregisterBroker(3))
  await cluster.pass(50)
  assert.deepEqual(cluster.counts, [8, 8, 8])
  cluster.set('auto.balance.node.timeout.ms', '10000')
  await cluster.pass(20)
  assert.deepEqual(cluster.counts, [12, 12, 0])
})

test('a partition is repaired although two of its nodes are no longer registered', async () => {
  const cluster = await calm(8, 3)
  for (const id of [1, 2]) cluster.controller.run(unregisterBroker(id))
  await cluster.pass(40)
  assert.deepEqual(cluster.counts.slice(0, 2), [0, 0])
})

test('a new controller counts the time that a node is gone from its own start, and so does one that stood still', async () => {
  const cluster = await calm(3, 2)
  cluster.fence(3)
  await cluster.pass(8)
  cluster.changeController()
  await cluster.pass(8)
  cluster.clock.jump(100 * CHECK_MS)
  await cluster.pass(8)
  assert.deepEqual(cluster.said(/moves/), [])
  await cluster.pass(20)
  assert.deepEqual(cluster.counts, [12, 12, 0])
})

test('a node that returns during its repair loses no more replicas, and gets its share again', async () => {
  const cluster = await calm(3, 2)
  cluster.fence(3)
  cluster.isCopying = false
  await cluster.pass(13)
  assert.equal(cluster.moving.length, 2)
  cluster.unfence(3)
  cluster.isCopying = true
  await cluster.pass(30)
  assert.equal(cluster.said(/^moves .* re-create/).length, 2)
  assert.deepEqual(cluster.counts, [8, 8, 8])
})

test('nothing is re-created while many nodes or a whole rack are down', async () => {
  const many = await calm(6, 3)
  const rack = await calm(10, 3, {}, 5)
  for (const id of [1, 4]) many.fence(id)
  for (const id of [1, 6]) rack.fence(id)
  for (const cluster of [many, rack]) await cluster.pass(50)
  assert.deepEqual(many.said(/./), ['waits: too many nodes are down: 1, 4'])
  assert.deepEqual(rack.said(/./), ['waits: all of rack rack1 is down'])
  many.unfence(4)
  await many.pass(30)
  assert.equal(many.counts[0], 0)
})

test('a repair does not give up a rack because its other node does not answer', async () => {
  const cluster = await calm(6, 3, {}, 3)
  cluster.nodes.get(3)!.answers = 'never'
  cluster.fence(6)
  await cluster.pass(30)
  assert.equal(cluster.counts[5], 12)
  cluster.nodes.get(3)!.answers = 'yes'
  await cluster.pass(40)
  assert.deepEqual(cluster.counts, [12, 12, 24, 12, 12, 0])
})

test('a repair takes the turns of other moves', async () => {
  const cluster = await filling()
  cluster.fence(1)
  await cluster.pass(14)
  assert.equal(cluster.said(/a repair is more urgent/).length, 2)
  assert.deepEqual(
    cluster.moving.map(at => cluster.partitions[at]!.removingReplicas),
    [[1], [1]],
  )
})

test('moves to a node that has died are cancelled, and the replicas are in their old order', async () => {
  const cluster = await filling()
  cluster.fence(4)
  await cluster.pass(2)
  assert.equal(cluster.moving.length, 2)
  await cluster.pass(3)
  assert.deepEqual(
    cluster.partitions.map(({ replicas }) => replicas),
    [1, 2, 3, 4].flatMap(() => ring(3, 2)),
  )
  assert.deepEqual(cluster.throttles, [])
  assert.equal(cluster.said(/gives up .* node 4 is down/).length, 2)
})

test('a move is cancelled when its target is cordoned or full', async () => {
  const [cordoned, full] = [await filling(), await filling()]
  cordoned.cordon(4)
  full.nodes.get(4)!.disks.get('/disk0')!.otherBytes = 950_000
  for (const cluster of [cordoned, full]) {
    await cluster.pass(20)
    assert.deepEqual([cluster.counts, cluster.throttles], [[8, 8, 8, 0], []])
  }
})

test('the move of a partition without a leader is cancelled only when it has one again', async () => {
  const cluster = await filling({ 'unclean.leader.election.enable': 'false' })
  for (const id of [4, 1, 2, 3]) cluster.fence(id)
  await cluster.pass(10)
  assert.equal(cluster.moving.length, 2)
  for (const id of [3, 2, 1]) cluster.unfence(id)
  await cluster.pass(3)
  assert.deepEqual([cluster.moving, cluster.controller.notable.filter(({ message }) => /lost/.test(message))], [[], []])
})

test('the next controller goes on with a half-filled node and its moves', async () => {
  const cluster = await filling()
  cluster.isCopying = true
  await cluster.pass(1)
  cluster.isCopying = false
  await cluster.pass(2)
  cluster.changeController()
  await cluster.pass(10)
  assert.deepEqual([cluster.counts[3], cluster.moving.length, cluster.driver.balancer!.runningMoves], [4, 2, 2])
  cluster.isCopying = true
  await cluster.pass(20)
  assert.deepEqual([cluster.counts, cluster.throttles], [[6, 6, 6, 6], []])
})

for (const changesController of [false, true]) {
  test(`switched off${changesController ? ' during a change of the controller' : ''}, it takes back what it has set`, async () => {
    const cluster = await calm(3, 2)
    cluster.set('leader.replication.throttled.rate', '5000', ResourceType.BROKER, '1')
    cluster.set('leader.replication.throttled.replicas', '0:1,1:2', ResourceType.TOPIC, TOPIC)
    const usersThrottles = cluster.throttles
    cluster.isCopying = false
    cluster.add(4)
    await cluster.pass(6)
    assert.equal(cluster.moving.length, 2)
    cluster.set('auto.balance.enable', 'false')
    if (changesController) cluster.changeController()
    await cluster.pass(2)
    assert.deepEqual([cluster.counts, cluster.throttles], [[8, 8, 8, 0], usersThrottles])
    assert.deepEqual([storedStateText(cluster.controller.image), cluster.clock.timerCount], [null, 0])
  })
}

test('a damaged state is replaced, and the throttles that it described are removed', async () => {
  for (const text of ['{', 'null', '7', '{"settled":[1],"moves":[[1]]}']) {
    const cluster = await filling()
    cluster.set(STATE_OPTION, text)
    cluster.changeController()
    cluster.isCopying = true
    await cluster.pass(10)
    assert.deepEqual(
      [storedStateText(cluster.controller.image), cluster.throttles],
      ['{"settled":[1,2,3,4],"moves":[]}', []],
    )
  }
})

test('no move starts while someone else reassigns a partition, nor between their waves', async () => {
  const cluster = await calm(3, 2)
  cluster.add(4)
  cluster.isCopying = false
  cluster.reassign(0, [1, 3])
  await cluster.pass(40)
  cluster.isCopying = true
  for (const partition of [3, 6, 9]) {
    await cluster.pass(2)
    // This one is over before the next check.
    cluster.reassign(partition, [2, 1])
  }
  assert.deepEqual(cluster.said(/./), ['waits: someone else is moving replicas'])
  await cluster.pass(20)
  assert.deepEqual(cluster.counts, [6, 6, 6, 6])
})

test('a partition that someone else reassigns during its move is theirs', async () => {
  const cluster = await filling()
  const [partition] = cluster.moving
  cluster.reassign(partition!, [4, 3, 2, 1])
  cluster.set('auto.balance.enable', 'false')
  await cluster.pass(3)
  assert.deepEqual([cluster.moving, cluster.throttles], [[partition], []])
})

test('a broker that hangs does not keep the throttles of moves that someone else has replaced', async () => {
  const cluster = await filling()
  cluster.nodes.get(3)!.answers = 'never'
  for (const partition of cluster.moving) cluster.reassign(partition, [4, 3, 2, 1])
  await cluster.pass(2)
  assert.deepEqual(cluster.throttles, [])
})

test('it waits for a command that has claimed the cluster, but not for ever', async () => {
  const cluster = await calm(3, 2)
  cluster.set(RATE_OPTIONS[0], claimValue(1))
  cluster.add(4)
  await cluster.pass(28)
  assert.deepEqual(cluster.said(/./), ['waits: a command is moving replicas'])
  await cluster.pass(20)
  assert.deepEqual(cluster.counts, [6, 6, 6, 6])
})

test('it waits while someone else moves a replica between directories', async () => {
  const cluster = withDisks([[fileSystem(), fileSystem()]], 4, 1000)
  cluster.isCopying = false
  cluster.moveLog(1, 0, '/disk1')
  cluster.add(2)
  await cluster.pass(20)
  assert.deepEqual(cluster.said(/moves/), [])
})

test('it does not wait for a move between directories whose source has failed', async () => {
  const cluster = withDisks([[fileSystem(), fileSystem()]], 4, 1000)
  cluster.isCopying = false
  cluster.moveLog(1, 0, '/disk1')
  cluster.failLog(1, 0)
  cluster.add(2)
  await cluster.pass(20)
  assert.equal(cluster.moving.length, 2)
})

test('a move does not start if someone else has begun since the plan', async () => {
  const cluster = await calm(3, 2)
  cluster.add(4)
  cluster.isCopying = false
  cluster.onDescribe = () => {
    if (cluster.said(/plans/).length > 0 && cluster.moving.length === 0) cluster.reassign(0, [1, 3])
  }
  await cluster.pass(10)
  assert.deepEqual([cluster.said(/plans/).length, cluster.moving], [1, [0]])
})

test('a full disk is relieved once, although its deleted files stay for a while', async () => {
  const full = fileSystem(720_000)
  const cluster = withDisks([[full], [fileSystem()]], 20, 10_000, { 'auto.balance.parallel.moves': '20' })
  await cluster.pass(50)
  assert.deepEqual([cluster.counts, cluster.usedBytes(full)], [[8, 12], 800_000])
})

test('a full disk is relieved to another disk of its node, also across a change of the controller', async () => {
  const disks = [fileSystem(), fileSystem()]
  const cluster = withDisks([disks, [fileSystem()]], 19, 50_000, { 'auto.balance.parallel.moves': '5' })
  cluster.isCopying = false
  await cluster.pass(8)
  assert.equal(cluster.futureLogs, 3)
  assert.ok(cluster.throttles.includes('1 replica.alter.log.dirs.io.max.bytes.per.second=52428779'))
  cluster.changeController()
  await cluster.pass(8)
  assert.equal(cluster.driver.balancer!.runningMoves, 3)
  cluster.isCopying = true
  await cluster.pass(20)
  assert.deepEqual([disks.map(disk => cluster.usedBytes(disk)), cluster.throttles], [[800_000, 150_000], []])
})

test('switched off, it cancels its copies between disks', async () => {
  const cluster = withDisks([[fileSystem(), fileSystem()]], 19, 50_000)
  cluster.isCopying = false
  await cluster.pass(8)
  assert.ok(cluster.futureLogs > 0)
  cluster.set('auto.balance.enable', 'false')
  await cluster.pass(4)
  assert.deepEqual([cluster.futureLogs, cluster.throttles], [0, []])
})

test('the replicas for a new node go to the disks that have room', async () => {
  const cluster = withDisks([[fileSystem()]], 8, 10_000)
  const disks = [fileSystem(850_000), fileSystem()]
  cluster.add(2, null, disks)
  await cluster.pass(30)
  assert.deepEqual(
    disks.map(disk => cluster.usedBytes(disk)),
    [850_000, 40_000],
  )
})

test('a move is cancelled if its replica cannot be sent away from a full disk', async () => {
  const cluster = withDisks([[fileSystem()]], 2, 10_000)
  cluster.add(2, null, [fileSystem(950_000), fileSystem()])
  cluster.moveLog = () => {}
  cluster.isCopying = false
  await cluster.pass(14)
  assert.deepEqual(
    cluster.said(/gives up/).map(line => line.split(': ')[1]),
    ['/disk0 on node 2 is full'],
  )
})

test('if all disks are full, it says so once and seldom plans', async () => {
  const cluster = withDisks([[fileSystem(900_000)], [fileSystem(850_000)]], 4, 10_000)
  await cluster.pass(50)
  assert.deepEqual(cluster.said(/move/), ['finds no move to relieve the full disks of node 1'])
  assert.ok(cluster.surveys <= 2 * 5, `${cluster.surveys} surveys`)
})

test('nodes that share a file system do not fill it together', async () => {
  const shared = fileSystem(740_000)
  const options = { 'auto.balance.parallel.moves': '20' }
  const cluster = withDisks([[fileSystem(700_000)], [shared], [shared], [shared]], 29, 10_000, options)
  await cluster.pass(60)
  assert.equal(cluster.usedBytes(shared), 800_000)
})

test('a partition does not go back and forth between disks that fill in turn', async () => {
  const [one, other] = [fileSystem(), fileSystem()]
  const cluster = withDisks([[one], [other]], 1, 200_000)
  for (let turn = 0; turn < 5; turn++) {
    one.otherBytes = turn % 2 === 0 ? 750_000 : 0
    other.otherBytes = 750_000 - one.otherBytes
    await cluster.pass(12)
  }
  assert.equal(cluster.said(/^moves/).length, 1)
})

test('a new node is finished although the sizes of the partitions keep changing', async () => {
  const cluster = await calm(2, 1)
  for (const id of [3, 4]) cluster.add(id)
  for (let check = 0; check < 40; check++) {
    // The replicas of one new node are always much larger than those of the other, and they differ.
    for (const [at, { replicas }] of cluster.partitions.entries())
      cluster.sizes[at] = replicas[0] === 3 ? 100_000 + at * 1000 : 1000
    await cluster.pass(1)
  }
  assert.deepEqual([cluster.said(/^moves/).length, cluster.said(/has filled/)], [4, ['has filled nodes 3 and 4']])
})

test('a broker that hangs gets no replicas, and does not stop a repair', async () => {
  const cluster = await calm(4, 2)
  cluster.nodes.get(3)!.answers = 'never'
  cluster.fence(1)
  await cluster.pass(60)
  assert.deepEqual([cluster.counts[0], cluster.counts[2]], [0, 8])
  assert.deepEqual(cluster.said(/cannot/), [
    'cannot read the log directories of node 3: no response. It moves no replicas there',
  ])
})

test('if no broker reports its disks, it says why and balances by the number of replicas', async () => {
  const cluster = await calm(3, 2)
  cluster.add(4)
  for (const node of cluster.nodes.values()) node.answers = 'denied'
  cluster.isCopying = false
  await cluster.pass(6)
  assert.equal(cluster.moving.length, 2)
  cluster.isCopying = true
  await cluster.pass(20)
  assert.deepEqual(cluster.counts, [6, 6, 6, 6])
  assert.match(
    cluster.said(/cannot/).join('\n'),
    /^cannot .* 1, 2, 3 and 4: this node needs DESCRIBE on the cluster.* no disks$/,
  )
})

test('a repaired node is filled when it returns, although balancing was switched off and on during a check', async () => {
  const cluster = await calm(3, 2, { 'auto.balance.node.timeout.ms': '-1' })
  // Node 3 keeps the partitions that are on all nodes. An empty node would count as new in any case.
  for (const [partition, replicas] of ring(3, 3).entries()) cluster.reassign(partition, replicas)
  await cluster.pass(5)
  cluster.fence(3)
  await cluster.pass(20)
  cluster.onDescribe = () => {
    cluster.onDescribe = () => {}
    for (const value of ['false', 'true']) cluster.set('auto.balance.enable', value)
    cluster.set('auto.balance.node.timeout.ms', '10000')
    cluster.set('auto.balance.parallel.moves', '100')
  }
  await cluster.pass(20)
  assert.deepEqual(cluster.counts, [12, 12, 3])
  cluster.unfence(3)
  await cluster.pass(30)
  assert.deepEqual(cluster.counts, [9, 9, 9])
})

for (const isRedirected of [false, true]) {
  test(`switched on, a node is new if it only has ${isRedirected ? 'redirected' : 'unfinished'} copies`, async () => {
    const cluster = await filling()
    if (isRedirected) {
      for (const partition of cluster.moving) cluster.reassign(partition, [1, 2, 3])
    }
    for (const value of ['false', 'true']) cluster.set('auto.balance.enable', value)
    await cluster.pass(2)
    cluster.isCopying = true
    await cluster.pass(40)
    assert.ok(cluster.counts[3]! >= 6, `the nodes have ${cluster.counts} replicas`)
  })
}
