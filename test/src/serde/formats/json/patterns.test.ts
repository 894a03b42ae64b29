import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RE2JS } from 're2js'
import { Budget, briefly, NOT_BRIEF } from '#src/serde/formats/budget.js'
import { Patterns } from '#src/serde/formats/json/patterns.js'

const canRun = (pattern: string) => new Patterns(new Budget('The schema')).canRun(pattern)

test('brief work does not compile a large pattern, and no work compiles a huge one', t => {
  const compile = t.mock.method(RE2JS, 'compile')
  assert.equal(
    briefly(() => canRun('[a-z]{1,1000}'.repeat(70))),
    NOT_BRIEF,
  )
  assert.equal(canRun('[a-z]{1,1000}'.repeat(700)), false)
  assert.equal(compile.mock.callCount(), 0)
})
