import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { cpSync, readdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { after, test } from 'node:test'
import { scratchFolder } from '../../support/system/scratch-folder.js'

const bundle = resolve('dist/bundle')
const folder = scratchFolder({ after })
cpSync(bundle, folder, { recursive: true })

/** Runs the step of the build on the folder, in a process for which `preload` comes first. */
function makeCache(preload: string) {
  writeFileSync(join(folder, 'preload.cjs'), preload)
  const args = ['--require', join(folder, 'preload.cjs'), resolve('dist/src/cli/make-code-cache.js'), folder]
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 })
  return { status, lines: stderr.trim().split('\n'), caches: readdirSync(folder).filter(name => /\.cache/.test(name)) }
}

test('the build creates the code cache and reports no problem', () => {
  const { status, lines, caches } = makeCache('')
  assert.deepEqual([status, lines], [0, ['']])
  assert.ok(caches.some(name => name.startsWith('broker.')))
  assert.ok(caches.some(name => name.startsWith('library.')))
})

test('if no port can be opened, the build continues without a cache and prints one line', () => {
  const { status, lines, caches } = makeCache(`
    require('node:net').Server.prototype.listen = function () {
      const error = Object.assign(new Error('listen EPERM: operation not permitted 127.0.0.1'), { code: 'EPERM' })
      process.nextTick(() => this.emit('error', error))
      return this
    }`)
  assert.deepEqual([status, caches], [0, []])
  const [reason, consequence, ...more] = lines
  assert.match(reason!, /^ottla: .*EPERM/)
  assert.match(consequence!, /^Cannot create the code cache, so starts take longer: .*did not start$/)
  assert.deepEqual(more, [])
})

test('if the cache cannot be written, the build continues', () => {
  const { status, lines, caches } = makeCache(`
    const fs = require('node:fs')
    const rename = fs.renameSync
    fs.renameSync = (from, to) => {
      if (to.endsWith('.cache')) throw new Error('no space left')
      rename(from, to)
    }
    require('node:module').syncBuiltinESMExports()`)
  assert.equal(status, 0)
  assert.deepEqual(lines, ['Cannot create the code cache, so starts take longer: no space left'])
  assert.deepEqual(caches, [])
})
