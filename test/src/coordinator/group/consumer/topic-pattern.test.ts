import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RE2JS } from 're2js'
import { compileTopicPattern } from '#src/coordinator/group/consumer/topic-pattern.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'

async function match(regex: string, name = ''): Promise<boolean | string> {
  const pattern = await compileTopicPattern(regex)
  return typeof pattern === 'string' ? pattern : pattern(name)
}

test('a pattern matches whole names, without backtracking', async () => {
  assert.deepEqual([await match('a|ab', 'ab'), await match('b', 'abc')], [true, false])
  assert.equal(await match('(a+)+b', 'a'.repeat(249)), false)
  assert.equal(await match('(a)\\1'), 'invalid escape sequence')
})

test('long lists of names and usual repetitions are allowed, and expressions that explode are not', async () => {
  const names = Array.from({ length: 1500 }, (_, index) => `(^${index}-orders$)`)
  assert.equal(await match(names.join('|'), '1499-orders'), true)
  assert.equal(await match('\\pL{1,200}-[0-9a-f]{8}(-[0-9a-f]{4}){3}', 'a-01234567-0123-0123-0123'), true)
  for (const regex of ['a{1000}'.repeat(50), `(${'ab'.repeat(600)}){1000}`, '(?i)[b-\\x{1e942}]'.repeat(100)]) {
    assert.equal(await match(regex), 'expression too large')
  }
  assert.equal(await match(`${'('.repeat(16_000)}${')'.repeat(16_000)}`), 'expression nests too deeply')
})

test('a repetition counts only for its own group, so a subscription may list many patterns with ids', async () => {
  const patterns = Array.from({ length: 50 }, (_, index) => `(^app${index}-[0-9a-f]{8}(-[0-9a-f]{4}){3})`)
  assert.equal(await match(patterns.join('|'), 'app49-01234567-0123-0123-0123'), true)
})

test('a pattern that is too large is refused before it is compiled', async t => {
  const compile = t.mock.method(RE2JS, 'compile')
  const optionalCopies = [21, 39, 199].map(count => '[a-z0-9._-]{1,1000}'.repeat(count))
  for (const regex of [...optionalCopies, 'a{1000}'.repeat(41), '(a|b*|){0,1000}'.repeat(6), '()'.repeat(16_000)]) {
    assert.equal(await match(regex), 'expression too large')
  }
  assert.equal(compile.mock.callCount(), 0)
  assert.equal(await match('[a-z0-9._-]{1,1000}'.repeat(20), 'a'.repeat(20)), true)
})

test('random text is a pattern or has a reason', async () => {
  const seed = testSeed()
  const random = new SeededRandom(seed)
  const parts = [...'ab.*+?|()[]{}^$\\-,1é', '(?i)', '(?P<', '>', '{2,3}', '\\Q', '\\E', '\\p', '\\x{', '[:alpha:]']
  for (let round = 0; round < 2000; round++) {
    const regex = Array.from({ length: random.below(10) }, () => random.pick(parts)).join('')
    await assert.doesNotReject(match(regex, 'ab-1'), `seed ${seed}: ${regex}`)
  }
})
