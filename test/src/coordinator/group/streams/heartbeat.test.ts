import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { onResponseLost } from '#src/coordinator/group/streams/heartbeat.js'
import { UNASSIGNED } from '#src/coordinator/group/streams/reconcile.js'
import { currentRecord } from '#src/coordinator/group/streams/records.js'
import { type Status, StatusCode } from '#src/coordinator/group/streams/status.js'
import { NO_TASKS } from '#src/coordinator/group/streams/tasks.js'
import { joining, owning } from '../../../../support/streams-topologies.js'
import { STATEFUL, StreamsShard, streamsCluster } from './streams-shard.js'

const codesOf = ({ status }: { status: readonly Status[] | null }) => status?.map(({ statusCode }) => statusCode)

/** Member a must give two of its four tasks to member b. */
function revoking(): StreamsShard {
  const shard = new StreamsShard()
  shard.join('a')
  shard.join('b')
  assert.deepEqual(shard.beat('a').activeTasks, owning(0, 1).activeTasks)
  return shard
}

test('a task moves only after its owner has confirmed the revocation', () => {
  const shard = revoking()
  assert.equal(shard.beat('a', owning(0, 1, 2)).memberEpoch, 2)
  assert.equal(shard.beat('b').activeTasks, null)
  assert.equal(shard.group.state, 'Reconciling')
  assert.equal(shard.beat('a', owning(0, 1)).memberEpoch, 3)
  assert.deepEqual(shard.beat('b').activeTasks, owning(2, 3).activeTasks)
  const written = shard.batches.length
  shard.cluster.setTopic('unrelated', 1)
  shard.settle()
  assert.equal(shard.batches.length, written)
})

test('the previous epoch is accepted only for tasks that the member still has', () => {
  const shard = revoking()
  shard.settle()
  assert.equal(shard.beat('a', { memberEpoch: 2, ...owning(0) }).memberEpoch, 3)
  for (const fields of [{ memberEpoch: 2 }, { memberEpoch: 2, ...owning(3) }, { memberEpoch: 4 }]) {
    assert.throws(() => shard.beat('a', fields), { code: ErrorCode.FENCED_MEMBER_EPOCH })
  }
  for (const more of [{}, { type: 'commitTransactional', knowsMemberEpochs: false }]) {
    assert.equal(shard.commitError('a', 2, 0, more), ErrorCode.NONE)
    for (const [id, epoch, partition] of [
      ['a', 2, 3],
      ['a', 4, 0],
      ['b', 2, 3],
    ] as const) {
      assert.equal(shard.commitError(id, epoch, partition, more), ErrorCode.STALE_MEMBER_EPOCH)
    }
  }
  assert.equal(shard.commitError('', -1, 0), ErrorCode.UNKNOWN_MEMBER_ID)
  assert.equal(shard.commitError('', -1, 0, { type: 'commitTransactional' }), ErrorCode.NONE)
})

test('an assignment is repeated after a new coordinator, a new connection or a failed response', () => {
  const shard = revoking()
  shard.settle()
  const { activeTasks } = owning(2, 3)
  assert.deepEqual(shard.reloaded().beat('b', owning()).activeTasks, activeTasks)
  assert.equal(shard.reloaded().confirm('b').activeTasks, null)
  shard.client.connectionId++
  assert.deepEqual(shard.beat('b', owning()).activeTasks, activeTasks)
  assert.equal(shard.beat('b', owning()).activeTasks, null)
  shard.run(turn => onResponseLost(turn, 'app', 'b'))
  assert.deepEqual(shard.beat('b', owning()).activeTasks, activeTasks)
})

test('members are removed at the rebalance timeout and at the session timeout, also by a new coordinator', () => {
  for (const shard of [revoking(), revoking().reloaded()]) {
    shard.advance(29_999)
    shard.beat('a')
    shard.advance(1)
    assert.deepEqual(shard.beat('b').activeTasks, owning(0, 1, 2, 3).activeTasks)
    assert.throws(() => shard.beat('a'), { code: ErrorCode.UNKNOWN_MEMBER_ID })
    shard.advance(44_999)
    assert.equal(shard.group.state, 'Stable')
    shard.advance(1)
    assert.equal(shard.group.state, 'Empty')
  }
})

test('assignments wait for the initial delay and for the interval', () => {
  const shard = new StreamsShard(streamsCluster({ 'initial.rebalance.delay.ms': 3000, 'assignment.interval.ms': 1000 }))
  shard.join('a')
  shard.advance(2999)
  assert.match(shard.join('b').status![0]!.statusDetail, /initial rebalance delay/)
  assert.equal(shard.group.state, 'Assigning')
  shard.advance(1)
  assert.equal(shard.group.state, 'Reconciling')
  assert.match(shard.join('c').status![0]!.statusDetail, /assignment interval/)
  shard.advance(1000)
  assert.deepEqual(codesOf(shard.beat('c')), [])
})

test('a group that is deleted during its initial delay stays deleted', () => {
  const shard = new StreamsShard(streamsCluster({ 'initial.rebalance.delay.ms': 3000 }))
  shard.join('a')
  shard.beat('a')
  shard.beat('a', { memberEpoch: -1 })
  shard.command({ type: 'deleteGroups', groupIds: ['app'] })
  shard.advance(3000)
  assert.equal(shard.machine.groups.size, 0)
})

