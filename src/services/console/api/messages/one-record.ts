import { HttpError } from '../../../../base/http.js'
import type { Transport } from '../../../../kafka-client/transport.js'
import { type Batch, type BatchRecord, batchRecords, unreadable } from './batch-records.js'
import { BrowsedTopic, existingTopic } from './browsed-topic.js'
import type { Position } from './types.js'

/** Reads the record at an offset, even if it is aborted or uncommitted. Rejects with the reason if there is none. */
export async function recordAt(
  client: Transport,
  topic: string,
  { partition, offset }: Position,
): Promise<{ readonly batch: Batch; readonly record: BatchRecord }> {
  const log = new BrowsedTopic(client, await existingTopic(client, topic, [partition]))
  const absent = (reason: string) =>
    new HttpError(404, `partition ${partition} has no message at offset ${offset}: ${reason}`)
  const [bounds] = await log.bounds([partition])
  if (bounds !== undefined && offset >= bounds.end) throw absent(`the next message gets offset ${bounds.end}`)
  const batches = bounds === undefined ? null : await log.fetch(bounds, offset, 1)
  if (batches === null) throw log.errorOf(partition)
  if (batches === 'deleted') throw absent('it was deleted')
  const batch = batches[0]!
  if (batch.header.isControl && batch.header.baseOffset === offset) throw absent('it is the marker of a transaction')
  try {
    const [record] = batchRecords(batch, offset, offset + 1)
    if (record !== undefined) return { batch, record }
  } catch (error) {
    throw new HttpError(422, unreadable(batch, error))
  }
  throw absent('compaction removed it')
}
