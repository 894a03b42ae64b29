import { HttpError } from '../../../../base/http.js'
import { Deadline } from '../../../../base/retry.js'
import type { Client } from '../../../../kafka-client/client.js'
import type { TopicPartition } from '../../../../kafka-client/partitions.js'
import { type Batch, batchRecords, unreadable } from '../messages/batch-records.js'
import { BrowsedTopic, existingTopic } from '../messages/browsed-topic.js'
import type { NextMessage, Skipped } from './types.js'

const FETCH_BYTES = 256 * 1024
/** The time limit of the search, which may have to skip a very long aborted transaction. */
const SEARCH_MS_MAX = 2000

/** Finds the first message at or after an offset that a read_committed consumer would receive. */
export async function nextMessage(
  client: Client,
  { topic, partition, offset: from }: TopicPartition & { readonly offset: number },
): Promise<NextMessage> {
  const log = new BrowsedTopic(client, await existingTopic(client, topic, [partition]))
  const unavailable = () =>
    new HttpError(503, `partition ${partition} is unavailable. ${log.unavailable.get(partition) ?? 'Try again.'}`)
  const [bounds] = await log.bounds([partition])
  if (bounds === undefined) throw unavailable()
  const skipped = new Set<Skipped>(from < bounds.start ? ['deleted'] : [])
  const deadline = new Deadline(SEARCH_MS_MAX)
  let offset = Math.max(from, bounds.start)
  while (offset < bounds.end) {
    if (deadline.leftMs <= 0) return { outcome: 'unfinished', offset, skipped: [...skipped] }
    const batches = await log.fetch(bounds, offset, FETCH_BYTES)
    // Retention may have deleted the offset just now. Status 503 makes the page retry.
    if (batches === null || batches === 'deleted') throw unavailable()
    for (const batch of batches) {
      const { baseOffset, lastOffset, isControl } = batch.header
      const isAborted = batch.transaction === 'aborted'
      const found = isControl || isAborted ? undefined : firstOffsetOf(batch, offset)
      if ((found ?? baseOffset) > offset) skipped.add('compacted')
      if (found !== undefined) {
        return { outcome: found >= bounds.stable ? 'held' : 'found', offset: found, skipped: [...skipped] }
      }
      skipped.add(isControl ? 'marker' : isAborted ? 'aborted' : 'compacted')
      offset = lastOffset + 1
    }
  }
  return { outcome: 'end', offset: bounds.end, skipped: [...skipped] }
}

function firstOffsetOf(batch: Batch, from: number): number | undefined {
  try {
    const [record] = batchRecords(batch, from, Infinity)
    return record?.offset
  } catch (error) {
    // Report a damaged batch instead of skipping it, because a consumer would also stop there.
    throw new HttpError(422, unreadable(batch, error))
  }
}
