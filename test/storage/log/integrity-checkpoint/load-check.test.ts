import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checksumText } from '#storage/checkpoints/seal.js'
import { offsetName } from '#storage/file-names.js'
import { formatRecord } from '#storage/log/integrity-checkpoint/record-format.js'
import type { LogConfig } from '#storage/log/log-config.js'
import { setAsideName } from '#storage/set-aside/entry.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import {
  BATCH_BYTES,
  batchAt,
  corrupt,
  damageOf,
  examineAll,
  filled,
  flip,
  listed,
  type Opening,
  open,
  overwrite,
  recordPath,
  recover,
  reopen,
  stored,
  suspectsOf,
} from '../../integrity/support.js'
import { put, type Rig, rig, startMs, values } from '../../support.js'
import { basesOf, fileOf, folder, follow } from '../support.js'

const without =
  (...bases: number[]) =>
  (disk: SimDisk) => {
    for (const base of bases) disk.remove(fileOf(base, '.log'))
  }

test('lost first or middle segments keep the log start offset, and count as damaged', async () => {
  for (const start of [reopen, recover]) {
    const { log } = await start(await filled(), without(0, 8))
    assert.deepEqual([basesOf(log), log.logStartOffset, log.logEndOffset], [[0, 4, 8, 12], 0, 16])
    assert.deepEqual([damageOf(log), log.state.integrity.hasLostTail], [['unexamined 0-4', 'unexamined 8-12'], false])
    assert.throws(() => values(log, 4), corrupt)
  }
})

test('lost last segments shorten the log, which then takes appends', async () => {
  for (const [lost, end] of [
    [[12], 12],
    [[8, 12], 8],
    [[0, 4, 8, 12], 0],
  ] as const) {
    const made = await reopen(await filled(), without(...lost))
    assert.deepEqual([made.log.logEndOffset, made.log.state.integrity.hasLostTail, damageOf(made.log)], [end, true, []])
    assert.ok(listed(made.disk).every(base => base < made.log.activeBaseOffset))
    put(made.log, ['next'])
    assert.deepEqual(damageOf((await reopen(made)).log), [])
  }
})

test('a closed segment that has become the last one is set aside if it has the content of a later one', async () => {
  for (const start of [reopen, recover]) {
    const made = await filled()
    put(made.log, ['v16'])
    await made.log.sync()
    const { log, disk } = await start(made, disk => disk.rename(fileOf(12, '.log'), fileOf(8, '.log')))
    assert.deepEqual([log.logEndOffset, log.state.integrity.hasLostTail, values(log).length], [8, true, 8])
    const [entry] = disk.list(`/data/${setAsideName}`)
    assert.equal(disk.fileSize(`/data/${setAsideName}/${entry!.name}/${offsetName(8)}.log`), 5 * BATCH_BYTES)
  }

  const lengthened = await reopen(await filled(), disk => {
    without(12)(disk)
    disk.open(fileOf(8, '.log')).append([Buffer.from('rubbish')])
  })
  assert.equal(lengthened.log.logEndOffset, 12, 'its own batches stay')
})

test('a shorter last segment under the name of the one before it is no gap, whatever the record knows', async () => {
  for (const start of [reopen, recover]) {
    for (const knowledge of ['listed', 'compacted', 'none']) {
      const made = await filled()
      made.log.truncateTo(14)
      made.log.state.integrity.compactedBelow = knowledge === 'compacted' ? 12 : 0
      await made.log.sync()
      made.log.state.integrity.store()
      const { log, disk } = await start(made, disk => {
        disk.rename(fileOf(12, '.log'), fileOf(8, '.log'))
        if (knowledge === 'none') disk.remove(recordPath)
        else for (const suffix of ['.index', '.timeindex']) disk.remove(fileOf(12, suffix))
      })
      const entries = disk.list(`/data/${setAsideName}`).length
      assert.deepEqual([log.logEndOffset, log.state.integrity.hasLostTail, entries], [8, true, 1], knowledge)
    }
  }
})

