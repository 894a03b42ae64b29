import assert from 'node:assert/strict'
import { test } from 'node:test'
import { planOf, SCENARIO_NAMES } from '#src/testing/check/check-plan.js'

const plan = (options: object) => planOf({ command: ['app'], topic: 't', group: 'g', done: 'done.txt', ...options })

test('the seed decides the order of the scenarios, and the crash during a commit is first', () => {
  const orders = [1, 1, 2, 3, 4].map(seed => plan({ seed, done: undefined, output: 'out' }).scenarios)
  assert.deepEqual(orders[0], orders[1])
  assert.ok(new Set(orders.map(String)).size > 2)
  for (const order of orders)
    assert.deepEqual([order[0], order.toSorted()], ['commit-crash', SCENARIO_NAMES.toSorted()])
})

test('without a dependency or an output topic, the work cannot fail or lag', () => {
  const missing = SCENARIO_NAMES.filter(name => !plan({}).scenarios.includes(name))
  assert.deepEqual(missing, ['slow-work', 'work-error'])
})

test('invalid options are refused with their name', () => {
  for (const [options, message] of [
    [{ command: 'node app.js' }, /command: expected a list/],
    [{ command: [] }, /command: expected a program/],
    [{ done: undefined }, /exactly one of done, output and finished/],
    [{ output: 'out' }, /exactly one of/],
    [{ done: undefined, output: 't' }, /output: expected another topic/],
    [{ done: undefined, finished: [] }, /finished: expected a function/],
    [{ exactlyonce: true }, /did you mean exactlyOnce/],
    [{ scenarios: ['rebalanse'] }, /did you mean rebalance/],
    [{ deadLetters: ['t'] }, /deadLetters: expected another topic/],
    [{ allow: ['start-at-ent'] }, /did you mean start-at-end/],
    [{ deadLetters: ['dead'], allow: ['reads-back'] }, /allowed are .*reads-back:dead/],
    [{ deadLetters: ['dead'], allow: ['reads-back:t'] }, /allowed are .*reads-back:dead/],
    [{ filter: true }, /filter: does not apply to a done file/],
    [{ scenarios: [] }, /at least one scenario/],
    [{ scenarios: ['slow-work'] }, /needs a dependency/],
    [{ doneCommand: 'ls' }, /exactly one of/],
    [{ dependencies: ['NO_SUCH_URL'] }, /NO_SUCH_URL is not set/],
    [{ records: [] }, /at least one record/],
    [{ records: [{ value: '' }], keys: 2 }, /only to generated records/],
    [{ timeout: 'soon' }, /timeout/],
  ] as const) {
    assert.throws(() => plan(options), message)
  }
})
