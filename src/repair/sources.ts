/** Reads intact batches from the replicas of a partition, and validates the batches again when they arrive. */

import { ErrorCode } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import type { Answer } from '#protocol/ottla/peer-tag.js'
import { batchPositions } from '#protocol/records/batch.js'
import { checkBatches, isWholeAndIntact, splitByLength } from '#storage/integrity/checked-batches.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import { baseOffsetAt, lastOffsetAt, leaderEpochAt } from '#storage/segment/any-batch.js'
import type { MetadataImage } from '../metadata/image.js'
import { findLineageId } from '../metadata/registration/integrity-feature.js'
import type { Partition } from '../replication/partition/partition.js'
import { type AnswerParts, matchedEpochOf, type ReadRange, readForRepair } from './answers.js'
import { askPeer, type Peers } from './ask-peer.js'

export interface SourceParts extends AnswerParts {
  readonly peers: Peers
  readonly image: () => MetadataImage | null
}

type Read = Pick<Answer, 'kind' | 'nextOffset' | 'batches' | 'cleanedBelow' | 'purgedBelow' | 'committedBelow'> &
  Partial<Pick<Answer, 'omittedBytes' | 'isDamaged' | 'thinnedBelow' | 'matchedEpoch'>>

/** One replica's answer to a read for a repair. `batches` is empty unless the kind is `intact`. */
export interface Piece extends Omit<Read, 'batches'> {
  readonly nodeId: number
  readonly batches: readonly Buffer[]
  /** The size of the batches, even if the replica has omitted them. */
  readonly bytes: number
}

/** The replica id with which Kafka lets a client read from a follower. */
const DEBUGGING_CONSUMER = -2
const FETCH_BYTES = 1024 * 1024

/**
 * Asks a replica for the batches in [fromOffset, toOffset). Resolves with null if its broker does not answer. Rejects
 * with LogError if our log is closed or replaced meanwhile.
 */
export async function readPiece(
  parts: SourceParts,
  partition: Partition,
  nodeId: number,
  range: ReadRange,
): Promise<Piece | null> {
  const { log } = partition
  let read: Read | null
  if (nodeId === parts.nodeId) read = await readForRepair(parts, partition, range)
  else if (findLineageId(parts.image()?.cluster.broker(nodeId)) === null) {
    read = await fetchFrom(parts.peers, partition, nodeId, range.fromOffset).catch(() => null)
  } else {
    const place = { topicId: partition.topic.id, partition: partition.index }
    read = await askPeer(parts.peers, nodeId, { action: 'read', ...place, ...range })
  }
  if (partition.log !== log || log.isClosed) throw new LogRepair(log).closedError()
  if (read === null) return null

  const batches = read.kind === 'intact' ? splitBatches(read.batches, read.nextOffset) : []
  if (batches === null) return { ...read, nodeId, kind: 'damaged', nextOffset: range.toOffset, batches: [], bytes: 0 }
  const wanted = batches.filter(batch => baseOffsetAt(batch, 0) < range.toOffset)
  const nextOffset = wanted.length < batches.length ? range.toOffset : read.nextOffset
  const bytes = wanted.reduce((sum, batch) => sum + batch.length, read.omittedBytes ?? 0)
  return { ...read, nodeId, nextOffset, batches: wanted, bytes }
}

/**
 * Whether a piece has the batches that our log has, or had. Two replicas have the same batch at an offset if both match
 * the same leader, if the offset is committed on both, or if they have the same leader epoch there.
 */
export function isOfOurHistory(parts: SourceParts, partition: Partition, piece: Piece): boolean {
  const matchedEpoch = matchedEpochOf(parts, partition)
  if (matchedEpoch >= 0 && piece.matchedEpoch === matchedEpoch) return true
  const isCommitted = piece.nextOffset <= Math.min(partition.highWatermark, piece.committedBelow)
  return (isCommitted && !partition.isPassedOver) || hasOurEpochs(partition, piece)
}

/** Whether an in-sync replica lacks the batches only because it leaves them to the object store. */
export function isLeftToStore({ log }: Partition, piece: Piece, fromOffset: number): boolean {
  return (
    log.isTiered && piece.kind === 'absent' && log.logStartOffset <= fromOffset && fromOffset < piece.committedBelow
  )
}

export function hasOurEpochs({ log }: Partition, { batches }: Piece): boolean {
  return batches.every(batch => {
    const offset = lastOffsetAt(batch, 0)
    return offset < log.logStartOffset || leaderEpochAt(batch, 0) === log.epochOf(offset)
  })
}

/** Splits bytes into batches. Returns null unless all are whole, intact, ascending and below `nextOffset`. */
function splitBatches(bytes: Uint8Array | null, nextOffset: number): Buffer[] | null {
  const records = Buffer.from(bytes ?? [])
  const batches = splitByLength(records)
  const ends = [0, ...batches.map(batch => lastOffsetAt(batch, 0) + 1)]
  const ascends = batches.every((batch, index) => baseOffsetAt(batch, 0) >= ends[index]!)
  return isWholeAndIntact(batches, records) && ascends && ends.at(-1)! <= nextOffset ? batches : null
}

/**
 * Reads with a Fetch request from a broker that runs Kafka. Such a broker cannot say what its compaction has removed,
 * so for a compacted topic we assume that it may have removed any tombstone.
 */
async function fetchFrom(peers: Peers, partition: Partition, nodeId: number, fetchOffset: number): Promise<Read> {
  const { topic, index, config, isr } = partition
  const asked = { partition: index, fetchOffset, partitionMaxBytes: FETCH_BYTES }
  const { responses } = await peers.call(nodeId, Fetch, 13, {
    replicaId: DEBUGGING_CONSUMER,
    replicaState: { replicaId: DEBUGGING_CONSUMER, replicaEpoch: -1 },
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: FETCH_BYTES,
    topics: [{ topicId: topic.id, partitions: [asked] }],
    forgottenTopicsData: [],
  })
  const { errorCode, records, highWatermark } = responses[0]!.partitions[0]!
  if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) throw new Error('the fetch failed')
  const all = Buffer.from(records ?? [])
  const batches = all.subarray(0, checkBatches(all))
  const last = [...batchPositions(batches)].at(-1)
  const cleanedBelow = config.cleanupPolicy.compact ? Infinity : 0
  const facts = { cleanedBelow, purgedBelow: cleanedBelow, committedBelow: isr.includes(nodeId) ? highWatermark : 0 }
  if (last === undefined) return { ...facts, kind: 'absent', nextOffset: Infinity, batches: null }
  return { ...facts, kind: 'intact', nextOffset: lastOffsetAt(batches, last) + 1, batches }
}
