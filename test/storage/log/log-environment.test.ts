import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ColdRead } from '#storage/directory-io.js'
import { LogError } from '#storage/log-error.js'
import { rig } from '../support.js'
import { diskError, isPending, offline, segmentsOf, takeOffline } from './support.js'

test('only a disk error takes the directory offline, and only the first one is reported', () => {
  const { log, failures } = rig()
  const { environment } = log.state
  const harmless = [new LogError('CORRUPT_MESSAGE', ''), new ColdRead('', async () => {}), new TypeError('a bug')]
  for (const error of harmless) assert.equal(environment.fail('reading', error), error)
  assert.deepEqual([log.failure, failures], [null, []])

  for (const code of ['ENOSPC', 'EIO']) {
    const cause = diskError(code)
    assert.throws(() => assert.fail(environment.fail('writing', cause)), { ...offline, cause, message: /ENOSPC/ })
  }
  assert.deepEqual(failures, [log.failure])
})

test('an offline directory starts no operation', async () => {
  const { log } = rig()
  const { environment } = log.state
  takeOffline(log)
  const run = () => assert.fail('the operation ran')
  assert.throws(() => environment.guarded('writing', run), offline)
  await assert.rejects(environment.guardedAsync('writing', run), offline)
})

test('a sync of the directory covers only the names that had changed when it began', async () => {
  const { log, device } = await segmentsOf([0])
  const { environment } = log.state
  const release = device.hold('/data')
  const first = environment.namesChanged()
  const waiting = [environment.syncNames(first), environment.syncNames(first)]
  const second = environment.namesChanged()
  assert.deepEqual([await isPending(waiting[0]!), environment.areNamesSynced(first)], [true, false])
  release()
  await Promise.all(waiting)
  assert.deepEqual([environment.areNamesSynced(first), environment.areNamesSynced(second)], [true, false])
  assert.deepEqual(device.takeChanges(), ['sync /data'])

  device.fail(/syncDirectory/)
  await assert.rejects(environment.syncNames(), offline)
  assert.equal(environment.areNamesSynced(second), false)
})

test('data counts as cached until exactly recentBytesMax newer bytes have been appended', () => {
  const { environment } = rig().log.state
  environment.bytesAppended = 10 + environment.recentBytesMax
  assert.deepEqual([environment.isCached(11), environment.isCached(10)], [true, false])
})
