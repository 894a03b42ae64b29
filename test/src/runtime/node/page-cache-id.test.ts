import assert from 'node:assert/strict'
import { copyFileSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { pageCacheId } from '#src/runtime/node/page-cache-id.js'

test('the id stays until a file is replaced by its copy, and is unknown without the file', context => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-page-cache-'))
  context.after(() => rmSync(folder, { recursive: true }))
  const file = join(folder, '.lock')
  assert.equal(pageCacheId([file]), null)
  writeFileSync(file, '')
  const id = pageCacheId([file])
  assert.equal(pageCacheId([file]), id)
  copyFileSync(file, `${file}.copy`)
  renameSync(`${file}.copy`, file)
  assert.notEqual(pageCacheId([file]), id)
})
