import assert from 'node:assert/strict'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { recordsIn } from '../../sim/client/reader.js'
import type { fetchPartition } from '../clients/partition-requests.js'

/**
 * Reads a partition from `start` to its high watermark, and returns the values by offset. With `isCommitted`, it ends
 * at the last stable offset, and `fetchAt` must ask for `read_committed`. An error or an empty response before the end
 * throws, so `fetchAt` must retry where those are allowed.
 */
export async function readLog(
  name: string,
  fetchAt: (offset: number) => ReturnType<typeof fetchPartition>,
  { start = 0, isCommitted = false, textOf = (value: Buffer) => value.toString() } = {},
): Promise<Map<number, string>> {
  const values = new Map<number, string>()
  for (let from = start; ;) {
    const data = await fetchAt(from)
    assert(
      data.errorCode === ErrorCode.NONE && 'highWatermark' in data,
      `Fetch of ${name} at offset ${from} gets ${errorName(data.errorCode)}`,
    )
    const { records, next } = recordsIn(data.records ?? Buffer.alloc(0), from, name, data.abortedTransactions, textOf)
    for (const { offset, value } of records) values.set(offset, value)
    if (next >= (isCommitted ? data.lastStableOffset : data.highWatermark)) return values
    assert(next > from, `${name} returns no records at offset ${from}`)
    from = next
  }
}
