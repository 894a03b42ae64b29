/** Another program deletes or changes files, while the log is open or between two starts. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SimDisk } from '../../support/disks/sim-disk.js'
import { fileOf, folder, inTransaction } from '../log/support.js'
import { marker, put, startMs, values } from '../support.js'
import { BATCH_BYTES, batchAt, damageOf, filled, flip, open, recover, reopen, suspectsOf } from './support.js'

for (const name of ['00000000000000000016.snapshot', '00000000000000000012.timeindex', 'leader-epoch-checkpoint']) {
  test(`${name} may be deleted before a queued log has read it`, async () => {
    const made = await reopen(await filled(), undefined, { mode: 'queued' })
    made.disk.remove(`${folder}/${name}`)
    put(made.log, ['next'])
    await made.directory.close(7, log => log.logEndOffset)
    assert.deepEqual([made.failures, values(open(made.disk).log).length], [[], 17])
  })
}

for (const mode of ['inline', 'adaptive', 'queued'] as const) {
  test(`an append in the mode ${mode} overwrites bytes that were added to the active segment`, async () => {
    const made = await reopen(await filled(), undefined, { mode })
    made.disk.open(fileOf(12, '.log')).append([batchAt(0), batchAt(1)])
    for (const value of ['one', 'two']) {
      await made.log.prepare()
      put(made.log, [value])
      await made.log.whenWritten()
    }
    assert.deepEqual([made.failures, values(made.log, 15)], [[], ['v15', 'one', 'two']])
    assert.equal(made.disk.fileSize(fileOf(12, '.log')), 6 * BATCH_BYTES)
  })
}

test('a first segment that is lost before the record lists it makes the log doubt its start', async () => {
  const isDoubted = async (lose: (disk: SimDisk) => void): Promise<boolean> => {
    const made = open()
    put(made.log, ['first'])
    made.log.storeIntegrity()
    made.disk.holdSyncs()
    made.log.roll(startMs)
    put(made.log, ['second'])
    const disk = made.disk.killed()
    lose(disk)
    return open(disk).log.integrity.isStartDoubted
  }
  assert.equal(await isDoubted(disk => disk.remove(fileOf(0, '.log'))), true)
  assert.equal(await isDoubted(disk => disk.rename(fileOf(0, '.log'), fileOf(0, '.log.deleted'))), false)
})

test('a raised base offset in a closed segment does not move the end of an only replica', async () => {
  const opening = { config: { cleanupPolicy: { compact: true, delete: false } }, isOnlyReplica: () => true }
  const raise = (disk: SimDisk) => flip(disk, fileOf(4, '.log'), 3 * BATCH_BYTES + 6, 16)
  const { log } = await recover(await filled(opening), raise, opening)
  assert.deepEqual([log.logEndOffset, damageOf(log)], [16, ['unexamined 4-8']])
})

test('a damaged transaction index is not rebuilt from a damaged segment', async () => {
  const damageAfter = async (hitsBatch: boolean): Promise<string[]> => {
    const made = open()
    put(made.log, ['aborted'], inTransaction(7))
    marker(made.log, 'ABORT', 7)
    made.log.roll(startMs)
    await made.log.sync()
    const { log } = await reopen(made, disk => {
      flip(disk, fileOf(0, '.txnindex'), 17)
      // This is the lowest byte of the producer id.
      if (hitsBatch) flip(disk, fileOf(0, '.log'), 50)
    })
    return damageOf(log)
  }
  assert.deepEqual([await damageAfter(false), await damageAfter(true)], [[], ['unexamined 0-2']])
})

test('a truncation reports damage that hides the timestamps before it', async () => {
  const made = await filled({ config: { indexIntervalBytes: 4096 } })
  flip(made.disk, fileOf(12, '.log'), 10)
  made.log.state.active.truncate(3 * BATCH_BYTES, 15)
  assert.deepEqual(suspectsOf(made), [12])
})

test('a last batch that ends before it begins does not lower the end of a log that Kafka has written', async () => {
  const negate = (disk: SimDisk) => flip(disk, fileOf(12, '.log'), 3 * BATCH_BYTES + 23, 0x80)
  const { log } = await reopen(await filled(), negate, { id: 'other', isNew: true })
  assert.deepEqual([log.logEndOffset, values(log).length], [15, 15])
})