test('the successor of a static member gets its tasks without a rebalance', () => {
  const shard = new StreamsShard(streamsCluster({ 'max.size': 1 }))
  const own = { instanceId: 'one', processId: 'p' }
  shard.join('a', own)
  assert.throws(() => shard.join('b'), { code: ErrorCode.GROUP_MAX_SIZE_REACHED })
  assert.throws(() => shard.join('b', own), { code: ErrorCode.UNRELEASED_INSTANCE_ID })
  shard.beat('a', { ...own, memberEpoch: -2 })
  assert.equal(shard.join('b', own).memberEpoch, 2)
  assert.deepEqual(shard.activeOf('b'), [0, 1, 2, 3])
  assert.throws(() => shard.beat('a', own), { code: ErrorCode.FENCED_INSTANCE_ID })
})

test('tasks are withdrawn while topics are wrong, also from members with endpoints', () => {
  const shard = new StreamsShard()
  const userEndpoint = { host: 'a', port: 80 }
  assert.deepEqual(shard.join('a', { userEndpoint }).partitionsByUserEndpoint, [
    { userEndpoint, activePartitions: [{ topic: 'in', partitions: [0, 1, 2, 3] }], standbyPartitions: [] },
  ])
  for (const [topic, count, codes, tasks] of [
    ['in', 0, [StatusCode.MISSING_SOURCE_TOPICS], 0],
    ['in', 6, [StatusCode.INCORRECTLY_PARTITIONED_TOPICS], 0],
    ['log', 0, [StatusCode.MISSING_INTERNAL_TOPICS], 0],
    ['log', 6, [], 6],
  ] as const) {
    shard.cluster.setTopic(topic, count)
    assert.deepEqual([codesOf(shard.confirm('a')), shard.activeOf('a').length], [codes, tasks])
  }
})

test('members learn of a stale topology, missing tags and a shutdown, which ends with the last member', () => {
  const shard = new StreamsShard(streamsCluster({ 'rack.aware.assignment.tags': 'zone' }))
  const latest = { ...joining(STATEFUL, 1), clientTags: [{ key: 'zone', value: 'a' }] }
  shard.join('a', latest)
  assert.deepEqual(codesOf(shard.join('b')), [StatusCode.STALE_TOPOLOGY, StatusCode.MISSING_CLIENT_TAGS])
  shard.beat('b', { memberEpoch: -1, shutdownApplication: true })
  assert.deepEqual(codesOf(shard.beat('a')), [StatusCode.SHUTDOWN_APPLICATION])
  shard.beat('a', { memberEpoch: -1 })
  assert.deepEqual(codesOf(shard.join('c', latest)), [])
})

test('a member that another coordinator has left with a warm-up task gets its target', () => {
  const first = new StreamsShard()
  first.join('a')
  const assigned = { ...NO_TASKS, warmup: new Map([['0', new Set([1])]]) }
  first.batches.push([currentRecord('app', 'a', { ...UNASSIGNED, epoch: 2, assigned })])
  const { memberEpoch, activeTasks, warmupTasks } = first.reloaded().beat('a')
  assert.deepEqual([memberEpoch, activeTasks, warmupTasks], [3, owning(0, 1, 2, 3).activeTasks, []])
})

test('a refused heartbeat changes nothing', () => {
  const shard = new StreamsShard(streamsCluster(), [], 100_000)
  shard.join('a')
  const before = [shard.batches.length, shard.budget.bytes]
  const tags = (length: number) => Array.from({ length }, (_, n) => ({ key: String(n), value: 'x'.repeat(30_000) }))
  const taskOffsets = Array.from({ length: 5000 }, (_, partition) => ({ subtopologyId: '0', partition, offset: 1 }))
  for (const [fields, code] of [
    [joining([]), ErrorCode.INVALID_REQUEST],
    [owning(4), ErrorCode.INVALID_REQUEST],
    [{ clientTags: tags(40) }, ErrorCode.UNKNOWN_SERVER_ERROR],
    [{ clientTags: tags(4) }, ErrorCode.COORDINATOR_NOT_AVAILABLE],
    [{ taskOffsets }, ErrorCode.COORDINATOR_NOT_AVAILABLE],
  ] as const) {
    assert.throws(() => shard.beat('a', { rackId: 'new', ...fields }), { code })
  }
  assert.deepEqual([shard.batches.length, shard.budget.bytes], before)
})

test('members continue when the memory limit is exceeded, but nobody joins', () => {
  const shard = new StreamsShard(streamsCluster(), revoking().batches.flat(), 0)
  shard.settle()
  assert.throws(() => shard.join('c'), { code: ErrorCode.COORDINATOR_NOT_AVAILABLE })
})

test('tasks that a late heartbeat on an old connection has received are sent again', () => {
  const shard = new StreamsShard()
  shard.join('a')
  shard.join('b')
  shard.settle()
  shard.beat('b', { memberEpoch: -1 })
  const { activeTasks } = shard.beat('a')
  assert.equal(activeTasks?.[0]?.partitions.length, 4)
  shard.client.connectionId++
  assert.deepEqual(shard.beat('a').activeTasks, activeTasks)
  assert.equal(shard.beat('a').activeTasks, null)
})
