import assert from 'node:assert/strict'
import { test } from 'node:test'
import { expectCopied } from '#storage/log/tiering/tiering-invariants.js'
import { put, rig, startMs } from '../../support.js'
import { tiered } from '../../tiered-support.js'

test('deleting a segment without a copy, or before its producers are stored, violates an invariant', async () => {
  const { log } = rig(tiered())
  put(log, ['a', 'b'])
  log.roll(startMs)
  const deleting = () => expectCopied(log.state, log.state.active)
  log.noteUploaded(0)
  assert.throws(deleting, /local segments wait for their copy/)
  log.noteUploaded(1)
  assert.throws(deleting, /replicas know the remote part/)
  await log.sync()
  deleting()
})
