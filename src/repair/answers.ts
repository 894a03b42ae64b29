/** Answers the questions of other brokers about this broker's replicas. */

import type { AnswerFields, Question } from '#protocol/ottla/peer-tag.js'
import { batchPositions } from '#protocol/records/batch.js'
import { suspectOffset } from '#storage/integrity/checked-batches.js'
import { readIntact } from '#storage/integrity/intact-read.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import { findLostEnd } from '#storage/integrity/lost-files.js'
import { LogError } from '#storage/log-error.js'
import { baseOffsetAt, lastOffsetAt } from '#storage/segment/any-batch.js'
import { digestBatch } from '#storage/segment/digest.js'
import type { Partition } from '../replication/partition/partition.js'
import type { Examiner } from './examiner.js'

/** The approximate limit on the bytes that we hash for one digest request, so that we answer before its timeout. */
const DIGESTED_BYTES_MAX = 16 * 1024 * 1024

export interface AnswerParts {
  readonly nodeId: number
  readonly examiner: Examiner
  /** The number of committed records that a follower lacks; -1 until its leader has confirmed that their logs match. */
  readonly lagOf: (partition: Partition) => number
}

export async function answerQuestion(
  parts: AnswerParts,
  partition: Partition | undefined,
  question: Question,
): Promise<AnswerFields> {
  const { nodeId } = parts
  if (partition === undefined || partition.isOffline) return { kind: 'unavailable' }
  try {
    if (question.action === 'read') return await readForRepair(parts, partition, question)
    if (question.action === 'digest' && isComparable(partition, question, nodeId))
      return await digest(partition, question)
    if (question.action === 'start') return describeStart(partition, question.fromOffset, nodeId)
    if (question.action === 'check') suspectOffset(partition.log, question.fromOffset)
  } catch (error) {
    if (!(error instanceof LogError)) throw error
  }
  return { kind: 'unavailable' }
}

function describeStart({ log, isr, highWatermark }: Partition, fromOffset: number, nodeId: number): AnswerFields {
  const { isDoubted, deletedBelow } = log.integrity
  const kind = log.logEndOffset < fromOffset ? 'absent' : isDoubted ? 'damaged' : 'intact'
  const committedBelow = isr.includes(nodeId) ? highWatermark : 0
  return {
    kind,
    nextOffset: log.logStartOffset,
    baseOffset: log.segments[0]!.baseOffset,
    lostBelow: findLostEnd(log),
    deletedBelow,
    committedBelow,
  }
}

export type ReadRange = Pick<Question, 'fromOffset' | 'toOffset'> & {
  readonly omitsBatches?: boolean
  /** Whether any leader epoch is accepted, because something else proves the batches. Only for our own replica. */
  readonly ignoresEpochs?: boolean
}

/**
 * Reads intact batches for a repair. Also returns the offsets up to which this replica is compacted and committed. The
 * asking broker needs these offsets to decide whether it can combine the batches with those of another replica.
 */
export async function readForRepair(
  parts: AnswerParts,
  partition: Partition,
  { fromOffset, toOffset, omitsBatches, ignoresEpochs }: ReadRange,
) {
  const { nodeId, examiner } = parts
  const { log } = partition
  const { integrity } = log
  const files = new LogRepair(log)
  // If the log may have gaps between offsets, a batch with a damaged base offset looks like a batch after a gap. Only
  // the digest of the whole segment can reveal that damage, so check the segment before we send its batches.
  // Also check a segment whose damage is not located yet, or the asking broker would take all of it for lost.
  const segment = files.segmentAt(fromOffset)
  const needsDigest = fromOffset < integrity.contiguousFrom && segment?.digest != null
  if (needsDigest || segment?.damage[0]?.kind === 'unexamined') await examiner.examineUnlessRecent(log, segment!)

  const read = await readIntact(log, fromOffset, toOffset, ignoresEpochs)
  const committedBelow = partition.isr.includes(nodeId) ? partition.highWatermark : 0
  return {
    batches: null,
    ...read,
    ...(omitsBatches === true && read.kind === 'intact' && { batches: null, omittedBytes: read.batches.length }),
    isDamaged: integrity.isDoubted || files.damagedSegments.some(({ needsRewrite }) => needsRewrite),
    cleanedBelow: integrity.cleanedBelow,
    purgedBelow: integrity.mayBePurgedBelow,
    thinnedBelow: integrity.mayBeThinnedBelow,
    committedBelow,
    matchedEpoch: matchedEpochOf(parts, partition),
  }
}

/** Returns the current leader epoch if this log is known to be the leader's log, or a beginning of it. Otherwise -1. */
export function matchedEpochOf({ lagOf }: AnswerParts, partition: Partition): number {
  return partition.isLeader || lagOf(partition) >= 0 ? partition.leaderEpoch : -1
}

/** Whether this range can be compared between replicas: every in-sync replica must have the same batches there. */
export function isComparable(
  partition: Partition,
  { fromOffset, toOffset, leaderEpoch }: Pick<Question, 'fromOffset' | 'toOffset' | 'leaderEpoch'>,
  nodeId: number,
): boolean {
  const { log, config, isr, highWatermark } = partition
  if (config.cleanupPolicy.compact || !isr.includes(nodeId) || leaderEpoch !== partition.leaderEpoch) return false
  const firstOffset = Math.max(log.localStartOffset, log.integrity.mayBeThinnedBelow)
  return fromOffset >= firstOffset && toOffset <= highWatermark
}

async function digest({ log }: Partition, { fromOffset, toOffset }: Question): Promise<AnswerFields> {
  const answer = { kind: 'intact', nextOffset: fromOffset, digest: 0, offsetCount: 0 }
  for (let bytes = 0; answer.nextOffset < toOffset && bytes < DIGESTED_BYTES_MAX;) {
    const read = await readIntact(log, answer.nextOffset, toOffset)
    if (read.kind !== 'intact') return read
    for (const at of batchPositions(read.batches)) {
      answer.digest = digestBatch(answer.digest, read.batches, at)
      answer.offsetCount += lastOffsetAt(read.batches, at) + 1 - baseOffsetAt(read.batches, at)
    }
    answer.nextOffset = read.nextOffset
    bytes += read.batches.length
  }
  return answer
}
