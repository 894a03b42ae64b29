import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

const MODULE = './dist/src/runtime/node/temporary-directory.js'

/** Runs a program that makes temporary directories in `folder`; returns what it prints. */
function run(folder: string, program: string): string {
  const source = `import { makeTemporaryDirectory } from '${MODULE}'; ${program}`
  const env = { ...process.env, TMPDIR: folder }
  return execFileSync('sh', ['-c', '"$0" --input-type=module -e "$1" || true', process.execPath, source], {
    env,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
  }).trim()
}

const CRASH = `console.log(makeTemporaryDirectory().path); process.kill(process.pid, 'SIGKILL')`
const USE_AND_REMOVE = `await makeTemporaryDirectory().remove()`

test('a directory that a crashed process left behind is deleted by the next process', context => {
  const folder = scratchFolder(context)
  assert.ok(existsSync(run(folder, CRASH)))
  run(folder, USE_AND_REMOVE)
  assert.deepEqual(readdirSync(folder), [])
})

test('directories of running processes and those that others made stay', context => {
  const folder = scratchFolder(context)
  const crashed = join(run(folder, CRASH), '..', 'owner.json')
  const owner = { ...JSON.parse(readFileSync(crashed, 'utf8')), pid: process.pid, startTime: null }
  writeFileSync(crashed, JSON.stringify(owner))
  mkdirSync(join(folder, 'ottla-mine'))
  const before = readdirSync(folder)
  run(folder, USE_AND_REMOVE)
  assert.deepEqual(readdirSync(folder), before)
})

test('a process id that was assigned again does not protect a directory', {
  skip: process.platform !== 'linux',
}, context => {
  const folder = scratchFolder(context)
  const crashed = join(run(folder, CRASH), '..', 'owner.json')
  writeFileSync(crashed, JSON.stringify({ ...JSON.parse(readFileSync(crashed, 'utf8')), pid: process.pid }))
  run(folder, USE_AND_REMOVE)
  assert.deepEqual(readdirSync(folder), [])
})

test('a process that exits without removing its directory leaves nothing', context => {
  const folder = scratchFolder(context)
  assert.equal(run(folder, `makeTemporaryDirectory(); console.log('made')`), 'made')
  assert.deepEqual(readdirSync(folder), [])
})
