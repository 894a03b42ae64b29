import { HttpError } from '../../../../base/http.js'
import { Deadline } from '../../../../base/retry.js'
import type { Client } from '../../../../kafka-client/client.js'
import type { TopicPartition } from '../../../../kafka-client/partitions.js'
import { type Batch, type BatchRecord, batchRecords, unreadable } from '../messages/batch-records.js'
import { type Bounds, BrowsedTopic, existingTopic } from '../messages/browsed-topic.js'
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
  const [bounds] = await log.bounds([partition])
  if (bounds === undefined) throw log.errorOf(partition)
  return searchPartition(log, bounds, from, { fetchBytes: FETCH_BYTES, deadline: new Deadline(SEARCH_MS_MAX) })
}

/** Does the search of `nextMessage` in a partition whose bounds are known. */
export async function searchPartition(
  log: BrowsedTopic,
  bounds: Bounds,
  from: number,
  { fetchBytes, deadline }: { readonly fetchBytes: number; readonly deadline: Deadline },
): Promise<NextMessage> {
  const skipped = new Set<Skipped>(from < bounds.start ? ['deleted'] : [])
  let offset = Math.max(from, bounds.start)
  while (offset < bounds.end) {
    if (deadline.leftMs <= 0) return { outcome: 'unfinished', offset, skipped: [...skipped] }
    const batches = await log.fetch(bounds, offset, fetchBytes)
    // Retention may have deleted the offset just now.
    if (batches === null || batches === 'deleted') throw log.errorOf(bounds.partition)
    for (const batch of batches) {
      const { baseOffset, lastOffset, isControl } = batch.header
      const isAborted = batch.transaction === 'aborted'
      const found = isControl || isAborted ? undefined : firstRecordOf(batch, offset)
      if ((found?.offset ?? baseOffset) > offset) skipped.add('compacted')
      if (found !== undefined) {
        const outcome = found.offset >= bounds.stable ? 'held' : 'found'
        return { outcome, offset: found.offset, timestamp: found.timestamp, skipped: [...skipped] }
      }
      skipped.add(isControl ? 'marker' : isAborted ? 'aborted' : 'compacted')
      offset = lastOffset + 1
    }
  }
  return { outcome: 'end', offset: bounds.end, skipped: [...skipped] }
}

function firstRecordOf(batch: Batch, from: number): BatchRecord | undefined {
  try {
    const [record] = batchRecords(batch, from, Infinity)
    return record
  } catch (error) {
    // Report a damaged batch instead of skipping it, because a consumer would also stop there.
    throw new HttpError(422, unreadable(batch, error))
  }
}
