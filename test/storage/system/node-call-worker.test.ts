import assert from 'node:assert/strict'
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { type NamedCall, NodeCallWorker } from '#storage/system/node-call-worker.js'
import { eventually } from '../../support/wait.js'

test('the reads and writes of a worker leave no buffers behind, and go on after an error', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-worker-'))
  const descriptor = openSync(join(folder, 'file'), 'w+')
  t.after(() => {
    closeSync(descriptor)
    rmSync(folder, { recursive: true })
  })
  const ready: boolean[] = []
  const worker = new NodeCallWorker({ onReady: () => void ready.push(true), onEnd: () => {} })
  await eventually(async () => assert.equal(ready.length, 1))
  const call = (name: NamedCall['name'], ...parameters: unknown[]) =>
    new Promise((resolve, reject) => {
      const settle = (error: unknown, result: unknown) => (error ? reject(error) : resolve(result))
      worker.run({ name, parameters, settle }, () => {})
    })

  assert.equal(await call('writev', descriptor, [Buffer.from('ab'), Buffer.from('cd')], 0), 4)
  await assert.rejects(call('writev', 2 ** 20, [Buffer.from('x')], 0), { code: 'EBADF' })
  assert.equal(await call('writev', descriptor, [Buffer.from('e')], 4), 1)
  const target = Buffer.from('......')
  assert.equal(await call('read', descriptor, target, 1, 5, 2), 3)
  assert.equal(target.toString(), '.cde..')

  const large = Buffer.alloc(1024 * 1024)
  await call('writev', descriptor, [large], 0)
  const before = process.memoryUsage().arrayBuffers
  for (let round = 0; round < 10; round++) await call('read', descriptor, large, 0, large.length, 0)
  assert.ok(process.memoryUsage().arrayBuffers - before < 3 * large.length)
})
