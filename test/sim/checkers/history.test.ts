import assert from 'node:assert/strict'
import { test } from 'node:test'
import { GroupHistory, PartitionHistory, type SentRecord, Violation } from './history.js'

function sent(history: PartitionHistory, value: string, number: number, isIdempotent = true): SentRecord {
  const record = { value, writer: 'w', number, isIdempotent, isSentOnce: !isIdempotent, isAcknowledged: false }
  history.willSend(record)
  return record
}

function partition(): PartitionHistory {
  const history = new PartitionHistory('topic', 0)
  for (let number = 0; number < 4; number++) sent(history, `w-${number}`, number)
  return history
}

const whole = new Map([0, 1, 2, 3].map(offset => [offset, `w-${offset}`]))

test('a correct partition passes', () => {
  const history = partition()
  history.seen(0, 'w-0')
  history.acknowledged(history.sent.get('w-1')!, 1, true, 0)
  history.checkAll(whole, 0)
})

test('a lost record is found', () => {
  const history = partition()
  history.acknowledged(history.sent.get('w-3')!, 3, true, 0)
  assert.throws(() => history.checkAll(new Map([...whole].slice(0, 3)), 0), Violation)
})

test('a duplicate record is found', () => {
  assert.throws(() => partition().checkAll(new Map([...whole, [4, 'w-1']]), 0), /twice/)
})

test('reordered records are found', () => {
  const turned = new Map([
    [0, 'w-1'],
    [1, 'w-0'],
  ])
  assert.throws(() => partition().checkAll(turned, 0), /after/)
})

test('a record that nobody sent is found', () => {
  assert.throws(() => partition().seen(0, 'x-0'), /nobody sent/)
})

test('a changed record is found', () => {
  const history = partition()
  history.seen(0, 'w-0')
  assert.throws(() => history.seen(0, 'w-1'), /but w-0 was there before/)
})

test('after a disaster only the end of the log may be lost', () => {
  const history = partition()
  for (const [offset, value] of whole) history.seen(offset, value)
  history.excuseLoss(2, 5)
  history.checkAll(new Map([...whole].slice(0, 2)), 0)
  assert.throws(() => history.checkAll(new Map([...whole].slice(0, 1)), 0), /should have w-1 at offset 1/)
})

test('only a log that has lost all its records may start later, and not after a record that was read since', () => {
  const history = partition()
  for (const [offset, value] of whole) history.seen(offset, value)
  history.excuseLoss(1, 5)
  assert.throws(() => history.checkAll(new Map(), 3), /starts at offset 3/)
  history.excuseLoss(0, 6)
  history.checkAll(new Map(), 3)
  history.seen(1, 'w-1')
  assert.throws(() => history.checkAll(new Map(), 3), /starts at offset 3/)
})

test('an acknowledgement from before a disaster is ignored', () => {
  const history = partition()
  history.excuseLoss(0, 5)
  history.acknowledged(history.sent.get('w-0')!, 0, true, 0)
  history.checkAll(new Map(), 0)
})

test('responses of a leader from before a disaster are recognised', () => {
  const history = partition()
  assert.equal(history.isOutdated(4), false)
  history.excuseLoss(2, 5)
  assert.equal(history.isOutdated(4), true)
  assert.equal(history.isOutdated(5), false)
})

test('a decreasing committed offset is found', () => {
  const group = new GroupHistory('group')
  group.willCommit('topic-0', 7)
  group.committed('topic-0', 7, 0)
  const floor = group.floor('topic-0')
  group.fetched('topic-0', 7, floor)
  assert.throws(() => group.fetched('topic-0', 6, floor), /had committed offset 7/)
  assert.throws(() => group.fetched('topic-0', 8, floor), /nobody committed it/)
})

test('a lower offset that a member tried to commit may appear without an acknowledgement', () => {
  const group = new GroupHistory('group')
  group.willCommit('topic-0', 7)
  group.committed('topic-0', 7, 0)
  const floor = group.floor('topic-0')
  group.willCommit('topic-0', 3)
  group.fetched('topic-0', 3, floor)
  assert.throws(() => group.fetched('topic-0', 4, floor), /had committed offset 7/)
})
