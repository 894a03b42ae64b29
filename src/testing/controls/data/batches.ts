import { BATCH_HEADER_BYTES } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { groupBy } from '../../../base/lists.js'
import type { TopicConfig } from '../../../config/topic-config.js'
import type { ProducerIdentity } from '../../../coordinator/transaction/transaction-coordinator.js'
import { findExcess, findRefusal, recordBytes } from '../../../kafka-client/imports/topic-rules.js'
import { partitionOfKey } from '../../../kafka-client/partitioners.js'
import type { Millis } from '../../../runtime/ports.js'
import { counted } from '../../../runtime/text.js'
import type { InputRecord, TopicRecords } from './record-input.js'

const BATCH_BYTES_MAX = 256 * 1024
/** The most that a record's size can grow when its timestamp and offset deltas are not 0. */
const DELTA_BYTES_MAX = 12

/** Derives a producer id from 6 bytes. It is at least 2^52, so it cannot clash with ids from the controller. */
export function ownProducerId(bytes: Buffer): number {
  return 2 ** 52 + bytes.readUIntBE(0, 6)
}

/** Throws TypeError for the first record that the topic would refuse, so that a list is not written in part. */
export function checkRecords(
  { records, place }: TopicRecords,
  partitions: number,
  config: TopicConfig,
  nowMs: Millis,
): void {
  for (const record of records) {
    const problem = problemOf(record, partitions, config, nowMs)
    if (problem !== null) throw place.at(record.index).error(problem)
  }
}

function problemOf(record: InputRecord, partitions: number, config: TopicConfig, nowMs: Millis): string | null {
  const { partition } = record
  if ((partition ?? 0) >= partitions) {
    return `there is no partition ${partition}: the topic has ${counted(partitions, 'partition')}`
  }
  return findRefusal(record, config, nowMs) ?? findExcess(record, config)
}

/** Places a record as in a topic that has no records yet, which is the only kind that a seed writes to. */
export function choosePartition({ partition, key }: InputRecord, partitions: number): number {
  return partition ?? (key === null ? 0 : partitionOfKey(key, partitions))
}

/** Groups records by their partition, and keeps their order. */
export function byPartition(records: readonly InputRecord[], partitions: number): Map<number, InputRecord[]> {
  return groupBy(records, record => choosePartition(record, partitions))
}

/** Builds a batch of the records in [start, end), as many as fit. A record's index is its sequence number. */
export function batchFrom(
  records: readonly InputRecord[],
  start: number,
  producer: ProducerIdentity,
  config: TopicConfig,
  nowMs: Millis,
): { readonly batch: Buffer; readonly end: number } {
  // Use only half of the topic's size limits, because the broker may compress the batch, which can make it larger.
  let room = Math.min(BATCH_BYTES_MAX, config.maxMessageBytes / 2, config.segmentBytes / 2) - BATCH_HEADER_BYTES
  let end = start
  for (; end < records.length; end++) {
    room -= recordBytes(records[end]!) + DELTA_BYTES_MAX
    if (room < 0 && end > start) break
  }
  const stamped = records
    .slice(start, end)
    .map(({ key, value, headers, timestamp }) => ({ key, value, headers, timestamp: timestamp ?? nowMs }))
  return { batch: buildBatch({ ...producer, baseSequence: start, records: stamped }), end }
}
