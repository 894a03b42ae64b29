import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NOWHERE, readMoveTarget, writeMoveTarget } from '#storage/log/move-target.js'
import { segmentsOf } from './support.js'

test('the target of a move is one file, which is renamed, and is durable after the next sync', async () => {
  const { log, device } = await segmentsOf([0])
  assert.equal(readMoveTarget(log), null)
  for (const [target, changes] of [
    ['a-B_c', ['create move-to.a-B_c', 'sync folder']],
    ['a-B_c', []],
    [NOWHERE, ['rename to move-to.nowhere', 'sync folder']],
  ] as const) {
    writeMoveTarget(log, target)
    await log.sync()
    assert.deepEqual([readMoveTarget(log), device.takeChanges()], [target, changes])
  }
})
