import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isNearLimit, ratioOf, summarize } from './ratios.js'
import { Results } from './results.js'

const isAbout = (actual: number, expected: number) => assert.equal(actual.toFixed(9), expected.toFixed(9))

test('a ratio above 1 means that this version is better', () => {
  isAbout(ratioOf({ now: [200], before: [100] }, 'higher'), 2)
  isAbout(ratioOf({ now: [200], before: [100] }, 'lower'), 0.5)
})

test('a machine that slows down evenly does not change the ratio of a round', () => {
  isAbout(ratioOf({ now: [100, 72.9], before: [90, 81] }, 'higher'), 1)
})

test('the range leaves out values at both ends as soon as the rounds allow it', () => {
  assert.equal(summarize([1, 2, 3, 4]).range, null)
  assert.deepEqual(summarize([5, 1, 4, 2, 3]), { rounds: 5, ratio: 3, range: { low: 1, high: 5 } })
  assert.deepEqual(summarize([8, 7, 6, 5, 4, 3, 2, 1]).range, { low: 2, high: 7 })
  assert.deepEqual(summarize(Array.from({ length: 11 }, (_, index) => index)).range, { low: 2, high: 8 })
})

test('a row gets more rounds while its range contains the limit', () => {
  assert.ok(isNearLimit(summarize([1, 1, 1])))
  assert.ok(isNearLimit(summarize([0.96, 1, 1, 1.1, 1.2])))
  assert.ok(!isNearLimit(summarize([0.98, 1, 1, 1.1, 1.2])))
  assert.ok(!isNearLimit(summarize([0.9, 0.9, 0.91, 0.92, 0.95])))
})

test('the table marks rows below the limit', () => {
  const results = new Results()
  const add = (name: string, now: readonly number[]) => {
    for (const value of now) results.add({ name, figure: 'ms', better: 'higher' }, { now: [value], before: [100] })
  }
  add('fine', [100, 101, 102, 103, 104])
  add('noisy', [80, 90, 96, 99, 120])
  add('slow', [80, 81, 82, 83, 84])
  const [, , fine, noisy, slow] = results.table('v1').split('\n')
  assert.equal(fine, '| fine, ms | 102 | 100 | 1.020 | 1.00 to 1.04 | 5 |  |')
  assert.match(noisy ?? '', /\| 0\.960 \| 0\.80 to 1\.20 \|.* below 0\.97\? \|$/)
  assert.match(slow ?? '', /BELOW 0\.97 \|$/)
})
