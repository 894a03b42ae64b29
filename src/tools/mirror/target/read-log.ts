import { ErrorCode } from '#protocol/errors.js'
import * as batch from '#protocol/records/batch.js'
import { readRecords, type StoredRecord } from '#protocol/records/reader.js'
import { ZERO_UUID } from '#protocol/schema.js'
import type { Client } from '../../../kafka-client/client.js'
import { checked, Failure, refusal } from '../../../kafka-client/failure.js'
import { fetchFromLeader } from '../../../kafka-client/leader-requests.js'
import { nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import { recycleFrame } from '../../../peers/spare-frames.js'

/** A larger batch still arrives whole. With a higher limit, a useless part of the next one would come with it. */
const FETCH_BYTES = 1024 * 1024

/** Returns a function that fetches batches from an offset below the committed end. It retries until there is one. */
export function batchFetcher(client: Client, id: TopicPartition, bytes: number, signal?: AbortSignal) {
  const { topic, partition } = id
  const limits = { isCommitted: false, waitMs: 0, partitionBytes: bytes }
  let lastLeader: number | null = null
  const fetch = async (offset: number) => {
    const leader = lastLeader ?? (await client.topics([topic]))[0]?.partitions[partition]?.leader ?? null
    lastLeader = null
    const [result] = await fetchFromLeader(client, [{ topic, partition, leader, topicId: ZERO_UUID, offset }], limits)
    const { records } = checked(result!, nameOf(id))
    if (records.length === 0) throw refusal({ errorCode: ErrorCode.OFFSET_NOT_AVAILABLE }, nameOf(id))
    lastLeader = leader
    return records
  }
  return (offset: number) => client.retry(signal).run(() => fetch(offset))
}

/** Yields the records in `[from, to)`, one response at a time. They are valid only until the next step. */
export async function* readLog(client: Client, id: TopicPartition, from: number, to: number, signal?: AbortSignal) {
  const fetch = batchFetcher(client, id, FETCH_BYTES, signal)
  for (let offset = from; offset < to;) {
    const bytes = await fetch(offset)
    const records: StoredRecord[] = []
    for (const at of batch.batchPositions(bytes)) {
      if (!batch.hasValidCrc(bytes, at)) throw new Failure(`${nameOf(id)}: the batch at offset ${offset} is damaged`)
      for (const record of readRecords(bytes, at)) if (record.offset >= from && record.offset < to) records.push(record)
      offset = batch.lastOffset(bytes, at) + 1
    }
    yield records
    recycleFrame(bytes)
  }
}
