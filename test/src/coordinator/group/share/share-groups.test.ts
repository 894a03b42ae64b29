import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { randomFor } from '../../../../support/random.js'
import { compacted, ShareWorld, type StoredStates } from './support.js'

const failPartition1: ShareWorld['intercept'] = ({ partition }) =>
  partition === 1 ? ErrorCode.COORDINATOR_NOT_AVAILABLE : ErrorCode.NONE
const succeed = () => ErrorCode.NONE

/** Holds changes of share state back until the returned function is called. */
function hold(world: ShareWorld): () => Promise<void> {
  const { promise: held, resolve: release } = Promise.withResolvers<ErrorCode>()
  world.intercept = () => held
  return () => {
    release(ErrorCode.NONE)
    return world.clock.settle()
  }
}

test('a new group starts at the ends that it found when it subscribed, and in later partitions at 0', async () => {
  const world = new ShareWorld()
  world.ends = [7, 0]
  await world.beat('a')
  await world.beat('a', -1)
  world.cluster.setTopic('t', 3)
  world.ends = [10, 3, 3]
  await world.beat('b')
  assert.deepEqual(world.startOffsets, [7, 0, 0])
})

for (const [level, start] of [
  ['read_committed', 4],
  ['read_uncommitted', 7],
] as const) {
  test(`with ${level}, a new group starts at ${start} if a transaction is open from 4 to 7`, async () => {
    const world = new ShareWorld()
    world.cluster.setGroupOptions('g', { 'share.isolation.level': level })
    world.ends = [7, 0]
    world.stableEnds = [4]
    await world.beat('a')
    assert.deepEqual(world.startOffsets, [start, 0])
  })
}

test('a leader that cannot be asked holds no partition back, and chooses the start itself', async () => {
  const world = new ShareWorld()
  world.ends = [7]
  await world.beat('a')
  assert.deepEqual(world.startOffsets, [7, -1])
  assert.deepEqual((await world.beat('a')).partitions, [0, 1])
})

test('a group that is set to start earlier does not start at the ends', async () => {
  const world = new ShareWorld()
  world.cluster.setGroupOptions('g', { 'share.auto.offset.reset': 'earliest' })
  world.ends = [7, 7]
  await world.beat('a')
  assert.deepEqual(world.startOffsets, [-1, -1])
})

test('a topic that is created while a member waits for it is read from its first record', async () => {
  const world = new ShareWorld()
  const { memberEpoch } = await world.beat('a', 0, ['later'])
  world.cluster.setTopic('later', 1)
  world.ends = [3]
  await world.beat('a', memberEpoch)
  assert.deepEqual(world.startOffsets, [0])
})

/** Deletes the topic 't', and creates it again with one partition of three records. */
async function createAgain(world: ShareWorld, { isNoticed = true } = {}): Promise<void> {
  world.cluster.setTopic('t', 0)
  world.states.clear()
  if (isNoticed) world.groups.topicsDeleted([{ name: 't', topicId: world.topicId }])
  await world.clock.settle()
  world.cluster.setTopic('t', 1)
  world.ends = [3]
}

async function joinAndLeave(world: ShareWorld, topicNames = ['t']): Promise<void> {
  await world.beat('a', 0, topicNames)
  await world.beat('a', -1)
}

test('a topic that is created after its subscriber has left is read from its first record', async () => {
  const world = new ShareWorld()
  await joinAndLeave(world, ['later', 'later-too'])
  await world.load(compacted(world.log.batches, false))
  world.cluster.setTopic('later', 1)
  world.cluster.setTopic('later-too', 1)
  world.ends = [3]
  await joinAndLeave(world, ['later'])
  await joinAndLeave(world, ['later-too'])
  assert.deepEqual(world.startOffsets, [0, 0])
})

