import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { type OffsetWaiter, OffsetWaiters } from '#src/replication/partition/offset-waiters.js'
import { heapTest, liveMemory } from '../../../support/heap.js'

class TestWaiter implements OffsetWaiter {
  readonly endOffset: number
  isOver = false
  outcome = ''
  readonly #then: () => void

  constructor(endOffset: number, then: () => void = () => {}) {
    this.endOffset = endOffset
    this.#then = then
  }

  onReached(): void {
    this.outcome += 'reached'
    this.#then()
  }

  onLost(code: ErrorCode): void {
    this.outcome += `lost ${code}`
  }
}

function waitingFor(endOffsets: readonly number[]) {
  const line = new OffsetWaiters()
  const waiters = endOffsets.map(end => new TestWaiter(end))
  for (const waiter of waiters) line.add(waiter)
  return { line, waiters, outcomes: () => waiters.map(({ outcome }) => outcome) }
}

test('a waiter for records that were sent again does not wait for later records', () => {
  const { line, outcomes } = waitingFor([10, 20, 30, 10, 20])
  line.advance(10)
  assert.deepEqual(outcomes(), ['reached', '', '', 'reached', ''])
  line.advance(20)
  assert.deepEqual(outcomes(), ['reached', 'reached', '', 'reached', 'reached'])
})

test('waiters are called in the order of their offsets, and once', () => {
  const { line, outcomes } = waitingFor([1, 3, 3, 7])
  line.advance(3)
  line.advance(3)
  line.lose(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  assert.deepEqual(outcomes(), ['reached', 'reached', 'reached', 'lost 6'])
  assert.equal(line.size, 0)
})

test('waiters that gave up are removed while the offset does not advance', () => {
  const line = new OffsetWaiters()
  const patient = new TestWaiter(1)
  line.add(patient)
  let most = 0
  for (let i = 0; i < 100_000; i++) {
    const waiter = new TestWaiter(i + 2)
    line.add(waiter)
    waiter.isOver = true
    most = Math.max(most, line.size)
  }
  assert.ok(most <= 1025, `${most} were kept`)
  line.advance(1)
  assert.equal(patient.outcome, 'reached')
})

test('active waiters are kept, whatever their number', () => {
  const { line, waiters } = waitingFor(Array.from({ length: 5000 }, (_, i) => i + 1))
  assert.equal(line.size, 5000)
  for (let end = 700; end <= 5000; end += 700) {
    line.advance(end)
    assert.equal(line.size, 5000 - end)
  }
  line.advance(5000)
  assert.ok(waiters.every(({ outcome }) => outcome === 'reached'))
})

test('each waiter is called once, even if one of them fails all others', () => {
  const line = new OffsetWaiters()
  const last = new TestWaiter(3)
  const late = new TestWaiter(9)
  const breaking = new TestWaiter(2, () => {
    line.lose(ErrorCode.KAFKA_STORAGE_ERROR)
    line.add(late)
  })
  const first = new TestWaiter(1)
  for (const waiter of [first, breaking, last]) line.add(waiter)
  line.advance(5)
  assert.deepEqual([first.outcome, breaking.outcome, last.outcome, late.outcome], ['reached', 'reached', 'lost 56', ''])
  line.advance(9)
  assert.equal(late.outcome, 'reached')
})

test('waiters for the same offset are called in the order of their arrival', () => {
  const line = new OffsetWaiters()
  const calls: number[] = []
  for (const [index, end] of [5, 9, 5, 5].entries()) line.add(new TestWaiter(end, () => calls.push(index)))
  line.advance(9)
  assert.deepEqual(calls, [0, 2, 3, 1])
})

test('a waiter for an offset below those of completed waiters is called, and they are not called again', () => {
  const { line, outcomes } = waitingFor([5, 9])
  const late = new TestWaiter(3)
  line.advance(5)
  line.add(late)
  line.advance(9)
  assert.deepEqual([...outcomes(), late.outcome], ['reached', 'reached', 'reached'])
})

test('purging the queue does not bring completed waiters back', () => {
  const line = new OffsetWaiters()
  const waiters = Array.from({ length: 1100 }, (_, i) => new TestWaiter(i + 1))
  for (const waiter of waiters.slice(0, 20)) line.add(waiter)
  line.advance(10)
  for (const waiter of waiters.slice(20)) line.add(waiter)
  line.advance(1100)
  assert.ok(waiters.every(({ outcome }) => outcome === 'reached'))
})

test('adding many active waiters looks at each of them only a few times', () => {
  const line = new OffsetWaiters()
  let looks = 0
  const waiter = Object.defineProperty(new TestWaiter(1), 'isOver', { get: () => looks++ < 0 })
  for (let i = 0; i < 3000; i++) line.add(waiter)
  assert.ok(looks <= 2 * 3000, `${looks} looks`)
})

heapTest('completed waiters are released when the queue is empty, and in groups while it is not', async () => {
  const keptOf = async (completed: number, pending: number) => {
    const line = new OffsetWaiters()
    const references = Array.from({ length: completed + pending }, (_, i) => new WeakRef(new TestWaiter(i + 1)))
    for (const reference of references) line.add(reference.deref()!)
    line.advance(completed)
    // Wait one turn of the event loop, because a WeakRef keeps its target alive until the end of the current turn.
    await new Promise(resolve => setImmediate(resolve))
    liveMemory()
    return references.filter(reference => reference.deref() !== undefined).length - line.size
  }
  assert.deepEqual([await keptOf(3, 0), await keptOf(256, 1)], [0, 0])
})

test('waiters that gave up are purged as soon as the queue has 1024 entries', () => {
  const line = new OffsetWaiters()
  for (let i = 0; i < 1024; i++) line.add(Object.assign(new TestWaiter(1), { isOver: true }))
  assert.equal(line.size, 1024)
  line.add(new TestWaiter(1))
  assert.equal(line.size, 1)
})
