import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Limiter } from '#storage/queue/limiter.js'

test('urgent tasks alternate with normal ones, or go first with strict priority', async () => {
  for (const [priority, expected] of [
    ['alternating', 'aXbYc'],
    ['strict', 'aXYbc'],
  ] as const) {
    const limiter = new Limiter(1, priority)
    let order = ''
    await Promise.all([...'abcXY'].map(name => limiter.run(async () => (order += name), name < 'a')))
    assert.equal(order, expected)
  }
})

test('a waiting task keeps its place, and can be promoted or cancelled', async () => {
  const limiter = new Limiter(1)
  const order: string[] = []
  const tasks = [...'abcde'].map(name => ({ run: async () => void order.push(name) }))
  for (const task of [...tasks, tasks[1]!]) limiter.add(task)
  limiter.promote(tasks[4]!)
  assert.deepEqual([limiter.cancel(tasks[0]!), limiter.cancel(tasks[2]!)], [false, true])
  await limiter.run(async () => {})
  assert.equal(order.join(''), 'aebd')
})

test('neither a failure nor an aborted wait loses a slot', async () => {
  const limiter = new Limiter(1)
  const controller = new AbortController()
  const failing = limiter.run(() => Promise.reject(new Error('failed')))
  const aborted = limiter.runUnlessAborted(controller.signal, async () => assert.fail('ran'))
  controller.abort(new Error('aborted'))
  assert.equal(limiter.waiting, 0)
  await Promise.all([assert.rejects(failing, /failed/), assert.rejects(aborted, /aborted/)])
  assert.equal(limiter.running, 0)
})
