import assert from 'node:assert/strict'
import { test } from 'node:test'
import { rebuildDerived } from '#storage/integrity/derived.js'
import { SegmentRewrite } from '#storage/integrity/rewrite.js'
import { prepareUpload } from '#storage/integrity/upload.js'
import type { PartitionLog } from '#storage/log/log.js'
import { planRetention } from '#storage/log/retention.js'
import { repairSnapshots } from '#storage/log/tiering/segment-copy.js'
import type { SimDisk } from '../../../support/disks/sim-disk.js'
import { corrupt, damageOf, examineAll, filled, flip, open, recover, reopen } from '../../integrity/support.js'
import { append, batchOf, marker, names, put, type Rig, startMs } from '../../support.js'
import { tiered } from '../../tiered-support.js'
import { fileOf, folder, inTransaction } from '../support.js'

const LOCAL_START = 1
const PRODUCER = 7
const ABORTED = [{ producerId: PRODUCER, firstOffset: 0 }]

/** Returns a log whose closed first segment has one record of an open transaction. */
function withOpenTransaction(producerId: number, opening: Parameters<typeof open>[1] = {}): Rig {
  const made = open(undefined, opening)
  append(made.log, batchOf(inTransaction(producerId)))
  made.log.roll(startMs)
  return made
}

/** Returns a log whose only record is in an open transaction, and only in the object store. */
async function withRemoteRecord() {
  const made = withOpenTransaction(PRODUCER, { config: tiered({ localRetentionBytes: 0 }) })
  const { log, disk } = made
  await log.sync()
  log.noteUploaded(0)
  log.deleteOldSegments(startMs, log.logEndOffset)
  assert.equal(log.localStartOffset, LOCAL_START)
  return { made, uploaded: disk.readFile(fileOf(LOCAL_START, '.snapshot')) }
}

async function abortAndRoll(log: PartitionLog): Promise<void> {
  marker(log, 'ABORT', PRODUCER)
  log.roll(startMs)
  put(log, ['plain'])
  await log.sync()
}

const lose = (pattern: RegExp) => (disk: SimDisk) => {
  for (const name of names(disk, folder)) if (pattern.test(name)) disk.remove(`${folder}/${name}`)
}

const remoteAborts = (log: PartitionLog) =>
  log.abortedTransactions(0, LOCAL_START, true).map(({ producerId, firstOffset }) => ({ producerId, firstOffset }))

/** Runs retention's and the repair's steps. `uploaded` is the object store's snapshot, or null if the store is down. */
async function repair(log: PartitionLog, uploaded: Buffer | null): Promise<void> {
  await examineAll(log)
  if (planRetention(log.state, startMs, log.logEndOffset).needsSync)
    await repairSnapshots(log.state, async () => uploaded)
  for (const segment of log.state.damagedSegments) await rebuildDerived(log, segment)
}

async function expectHealedOnlyByStore(log: PartitionLog, uploaded: Buffer): Promise<void> {
  assert.throws(() => remoteAborts(log), corrupt)
  await repair(log, null)
  assert.throws(() => remoteAborts(log), corrupt)
  await repair(log, uploaded)
  assert.deepEqual({ aborts: remoteAborts(log), damage: damageOf(log) }, { aborts: ABORTED, damage: [] })
}

/** Damages the segment that has only the marker, and replaces it with an intact one. */
async function rewriteMarker({ log, disk }: Rig): Promise<void> {
  const intact = Buffer.from(disk.readFile(fileOf(LOCAL_START, '.log')))
  flip(disk, fileOf(LOCAL_START, '.log'), intact.length - 2)
  await examineAll(log)
  const rewrite = new SegmentRewrite(log, log.state.damagedSegments, startMs)
  await rewrite.add([intact])
  await rewrite.finish({ kind: 'precaution', reason: 'a bit', timeMs: startMs }, 0)
}

