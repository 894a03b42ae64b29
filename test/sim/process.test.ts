import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimClock, SimProcess } from './process.js'
import { Scheduler } from './scheduler.js'

function begin() {
  const scheduler = new Scheduler()
  const process = new SimProcess('n1', () => {})
  return { scheduler, process, clock: new SimClock(scheduler, process, { rate: 1, zero: 0, wallZero: 0 }) }
}

test('a process that waits for its disk does not continue before a time that it has seen', () => {
  const { process, clock } = begin()
  process.busyUntil = 100
  assert.equal(clock.now(), 100)
  process.busyUntil = 500
  process.wake(20)
  assert.equal(clock.now(), 100)
})

test('a paused process continues immediately', () => {
  const { process, clock } = begin()
  process.busyUntil = 500
  process.wake(20)
  assert.equal(process.busyUntil, 20)
  assert.equal(clock.now(), 20)
})

test('events of a paused process happen when it continues, before later events', async () => {
  const { scheduler, process } = begin()
  const happened: string[] = []
  process.busyUntil = 1000
  scheduler.at(10, process, 'data', () => happened.push(`old at ${scheduler.now}`))
  scheduler.at(50, null, 'heal', () => {
    process.wake(scheduler.now)
    scheduler.hurry(process)
  })
  scheduler.at(60, process, 'data', () => happened.push(`new at ${scheduler.now}`))
  await scheduler.run(() => happened.length === 2)
  assert.deepEqual(happened, ['old at 50', 'new at 60'])
})