for (const isNoticed of [true, false]) {
  const deletion = `the coordinator ${isNoticed ? 'sees' : 'misses'} the deletion`
  test(`a topic that is created again while no member runs is read from its first record, if ${deletion}`, async () => {
    const world = new ShareWorld()
    await joinAndLeave(world)
    await createAgain(world, { isNoticed })
    await world.load(compacted(world.log.batches, false))
    await world.beat('b')
    assert.deepEqual(world.startOffsets, [0])
  })

  test(`deleting the offsets of a topic that was created again leads to its end, if ${deletion}`, async () => {
    const world = new ShareWorld()
    await joinAndLeave(world)
    await createAgain(world, { isNoticed })
    await joinAndLeave(world)
    await world.deleteOffsets()
    await world.beat('b')
    assert.deepEqual(world.startOffsets, [3])
  })
}

test('offsets that are set for a topic that was created again are obeyed', async () => {
  const world = new ShareWorld()
  await joinAndLeave(world)
  await createAgain(world)
  const { id } = world.cluster.view.topics.byName('t')!
  await world.settled(world.shares.alterOffsets('g', new Map([[id, new Map([[0, 2]])]])))
  await world.beat('b')
  assert.deepEqual(world.startOffsets, [2])
})

test('a group starts at the end of a topic that it has never subscribed to', async () => {
  const world = new ShareWorld()
  await joinAndLeave(world, ['later'])
  await createAgain(world)
  await world.beat('b')
  assert.deepEqual(world.startOffsets, [3])
})

test('a deleted group forgets the topics that it has waited for', async () => {
  const world = new ShareWorld()
  await joinAndLeave(world)
  await createAgain(world)
  await world.deleteGroup()
  assert.equal(world.budget.bytes, 0)
  await world.beat('b')
  assert.deepEqual(world.startOffsets, [3])
})

test('a group remembers only the last 1,000 missing topics', async () => {
  const world = new ShareWorld()
  await joinAndLeave(world, ['oldest'])
  await joinAndLeave(
    world,
    Array.from({ length: 1000 }, (_, index) => `later-${index}`),
  )
  world.cluster.setTopic('oldest', 1)
  world.cluster.setTopic('later-0', 1)
  world.ends = [3]
  await world.beat('b', 0, ['oldest', 'later-0'])
  assert.deepEqual(world.startOffsets, [3, 0])
})

test('a failed initialization is repeated with a higher epoch and the same start offset', async () => {
  const world = new ShareWorld()
  world.intercept = failPartition1
  await world.beat('a')
  world.intercept = succeed
  assert.deepEqual((await world.beat('a')).partitions, [])
  assert.equal(world.states.size, 1)
  await world.clock.advance(1000)
  await world.beat('a')
  assert.deepEqual([...world.states.values()], Array(2).fill({ stateEpoch: 3, startOffset: -1 }))
  assert.deepEqual((await world.beat('a')).partitions, [0, 1])
})

test('a late initialization of the previous coordinator does not erase progress', async () => {
  const [old, next] = [new ShareWorld(), new ShareWorld()]
  const release = hold(old)
  await old.beat('a')
  old.groups.resign(0)
  next.states = old.states
  await next.load(old.log.batches)
  await next.beat('a', 2)
  for (const [id, state] of next.states) next.states.set(id, { ...state, startOffset: 7 })
  await release()
  assert.deepEqual(next.startOffsets, [7, 7])
})

test('a deletion waits for an initialization', async () => {
  const world = new ShareWorld()
  const release = hold(world)
  await world.beat('a')
  await world.beat('a', -1)
  world.intercept = succeed
  const deleted = world.deleteGroup()
  await world.clock.settle()
  await release()
  assert.deepEqual([await deleted, world.states.size, world.budget.bytes], [ErrorCode.NONE, 0, 0])
})

test('a member that joins during a deletion keeps the group and gets new state', async () => {
  const world = new ShareWorld()
  await world.alter(0, 5)
  const release = hold(world)
  const deleted = world.deleteGroup()
  await world.clock.settle()
  world.intercept = succeed
  await world.beat('a')
  await release()
  assert.equal(await deleted, ErrorCode.NON_EMPTY_GROUP)
  await world.beat('a')
  assert.deepEqual(
    [(await world.beat('a')).partitions, world.startOffsets],
    [
      [0, 1],
      [-1, -1],
    ],
  )
})

