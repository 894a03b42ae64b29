import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { SlowCalls } from '../../../support/slow/calls.js'

const skip = process.platform !== 'linux' && 'slow calls need Linux'

for (const poolThreads of ['4', '64']) {
  test(`names that hang are looked up once, and delay no other name, with a pool of ${poolThreads}`, { skip }, t => {
    const calls = new SlowCalls()
    t.after(calls.close)
    const deadNames = [0, 1, 2, 3].map(index => `dead-${index}.test`)
    for (const name of deadNames) calls.failLookups(name, 60_000)
    calls.failLookups('broken.test', 1)
    const program = fileURLToPath(new URL('slow-names.js', import.meta.url))
    const env = { ...calls.env, UV_THREADPOOL_SIZE: poolThreads }
    const options = { env, encoding: 'utf8', timeout: 30_000, killSignal: 'SIGKILL' } as const
    const { stdout, stderr } = spawnSync(process.execPath, [program], options)
    assert.equal(stdout, 'done', stderr)
    assert.deepEqual(
      deadNames.map(name => calls.delayed(name)),
      [1, 1, 1, 1],
    )
  })
}
