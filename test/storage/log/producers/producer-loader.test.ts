import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BATCH_BYTES, filled, flip, open, recordPath, reopen, suspectsOf } from '../../integrity/support.js'
import { put, startMs } from '../../support.js'
import { fileOf, inTransaction } from '../support.js'

/** Returns a log with the same offsets as `filled`, in which a transaction is open from offset 5 on. */
async function withOpenTransaction() {
  const made = open()
  for (let offset = 0; offset < 16; offset++) {
    if (offset % 4 === 0) made.log.roll(startMs)
    put(made.log, ['v00'], offset === 5 ? inTransaction(7) : {})
  }
  await made.log.sync()
  return made
}

test('the snapshot of another log opens no transaction', async () => {
  const other = await reopen(await withOpenTransaction())
  const snapshot = other.disk.readFile(fileOf(16, '.snapshot'))
  const made = await reopen(await filled(), disk => disk.writeFile(fileOf(16, '.snapshot'), snapshot))
  assert.deepEqual(
    { stable: made.log.lastStableOffset(16), restored: made.restored, suspects: suspectsOf(made) },
    { stable: 16, restored: [fileOf(16, '.snapshot')], suspects: [4] },
  )
})

test('a transaction stays open if its first batch is there, is unreadable, or was deleted', async () => {
  const intact = await reopen(await withOpenTransaction())
  const unreadable = await reopen(await withOpenTransaction(), disk => flip(disk, fileOf(4, '.log'), BATCH_BYTES + 9))
  const lost = await reopen(await withOpenTransaction(), disk => disk.remove(fileOf(4, '.log')))
  const deleted = await withOpenTransaction()
  deleted.log.advanceStart(6)
  for (const { log, restored } of [intact, unreadable, lost, await reopen(deleted)]) {
    const starts = log.activeProducers().map(producer => producer.currentTransactionStartOffset)
    assert.deepEqual({ starts, restored }, { starts: [5], restored: [] })
  }
})

test('a transaction stays open if compaction has removed its first batch', async () => {
  for (const count of [1, 3]) {
    const { log, restored } = await reopen(await withOpenTransaction(), disk => {
      const bytes = disk.readFile(fileOf(4, '.log'))
      const rest = bytes.subarray((1 + count) * BATCH_BYTES)
      disk.writeFile(fileOf(4, '.log'), Buffer.concat([bytes.subarray(0, BATCH_BYTES), rest]))
      for (const path of [recordPath, fileOf(4, '.index'), fileOf(4, '.timeindex')]) disk.remove(path)
    })
    assert.equal(log.lastStableOffset(16), 5)
    assert.ok(!restored.includes(fileOf(16, '.snapshot')))
  }
})
