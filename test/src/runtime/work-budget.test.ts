import assert from 'node:assert/strict'
import { test } from 'node:test'
import { WorkBudget } from '#src/runtime/work-budget.js'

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
  budget.end({})
  assert.deepEqual([step('b', 3), step('b', 3)], [true, false])
  budget.end({})
  assert.equal(step('c', 1), false)
  round()
  assert.equal(step('c', 1), true)
})

test('little work schedules nothing', () => {
  const { budget, step, isIdle } = setting()
  step('a', 0.1)
  budget.end({})
  assert.equal(isIdle(), true)
})

test('waiting requests get one budget per round, and leave new requests theirs', () => {
  const { budget, step, round, isIdle } = setting()
  for (const name of ['a', 'b', 'c', 'd', 'e']) void budget.later({}, 100, () => step(name, 5))
  assert.deepEqual(round(), ['a', 'b'])
  assert.equal(step('new', 20), true)
  budget.end({})
  assert.deepEqual([round(), round()], [['c', 'd'], ['e']])
  assert.equal(isIdle(), true)
})

test('a connection that has worked little overtakes those that have worked much, and a small request a large one', () => {
  const { budget, step, round } = setting()
  const heavy = {}
  step('heavy', 20)
  budget.end(heavy)
  void budget.later(heavy, 10, () => step('heavy', 20))
  void budget.later({}, 1000, () => step('large', 20))
  void budget.later({}, 100, () => step('small', 20))
  assert.deepEqual([round(), round(), round()], [['small'], ['large'], ['heavy']])
})

test('an error of waiting work reaches its caller only', async () => {
  const { budget, step, round } = setting()
  const failed = budget.later({}, 1, () => assert.fail('broken'))
  void budget.later({}, 2, () => step('next', 1))
  assert.deepEqual(round(), ['next'])
  await assert.rejects(failed, /broken/)
})
