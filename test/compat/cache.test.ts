import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { test } from 'node:test'
import { runOrThrow } from '../harness/process.js'
import { scratchFolder } from '../support/system/scratch-folder.js'

/** A stand-in for `bind` grants the install lock at once, so that the test does not wait for running suites. */
const PROGRAM = `
  require('node:dgram').Socket.prototype.bind = function () {
    setImmediate(() => this.emit('listening'))
    return this
  }
  const { appendFile } = require('node:fs/promises')
  import(process.argv[1]).then(({ installed }) => {
    const install = () => installed('tool', 1, folder => (console.log('fills'), appendFile(folder + '/file', '')))
    return Promise.all([install(), install()])
  })`

test('two checks of one process that need the same program install it once', async context => {
  const cache = scratchFolder(context)
  const args = ['-e', PROGRAM, new URL('./cache.js', import.meta.url).href]
  const { stdout } = await runOrThrow(process.execPath, args, { env: { ...process.env, OTTLA_COMPAT: cache } })
  assert.equal(stdout, 'install tool\nfills\n')
  assert.equal(readdirSync(cache).length, 1)
})
