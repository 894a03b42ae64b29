import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ControllerOutbox, type OutboxEffect, type OutboxEvent } from '#src/replication/reports/controller-outbox.js'
import { ISR_REPORT, type IsrChange, type IsrReport } from '#src/replication/reports/isr-manager.js'

const change = (partition: number, isr: number[] = [1, 2], partitionEpoch = 4): IsrChange => ({
  topicId: 'topic',
  partition,
  leaderEpoch: 3,
  partitionEpoch,
  isr: isr.map(brokerId => ({ brokerId, brokerEpoch: brokerId * 10 })),
})

/** An effect in short form. */
function shortOf(effect: OutboxEffect<IsrReport>): unknown {
  switch (effect.type) {
    case 'send':
      return ['send', effect.request.topics.flatMap(({ partitions }) => partitions.map(each => each.partitionIndex))]
    case 'settled':
      return ['settled', effect.item.partition, effect.result.errorCode]
    case 'refused':
      return ['refused', effect.errorCode]
    default:
      return [effect.type, effect.item.partition]
  }
}

const answer = (codes: Record<number, number>, errorCode = 0) => ({
  throttleTimeMs: 0,
  errorCode,
  topics: [
    {
      topicId: 'topic',
      partitions: Object.entries(codes).map(([partition, code]) => ({
        partitionIndex: Number(partition),
        errorCode: code,
        leaderId: 1,
        leaderEpoch: 3,
        isr: [1, 2],
        leaderRecoveryState: 0,
        partitionEpoch: 5,
      })),
    },
  ],
})

test('one request at a time contains all waiting changes', () => {
  const queue = new ControllerOutbox(ISR_REPORT)
  const step = (event: OutboxEvent<IsrReport>) => queue.step(event, 0).map(shortOf)
  assert.deepEqual(step({ type: 'submit', item: change(0) }), [['send', [0]]])
  assert.deepEqual(step({ type: 'submit', item: change(1) }), [])
  assert.deepEqual(step({ type: 'submit', item: change(2) }), [])
  assert.deepEqual(step({ type: 'response', response: answer({ 0: 0 }) }), [
    ['settled', 0, ErrorCode.NONE],
    ['send', [1, 2]],
  ])
  const codes = { 1: ErrorCode.INVALID_UPDATE_VERSION, 2: 0 }
  assert.deepEqual(step({ type: 'response', response: answer(codes) }), [
    ['settled', 1, ErrorCode.INVALID_UPDATE_VERSION],
    ['settled', 2, ErrorCode.NONE],
  ])
  assert.equal(queue.size, 0)
})

test('a second change of a partition with a pending one is not attempted', () => {
  const queue = new ControllerOutbox(ISR_REPORT)
  queue.step({ type: 'submit', item: change(0) }, 0)
  const second = queue.step({ type: 'submit', item: change(0, [1]) }, 0)
  assert.deepEqual(second.map(shortOf), [['settled', 0, ErrorCode.OPERATION_NOT_ATTEMPTED]])
})

test('a change that was rejected, failed or missing in the response is sent again after 50 ms and longer pauses', () => {
  const queue = new ControllerOutbox(ISR_REPORT)
  queue.step({ type: 'submit', item: change(0) }, 0)
  const refused = { type: 'response', response: answer({}, ErrorCode.STALE_BROKER_EPOCH) } as const
  assert.deepEqual(queue.step(refused, 0).map(shortOf), [['refused', ErrorCode.STALE_BROKER_EPOCH]])
  assert.equal(queue.deadline, 50)
  assert.deepEqual(queue.step({ type: 'submit', item: change(1) }, 20), [], 'the change is added to the pending ones')
  assert.deepEqual(queue.step({ type: 'tick' }, 50).map(shortOf), [['send', [0, 1]]])
  assert.deepEqual(queue.step({ type: 'failure' }, 60), [])
  assert.equal(queue.deadline, 160, 'after 100 ms')
  assert.deepEqual(queue.step({ type: 'tick' }, 160).map(shortOf), [['send', [0, 1]]])
  const partial = queue.step({ type: 'response', response: answer({ 1: 0 }) }, 170).map(shortOf)
  assert.deepEqual(partial, [
    ['failed', 0],
    ['settled', 1, 0],
  ])
  assert.equal(queue.deadline, 370, 'after 200 ms')
  assert.deepEqual(queue.step({ type: 'tick' }, 370).map(shortOf), [['send', [0]]])
  for (let failures = 0, now = 400; failures < 10; failures++, now = queue.deadline) {
    queue.step({ type: 'failure' }, now)
    assert.ok(queue.deadline <= now + 1000)
    queue.step({ type: 'tick' }, queue.deadline)
  }
  queue.step({ type: 'response', response: answer({ 0: 0 }) }, 20_000)
  queue.step({ type: 'submit', item: change(2) }, 20_000)
  queue.step({ type: 'failure' }, 20_000)
  assert.equal(queue.deadline, 20_050, 'a response resets the pause')
})

test('requests contain the broker epochs of ISR members, and a recovered leader', () => {
  const queue = new ControllerOutbox(ISR_REPORT)
  const [effect] = queue.step({ type: 'submit', item: change(0) }, 0)
  assert.ok(effect?.type === 'send')
  const partition = effect.request.topics[0]!.partitions[0]!
  assert.deepEqual(partition.newIsr, [1, 2])
  assert.deepEqual(partition.newIsrWithEpochs, [
    { brokerId: 1, brokerEpoch: 10 },
    { brokerId: 2, brokerEpoch: 20 },
  ])
  assert.equal(partition.leaderRecoveryState, 0)
})
