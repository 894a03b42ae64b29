import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DeliveryChecker } from './deliveries.js'

function partition() {
  const checker = new DeliveryChecker('t-0', 3)
  const deliver = (offset: number, count: number): void => {
    const sentAt = checker.willFetch()
    checker.fetchAnswered()
    checker.delivered(offset, count, sentAt)
  }
  return { checker, deliver }
}

test('a record may come again until its acknowledgement is confirmed', () => {
  const { checker, deliver } = partition()
  deliver(0, 1)
  checker.willAccept(0)
  deliver(0, 2)
  checker.confirmed(0)
  assert.throws(() => deliver(0, 3), /acknowledged share records are not delivered again/)
})

test('an earlier request and a replaced leader may still deliver a confirmed record', () => {
  const { checker } = partition()
  const sentAt = checker.willFetch()
  checker.confirmed(0)
  assert.doesNotThrow(() => checker.delivered(0, 1, sentAt))
  assert.doesNotThrow(() => checker.delivered(0, 1, null))
})

test('the delivery count stays within the limit', () => {
  assert.throws(() => partition().deliver(0, 4), /delivery count 4/)
})

test('a record is done only if it was accepted, rejected or delivered as often as allowed', () => {
  const { checker, deliver } = partition()
  checker.willAccept(0)
  checker.willReject(1)
  deliver(2, 3)
  checker.completed(3)
  assert.throws(() => checker.completed(4), /no share record is skipped: offset 3/)
})

test('each lost response may have used up one delivery', () => {
  const { checker, deliver } = partition()
  deliver(0, 1)
  checker.willFetch()
  assert.throws(() => checker.completed(1), /no share record is skipped/)
  checker.willFetch()
  checker.completed(1)
})

test('a record that nobody accepted needs a dead letter', () => {
  const { checker } = partition()
  checker.willAccept(0)
  checker.willReject(1)
  checker.expectDeadLetters(2, offset => offset === 1)
  assert.throws(() => checker.expectDeadLetters(2, () => false), /offset 1 of t-0 has no dead letter/)
})