test('a rewritten segment gets back the abort of a remote record, although its snapshot is lost', async () => {
  const { made, uploaded } = await withRemoteRecord()
  await abortAndRoll(made.log)
  const again = await reopen(made, lose(/1\.snapshot/))
  await rewriteMarker(again)
  await expectHealedOnlyByStore(again.log, uploaded)
})

test('a segment that has lost its transaction index and its snapshot is uploaded only with both restored', async () => {
  const { made, uploaded } = await withRemoteRecord()
  await abortAndRoll(made.log)
  const { indexes } = await prepareUpload(made.log, LOCAL_START)
  const { log } = await reopen(made, lose(/\.snapshot|\.txnindex/))
  await assert.rejects(prepareUpload(log, LOCAL_START), corrupt)
  await expectHealedOnlyByStore(log, uploaded)
  assert.deepEqual((await prepareUpload(log, LOCAL_START)).indexes, indexes)
})

test('recovery with a damaged snapshot does not forget the abort of a remote record', async () => {
  const { made, uploaded } = await withRemoteRecord()
  marker(made.log, 'ABORT', PRODUCER)
  const { log } = await recover(made, disk => flip(disk, fileOf(LOCAL_START, '.snapshot'), 3))
  await expectHealedOnlyByStore(log, uploaded)
})

test('the active segment still waits for the object store after another restart', async () => {
  const { made, uploaded } = await withRemoteRecord()
  marker(made.log, 'ABORT', PRODUCER)
  const { log } = await reopen(await reopen(made, lose(/1\.snapshot|1\.index|txnindex/)))
  await expectHealedOnlyByStore(log, uploaded)
})

test('an open remote transaction holds the last stable offset again after all snapshots were lost', async () => {
  const { made, uploaded } = await withRemoteRecord()
  const { log } = await reopen(made, lose(/\.snapshot/))
  put(log, ['plain'])
  assert.throws(() => remoteAborts(log), corrupt)
  await repair(log, uploaded)
  assert.equal(log.lastStableOffset(log.logEndOffset), 0)
})

test('an abort that arrives while its transaction is unknown is indexed later, despite rolls and a restart', async () => {
  const { made, uploaded } = await withRemoteRecord()
  const again = await reopen(made, lose(/\.snapshot/))
  put(again.log, ['plain'])
  again.log.roll(startMs)
  await abortAndRoll(again.log)
  await expectHealedOnlyByStore((await reopen(again)).log, uploaded)
})

test('a lost first snapshot stops no fetch if nothing needs it, and is not made up for a future replica', async () => {
  const { made } = await withRemoteRecord()
  await abortAndRoll(made.log)
  const { log } = await reopen(made, lose(/1\.snapshot/))
  log.loadHistory()
  assert.deepEqual(remoteAborts(log), ABORTED)
  await assert.rejects(log.localBeginning(), corrupt)
})

test('deleting the remote records ends the wait for the object store', async () => {
  const { made } = await withRemoteRecord()
  await abortAndRoll(made.log)
  const { log } = await reopen(made, lose(/\.snapshot|\.txnindex/))
  log.advanceStart(LOCAL_START)
  await repair(log, null)
  assert.deepEqual(damageOf(log), [])
})

test('a restart between a rewrite and the rebuild of its transaction index hides no abort', async () => {
  const made = withOpenTransaction(PRODUCER)
  await abortAndRoll(made.log)
  await rewriteMarker(made)
  const { log } = await recover(made)
  assert.throws(() => log.abortedTransactions(0, 1), corrupt)
  await repair(log, null)
  assert.equal(log.abortedTransactions(0, 1).length, 1)
})

test('a swap that the next start completes keeps the snapshot at its base offset', async () => {
  const { made, uploaded } = await withRemoteRecord()
  await abortAndRoll(made.log)
  const path = fileOf(LOCAL_START, '.log')
  const { disk } = await reopen(made, disk => disk.writeFile(`${path}.swap`, disk.readFile(path)))
  assert.deepEqual(disk.readFile(fileOf(LOCAL_START, '.snapshot')), uploaded)
})

