/** Prepares the upload of a segment that stays damaged, so that readers get its intact batches, and only those. */
import { writeInt32, writeInt64 } from '#protocol/records/batch.js'
import { baseOffsetAt, lastOffsetAt, maxTimestampAt } from '../../segment/any-batch.js'
import type { Damage } from '../../segment/damage.js'
import type { ScannedBatch } from '../../segment/header-scan.js'

const INDEX_INTERVAL_BYTES = 16 * 1024
/** Where a batch has its length. */
const LENGTH_FIELD = { from: 8, to: 12 }

export interface DamagedCopy {
  readonly offsetIndex: Buffer
  readonly timeIndex: Buffer
  /** The byte ranges to upload as zeros: the length at the start of each damaged part, so that readers stop there. */
  readonly blanks: readonly (readonly [from: number, to: number])[]
}

/** Visits the intact batches of a segment, and lists the damage that it has passed. */
interface Scan {
  readonly damage: readonly Damage[]
  run(visit: (batch: ScannedBatch) => boolean): Promise<unknown>
}

/** Indexes the intact batches. The first one after each damaged part gets entries, so that a reader can begin there. */
export async function planDamagedCopy(scan: Scan, baseOffset: number): Promise<DamagedCopy> {
  const [offsets, times]: [Buffer[], Buffer[]] = [[], []]
  let [indexedAt, newest] = [0, { timestamp: -1, offset: 0, isIndexed: true }]
  const indexTime = (): void => {
    if (newest.isIndexed) return
    newest.isIndexed = true
    times.push(Buffer.alloc(12))
    writeInt64(times.at(-1)!, 0, newest.timestamp)
    writeInt32(times.at(-1)!, 8, newest.offset - baseOffset)
  }
  await scan.run(({ buffer, at, position }) => {
    const [timestamp, offset] = [maxTimestampAt(buffer, at), lastOffsetAt(buffer, at)]
    if (timestamp > newest.timestamp) newest = { timestamp, offset, isIndexed: false }
    const followsDamage = scan.damage.at(-1)?.endPosition === position
    if (!followsDamage && position - indexedAt < INDEX_INTERVAL_BYTES) return true
    indexedAt = position
    offsets.push(Buffer.alloc(8))
    writeInt32(offsets.at(-1)!, 0, (followsDamage ? baseOffsetAt(buffer, at) : offset) - baseOffset)
    writeInt32(offsets.at(-1)!, 4, position)
    indexTime()
    return true
  })
  indexTime()
  const blanks = scan.damage
    .filter(({ isServed }) => isServed !== true)
    .map(
      ({ position, endPosition }) =>
        [position + LENGTH_FIELD.from, Math.min(position + LENGTH_FIELD.to, endPosition)] as const,
    )
  return { offsetIndex: Buffer.concat(offsets), timeIndex: Buffer.concat(times), blanks }
}