test('a wrong offset in the first batch of the last segment costs no other batch, although it was closed', async () => {
  const { log } = await reopen(await filled(), disk => [without(12)(disk), flip(disk, fileOf(8, '.log'), 6)])
  assert.deepEqual([log.logEndOffset, values(log, 9)], [12, ['v09', 'v10', 'v11']])
})

/** Returns a log with the compacted segments 0 and 6 and the active segment 12. Its recovery point is 0. */
async function thinned(): Promise<Rig> {
  const made = open()
  for (const offsets of [[0, 5], [8, 11], [12]]) {
    made.log.roll(startMs)
    follow(made.log, ...offsets.map(offset => batchAt(offset)))
  }
  await made.log.sync()
  Object.assign(made.log.state.integrity, { compactedBelow: 12, gapsBelow: 0 }).store()
  made.log.state.recoveryPoint = 0
  return made
}

test('recovery keeps the batches after gaps of compaction, without the record or the later segments', async () => {
  const unrecorded = await recover(await thinned(), disk => disk.remove(recordPath))
  assert.deepEqual(values(unrecorded.log), ['v00', 'v05', 'v08', 'v11', 'v12'])

  const shortened = await recover(await thinned(), without(12))
  assert.deepEqual(values(shortened.log), ['v00', 'v05', 'v08', 'v11'])
  assert.deepEqual(values((await recover(shortened)).log), ['v00', 'v05', 'v08', 'v11'])
})

test('a closed segment that has become the last one is still checked against its digest', async () => {
  for (const start of [reopen, recover]) {
    const made = open(new SimDisk(), { config: { cleanupPolicy: { compact: true, delete: false } } })
    made.log.roll(startMs)
    put(made.log, ['first'])
    made.log.roll(startMs)
    put(made.log, ['second'])
    await made.log.sync()
    await examineAll(made.log)
    await made.log.sync()

    // Damage a batch's leader epoch, which its CRC does not cover. Also remove the epoch file, so that it is rebuilt
    // from the damaged batches.
    const { log } = await start(made, disk => {
      without(1)(disk)
      disk.remove(`${folder}/leader-epoch-checkpoint`)
      flip(disk, fileOf(0, '.log'), 15, 4)
    })
    assert.deepEqual([basesOf(log), await examineAll(log)], [[0, 1], ['batches 0-1']])
  }
})

test('an intact log has no damage after a stop, a kill or a truncation', async () => {
  for (const start of [reopen, recover]) {
    const made = await start(await filled())
    assert.deepEqual(
      [damageOf(made.log), made.log.state.integrity.hasLostTail, made.log.state.integrity.isDirty],
      [[], false, false],
    )
    made.log.truncateTo(6)
    put(made.log, ['a longer value'])
    const { log } = await start(made)
    assert.deepEqual([damageOf(log), log.logEndOffset, log.state.integrity.hasLostTail], [[], 7, false])
  }
})

test('a record is void after Kafka or an older version has run, or if it is damaged', async () => {
  const other = await reopen(await filled(), without(0, 8), { id: 'b', isNew: true })
  const { integrity } = other.log.state
  assert.deepEqual([basesOf(other.log), damageOf(other.log), other.restored], [[4, 12], [], []])
  assert.deepEqual(
    [integrity.deletedBelow, integrity.gapsBelow, integrity.compactedBelow, other.disk.exists(recordPath)],
    [4, 16, 0, false],
  )
  await other.log.sync()
  assert.deepEqual([stored(other.disk).lineage, listed(other.disk)], ['b', [4]])

  const edit = (disk: SimDisk) => [flip(disk, recordPath, 30), without(0)(disk)]
  const config = { cleanupPolicy: { compact: true, delete: false } }
  const damaged = await reopen(await filled({ config }), edit)
  assert.deepEqual(
    [damaged.restored, damaged.log.state.integrity.deletedBelow, damaged.log.state.integrity.compactedBelow],
    [[recordPath], 0, 12],
  )
})

