import assert from 'node:assert/strict'
import { test } from 'node:test'
import { marker, put, rig } from '../storage/support.js'

/** The file of a log in which producer 1 has aborted the transaction at the offsets 0 to 1. */
const SAMPLE = '0\n1\n0 1 3792426133\n'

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
