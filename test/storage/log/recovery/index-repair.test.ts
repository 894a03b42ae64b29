import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildControlBatch } from '#protocol/records/control.js'
import { offsetName } from '#storage/file-names.js'
import { LogState } from '#storage/log/log-state.js'
import { open, overwrite, reopen } from '../../integrity/support.js'
import { batchOf, marker, names, put, startMs } from '../../support.js'
import { tiered } from '../../tiered-support.js'
import type { Watched } from '../support.js'
import {
  batchOfSize,
  fileOf,
  folder,
  inTransaction,
  legacyMessage,
  loadFolder,
  segmentFiles,
  watched,
  withFiles,
} from '../support.js'

const checkpoint = `${folder}/txnindex-checkpoint`
const clean = { isClean: true }

/** Returns a closed log. The segments 0, 2 and 6 each have an aborted transaction, and segment 4 a committed one. */
async function closed(): Promise<Watched> {
  const made = watched()
  for (const [producerId, type] of (['ABORT', 'ABORT', 'COMMIT', 'ABORT'] as const).entries()) {
    put(made.log, ['a'], inTransaction(producerId))
    marker(made.log, type, producerId)
    made.log.roll(startMs)
  }
  await made.log.close()
  made.device.takeReads()
  return made
}

/**
 * Each case lists the files to remove, the files to empty, the segments that may be read,
 * and the files to be rebuilt.
 */
const cases: [removed: string[], emptied: string[], read: number[], rebuilt: string[]][] = [
  [[], [], [], []],
  [[], ['2.txnindex'], [0, 2], ['2.txnindex']],
  [['2.index'], [], [2], ['2.log']],
  [['4.index'], [], [2, 4], ['4.log']],
  [['2.txnindex'], [], [0, 2, 4, 6], ['2.txnindex']],
  [['2.index'], ['0.txnindex'], [0, 2], ['0.txnindex', '2.log']],
  [[], ['txnindex-checkpoint'], [0, 2, 4, 6], []],
  [['txnindex-checkpoint'], [], [], []],
  [['txnindex-checkpoint', '0.txnindex', '0.index'], [], [0], ['0.txnindex', '0.log']],
  [[], ['0.txnindex', '6.txnindex'], [0, 4, 6], ['0.txnindex', '6.txnindex']],
]

for (const [removed, emptied, read, rebuilt] of cases) {
  test(`a start without [${removed}] and with empty [${emptied}] reads [${read}] and rebuilds [${rebuilt}]`, async () => {
    const made = await closed()
    const pathOf = (name: string) => `${folder}/${name.replace(/^\d/, digit => offsetName(Number(digit)))}`
    const contents = () => names(made.disk, folder).map(name => [name, made.disk.readFile(`${folder}/${name}`)])
    const expected = contents()
    for (const name of removed) made.disk.remove(pathOf(name))
    for (const name of emptied) made.disk.writeFile(pathOf(name), Buffer.alloc(0))
    made.device.takeReads()

    const { log, recovery, device } = loadFolder(made, clean)
    const scanned = device.takeReads().flatMap(name => (name.endsWith('.log') ? Number.parseInt(name, 10) : []))
    const noted = recovery?.notes.map(note => /\d\.(log|txnindex)/.exec(note)?.[0]) ?? []
    assert.deepEqual([scanned, noted, log.state.abortedCheckpoint.hasAborted], [read, rebuilt, true])
    assert.deepEqual(contents(), expected)
  })
}

test('a start with intact transaction indexes writes nothing', async () => {
  const made = await closed()
  made.device.takeChanges()
  assert.deepEqual(loadFolder(made, clean).device.takeChanges(), [])
})

test('the checkpoint is emptied durably before a lost transaction index is restored', async () => {
  const made = await closed()
  made.disk.remove(fileOf(2, '.txnindex'))
  made.device.takeChanges()
  assert.deepEqual(
    loadFolder(made, clean)
      .device.takeChanges()
      .filter(change => !change.endsWith('.tmp')),
    ['replace txnindex-checkpoint', 'sync folder', 'replace 2.txnindex', 'sync folder', 'replace txnindex-checkpoint'],
  )
})

test('a transaction index that a crash may have lost is left to recovery, and casts no doubt on the others', async () => {
  const made = await closed()
  made.disk.remove(fileOf(6, '.txnindex'))
  const { log, recovery, device } = loadFolder(made, { recoveryPoint: 6 })
  assert.deepEqual([recovery?.notes, device.takeReads().includes('0.log')], [[], false])
  assert.ok(!device.takeChanges().includes('sync txnindex-checkpoint.tmp'), 'the checkpoint is not emptied')
  assert.equal(log.abortedTransactions(0, 8).length, 3)
})

