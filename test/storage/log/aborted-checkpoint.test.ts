import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PartitionLog } from '#storage/log/log.js'
import { marker, put } from '../support.js'
import { folder, inTransaction, segmentsOf, settled, watched } from './support.js'

const path = `${folder}/txnindex-checkpoint`

function abort(log: PartitionLog, producerId: number): void {
  put(log, ['a'], inTransaction(producerId))
  marker(log, 'ABORT', producerId)
}

test('the checkpoint lists the segments with aborted transactions, and is written only when they change', async () => {
  const { log, disk, device } = await segmentsOf([0, 0])
  const checkpoint = log.state.abortedCheckpoint
  const counts = () => [...checkpoint.read()!].map(([baseOffset, { count }]) => [baseOffset, count])
  assert.deepEqual([checkpoint.hasAborted, disk.exists(path)], [false, false])
  abort(log, 1)
  await log.sync()
  assert.deepEqual([checkpoint.hasAborted, counts()], [true, [[1, 1]]])
  assert.equal(log.state.segments[0]!.hasAbortedIndex, false)

  device.takeChanges()
  put(log, ['b'])
  await log.sync()
  assert.deepEqual(device.takeChanges(), ['write 1.log', 'sync 1.log'])

  log.truncateTo(2)
  await settled()
  assert.equal(disk.exists(path), false)
})

test('a malformed checkpoint lists nothing for certain, but a disk error is not mistaken for that', () => {
  const { log, disk, device } = watched()
  const checkpoint = log.state.abortedCheckpoint
  assert.deepEqual(checkpoint.read(), new Map())
  checkpoint.invalidate()
  assert.deepEqual([checkpoint.read(), device.takeChanges().at(-1)], [null, 'sync folder'])
  device.fail(/read txnindex-checkpoint/)
  assert.throws(() => checkpoint.read(), { code: 'EIO' })
  checkpoint.update()
  assert.equal(disk.exists(path), false)
})