test('a truncation of a whole damaged first segment keeps the open remote transaction', async () => {
  const { log, disk } = (await withRemoteRecord()).made
  await abortAndRoll(log)
  flip(disk, fileOf(LOCAL_START, '.txnindex'), 9)
  await examineAll(log)
  log.truncateTo(LOCAL_START)
  assert.equal(log.lastStableOffset(LOCAL_START), 0)
})

test('a transaction index still counts when a batch of its segment goes bad', async () => {
  const { log, disk } = withOpenTransaction(PRODUCER)
  await abortAndRoll(log)
  flip(disk, fileOf(1, '.log'), 70)
  assert.deepEqual(await examineAll(log), ['batches 1-2'])
  assert.equal(log.abortedTransactions(0, 1).length, 1)
})

test("another log's snapshot does not pass for the first one, which no local batch can contradict", async () => {
  const { made, uploaded } = await withRemoteRecord()
  const other = withOpenTransaction(8)
  const path = fileOf(LOCAL_START, '.snapshot')
  const { log } = await reopen(made, disk => disk.writeFile(path, other.disk.readFile(path)))
  assert.equal(log.state.producers.get(8), undefined)
  await repair(log, uploaded)
  assert.equal(log.state.producers.get(PRODUCER)?.transactionStart, 0)
})

test('a log that begins anew at the same offset accepts its new snapshot after a kill', async () => {
  const { made } = await withRemoteRecord()
  const other = withOpenTransaction(8)
  made.log.state.snapshots.remove(() => true)
  made.log.state.snapshots.storeFirst(LOCAL_START, other.disk.readFile(fileOf(LOCAL_START, '.snapshot')))
  const { log } = await recover(made, () => {}, { wasKilled: true })
  assert.equal(log.state.producers.get(8)?.transactionStart, 0)
})

test('producers that were replayed over a damaged segment are corrected when that segment is dropped', async () => {
  const made = withOpenTransaction(PRODUCER, { config: tiered({}) })
  const uploaded = made.disk.readFile(fileOf(1, '.snapshot'))
  const { log } = await reopen(made, lose(/0\.log|snapshot/))
  assert.equal(log.state.producers.get(PRODUCER), undefined)

  log.noteUploaded(0)
  await repairSnapshots(log.state, async () => uploaded)
  await log.sync()
  log.deleteOldSegments(startMs, 1)
  await repair(log, uploaded)
  assert.equal(log.state.producers.get(PRODUCER)?.transactionStart, 0)
})

test('a lost first segment stays while the store does not answer', async () => {
  const made = await filled({ config: tiered({}) })
  const uploaded = made.disk.readFile(fileOf(4, '.snapshot'))
  const { log } = await reopen(made, lose(/00\.log/))
  log.noteUploaded(11)
  const localStartAfter = async (answer: Buffer | null) => {
    await repair(log, answer)
    await log.sync()
    log.deleteOldSegments(startMs, 16)
    return log.localStartOffset
  }
  assert.equal(await localStartAfter(null), 0)
  assert.equal(await localStartAfter(uploaded), 4)
})

test('a transaction index that outlived a bad batch still counts after a restart, unlike an incomplete one', async () => {
  for (const isComplete of [true, false]) {
    const made = withOpenTransaction(PRODUCER)
    await abortAndRoll(made.log)
    if (!isComplete) await rewriteMarker(made)
    flip(made.disk, fileOf(1, '.log'), 70)
    await examineAll(made.log)
    const { log } = await reopen(made)
    assert.deepEqual(await examineAll(log), ['batches 1-2'])
    if (isComplete) assert.equal(log.abortedTransactions(0, 1).length, 1)
    else assert.throws(() => log.abortedTransactions(0, 1), corrupt)
  }
})
