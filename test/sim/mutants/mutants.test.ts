import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { MUTANTS } from './mutants.js'

test('the text that a mutant replaces occurs exactly once in its compiled file', () => {
  const wrong = MUTANTS.filter(({ file, find }) => readFileSync(`dist/${file}`, 'utf8').split(find).length !== 2)
  assert.deepEqual(
    wrong.map(({ name, file }) => `${name}: ${file}`),
    [],
    'Update `find` and `put` in test/sim/mutants/mutants.ts to the changed code.',
  )
})
