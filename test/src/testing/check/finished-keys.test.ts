import assert from 'node:assert/strict'
import { appendFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import type { CheckOptions } from '#src/index.js'
import { planOf } from '#src/testing/check/check-plan.js'
import { finishedKeysOf } from '#src/testing/check/finished-keys.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

const sourceOf = (options: Partial<CheckOptions>) =>
  finishedKeysOf(planOf({ command: ['app'], topic: 't', group: 'g', ...options }), undefined as never)

test('a file yields each whole line once, however it is written', async t => {
  const folder = scratchFolder(t)
  const done = join(folder, 'done.txt')
  const source = sourceOf({ done: 'done.txt', cwd: folder })
  const { next } = source
  assert.deepEqual(await next(), [])
  appendFileSync(done, '\ufeffa\r\n\r\nb \nK')
  assert.deepEqual(await next(), ['a', 'b'])
  appendFileSync(done, 'öln\n')
  assert.deepEqual(await next(), ['Köln'])
  assert.equal(source.hasShrunk, undefined)
  writeFileSync(done, 'c\n')
  assert.deepEqual([await next(), source.hasShrunk], [['c'], true])
  writeFileSync(`${done}.new`, 'c\nd\n')
  renameSync(`${done}.new`, done)
  assert.deepEqual(await next(), ['d'])
  await assert.rejects(sourceOf({ done: folder }).next(), /not a regular file/)
})

test('a function yields what its result has gained, in any order, and may fail for a moment', async () => {
  const results = [[1, 2], null, [2, 3, 1, 2], [], [1, 2, 2, 3], 'abc']
  const finished = () => (results.shift() ?? assert.fail('the database is locked')) as number[]
  const { next } = sourceOf({ finished })
  for (const gained of [['1', '2'], ['3', '2'], [], []]) assert.deepEqual(await next(), gained)
  await assert.rejects(next(), /returns a list of keys/)
})
