/**
 * Predicts which restored records retention will delete.
 *
 * A topic that has reached its retention always has records near the end of their life, and its oldest segment even has
 * expired ones. If those are deleted after the restore of a recent backup, the old cluster would have deleted them too.
 * That gets a warning. A restore is refused only for records that are *overdue*, or if a topic would lose all records.
 */
import { batchPositions, sizeInBytes } from '#protocol/records/batch.js'
import { lastOffsetAt, maxTimestampAt } from '#storage/segment/any-batch.js'
import { entryOf } from '../../../base/lists.js'
import type { BrokerConfig } from '../../../config/broker-config.js'
import { topicConfigOf } from '../../../config/topic-config.js'
import { Failure } from '../../../kafka-client/failure.js'
import { describeRetention } from '../../../kafka-client/imports/topic-rules.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { abridged } from '../../../runtime/text.js'
import type { DataObject } from '../format/index-pages.js'
import { ahead, neededObjects, readChunks } from '../format/read-batches.js'
import type { Source } from './source.js'

/** How far to look ahead when warning about expiring records, since nobody may read them immediately. */
const EXPIRY_MARGIN_MS = 3_600_000
/** The age up to which a backup counts as recent. It suits a daily schedule. */
const RECENT_MS = 26 * 3_600_000
/** Brokers apply retention at intervals, so a source may have segments that have expired this long ago. */
const CHECK_MARGIN_MS = 600_000
/** The share of a topic's retention, in time or in bytes, by which an ordinary backup can exceed it. */
const ORDINARY_SHARE = 0.25
/** A log's first chunk may have about this many bytes before the start offset, which are not restored. */
const CHUNK_BYTES = 4 * 1024 * 1024

export interface ExpiringTopic {
  readonly name: string
  /** The option and its value, for a message. */
  readonly limit: string
}

interface SizedTopic {
  readonly name: string
  /** The topic's name in the backup, if it is restored under another. */
  readonly saved?: { readonly name: string }
  readonly options: ReadonlyMap<string, string>
  readonly partitions: readonly { readonly bytes: number }[]
}

/** Lists the restored topics that retention will soon trim, each with the limit that it exceeds. */
export function findExpiringTopics(
  topics: readonly SizedTopic[],
  broker: BrokerConfig,
  findOldestMs: (topic: string) => number | undefined,
  nowMs: number,
): ExpiringTopic[] {
  return topics.flatMap(({ name, options, partitions }) => {
    const { cleanupPolicy, retentionMs, retentionBytes } = topicConfigOf(broker, options)
    const ageMs = nowMs + EXPIRY_MARGIN_MS - (findOldestMs(name) ?? Infinity)
    const isLarge = retentionBytes >= 0 && partitions.some(({ bytes }) => bytes > retentionBytes)
    const isOld = retentionMs >= 0 && ageMs > retentionMs
    if (!cleanupPolicy.delete || !(isOld || isLarge)) return []
    return { name, limit: isOld ? describeRetention(retentionMs) : `retention.bytes=${retentionBytes}` }
  })
}