test('the record of another partition is not believed', async () => {
  const swap = (disk: SimDisk) =>
    disk.replaceFile(recordPath, formatRecord({ ...stored(disk), log: 'events-1', firstOffset: 8 }))
  const { log, restored } = await reopen(await filled(), swap)
  assert.deepEqual([basesOf(log), damageOf(log), restored], [[0, 4, 8, 12], [], [recordPath]])
})

test('the start reports a lost end, although it has truncated nothing', async () => {
  const notesOf = ({ report }: Rig) => report.recoveries.flatMap(({ notes }) => notes)
  const shortened = await reopen(await filled(), without(12))
  assert.deepEqual(notesOf(shortened), [
    'The log may have lost records: its checkpoints or indexes lie beyond its end offset 12',
  ])
  assert.deepEqual(notesOf(await reopen(await filled())), [])
})

test('deleted records stay deleted without the checkpoint of the log start offsets', async () => {
  for (const offset of [2, 16]) {
    const made = await filled()
    made.log.advanceStart(offset)
    const { log } = await reopen(made, disk => disk.remove('/data/log-start-offset-checkpoint'))
    assert.equal(log.logStartOffset, offset)
  }
})

test('a directory without a lineage ignores records, and writes none', async () => {
  const made = await filled()
  await made.directory.close(7, log => log.logEndOffset)
  const before = made.disk.readFile(recordPath)
  const { log } = rig({}, made.disk)
  log.roll(startMs)
  log.truncateTo(2)
  await log.sync()
  assert.deepEqual(made.disk.readFile(recordPath), before)
})

test('a log with one segment needs no record', async () => {
  const made = open()
  put(made.log, ['a'])
  await made.log.sync()
  const { log, disk } = await reopen(made, undefined, { id: 'b', isNew: true })
  await log.sync()
  assert.deepEqual([disk.exists(recordPath), log.state.integrity.gapsBelow], [false, 0])
})

test('recovery skips damage among synced batches, and keeps the later ones', async () => {
  const made = await filled()
  made.log.state.recoveryPoint = 15
  const { log } = await recover(made, disk => flip(disk, fileOf(12, '.log'), 2 * BATCH_BYTES - 2))
  assert.deepEqual([damageOf(log), log.logEndOffset, values(log, 14)], [['unexamined 13-14'], 16, ['v14', 'v15']])
})

test('a wrong offset or epoch in the last batch is cut off, and reported as a lost tail', async () => {
  for (const start of [reopen, recover]) {
    const { log } = await start(await filled(), disk => flip(disk, fileOf(12, '.log'), 3 * BATCH_BYTES + 6))
    assert.deepEqual([log.logEndOffset, log.state.integrity.hasLostTail], [15, true])
  }
  const { log } = await recover(await filled(), disk =>
    overwrite(disk, fileOf(12, '.log'), 3 * BATCH_BYTES + 15, Buffer.of(10)),
  )
  assert.deepEqual([log.logEndOffset, log.latestEpoch], [15, 0])
})

test('a log that another program wrote may have gaps only in its old records', async () => {
  const made = await reopen(await filled(), undefined, { id: 'b', isNew: true })
  await made.log.sync()
  put(made.log, ['new'])
  const { log } = await recover(made, disk => flip(disk, fileOf(12, '.log'), 4 * BATCH_BYTES + 7), { id: 'b' })
  assert.equal(log.logEndOffset, 16)
})

test('after a kill, damage among unsynced batches costs no later batch, and a torn end is cut', async () => {
  const made = await filled()
  made.log.state.recoveryPoint = 12
  const edit = (disk: SimDisk) => {
    flip(disk, fileOf(12, '.log'), BATCH_BYTES - 2)
    disk.open(fileOf(12, '.log')).truncate(4 * BATCH_BYTES - 1)
  }
  const { log } = await recover(made, edit, { wasKilled: true })
  assert.deepEqual([damageOf(log), values(log, 13)], [['unexamined 12-13'], ['v13', 'v14']])
})

