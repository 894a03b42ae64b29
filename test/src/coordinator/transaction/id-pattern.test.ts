import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RE2JS } from 're2js'
import { compileIdPattern } from '#src/coordinator/transaction/id-pattern.js'

test('a pattern may have 1,000 characters', async () => {
  const ofLength = (length: number) => compileIdPattern(`[${'a'.repeat(length - 2)}]`)
  assert.equal((await ofLength(1000))?.('a'), true)
  assert.equal(await ofLength(1001), null)
})

test('a short pattern is refused if its program has more than 2,000 instructions', async () => {
  // Each character takes one instruction, and every program has two more.
  assert.notEqual(await compileIdPattern('a{1000}b{998}'), null)
  assert.equal(await compileIdPattern('a{1000}b{999}'), null)
})

test('an error of the engine is not reported as an invalid pattern', async t => {
  const { RE2JS } = await import('re2js')
  assert.equal(await compileIdPattern('('), null)
  t.mock.method(RE2JS, 'compile', () => assert.fail('a bug'))
  await assert.rejects(compileIdPattern('a'), /a bug/)
})

test('a pattern that is too large is refused before it is compiled', async t => {
  const compile = t.mock.method(RE2JS, 'compile')
  assert.equal(await compileIdPattern('[a-z]{1,1000}'.repeat(70)), null)
  assert.equal(compile.mock.callCount(), 0)
})
