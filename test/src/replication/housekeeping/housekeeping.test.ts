import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Housekeeping } from '#src/replication/housekeeping/housekeeping.js'
import { LogError } from '#storage/log-error.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

function setting() {
  const clock = new VirtualClock()
  const logger = keepingLogger()
  return { clock, logger, housekeeping: new Housekeeping(clock, logger) }
}

test('a chore first runs after its initial delay, then at the interval that holds at that time', async () => {
  const { clock, housekeeping } = setting()
  const times: number[] = []
  const start = clock.now()
  let interval = 100
  housekeeping.add({
    name: 'a chore',
    initialDelayMs: 30,
    intervalMs: () => interval,
    run: () => void times.push(clock.now() - start),
  })
  await clock.advance(250)
  interval = 1000
  await clock.advance(1200)
  assert.deepEqual(times, [30, 130, 230, 330, 1330])
})

test('a chore with an interval of infinity, 0 or less runs once, after its initial delay', async () => {
  for (const intervalMs of [Infinity, 0, -1]) {
    const { clock, housekeeping } = setting()
    let runs = 0
    housekeeping.add({ name: 'once', initialDelayMs: 30, intervalMs: () => intervalMs, run: () => void runs++ })
    await clock.advance(29)
    assert.equal(runs, 0)
    await clock.advance(10_000)
    assert.equal(runs, 1)
  }
})

test('hurry runs a chore sooner, never later, and not while it is running', async () => {
  const { clock, housekeeping } = setting()
  const times: number[] = []
  const chore = {
    name: 'a chore',
    initialDelayMs: 1000,
    intervalMs: () => 1000,
    run: () => {
      times.push(clock.now() - start)
      housekeeping.hurry(chore, 0)
    },
  }
  const start = clock.now()
  housekeeping.add(chore)
  await clock.advance(100)
  housekeeping.hurry(chore, 50)
  housekeeping.hurry(chore, 200)
  await clock.advance(1100)
  assert.deepEqual(times, [150, 1150])
  housekeeping.close()
  housekeeping.hurry(chore, 0)
  await clock.advance(2000)
  assert.equal(times.length, 2)
})

test('an asynchronous chore is scheduled again only after it finished, and its errors are logged', async () => {
  const { clock, logger, housekeeping } = setting()
  const waiting: PromiseWithResolvers<void>[] = []
  const run = () => {
    waiting.push(Promise.withResolvers<void>())
    return waiting.at(-1)!.promise
  }
  housekeeping.add({ name: 'a chore', initialDelayMs: 100, intervalMs: () => 100, run })
  await clock.advance(1000)
  assert.equal(waiting.length, 1)
  waiting[0]!.resolve()
  await clock.advance(1000)
  assert.equal(waiting.length, 2)
  waiting[1]!.reject(new TypeError('a bug'))
  await clock.advance(1000)
  assert.equal(waiting.length, 3)
  assert.deepEqual(
    logger.lines.map(({ level, message }) => [level, message]),
    [['error', 'a chore failed']],
  )
  housekeeping.close()
  waiting[2]!.resolve()
  await clock.advance(1000)
  assert.equal(waiting.length, 3)
})

test('a long chore runs in slices and is scheduled again only after it finished', async () => {
  const { clock, housekeeping } = setting()
  let steps = 0
  let slices = 0
  const slowClock = clock.now.bind(clock)
  let extra = 0
  clock.now = () => slowClock() + extra
  housekeeping.add({
    name: 'long',
    initialDelayMs: 1000,
    intervalMs: () => 1000,
    *run() {
      for (let i = 0; i < 50; i++) {
        steps++
        extra += 1
        yield
      }
    },
  })
  const soon = clock.soon.bind(clock)
  clock.soon = wake => {
    slices++
    soon(wake)
  }
  await clock.advance(1000)
  assert.equal(steps, 50)
  assert.ok(slices >= 5, `${slices} slices`)
})

test('a chore that throws runs again, and only unexpected errors are logged as errors', async () => {
  const { clock, housekeeping, logger } = setting()
  let runs = 0
  for (const error of [new LogError('KAFKA_STORAGE_ERROR', 'the disk'), new Error('a bug')]) {
    const fail = () => {
      runs++
      throw error
    }
    const failInSlice = function* () {
      yield fail()
    }
    for (const run of [fail, failInSlice]) {
      housekeeping.add({ name: error.message, initialDelayMs: 100, intervalMs: () => 100, run })
    }
  }
  await clock.advance(250)
  assert.equal(runs, 8)
  assert.deepEqual(
    new Set(logger.lines.filter(({ level }) => level === 'error').map(({ message }) => message)),
    new Set(['a bug failed']),
  )
})

test('no chore runs after close', async () => {
  const { clock, housekeeping } = setting()
  housekeeping.add({ name: 'a chore', initialDelayMs: 100, intervalMs: () => 100, run: () => assert.fail() })
  housekeeping.close()
  await clock.advance(1000)
  assert.equal(clock.timerCount, 0)
})
