import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LeaderQueue, MarkerPart } from '#src/coordinator/transaction/leader-queue.js'
import type { MarkerOrder } from '#src/coordinator/transaction/marker-order.js'
import { ParkingPlace } from '#src/runtime/parked.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

function begin() {
  const clock = new VirtualClock()
  const calls = { ready: 0 }
  const queue = new LeaderQueue(2, new ParkingPlace(clock, Infinity), () => calls.ready++)
  const part = (partitions = 1, isOver = false) => {
    const made = new MarkerPart({ order: {} as MarkerOrder, resolve: () => {}, missing: partitions, isOver }, queue)
    for (let partition = 0; partition < partitions; partition++) made.add('t', partition)
    return made
  }
  const addMany = (count: number, isOver: boolean) => {
    for (let added = 0; added < count; added++) queue.add(part(1, isOver))
  }
  const takeAll = () => queue.takeMoved(() => true)
  return { clock, calls, queue, part, addMany, takeAll }
}

test('a part lists each topic once', () => {
  const part = begin().part(2)
  part.add('u', 0)
  assert.deepEqual(part.topics, [
    { name: 't', partitions: [0, 1] },
    { name: 'u', partitions: [0] },
  ])
})

test('a request has up to 1,000 partitions, not counting those of transactions that are over', () => {
  const { queue, part } = begin()
  for (const each of [part(600), part(900, true), part(400), part(1)]) queue.add(each)
  const sizes = () => queue.takeRequest().map(({ partitionCount }) => partitionCount)
  assert.deepEqual([sizes(), sizes(), sizes()], [[600, 400], [1], []])
})

test('the parts of transactions that are over are purged when 1,024 parts wait', () => {
  for (const [over, left] of [
    [1023, 1024],
    [1024, 2],
  ] as const) {
    const { addMany, takeAll } = begin()
    addMany(1, false)
    addMany(over, true)
    assert.equal(takeAll().length, left)
  }
})

test('a long queue is purged again only when its length has doubled', () => {
  const { addMany, takeAll } = begin()
  addMany(1024, false)
  addMany(1024, true)
  assert.equal(takeAll().length, 2048)
})

test('only the moved parts leave the queue, whether they are ready or wait for a retry', async () => {
  const { clock, queue, part } = begin()
  const [ready, readyMoved, refused, refusedMoved] = [part(1), part(2), part(3), part(4)]
  for (const each of [ready, readyMoved]) queue.add(each)
  for (const each of [refused, refusedMoved]) queue.addRefused(each, clock.now())
  const sizes = (parts: readonly MarkerPart[]) => parts.map(({ partitionCount }) => partitionCount)
  const takeMoved = () => sizes(queue.takeMoved(each => each === readyMoved || each === refusedMoved))
  assert.deepEqual([takeMoved(), takeMoved()], [[2, 4], []])
  await clock.advance(1000)
  assert.deepEqual(sizes(queue.takeRequest()), [1, 3])
})

test('a queue in which nothing has moved is searched only once', () => {
  const { queue, addMany } = begin()
  addMany(3, false)
  let checks = 0
  queue.takeMoved(() => {
    checks++
    return false
  })
  assert.equal(checks, 3)
})

test('a refused part that was sent again is no longer in the queue', async () => {
  const { clock, queue, part, takeAll } = begin()
  queue.addRefused(part(), clock.now())
  await clock.advance(1000)
  assert.deepEqual([queue.takeRequest().length, takeAll().length], [1, 0])
})

test('ending a pause wakes the sender, but only if the queue was paused', () => {
  const { clock, calls, queue } = begin()
  queue.endPause()
  assert.equal(calls.ready, 0)
  queue.pause(clock.now())
  queue.endPause()
  assert.equal(calls.ready, 1)
})

test('a new part wakes the sender, but is held back while the queue is busy or paused', async () => {
  const { clock, calls, queue, part } = begin()
  queue.add(part())
  queue.isBusy = true
  assert.deepEqual([calls.ready, queue.takeRequest().length], [1, 0])
  queue.isBusy = false
  queue.pause(clock.now())
  assert.equal(queue.takeRequest().length, 0)
  await clock.advance(10)
  assert.deepEqual([calls.ready, queue.takeRequest().length], [2, 1])
})