test('after a kill, a batch behind damage cannot move the log end further than those bytes explain', async () => {
  const made = await filled()
  made.log.state.recoveryPoint = 12
  const edit = (disk: SimDisk) => {
    flip(disk, fileOf(12, '.log'), 3 * BATCH_BYTES - 2)
    flip(disk, fileOf(12, '.log'), 3 * BATCH_BYTES + 4)
  }
  const { log, disk } = await recover(made, edit, { wasKilled: true })
  assert.deepEqual([log.logEndOffset, log.state.integrity.hasLostTail], [14, true])
  assert.equal(disk.list(`/data/${setAsideName}`).length, 1)
})

test('a damaged last batch is a lost tail after a kill, and a torn write after a crash', async () => {
  for (const wasKilled of [true, false]) {
    const made = await filled()
    put(made.log, ['v16'])
    const { log } = await recover(made, disk => flip(disk, fileOf(12, '.log'), 5 * BATCH_BYTES - 2), { wasKilled })
    assert.deepEqual([log.logEndOffset, log.state.integrity.hasLostTail], [16, wasKilled])
  }
})

test('recovery keeps a leader epoch that begins in a damaged batch', async () => {
  const made = await filled()
  made.log.state.recoveryPoint = 0
  const { log } = await recover(made, disk => flip(disk, fileOf(0, '.log'), BATCH_BYTES - 2), { wasKilled: true })
  assert.deepEqual([damageOf(log), log.epochEntries()], [['unexamined 0-1'], [[0, 0]]])
})

test('a lost record puts the start in doubt only if segments may be missing before it', async () => {
  const tiering = { localRetentionMs: -1, localRetentionBytes: -1, isCopyDisabled: false } as NonNullable<
    LogConfig['tiering']
  >
  const doubtOf = async (start: number, lost: number[], opening: Opening = {}) => {
    const made = await filled()
    made.log.advanceStart(start)
    const { log } = await reopen(made, disk => [disk.remove(recordPath), without(...lost)(disk)], opening)
    return log.state.integrity.doubtedStart
  }
  assert.deepEqual(
    [await doubtOf(0, [0]), await doubtOf(0, []), await doubtOf(5, [0]), await doubtOf(0, [4, 8, 12])],
    [4, 0, 0, -1],
  )
  assert.deepEqual(
    [await doubtOf(4, [0], { config: { tiering } }), await doubtOf(0, [0], { id: 'b', isNew: true })],
    [0, -1],
  )
  assert.equal(await doubtOf(0, [0], { config: { tiering } }), 4)
})

test('indexes without a segment show that a log without any checkpoint has lost its records', async () => {
  const hasLost = async (...suffixes: string[]) => {
    const made = open()
    put(made.log, ['x'])
    const { log } = await recover(made, disk => suffixes.map(suffix => disk.remove(fileOf(0, suffix))))
    return log.state.integrity.hasLostTail
  }
  assert.deepEqual([await hasLost(), await hasLost('.index'), await hasLost('.log')], [false, false, true])
})

test('a synced last batch must have a leader epoch that the checkpoint knows', async () => {
  const endOf = async (isSynced: boolean) => {
    const made = await filled()
    if (!isSynced) put(made.log, ['x'])
    const count = isSynced ? 4 : 5
    const { log } = await recover(made, disk => flip(disk, fileOf(12, '.log'), (count - 1) * BATCH_BYTES + 15))
    return [log.logEndOffset, log.epochEntries().length]
  }
  assert.deepEqual([await endOf(true), await endOf(false)].map(String), ['15,1', '17,2'])
})

