/**
 * Cuts a backup at a time before it was made. Each partition ends before its first batch with a later timestamp.
 *
 * A transaction has a part in each of its partitions, and each part ends with a COMMIT marker. If one part is lost at
 * the cut, the others must be aborted. The logs do not say which parts belong together. So a part is kept only if it
 * surely ended before all lost parts of its producer began, and a part that is not kept counts as lost in turn:
 *
 *   partition A   ..a1 C1....a2 C2..|.......      C2 is lost in B, so it becomes ABORT in A
 *   partition B   ....b1 C1....b2...|.C2....      C1 is kept if it is older than a2 and b2
 *
 * Here a1 and b1 are the records of transaction 1, C1 is its COMMIT marker, and | is the cut.
 *
 * With transaction version 2, each transaction has its own producer epoch, which identifies its parts. Older clients
 * reuse their epoch, so we rely on timestamps and on the order within each partition.
 */
import * as batch from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import { baseOffsetAt, maxTimestampAt } from '#storage/segment/any-batch.js'
import { entryOf, groupBy } from '../../../base/lists.js'
import { Failure } from '../../../kafka-client/failure.js'
import { abridged } from '../../../runtime/text.js'
import type { Problem } from '../../transfer/report.js'
import type { SavedGroup, SavedPartition, SavedTopic } from '../../transfer/saved.js'
import { mayBeCompacted } from '../../transfer/source/options.js'
import type { SavedBatches } from '../format/read-batches.js'

/** How many recent commits are remembered for each producer and partition. */
const COMMITS_MAX = 100

/** A committed transaction in one partition. */
interface Part {
  readonly log: string
  readonly markerOffset: number
  readonly markerMs: number
  readonly markerEpoch: number
  /** A lower bound for the time at which the transaction's first batch was appended. */
  readonly earliestMs: number
}

/** The transactions of one producer in one partition. */
interface Track {
  readonly producerId: number
  /** The first batch of the open transaction. */
  open: { readonly epoch: number; readonly timestamp: number; readonly afterMs: number } | null
  readonly kept: Part[]
  hasForgotten: boolean
  /** The first transaction whose COMMIT marker comes after the point in time being restored, or null. */
  lost: Part | null
}

interface Scan {
  endOffset: number
  /** How many offsets from the log start offset to `endOffset` have a record. */
  keptRecords: number
  lastMarkerMs: number
  readonly tracks: Map<number, Track>
}

interface TimeCut {
  readonly topics: readonly SavedTopic[]
  /** The topics in which the cut drops or aborts records. */
  readonly shortened: readonly string[]
  /** The shortened topics in which compaction may have replaced kept records with dropped ones. */
  readonly compacted: readonly string[]
}

/** Cuts the topics at `timeMs`, by lowering their ends and adding `lateCommits`. `read` yields all their batches. */
export async function cutAt(
  timeMs: number,
  topics: readonly SavedTopic[],
  read: AsyncIterable<SavedBatches>,
): Promise<TimeCut> {
  const scans = new Map<string, Scan>()
  for await (const { topic, partition, bytes } of read) {
    const saved = topic.partitions[partition]!
    const scan = entryOf(scans, saved.log, () => ({
      endOffset: saved.endOffset,
      keptRecords: 0,
      lastMarkerMs: -1,
      tracks: new Map(),
    }))
    for (const at of batch.batchPositions(bytes)) {
      const [baseOffset, isCurrent] = [baseOffsetAt(bytes, at), batch.magic(bytes, at) === batch.CURRENT_MAGIC]
      if (maxTimestampAt(bytes, at) > timeMs) scan.endOffset = Math.min(scan.endOffset, baseOffset)
      const count = (isCurrent ? batch.recordsCount(bytes, at) : 1) - Math.max(saved.startOffset - baseOffset, 0)
      if (baseOffset < scan.endOffset) scan.keptRecords += Math.max(count, 0)
      if (isCurrent && batch.isTransactional(bytes, at)) track(scan, saved.log, bytes, at)
    }
  }
  const tracks = [...scans.values()].flatMap(scan => [...scan.tracks.values()])
  const aborted = [...groupBy(tracks, ({ producerId }) => producerId).values()].flatMap(partsToAbort)
  const abortedByLog = groupBy(aborted, ({ log }) => log)
  const cut = (saved: SavedPartition): SavedPartition => ({
    ...saved,
    endOffset: Math.max(saved.startOffset, scans.get(saved.log)?.endOffset ?? saved.endOffset),
    lateCommits: [...saved.lateCommits, ...(abortedByLog.get(saved.log) ?? []).map(part => part.markerOffset)],
  })
  const isShortened = (saved: SavedPartition) => cut(saved).endOffset < saved.endOffset || abortedByLog.has(saved.log)
  const mayLackValues = (saved: SavedPartition) =>
    isShortened(saved) && scans.get(saved.log)!.keptRecords < cut(saved).endOffset - saved.startOffset
  return {
    topics: topics.map(topic => ({ ...topic, partitions: topic.partitions.map(cut) })),
    shortened: topics.flatMap(topic => (topic.partitions.some(isShortened) ? topic.name : [])),
    compacted: topics.filter(mayBeCompacted).flatMap(topic => (topic.partitions.some(mayLackValues) ? topic.name : [])),
  }
}

