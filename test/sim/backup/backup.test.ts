import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { MUTANTS } from './mutants.js'
import { runSeed } from './run.js'

test('the backups of a seed restore their source, and the seed gives the same run again', async () => {
  const hashes: string[] = []
  for (const seed of [1, 1]) {
    const { failure, counts, scheduler } = await runSeed(seed)
    assert.equal(failure, null, `${failure?.message}; see npm run sim:backup -- --seed ${seed} --trace`)
    assert.ok(counts.get('check: backup compared')! >= 2)
    hashes.push(scheduler.hash)
  }
  assert.equal(hashes[0], hashes[1])
})

test('the text that a mutant of backups replaces occurs exactly once in its compiled file', () => {
  const wrong = MUTANTS.flatMap(({ edits }) => edits).filter(
    ({ file, find }) => readFileSync(`dist/${file}`, 'utf8').split(find).length !== 2,
  )
  assert.deepEqual(wrong, [], `Update test/sim/backup/mutants.ts to the changed code: ${JSON.stringify(wrong)}`)
})