/** Rejects if retention would delete more of these topics than the ordinary ageing of a recent backup explains. */
export async function expectNoOverdueRecords(
  { store, signal }: { readonly store: ObjectStore; readonly signal?: AbortSignal | undefined },
  source: Source,
  topics: readonly SizedTopic[],
  broker: BrokerConfig,
  nowMs: number,
): Promise<void> {
  const limits = new Map<string, string>()
  const heads = new Map<string, LogHead>()
  const savedTopics = new Map(source.manifest.topics.map(topic => [topic.name, topic]))
  for (const { name, saved, options, partitions } of topics) {
    const { cleanupPolicy, retentionMs, retentionBytes, segmentMs, segmentBytes } = topicConfigOf(broker, options)
    if (!cleanupPolicy.delete) continue
    const logs = savedTopics.get(saved?.name ?? name)?.partitions ?? []
    const bytesMax = retentionBytes < 0 ? Infinity : retentionBytes * (1 + ORDINARY_SHARE) + segmentBytes
    const isLarge = (bytes: number, at: number) => bytes - (logs[at]?.startOffset ? CHUNK_BYTES : 0) > bytesMax
    if (partitions.some(({ bytes }, at) => isLarge(bytes, at))) limits.set(name, `retention.bytes=${retentionBytes}`)
    if (retentionMs < 0 || retentionMs > nowMs) continue
    const backupAgeMs = Math.max(0, nowMs - source.manifest.timeMs)
    const graceMs = Math.min(backupAgeMs + CHECK_MARGIN_MS, RECENT_MS, retentionMs * ORDINARY_SHARE)
    const topic = { name, retentionMs, segmentMs, segmentBytes, dueMs: nowMs - retentionMs - graceMs, newestMs: -1 }
    for (const { log, startOffset, endOffset } of logs)
      heads.set(log, { topic, startOffset, endOffset, firstMs: null, bytes: 0, verdict: null })
  }

  await readHeads(store, source, heads, signal)
  for (const { topic, firstMs, verdict } of heads.values()) {
    const losesAll = topic.newestMs >= 0 && topic.newestMs < nowMs - topic.retentionMs
    const isOverdue = verdict === 'overdue' || (verdict === null && firstMs !== null)
    if (losesAll || isOverdue) limits.set(topic.name, describeRetention(topic.retentionMs))
  }
  if (limits.size === 0) return
  throw new Failure(
    'nothing was restored, because retention would soon delete records of ' +
      `${abridged([...limits].map(([name, limit]) => `${name} (${limit})`))}. To keep them, add --keep-old-records, ` +
      'which turns retention off for the restored topics. To let them expire, add --allow-expiry',
  )
}

/** What is known about the first segment that a restore will write for a partition. */
interface LogHead {
  readonly topic: {
    readonly name: string
    readonly retentionMs: number
    readonly segmentMs: number
    readonly segmentBytes: number
    /** Records with earlier timestamps are overdue. */
    readonly dueMs: number
    newestMs: number
  }
  readonly startOffset: number
  readonly endOffset: number
  firstMs: number | null
  /** The size of the overdue batches at the start of the log. */
  bytes: number
  /** Null while all batches so far are overdue, and fit into one segment. */
  verdict: 'overdue' | 'stays' | null
}

/**
 * Judges the first segment of each log. Retention deletes only whole segments from the start, so one batch that is not
 * overdue protects its segment and all later ones. At most two chunks of a log are read: its first one, and the first
 * with such a batch. For the others, the index is enough.
 */
async function readHeads(store: ObjectStore, source: Source, heads: Map<string, LogHead>, signal?: AbortSignal) {
  if (heads.size === 0) return
  const stages = new Map<string, { isBegun: boolean; isFound: boolean }>()
  async function* listWanted(): AsyncGenerator<DataObject> {
    for await (const object of neededObjects(store, source.manifest, signal)) {
      const chunks = object.chunks.filter(({ log, baseOffset, maxTimestamp, size }) => {
        const head = heads.get(log)
        if (head === undefined || baseOffset >= head.endOffset) return false
        head.topic.newestMs = Math.max(head.topic.newestMs, maxTimestamp)
        const stage = entryOf(stages, log, () => ({ isBegun: false, isFound: false }))
        if (stage.isFound) return false
        stage.isFound = maxTimestamp < 0 || maxTimestamp >= head.topic.dueMs
        const isWanted = stage.isFound || !stage.isBegun
        stage.isBegun = true
        if (!isWanted) head.bytes += size
        return isWanted
      })
      if (chunks.length > 0) yield { ...object, chunks }
    }
  }
  const read = async (object: DataObject) => ({ object, chunks: await readChunks(store, object, signal) })
  for await (const { object, chunks } of ahead(listWanted(), read)) {
    for (const [index, bytes] of chunks.entries()) judgeBatches(heads.get(object.chunks[index]!.log)!, bytes)
  }
}

function judgeBatches(head: LogHead, bytes: Buffer): void {
  const { dueMs, segmentMs, segmentBytes } = head.topic
  for (const at of batchPositions(bytes)) {
    const lastOffset = lastOffsetAt(bytes, at)
    if (lastOffset < head.startOffset || lastOffset >= head.endOffset) continue
    const timestamp = maxTimestampAt(bytes, at)
    if (timestamp < 0 || timestamp >= dueMs) {
      const beginsSegment =
        head.firstMs !== null && (timestamp - head.firstMs > segmentMs || head.bytes >= segmentBytes)
      head.verdict = beginsSegment ? 'overdue' : 'stays'
      return
    }
    head.firstMs ??= timestamp
    head.bytes += sizeInBytes(bytes, at)
  }
}
