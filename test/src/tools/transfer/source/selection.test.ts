import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isSelected, matches } from '#src/tools/transfer/source/selection.js'

test('a star matches any text, and the other parts of a pattern must not overlap', () => {
  const matching = ['ab ab', '* ab', 'a* a', '*b ab', 'a*b ab', '*a*b* ab', 'a*b*c a-b-c']
  const others = ['a ab', 'b* ab', '*a ab', 'ab*b ab', '*x* ab', '*b*a* ab', '*ab*b ab']
  for (const one of [...matching, ...others]) {
    const [pattern, name] = one.split(' ')
    assert.equal(matches(pattern!, name!), matching.includes(one), one)
  }
})

test('state topics are never selected, and the schemas unless they are excluded by name', () => {
  const names = ['a', 'b', '_schemas', '__consumer_offsets', '__ottla_mirror.m']
  const select = (topics: string[], exclude: string[]) => names.filter(name => isSelected({ topics, exclude }, name))
  assert.deepEqual(select([], []), ['a', 'b', '_schemas'])
  assert.deepEqual(select(['a'], ['_*']), ['a', '_schemas'])
  assert.deepEqual(select(['*'], ['a', '_schemas']), ['b'])
})
