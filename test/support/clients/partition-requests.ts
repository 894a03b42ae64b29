/** Writes to and reads from one partition, on a connection to its leader. */
import { ErrorCode } from '#protocol/errors.js'
import { Fetch, type FetchRequest } from '#protocol/messages/fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { batchPositions } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import type { Peer } from '#src/peers/peer.js'
import { until } from '../wait.js'

/** Produces one batch, and returns the response for its partition. The caller must check the error code. */
export async function produceBatch(
  peer: Peer,
  [name, index]: readonly [topic: string, partition: number],
  records: Uint8Array,
  { version = 9, acks = -1, timeoutMs = 30_000, transactionalId = null as string | null } = {},
) {
  const topicData = [{ name, partitionData: [{ index, records }] }]
  const { responses } = await peer.send(Produce, version, { transactionalId, acks, timeoutMs, topicData })
  return responses[0]!.partitionResponses[0]!
}

/**
 * Fetches from one partition.
 * Returns the response for that partition, or the error if the whole request has failed.
 */
export async function fetchPartition(
  peer: Peer,
  [topic, partition]: readonly [topic: string, partition: number],
  fetchOffset: number,
  limits: Pick<FetchRequest, 'maxWaitMs' | 'maxBytes'> & { readonly isolationLevel?: number },
) {
  const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: limits.maxBytes }] }]
  const { errorCode, responses } = await peer.send(Fetch, 11, { minBytes: 1, ...limits, topics })
  const refusal = { errorCode: errorCode || ErrorCode.UNKNOWN_SERVER_ERROR, records: null, abortedTransactions: null }
  return responses[0]?.partitions[0] ?? refusal
}

/**
 * Like `fetchPartition`, but returns no records only at the high watermark or with an error. A response may be empty
 * below it, for example while a restarted broker syncs the end of its log.
 */
export function fetchUnlessAtEnd(peer: Peer, place: readonly [string, number], fetchOffset: number, maxBytes: number) {
  return until(
    () => fetchPartition(peer, place, fetchOffset, { maxWaitMs: 0, maxBytes }),
    data =>
      !('highWatermark' in data) ||
      data.errorCode !== ErrorCode.NONE ||
      Boolean(data.records?.length) ||
      fetchOffset >= data.highWatermark,
    { what: `the records at offset ${fetchOffset}`, pause: 10 },
  )
}

/** Yields the records of all batches from offset `from` on, with their values as text. */
export function* recordsFrom(batches: Uint8Array | null, from = 0) {
  const bytes = Buffer.from(batches ?? [])
  for (const position of batchPositions(bytes)) {
    for (const record of readRecords(bytes, position)) {
      if (record.offset >= from) yield { ...record, text: Buffer.from(record.value ?? []).toString() }
    }
  }
}
