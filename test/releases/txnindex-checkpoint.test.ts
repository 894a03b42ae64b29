import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fileOf, folder } from '../storage/log/support.js'
import { marker, put, rig, startMs } from '../storage/support.js'

/** The file of a log in which producer 1 has aborted the transaction at the offsets 0 to 1. */
const SAMPLE = '0\n1\n0 1 3792426133\n'
/** The same file from 0.21.0, while the segment at offset 2 is damaged. Its row has no aborts. */
const WITH_EMPTY_ROW = '0\n2\n0 1 3792426133\n2 0 0\n'

test('a stored txnindex-checkpoint accepts its transaction index, and reveals the loss of it', async () => {
  const { log, disk, directory } = rig()
  put(log, ['aborted'], { producerId: 1, producerEpoch: 0, baseSequence: 0, isTransactional: true })
  marker(log, 'ABORT', 1)
  await directory.close(1, () => log.logEndOffset)
  const path = `${log.directoryPath}/txnindex-checkpoint`
  assert.equal(disk.readFile(path).toString(), SAMPLE)

  disk.remove(`${log.directoryPath}/00000000000000000000.txnindex`)
  const aborted = rig({}, disk).log.abortedTransactions(0, 2)
  assert.deepEqual(
    aborted.map(({ producerId, firstOffset }) => [producerId, firstOffset]),
    [[1, 0]],
  )
})

test('a stored row without aborts makes the next start search its segment for them', async () => {
  const { log, disk, directory } = rig()
  for (const producerId of [1, 2]) {
    put(log, ['aborted'], { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true })
    marker(log, 'ABORT', producerId)
    log.roll(startMs)
  }
  await directory.close(1, () => log.logEndOffset)

  disk.writeFile(`${folder}/txnindex-checkpoint`, Buffer.from(WITH_EMPTY_ROW))
  disk.remove(fileOf(2, '.txnindex'))
  const aborted = rig({}, disk).log.abortedTransactions(0, 4)
  assert.deepEqual(
    aborted.map(({ producerId }) => producerId),
    [1, 2],
  )
})