/**
 * Lists why the result may differ from the cluster at the time of the cut. The offsets of `groups` are those of the
 * backup, capped at the cut. A backup does not say when a group committed or where it writes. So a group that has read
 * a kept record of one topic may have written the result to any other topic after the cut.
 */
export function findCutProblems({ shortened, compacted }: TimeCut, groups: readonly SavedGroup[]): Problem[] {
  const problems = compacted.map((topic): Problem => {
    const text = `Keys of ${topic} that changed after the cut may have lost their earlier values to compaction.`
    return { kind: 'unproven-values', topic, text, remedy: 'Restore an earlier backup without cutting it.' }
  })
  const mayBeAhead = ({ topic, offset, deliveries = [] }: SavedGroup['offsets'][number]) =>
    (offset > 0 || deliveries.length > 0) && shortened.some(name => name !== topic)
  const ahead = groups.flatMap(({ id, offsets }) => (offsets.some(mayBeAhead) ? id : []))
  if (ahead.length === 0) return problems

  const text = `Records of ${abridged(shortened)} are cut off, but groups may have committed their input (${abridged(ahead)}).`
  const remedy = 'To produce them again, rewind the groups that write there with `ottla groups reset-offsets`.'
  return [{ kind: 'group-ahead', text, remedy }, ...problems]
}

function track(scan: Scan, log: string, bytes: Buffer, at: number): void {
  const producerId = batch.producerId(bytes, at)
  const [epoch, timestamp] = [batch.producerEpoch(bytes, at), batch.maxTimestamp(bytes, at)]
  const own = entryOf(scan.tracks, producerId, () => ({
    producerId,
    open: null,
    kept: [],
    hasForgotten: false,
    lost: null,
  }))
  if (!batch.isControl(bytes, at)) {
    own.open ??= { epoch, timestamp, afterMs: scan.lastMarkerMs }
    return
  }
  const { open } = own
  own.open = null
  scan.lastMarkerMs = timestamp
  if (open === null || readControlMarker(bytes, at)?.type !== 'COMMIT') return
  // The transaction began after the partition's previous marker. Its first record's timestamp may give a tighter bound,
  // but clients can set any time, so use it only if it precedes the COMMIT marker's.
  const earliestMs = Math.max(open.afterMs + 1, open.timestamp < timestamp ? open.timestamp : -1)
  const markerOffset = batch.baseOffset(bytes, at)
  const hasOwnEpoch = epoch > open.epoch
  const part = { log, markerOffset, markerMs: timestamp, markerEpoch: epoch, earliestMs: hasOwnEpoch ? -1 : earliestMs }
  if (markerOffset >= scan.endOffset) own.lost ??= part
  else if (own.kept.push(part) > COMMITS_MAX) {
    own.kept.shift()
    own.hasForgotten = true
  }
}

/** Finds the commits of one producer that must become aborts, because the cut may split their transactions. */
function partsToAbort(tracks: readonly Track[]): Part[] {
  const aborted: Part[] = []
  const unchecked = tracks.flatMap(({ lost }) => lost ?? [])
  for (let lost = unchecked.pop(); lost !== undefined; lost = unchecked.pop()) {
    for (const { producerId, kept, hasForgotten } of tracks) {
      while (kept.length > 0 && !isBefore(kept.at(-1)!, lost)) {
        unchecked.push(kept.at(-1)!)
        aborted.push(kept.pop()!)
      }
      if (kept.length > 0 || !hasForgotten) continue
      throw new Failure(
        `cannot cut the backup at this time: the logs do not show which of the last ${COMMITS_MAX} transactions of ` +
          `producer ${producerId} are whole. Choose another time, or restore a backup without cutting it`,
      )
    }
  }
  return aborted
}

/** Whether `part` surely belongs to an earlier transaction than `other`. */
function isBefore(part: Part, other: Part): boolean {
  if (part.markerEpoch !== other.markerEpoch) return part.markerEpoch < other.markerEpoch
  return part.log === other.log ? part.markerOffset < other.markerOffset : part.markerMs < other.earliestMs
}