test('a doubted start gets no checkpoint, and an upload up to it ends the doubt', async () => {
  const { log } = await reopen(await filled(), disk => [disk.remove(recordPath), without(0)(disk)])
  const { state } = log
  state.folder.namesChanged()
  const seen = [2, 3].map(offset => {
    state.highestRemoteOffset = offset
    return `${state.integrity.isStartDoubted} ${state.hasOwnStart}`
  })
  assert.deepEqual(seen, ['true false', 'false true'])
})

test('a damaged record and a lost checkpoint are no reason to believe a last batch whose base offset has grown', async () => {
  const edit = (disk: SimDisk) => {
    flip(disk, recordPath, 30)
    disk.remove('/data/recovery-point-offset-checkpoint')
    flip(disk, fileOf(12, '.log'), 3 * BATCH_BYTES + 7, 32)
  }
  const endOf = async (opening: Opening) => (await reopen(await filled(), edit, opening)).log.logEndOffset
  assert.deepEqual([await endOf({}), await endOf({ id: 'b', isNew: true })], [15, 48])
})

test('a synced segment that the record does not list is suspected', async () => {
  const made = await filled()
  const old = formatRecord({ ...stored(made.disk), segments: stored(made.disk).segments.slice(0, 2) })
  assert.deepEqual(suspectsOf(await reopen(made, disk => disk.writeFile(recordPath, old))), [8])
  assert.deepEqual(suspectsOf(await reopen(await filled())), [])
})

test('a record is stale if the cleaner has passed a segment that it does not know to be compacted', async () => {
  const doubtOf = async (compactedBelow: number, cleanedOffset: number) => {
    const made = await filled()
    made.log.state.integrity.compactedBelow = compactedBelow
    made.log.storeIntegrity()
    made.directory.checkpointCleanerOffset(made.log, cleanedOffset)
    return (await reopen(made)).log.state.integrity.doubtedStart
  }
  assert.deepEqual(
    [await doubtOf(0, 0), await doubtOf(4, 4), await doubtOf(4, 5), await doubtOf(8, 5)],
    [-1, -1, 0, -1],
  )
})

test('a record of a later version is not used, and a tiered log never starts earlier than it says', async () => {
  const made = await filled()
  const json = JSON.stringify({ ...stored(made.disk), version: 2 })
  const edit = (disk: SimDisk): void => {
    disk.writeFile(recordPath, Buffer.from(`${json}\n${checksumText(Buffer.from(json))}\n`))
    without(0)(disk)
  }
  const tiering = { localRetentionMs: -1, localRetentionBytes: -1, isCopyDisabled: false } as LogConfig['tiering']
  const { log, restored } = await reopen(made, edit, { config: { tiering: tiering! } })
  const { isStartDoubted, mayStartEarlier } = log.state.integrity
  assert.deepEqual([restored, isStartDoubted, mayStartEarlier], [[recordPath], true, false])
})

test("a cleaner's checkpoint without its seal counts only as far as the record confirms it", async () => {
  const made = await filled()
  made.log.state.integrity.compactedBelow = 4
  made.log.storeIntegrity()
  made.directory.checkpointCleanerOffset(made.log, 12)
  const { log } = await reopen(made, disk => {
    for (const { name } of disk.list('/data')) if (name.endsWith('.crc')) disk.remove(`/data/${name}`)
  })
  const { cleanedOffset, integrity } = log.state
  assert.deepEqual({ cleanedOffset, isDoubted: integrity.isDoubted }, { cleanedOffset: 4, isDoubted: false })
})

test('after a clean shutdown, damage costs no later batch, even if the recovery point is lost', async () => {
  const { log } = await reopen(await filled(), disk => {
    disk.remove('/data/recovery-point-offset-checkpoint')
    flip(disk, fileOf(12, '.log'), BATCH_BYTES - 2)
  })
  assert.deepEqual({ end: log.logEndOffset, damage: damageOf(log) }, { end: 16, damage: ['unexamined 12-13'] })
})
