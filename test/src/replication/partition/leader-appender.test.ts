import assert from 'node:assert/strict'
import { mock, test } from 'node:test'
import { encodeCondition } from '#src/replication/partition/conditional-append.js'
import { batchOf, startMs } from '../../../storage/support.js'
import { alone, refusalOf, TestReplica } from './support.js'

const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 }

/** Tries to append a client's batch with acks=all, and then a coordinator's batch. Returns the two errors. */
function refusals(replica: TestReplica): string[] {
  const { appender } = replica.partition
  return [refusalOf(() => replica.gather({}, true)), refusalOf(() => appender.appendFromCoordinator(batchOf(), 0))]
}

test('a follower appends nothing and verifies no transaction', () => {
  const replica = new TestReplica().elect(2)
  const verification = refusalOf(() => replica.partition.appender.beginVerification(producer, startMs))
  assert.deepEqual([...refusals(replica), verification], Array(3).fill('NOT_LEADER_OR_FOLLOWER'))
})

test('below min.insync.replicas, only clients that do not ask for acks=all can append', () => {
  const replica = new TestReplica({ config: { minInsyncReplicas: 2 } }).elect(1, { isr: [1] })
  assert.deepEqual(refusals(replica), ['NOT_ENOUGH_REPLICAS', 'NOT_ENOUGH_REPLICAS'])
  assert.equal(replica.gather().baseOffset, 0)
  assert.deepEqual(refusals(replica.change({ isr: [1, 2] })), ['NONE', 'NONE'])
})

test('the batches of a turn are gathered for one write', () => {
  const replica = new TestReplica().elect(1, alone)
  const { partition, host } = replica
  assert.deepEqual([replica.gather().baseOffset, replica.gather().baseOffset], [0, 1])
  assert.deepEqual([partition.log.logEndOffset, host.asked.writes], [0, 1])
  partition.appender.write()
  assert.deepEqual([partition.log.logEndOffset, partition.highWatermark], [2, 2])
})

test('the traffic of a topic counts the records of clients, coordinators and copies, but no duplicates', () => {
  const replica = new TestReplica().elect(1, alone)
  const { partition } = replica
  const { traffic } = partition.topic
  const values = ['a', 'b']
  assert.equal(replica.gather({ ...producer, values }).isDuplicate, false)
  assert.equal(replica.gather({ ...producer, values }).isDuplicate, true)
  assert.equal(traffic.recordsIn, 2)
  partition.appender.appendFromCoordinator(batchOf({ values }), startMs)
  assert.deepEqual([traffic.recordsIn, partition.highWatermark], [4, 4])
  partition.appender.appendCopied(batchOf({ values, baseOffset: 10, partitionLeaderEpoch: 1 }), 2, startMs)
  assert.deepEqual([traffic.recordsIn, traffic.bytesIn, partition.highWatermark], [6, partition.log.size, 12])
})

test('an unknown producer may begin an empty partition with any sequence', () => {
  const replica = new TestReplica().elect(1)
  assert.equal(replica.gather({ ...producer, baseSequence: 5 }).baseOffset, 0)
})

test('the expected offset of a conditional batch includes the gathered batches', () => {
  const replica = new TestReplica().elect(1)
  const expecting = (offset: number) =>
    refusalOf(() => replica.gather({ ...encodeCondition(offset, -1), partitionLeaderEpoch: 1 }))
  replica.gather()
  assert.deepEqual([expecting(0), expecting(1)], ['OUT_OF_ORDER_SEQUENCE_NUMBER', 'NONE'])
})

test('with verification turned off, only a producer of transaction version 2 gets a guard', () => {
  const { partition, host } = new TestReplica().elect(1)
  const hasGuard = (addsPartition: boolean) =>
    partition.appender.beginVerification({ ...producer, addsPartition }, startMs) !== null
  assert.equal(hasGuard(false), true)
  host.verification.transactionVerification = false
  assert.deepEqual([hasGuard(false), hasGuard(true)], [false, true])
})

for (const origin of ['client', 'coordinator']) {
  test(`a transaction of a ${origin} that was verified in an earlier leader epoch must be verified again`, () => {
    const replica = new TestReplica().elect(1)
    const { appender } = replica.partition
    const batch = batchOf({ ...producer, isTransactional: true })
    let guard = appender.beginVerification(producer, startMs)
    const append = () =>
      origin === 'client'
        ? appender.appendFromClient(batch, 0, startMs, true, null, guard)
        : appender.appendFromCoordinator(batch, startMs, 0, guard)
    replica.elect(1)
    assert.equal(refusalOf(append), 'NOT_LEADER_OR_FOLLOWER')
    guard = appender.beginVerification(producer, startMs)
    assert.equal(refusalOf(append), 'NONE')
  })
}

test('max.message.bytes applies to a coordinator unless it asks for an exemption', () => {
  const { appender } = new TestReplica({ config: { maxMessageBytes: 100 } }).elect(1).partition
  const batch = batchOf({ values: ['x'.repeat(100)] })
  const refusal = (isUnlimited: boolean) =>
    refusalOf(() => appender.appendFromCoordinator(batch, startMs, 0, null, isUnlimited))
  assert.deepEqual([refusal(false), refusal(true)], ['MESSAGE_TOO_LARGE', 'NONE'])
})

test('the exemption of a coordinator ends above 128 MiB', () => {
  const { appender, log } = new TestReplica().elect(1).partition
  const info = appender.appendFromCoordinator(batchOf(), startMs)
  const append = mock.method(log, 'append', () => info).mock
  for (const length of [2 ** 27, 2 ** 27 + 1]) appender.appendFromCoordinator({ length } as Buffer, 0, 0, null, true)
  const exemptions = append.calls.map(call => call.arguments[3]!.isUnlimited)
  assert.deepEqual(exemptions, [true, false])
})

test('a batch of a client is validated before it gets offsets', () => {
  const replica = new TestReplica({ config: { cleanupPolicy: { compact: true, delete: false } } }).elect(1)
  const withoutKey = refusalOf(() => replica.gather({ keys: [null] }))
  assert.deepEqual([withoutKey, replica.gather({ keys: ['key'] }).baseOffset], ['INVALID_RECORD', 0])
})
