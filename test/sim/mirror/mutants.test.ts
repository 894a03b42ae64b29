import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { MUTANTS } from './mutants.js'

test('the text that a mutant of mirrors replaces occurs exactly once in its compiled file', () => {
  const wrong = MUTANTS.flatMap(({ edits }) => edits).filter(
    ({ file, find }) => readFileSync(`dist/${file}`, 'utf8').split(find).length !== 2,
  )
  assert.deepEqual(wrong, [], `Update test/sim/mirror/mutants.ts to the changed code: ${JSON.stringify(wrong)}`)
})
