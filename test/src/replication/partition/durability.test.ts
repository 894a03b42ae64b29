import assert from 'node:assert/strict'
import { mock, test } from 'node:test'
import { alone, fill, type ReplicaOptions, refusalOf, settle, TestReplica } from './support.js'

/** The two disk operations that a record may have to wait for, each with the settings that cause the wait. */
const steps = {
  sync: { options: { config: { flushMessages: 1 } }, method: 'makeDurable' },
  'queued write': { options: { ioMode: 'queued' }, method: 'whenWritten' },
} as const

/** Delays the completion of the log's syncs or writes. Each function in the returned list completes one of them. */
function hold({ partition: { log } }: TestReplica, method: 'makeDurable' | 'whenWritten'): (() => Promise<void>)[] {
  const held: (() => Promise<void>)[] = []
  const start = log[method].bind(log)
  log[method] = () => {
    const running = start()
    return new Promise(resolve => {
      held.push(async () => {
        resolve(running)
        await settle()
      })
    })
  }
  return held
}

/** Returns a follower that has just copied two committed records. */
async function catchingUp(options: ReplicaOptions): Promise<TestReplica> {
  const replica = new TestReplica(options).elect(2)
  await settle()
  fill(replica.partition.log, 2)
  replica.partition.followLeader(2, 0, 0)
  return replica
}

for (const [name, { options, method }] of Object.entries(steps)) {
  const leader = async () => {
    const replica = new TestReplica(options)
    await settle()
    return { replica: replica.elect(1, alone), partition: replica.partition, held: hold(replica, method) }
  }

  test(`a record is acknowledged and committed only after its own ${name}`, async () => {
    const { replica, partition, held } = await leader()
    replica.produce()
    replica.produce()
    const writes = [1, 2].map(endOffset => replica.wait('whenStored', endOffset))
    const state = () => [partition.highWatermark, ...writes.map(({ outcome }) => outcome)]
    assert.deepEqual(state(), [0, 'waiting', 'waiting'])
    await held[0]!()
    assert.deepEqual(state(), [1, 'reached', 'waiting'])
    assert.equal(replica.wait('whenStored', 1).outcome, 'reached', 'a retry does not wait for later records')
    await held[1]!()
    assert.deepEqual(state(), [2, 'reached', 'reached'])
  })

  test(`a record that waits only for its ${name} counts as slow, unless the disk has stalled`, async () => {
    const { replica, partition, held } = await leader()
    assert.equal(partition.durability.awaitsOwnDisk, false)
    replica.produce()
    assert.equal(partition.durability.awaitsOwnDisk, true)
    const { health } = replica.host.hooks
    replica.host.hooks.health = { ...health, isStalled: () => true }
    assert.equal(partition.durability.awaitsOwnDisk, false)
    replica.host.hooks.health = health
    await held[0]!()
    assert.equal(partition.durability.awaitsOwnDisk, false)
  })

  test(`all batches of a turn share one ${name}, and a turn without batches starts none`, async () => {
    const { replica, partition, held } = await leader()
    replica.gather()
    replica.produce()
    partition.appender.write()
    assert.equal(held.length, 1)
  })

  test(`a ${name} from before a truncation does not count for new records at the same offsets`, async () => {
    const { replica, partition, held } = await leader()
    replica.change({ replicas: [1, 2], isr: [1, 2] }).produce()
    replica.produce()
    await held[0]!()
    replica.elect(2).partition.truncateTo(0)
    await settle()
    replica.elect(1, alone).produce()
    await held[1]!()
    assert.deepEqual([partition.highWatermark, partition.durability.isStored(1)], [0, false])
    await held.at(-1)!()
    assert.equal(partition.highWatermark, 1)
  })

  test(`a follower no longer waits for a ${name} from its time as leader`, async () => {
    const { replica, partition } = await leader()
    replica.produce()
    assert.equal(partition.durability.storedEnd(0), 0)
    replica.elect(2)
    assert.equal(partition.durability.storedEnd(0), 1)
  })

  test(`a failed ${name} is reported to the broker, and commits nothing`, async () => {
    const { replica, partition, held } = await leader()
    replica.gather()
    partition.log.writeGathered()
    replica.disk.isReadOnly = true
    partition.durability.store()
    await held[0]!()
    assert.deepEqual([partition.highWatermark, replica.host.syncFailures], [0, ['KAFKA_STORAGE_ERROR']])
  })

  test(`a new leader serves at once, but commits inherited records only after their ${name}`, async () => {
    const replica = new TestReplica({ ...options, records: 2, highWatermark: 1 }).elect(2)
    const { partition } = replica
    const held = hold(replica, method)
    partition.followLeader(1, 0, 1)
    partition.truncateTo(2)
    replica.elect(1, alone)
    assert.deepEqual([partition.isServing, partition.highWatermark], [true, 1])
    await held[0]!()
    assert.equal(partition.highWatermark, 2)
  })

  test(`a replica that is elected while it copies committed records serves only after their ${name}`, async () => {
    const replica = await catchingUp(options)
    const { partition } = replica
    const held = hold(replica, method)
    replica.elect(1)
    const state = () => [partition.isServing, refusalOf(() => partition.requireLeader(-1))]
    await settle()
    assert.deepEqual(state(), [false, 'NOT_LEADER_OR_FOLLOWER'])
    await held[0]!()
    assert.deepEqual(state(), [true, 'NONE'])
  })

  test(`the ${name} of an earlier election does not let a leader serve`, async () => {
    const replica = await catchingUp(options)
    const { partition } = replica
    const held = hold(replica, method)
    replica.elect(1).elect(2)
    fill(partition.log, 1)
    partition.followLeader(3, 0, 2)
    replica.elect(1)
    await held[0]!()
    assert.equal(partition.isServing, false)
    for (const deliver of held.slice(1)) await deliver()
    assert.equal(partition.isServing, true)
  })
}

