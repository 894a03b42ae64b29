import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { SavedLog } from '#src/tools/transfer/source/saved-log.js'

const PRODUCER = { producerId: 1, producerEpoch: 0 }

/**
 * Simulates attempts to back up a compacted log, and returns whether the last attempt suspects that compaction has
 * removed a value. Each word lists the offsets that one attempt reads, one character per offset: `_` is a gap, `t` a
 * transactional record, `p` a plain record, and `c` a COMMIT marker.
 */
function suspectsValue(words: string): boolean {
  const log = Object.assign(new SavedLog({ topic: 'table', partition: 0 }, null), { isCompacted: true })
  let end = 0
  for (const word of words.split(' ')) {
    const batches = [...word].flatMap(letter => {
      const baseOffset = end++
      if (letter === '_') return []
      if (letter === 'c')
        return buildEndTransactionMarker({ type: 'COMMIT', coordinatorEpoch: 0, timestamp: 1, baseOffset, ...PRODUCER })
      const records = [{ offset: baseOffset, timestamp: 1, key: Buffer.from('k'), value: Buffer.from('v') }]
      return buildBatch({ baseOffset, records, ...(letter === 't' && { ...PRODUCER, isTransactional: true }) })
    })
    log.beginCut(0)
    log.setSample(0, end)
    log.take(Buffer.concat(batches), 0, 0)
  }
  return log.holes.areNew
}

test('after six transactions that each follow a gap of one offset, such a gap is no removed value', () => {
  assert.equal(suspectsValue(`${'_tc'.repeat(4)} _tc`), true)
  assert.equal(suspectsValue(`${'_tc'.repeat(5)} _tc`), false)
  assert.equal(suspectsValue(`${'_ttcp'.repeat(5)} _tc`), false)
})

test('any other gap may still be a removed value, and a transaction without a gap ends the series', () => {
  for (const last of ['__tc', '_p', '_t_tc', '_t_c', 'tc_tc']) {
    assert.equal(suspectsValue(`${'_tc'.repeat(8)} ${last}`), true, last)
  }
})
