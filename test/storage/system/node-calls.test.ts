import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { scratchFolder } from '../../support/system/scratch-folder.js'

const skip = process.platform === 'win32' && 'Windows has no queues'

test('a stalled directory stops neither other directories nor crypto, even with a pool of four', { skip }, t => {
  const root = scratchFolder(t)
  const program = fileURLToPath(new URL('stalled-pool.js', import.meta.url))
  const env = { ...process.env, UV_THREADPOOL_SIZE: '4' }
  // The program also shows that idle workers do not keep the process alive: they would end only after the timeout.
  const options = { env, encoding: 'utf8', timeout: 25_000, killSignal: 'SIGKILL' } as const
  assert.equal(execFileSync(process.execPath, [program, root], options), 'done')
})