test('a transaction index is emptied if its segment has no aborts, and a wrong checksum is corrected', async () => {
  const made = await closed()
  const expected = made.disk.readFile(checkpoint)
  made.disk.writeFile(fileOf(4, '.txnindex'), Buffer.from('garbage'))
  assert.deepEqual([loadFolder(made, clean).recovery?.notes.length, made.disk.fileSize(fileOf(4, '.txnindex'))], [1, 0])
  made.disk.writeFile(checkpoint, Buffer.from(expected.toString().replace(/^0 1 \d+/m, '0 1 5')))
  assert.deepEqual([loadFolder(made, clean).recovery, made.disk.readFile(checkpoint)], [null, expected])
})

test('a rebuild skips markers that are damaged or unreadable, and messages of an old format', () => {
  const producer = { producerId: 1, producerEpoch: 0, isTransactional: true }
  const abortAt = (baseOffset: number, bytes: number) =>
    buildControlBatch([{ type: 'ABORT', value: Buffer.alloc(bytes) }], 0, { ...producer, baseOffset })
  const batches = [
    batchOf(inTransaction(1)),
    abortAt(1, 6).fill(9, 17, 21),
    abortAt(2, 2),
    legacyMessage(3),
    abortAt(4, 6),
  ]
  const { log, disk } = loadFolder(withFiles({ '0.log': Buffer.concat(batches) }), clean)
  assert.ok(disk.exists(checkpoint))
  assert.deepEqual(log.abortedTransactions(0, 5), [
    { producerId: 1, firstOffset: 0, lastOffset: 4, lastStableOffset: 5 },
  ])
})

test('a rebuild says where a segment stops having complete batches', () => {
  const files = { '0.log': segmentFiles(0, 0, Buffer.alloc(30))['0.log']!, ...segmentFiles(1, 1) }
  const { recovery, log } = loadFolder(withFiles(files), clean)
  assert.match(recovery!.notes[1]!, /0\.log has no complete batch at byte 200/)
  assert.equal(log.state.abortedCheckpoint.hasAborted, false)
})

test('a scan for aborted transactions lets other work run after each 4 MiB', () => {
  const large = [0n, 1n, 2n, 3n].map(offset => {
    const batch = Buffer.from(batchOfSize(2 ** 20))
    batch.writeBigInt64BE(offset)
    return batch
  })
  const files = { ...segmentFiles(0, ...large, 4), 'txnindex-checkpoint': '' }
  assert.equal(loadFolder(withFiles(files), clean).yields, 1)
})

test('the producers are loaded once, and followed through the segments between two suspect ones', async context => {
  for (const removed of [[fileOf(0, '.txnindex')], [4, 6, 8].map(offset => fileOf(offset, '.index'))]) {
    const made = await closed()
    made.disk.writeFile(fileOf(8, '.log'), batchOf({ baseOffset: 8 }))
    for (const path of removed) made.disk.remove(path)
    const { mock } = context.mock.method(LogState.prototype, 'loadProducers')
    loadFolder(made, clean)
    assert.equal(mock.callCount(), 1)
    mock.restore()
  }
})

test('an entry of a damaged transaction index is not kept because it seems to concern remote records', async () => {
  const made = watched(tiered())
  made.log.restartAt({ ...(await made.log.localBeginning()), offset: 10, logStartOffset: 0 })
  put(made.log, ['a'], inTransaction(1))
  marker(made.log, 'ABORT', 1)
  await made.log.close()
  made.disk.open(fileOf(10, '.txnindex')).writeAt(17, Buffer.from([2]))
  assert.equal(loadFolder(made, clean).log.abortedTransactions(0, 12)[0]?.firstOffset, 10)
})

for (const [name, change] of [
  ['zeros', (bytes: Buffer) => bytes.fill(0)],
  ['a wrong bit', (bytes: Buffer) => bytes.fill(bytes.at(-2)! ^ 1, bytes.length - 2, bytes.length - 1)],
] as const) {
  test(`no transaction index is rebuilt from a COMMIT marker with ${name}, in its own or an earlier segment`, async () => {
    for (const rollsBetween of [true, false]) {
      const made = open()
      put(made.log, ['committed'], inTransaction(7))
      const from = made.log.size
      marker(made.log, 'COMMIT', 7)
      const to = made.log.size
      if (rollsBetween) made.log.roll(startMs)
      put(made.log, ['aborted'], inTransaction(7, 1))
      marker(made.log, 'ABORT', 7)
      made.log.roll(startMs)
      const path = fileOf(rollsBetween ? 2 : 0, '.txnindex')
      await made.log.sync()
      const index = made.disk.readFile(path)
      const { disk } = await reopen(made, disk => {
        overwrite(
          disk,
          fileOf(0, '.log'),
          from,
          change(Buffer.from(disk.readFile(fileOf(0, '.log')).subarray(from, to))),
        )
        disk.writeFile(checkpoint, Buffer.alloc(20))
      })
      assert.deepEqual(disk.readFile(path), index)
    }
  })
}
