import { buildBatch } from '#protocol/records/build.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { buildFiller } from '#protocol/records/foreign-producers.js'

const WORD = /^(\d+)(?:-(\d+))?(?:p(\d)(?:\/(\d))?)?([ACEF])?(?:e(-?\d))?(?:=(\w*))?$/

/**
 * Builds one batch for each word. A word begins with the batch's base offset. By default, a batch has leader epoch 0,
 * and one record with an empty value and timestamp 1. Examples:
 *
 * - `3-5`: a batch for offsets 3 to 5, in which compaction has left only the last record
 * - `3e2`: a batch with leader epoch 2
 * - `3=x`: a batch whose record has the value x
 * - `3p7/1`: a transactional batch of producer 7, with producer epoch 1
 * - `3p7C`, `3p7A`: a COMMIT or ABORT marker of producer 7
 * - `3p7E`: a marker whose control record compaction has removed
 * - `3F`: a filler, which is a placeholder batch that only takes up an offset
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
