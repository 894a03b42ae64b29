import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RE2JS } from 're2js'
import { estimateProgramSize } from '#src/base/regex-size.js'
import { SeededRandom, testSeed } from '../../support/random.js'

test('parentheses that are only characters do not hide the size of a repeated group', () => {
  const long = 'ab'.repeat(600)
  for (const literal of ['\\(', '[(]', '[](]', '[^](]', '[\\](]', '[[:alpha:](]', '\\Q(\\E']) {
    assert.ok(estimateProgramSize(`(${long}${literal}){1000}`) > 1_000_000, literal)
  }
})

test('flags and empty quotes do not hide the size of a repeated group', () => {
  for (const nothing of ['(?i)', '\\Q\\E', '*(?i)']) {
    assert.ok(estimateProgramSize(`(${'ab'.repeat(600)})${nothing}{1000}`) > 1_000_000, nothing)
  }
})

test('many unfinished class names count, because each makes the parser search', () => {
  assert.ok(estimateProgramSize(`[${'[:'.repeat(16_000)}a]`) > 100_000)
  assert.ok(estimateProgramSize('[[:alpha:]]'.repeat(100)) < 300)
})

test('the estimate is exact for ordinary patterns', () => {
  for (const regex of ['orders', '[a-z]{1,249}', '(-[0-9a-f]{4}){3}', '(?:ab){100}', '(?P<id>\\d+)', '\\x{1000}{9}']) {
    assert.equal(estimateProgramSize(regex), RE2JS.compile(regex).programSize(), regex)
  }
})

test('no pattern compiles to more instructions than estimated', () => {
  const seed = testSeed()
  const random = new SeededRandom(seed)
  const counts = ['{2}', '{0,3}', '{2,}', '{0,}', '{0}', '{01}', '{1,02}', '{,2}']
  const parts = [...'abc.*+?||(())[]{}^$\\', ...counts, '(?i)', '(?:', '(?P<n>', '\\Q', '\\E', '\\b', '\\pL', '\\x{61}']
  for (let round = 0; round < 30_000; round++) {
    const regex = `(?:${Array.from({ length: random.below(9) }, () => random.pick(parts)).join('')}){5}`
    let size = 0
    try {
      size = RE2JS.compile(regex).programSize()
    } catch {}
    assert.ok(size <= estimateProgramSize(regex), `seed ${seed}: ${regex}`)
  }
})