test('failed changes are reported and can be repeated', async () => {
  const world = new ShareWorld()
  await world.alter(1, 5)
  world.intercept = failPartition1
  assert.equal((await world.alter(1, 9)).get(world.topicId)!.get(1)!.errorCode, ErrorCode.COORDINATOR_NOT_AVAILABLE)
  assert.equal((await world.deleteOffsets())!.get(world.topicId), ErrorCode.COORDINATOR_NOT_AVAILABLE)
  assert.equal(await world.deleteGroup(), ErrorCode.COORDINATOR_NOT_AVAILABLE)
  assert.deepEqual(world.startOffsets, [5])
  world.intercept = succeed
  assert.deepEqual([await world.deleteGroup(), world.states.size], [ErrorCode.NONE, 0])
})

test('after a crash at any write, with or without compaction, the group works and leaves no state behind', async () => {
  const world = new ShareWorld()
  const crashes: { batches: Buffer[]; states: StoredStates }[] = []
  const note = () => crashes.push({ batches: [...world.log.batches], states: new Map(world.states) })
  const append = world.log.append.bind(world.log)
  world.log.append = batch => {
    note()
    return append(batch)
  }
  world.intercept = async ({ partition }) => {
    // Lets the change of partition 0 take effect first.
    for (let wait = 0; wait < 3 * partition; wait++) await null
    note()
    return ErrorCode.NONE
  }
  for (const epoch of [0, 0, -1]) for (const memberId of 'ab') await world.beat(memberId, epoch)
  await world.deleteOffsets()
  await world.alter(0, 5)
  await world.deleteGroup()
  note()
  assert.deepEqual(new Set(crashes.map(({ states }) => states.size)), new Set([0, 1, 2]))
  assert.equal(new Set(crashes.map(({ batches }) => batches.length)).size, world.log.batches.length + 1)
  for (const { batches, states } of crashes) {
    for (const log of [batches, compacted(batches, true), compacted(batches, false)]) {
      for (const isUsed of [true, false]) {
        const next = new ShareWorld()
        next.states = new Map(states)
        await next.load(log)
        await next.clock.advance(45_000)
        if (isUsed) {
          await next.beat('c')
          assert.deepEqual([(await next.beat('c')).partitions, next.states.size], [[0, 1], 2])
          await next.beat('c', -1)
        }
        await next.deleteGroup()
        assert.deepEqual([next.states.size, next.budget.bytes, compacted(next.log.batches, false)], [0, 0, []])
      }
    }
  }
})

test('in a random history, assigned partitions have state, and the compacted log gives the same group', async t => {
  const random = randomFor(t)
  const world = new ShareWorld()
  world.intercept = () => (random.below(8) === 0 ? ErrorCode.COORDINATOR_NOT_AVAILABLE : ErrorCode.NONE)
  const member = () => random.pick(['a', 'b', 'c'])
  const join = () => world.beat(member(), 0, random.pick([['t'], ['u'], ['t', 'u']]))
  const actions = [
    join,
    join,
    join,
    () => world.beat(member(), -1),
    () => world.clock.advance(random.below(60_000)),
    () => world.deleteGroup(),
    () => world.cluster.setTopic('u', ((world.cluster.view.topics.byName('u')?.partitionCount ?? 0) + 1) % 4),
  ]
  const view = () => {
    const summary = world.summary
    return { ...summary, members: new Set(summary?.members), bytes: world.budget.bytes }
  }
  for (let step = 0; step < 400; step++) {
    await random.pick<() => unknown>(actions)()
    const before = view()
    for (const [name, partitions] of [...before.members].flatMap(each => [...each.partitions!])) {
      for (const index of partitions) assert(world.states.has(`${world.cluster.view.topics.byName(name)!.id} ${index}`))
    }
    if (step % 10 !== 0) continue
    await world.load(compacted(world.log.batches, random.below(2) === 0))
    assert.deepEqual(view(), before)
  }
})