test('without flush.messages and a write queue, records are stored at once and never synced', () => {
  const replica = new TestReplica({ records: 1 })
  const held = [hold(replica, 'makeDurable'), hold(replica, 'whenWritten')]
  replica.elect(1, alone).produce()
  assert.deepEqual([replica.wait('whenStored', 2).outcome, replica.partition.highWatermark], ['reached', 2])
  assert.deepEqual(held, [[], []])
})

test('with flush.messages=2, only every second record waits for a sync', async () => {
  const replica = new TestReplica({ config: { flushMessages: 2 } }).elect(1, alone)
  const outcomes: string[] = []
  for (const endOffset of [1, 2, 3, 4]) {
    replica.produce()
    outcomes.push(replica.wait('whenStored', endOffset).outcome)
    await settle()
  }
  assert.deepEqual(outcomes, ['reached', 'waiting', 'reached', 'waiting'])
})

test('a required sync holds back the commit whatever flush.messages says', async () => {
  const replica = new TestReplica({ records: 2 }).elect(1)
  const { partition } = replica
  partition.durability.requireSync()
  replica.fetch(2, 2)
  assert.equal(partition.highWatermark, 0)
  await settle()
  assert.deepEqual([partition.highWatermark, partition.log.durableEnd], [2, 2])
})

test('a replica that was catching up serves at once if its records are stored', async () => {
  assert.equal((await catchingUp({})).elect(1).partition.isServing, true)
})

test('a replica that has just restarted its log at a later offset serves only when that is written', async () => {
  const replica = new TestReplica({ ioMode: 'queued' }).elect(2)
  replica.partition.restartAt(10)
  assert.equal(replica.elect(1).partition.isServing, false)
  await settle()
  assert.equal(replica.partition.isServing, true)
})

/** Returns a leader that has a complete future replica, and one record whose sync never finishes. */
async function moving(ioMode: 'inline' | 'queued') {
  const replica = new TestReplica({ ioMode, config: { flushMessages: 1 } }).elect(1)
  const future = replica.startMove(1, ioMode)
  await future.log.sync()
  await settle()
  replica.stalling.stall()
  replica.produce()
  return { replica, partition: replica.partition, future, write: replica.wait('whenStored', 1) }
}

test('a move syncs the new name of the log, and then acknowledges what the old log had not stored', async () => {
  const { future, write } = await moving('inline')
  const outcomesAtSync: string[] = []
  mock.method(future.directory, 'syncNameOf', () => outcomesAtSync.push(write.outcome))
  future.finish()
  assert.deepEqual([outcomesAtSync, write.outcome], [['waiting'], 'reached'])
})

test('a move into a directory with a write queue acknowledges only when the rename is done', async () => {
  const { future, write } = await moving('queued')
  future.stalling.stall()
  future.finish()
  await settle()
  assert.equal(write.outcome, 'waiting')
  future.stalling.release()
  await settle()
  assert.equal(write.outcome, 'reached')
})

test('a rename from before a truncation does not count for new records at the same offsets', async () => {
  const { replica, partition, future } = await moving('queued')
  future.finish()
  replica.elect(2).partition.truncateTo(0)
  hold(replica, 'makeDurable')
  replica.elect(1).produce()
  await settle()
  assert.equal(partition.durability.isStored(1), false)
})
