import { buildBatch } from '#protocol/records/build.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { buildFiller } from '#protocol/records/foreign-producers.js'

const WORD = /^(\d+)(?:-(\d+))?(?:p(\d)(?:\/(\d))?)?([ACEF])?(?:e(-?\d))?(?:=(\w*))?$/

/**
 * Builds one batch for each word, which begins with its offset. Each has one record, whose timestamp is 1.
 *
 *   3-5       compaction has left only the last record    3p7/1     a batch of producer 7 in its epoch 1
 *   3e2       the leader epoch is 2, and not 0            3p7C      a COMMIT marker; A is ABORT, and E an emptied one
 *   3=x       the value is x, and not empty               3F        a filler
 */
export function batchList(words: string): Buffer[] {
  return (words.match(/\S+/g) ?? []).map(word => {
    const [, base, last = base, producer, epoch = '0', type, leaderEpoch = '0', value = ''] = WORD.exec(word)!
    const place = { baseOffset: Number(base), partitionLeaderEpoch: Number(leaderEpoch) }
    const own = { ...place, producerId: Number(producer), producerEpoch: Number(epoch), isTransactional: true }
    if (type === 'F') return buildFiller(place.baseOffset)
    if (type === 'E') return buildBatch({ ...own, isControl: true, records: [], lastOffset: place.baseOffset })
    if (type) {
      const marker = { ...own, coordinatorEpoch: 0, timestamp: 1 }
      return buildEndTransactionMarker({ ...marker, type: type === 'C' ? 'COMMIT' : 'ABORT' })
    }
    const records = [{ offset: Number(last), timestamp: 1, key: null, value: Buffer.from(value) }]
    return buildBatch({ ...(producer ? { ...own, baseSequence: 0 } : place), records })
  })
}

export function batchesOf(words: string): Buffer {
  return Buffer.concat(batchList(words))
}
