import assert from 'node:assert/strict'
import { test } from 'node:test'
import { HEAVY_BYTES, WorkBudget } from '#src/runtime/work-budget.js'

function setting() {
  let now = 0
  let tasks: (() => void)[] = []
  const budget = new WorkBudget({
    now: () => now,
    wallTime: () => now,
    at: () => assert.fail('the budget needs no timer'),
    soon: task => void tasks.push(task),
  })
  const done: string[] = []
  /** One step of a request. Returns whether it was admitted. */
  const step = (name: string, ms: number): boolean => {
    if (!budget.admit()) return false
    now += ms
    done.push(name)
    return true
  }
  /** Runs the next round of the event loop, and returns its steps. */
  const round = (): string[] => {
    const due = tasks
    tasks = []
    done.length = 0
    for (const task of due) task()
    return [...done]
  }
  return { budget, step, round, isIdle: () => tasks.length === 0 }
}

test('the requests of one round share the budget, and the next round has a new one', () => {
  const { budget, step, round } = setting()
  assert.deepEqual([step('a', 3), step('a', 3)], [true, true])
  budget.end({}, 100)
  assert.deepEqual([step('b', 3), step('b', 3)], [true, false])
  budget.end({}, 100)
  assert.equal(step('c', 1), false)
  round()
  assert.equal(step('c', 1), true)
})

test('little work schedules nothing', () => {
  const { budget, step, isIdle } = setting()
  step('a', 0.1)
  budget.end({}, 100)
  assert.equal(isIdle(), true)
})

test('waiting requests get one budget per round, and leave new requests theirs', () => {
  const { budget, step, round, isIdle } = setting()
  for (const name of ['a', 'b', 'c', 'd', 'e']) void budget.later({}, 100, () => step(name, 5))
  assert.deepEqual(round(), ['a', 'b'])
  assert.equal(step('new', 20), true)
  budget.end({}, 100)
  assert.deepEqual([round(), round()], [['c', 'd'], ['e']])
  assert.equal(isIdle(), true)
})

test('a connection that has worked little overtakes those that have worked much, and a small request a large one', () => {
  const { budget, step, round } = setting()
  const heavy = {}
  step('heavy', 20)
  budget.end(heavy, 10)
  void budget.later(heavy, 10, () => step('heavy', 20))
  void budget.later({}, HEAVY_BYTES, () => step('large', 20))
  void budget.later({}, 100, () => step('small', 20))
  assert.deepEqual([round(), round(), round()], [['small'], ['heavy'], ['large']])
})

test('light requests cannot starve a heavy one', () => {
  const { budget, step, round } = setting()
  void budget.later({}, HEAVY_BYTES, () => step('large', 0.5))
  for (let count = 0; count < 100; count++) void budget.later({}, 100, () => step('small', 0.5))
  assert.equal(round().indexOf('large'), 1)
})

test('under overload, heavy connections take turns, and their requests wait in the sockets', () => {
  const { budget, step, round } = setting()
  const served: string[] = []
  let deferrals = 0
  const connections = Array.from({ length: 100 }, (_, index) => ({
    name: `c${index}`,
    isYielding: false,
    isDeferred: false,
    yieldReading() {
      if (this.isYielding) return null
      this.isYielding = true
      return () => (this.isYielding = false)
    },
  }))
  while (served.length < 1000) {
    for (const connection of connections.filter(({ isYielding, isDeferred }) => !isYielding && !isDeferred)) {
      // One request is slow, as if a garbage collection had hit it. Its connection must not be penalized for that.
      const work = () => step(connection.name, served.length === 150 ? 30 : 0.25) && served.push(connection.name) > 0
      connection.isDeferred = !work()
      budget.end(connection, HEAVY_BYTES)
      if (!connection.isDeferred) continue
      deferrals++
      void budget.later(connection, HEAVY_BYTES, () => (connection.isDeferred = !work()))
    }
    round()
  }

  const waits = served.map((name, at) => at - served.lastIndexOf(name, at - 1)).slice(200)
  assert.ok(Math.max(...waits) <= 120, `a connection waited for ${Math.max(...waits)} requests of others`)
  assert.ok(deferrals <= 100, `${deferrals} requests were read and had to wait`)
})

test('a round resumes only 4 MiB of requests, even if their timed steps are quick', () => {
  const { budget, step, round } = setting()
  let resumed = 0
  step('slow', 8)
  budget.end({}, 100)
  for (let index = 0; index < 100; index++) {
    budget.begin()
    budget.end({ yieldReading: () => () => resumed++ }, 128 * 1024)
  }
  round()
  assert.equal(resumed, 32)
})

test('a heavy connection reads on while the budget lasts, and a light one always does', () => {
  const { budget, step } = setting()
  const source = { yieldReading: () => assert.fail('the connection has to stop reading') }
  step('heavy', 7.5)
  budget.end(source, HEAVY_BYTES)
  step('light', 0.6)
  budget.end(source, 100)
})

test('an error of waiting work reaches its caller only', async () => {
  const { budget, step, round } = setting()
  const failed = budget.later({}, 1, () => assert.fail('broken'))
  void budget.later({}, 2, () => step('next', 1))
  assert.deepEqual(round(), ['next'])
  await assert.rejects(failed, /broken/)
})
