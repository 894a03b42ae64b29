import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createNodeClock } from '#src/runtime/node/clock.js'
import { heapTest, liveMemory } from '../../../support/heap.js'

test('a timer never fires before its deadline, and a cancelled one never fires', async () => {
  const clock = createNodeClock()
  const deadline = clock.now() + 5.5
  let cancelledCame = false
  const cancelled = clock.at(clock.now() + 1, () => {
    cancelledCame = true
  })
  cancelled.cancel()
  const keepsAlive = setInterval(() => {}, 1000)
  const cameAt = await new Promise<number>(resolve => clock.at(deadline, () => resolve(clock.now())))
  clearInterval(keepsAlive)
  assert.ok(cameAt >= deadline, `${cameAt} is before ${deadline}`)
  assert.equal(cancelledCame, false)
})

test('timers with very long or infinite delays do not fire at once', async () => {
  const clock = createNodeClock()
  const far = clock.at(clock.now() + 1e12, () => assert.fail('far'))
  const never = clock.at(Infinity, () => assert.fail('never'))
  await new Promise(resolve => setImmediate(resolve))
  far.cancel()
  never.cancel()
  assert.throws(() => clock.at(Number.NaN, () => {}), RangeError)
})

test('soon calls back after waiting events, in order', async () => {
  const clock = createNodeClock()
  const log: string[] = []
  clock.soon(() => log.push('first'))
  clock.soon(() => log.push('second'))
  queueMicrotask(() => log.push('microtask'))
  await new Promise(resolve => setImmediate(resolve))
  assert.deepEqual(log, ['microtask', 'first', 'second'])
})

test('wall time is in whole milliseconds', () => {
  const now = createNodeClock().wallTime()
  assert.ok(Number.isInteger(now))
  assert.ok(now > 1_600_000_000_000)
})

heapTest('cancelled timers with distant deadlines leave nothing in the heap', async () => {
  const clock = createNodeClock()
  let delayMs = 3_600_000
  const churn = async (): Promise<number> => {
    for (let count = 0; count < 10_000; count++) clock.at(clock.now() + (delayMs += 10), () => {}).cancel()
    // Wait one turn of the event loop, because the test runner holds on to each timer until then.
    await new Promise<void>(resolve => clock.soon(resolve))
    return liveMemory().heapUsed
  }
  const before = await churn()
  const left = (await churn()) - before
  assert.ok(left < 200_000, `${left} bytes are left`)
})
