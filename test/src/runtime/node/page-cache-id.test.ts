import assert from 'node:assert/strict'
import { copyFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { pageCacheId } from '#src/runtime/node/page-cache-id.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

test('the id stays until a file is replaced by its copy, and is unknown without the file', context => {
  const folder = scratchFolder(context)
  const file = join(folder, '.lock')
  assert.equal(pageCacheId([file]), null)
  writeFileSync(file, '')
  const id = pageCacheId([file])
  assert.equal(pageCacheId([file]), id)
  copyFileSync(file, `${file}.copy`)
  renameSync(`${file}.copy`, file)
  assert.notEqual(pageCacheId([file]), id)
})
