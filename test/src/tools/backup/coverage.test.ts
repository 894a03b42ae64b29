import assert from 'node:assert/strict'
import { test } from 'node:test'
import { covers } from '#src/tools/backup/coverage.js'
import { isSelected } from '#src/tools/transfer/source/selection.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

const NAMES = ['a', 'b', 'ab', 'ba', 'aa', 'aba', 'acb', 'c', '_schemas', '_x']
const PATTERNS = ['a', 'b', 'ab', '*', 'a*', 'b*', '*b', '*a', 'a*b', 'ab*', '*b*', '_*', '_schemas']

test('covering is reflexive and transitive, and implies having all topics', () => {
  const seed = testSeed()
  const random = new SeededRandom(seed)
  const patterns = () => Array.from({ length: random.below(3) }, () => random.pick(PATTERNS))
  const all = Array.from({ length: 40 }, () => ({ topics: patterns(), exclude: patterns(), without: [] }))
  for (const wide of all) {
    assert.ok(covers(wide, wide), `SEED=${seed}`)
    for (const narrow of all.filter(one => covers(wide, one))) {
      assert.ok(
        all.every(third => !covers(narrow, third) || covers(wide, third)),
        `SEED=${seed}`,
      )
      assert.deepEqual(
        NAMES.filter(name => isSelected(narrow, name) && !isSelected(wide, name)),
        [],
        `SEED=${seed}`,
      )
    }
  }
})

test('an exclusion matters only for the patterns that it overlaps', () => {
  const wide = { topics: [], exclude: ['logs-*'], without: [] }
  const results = ['shop-*', 'orders', '*-eu', 'logs-1'].map(one =>
    covers(wide, { ...wide, topics: [one], exclude: [] }),
  )
  assert.deepEqual(results, [true, true, false, false])
})
