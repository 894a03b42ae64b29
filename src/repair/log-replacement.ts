/**
 * Replaces a whole log by another replica's. This is needed if compaction has purged tombstones or transaction markers
 * at different times on the two replicas, so that their batches cannot be mixed. It is also needed if the other
 * replicas have left the damaged batches to the object store.
 */

import { strict as assert } from 'node:assert'
import { LogRepair } from '#storage/integrity/log-repair.js'
import { SegmentRewrite } from '#storage/integrity/rewrite.js'
import type { SetAsideCause } from '#storage/set-aside/entry.js'
import type { Partition } from '../replication/partition/partition.js'
import { countLostBytes, hasSpareSpace, Obstacle, requireSpace } from './obstacles.js'
import { isLeftToStore, isOfOurHistory, type Piece, readPiece, type SourceParts } from './sources.js'

/**
 * Lets the leader verify its copy of this follower's records. Resolves with the number of bytes by which that copy is
 * larger than ours. Rejects with Obstacle.
 */
export async function verifyLeader(parts: SourceParts, partition: Partition): Promise<number> {
  const { log, leaderId } = partition
  let growth = -log.size
  const range = { fromOffset: log.localStartOffset, toOffset: log.logEndOffset, omitsBatches: true }
  const first = log.isTiered ? await readPiece(parts, partition, leaderId, range) : null
  if (first !== null && isLeftToStore(partition, first, range.fromOffset))
    range.fromOffset = Math.max(range.fromOffset, Math.min(first.nextOffset, log.highestRemoteOffset + 1))
  for await (const piece of readAll(parts, partition, leaderId, range)) growth += piece.bytes
  return growth
}

/**
 * Copies the log of the replica `source` beside ours, and then swaps all closed segments at once. The replica keeps all
 * of its records meanwhile, so it can stay in the ISR. Rejects with Obstacle, or with LogError if the log changes.
 */
export async function copyLog(parts: SourceParts, partition: Partition, source: number, cause: SetAsideCause) {
  const { log } = partition
  const { integrity } = log
  const files = new LogRepair(log)
  const range = { fromOffset: log.localStartOffset, toOffset: log.activeBaseOffset }
  const expectedBytes = log.size - log.activeSegmentBytes + countLostBytes(partition)
  const rewrite = new SegmentRewrite(log, files.segments.slice(0, -1), cause.timeMs)
  let [bytes, cleanedBelow, purgedBelow] = [0, Infinity, integrity.purgedBelow]
  const refuse = (why: string) => new Obstacle('source', `node ${source} ${why}`)

  if (!files.beginCopy()) throw new Obstacle('source', 'the log is being compacted')
  try {
    await requireSpace(partition, expectedBytes)
    // The source may lack values because later records replace them. So a power failure must not take those from us.
    await log.sync()
    for await (const piece of readAll(parts, partition, source, range)) {
      if (!isOfOurHistory(parts, partition, piece) || piece.nextOffset > range.toOffset)
        throw refuse('has other batches')
      if (piece.purgedBelow > cleanedBelow) throw refuse('has compacted its log during the copy')
      cleanedBelow = Math.min(cleanedBelow, Math.max(piece.cleanedBelow, piece.purgedBelow))
      purgedBelow = Math.max(purgedBelow, piece.purgedBelow)
      await requireSpace(partition, Math.max(piece.bytes, expectedBytes - bytes))
      await rewrite.add(piece.batches)
      bytes += piece.bytes
    }
    // Our active segment stays, so it must not lack the tombstone of a value that we have copied.
    if (integrity.purgedBelow > Math.max(range.toOffset, cleanedBelow)) throw refuse('has not compacted its log yet')
    files.noteGap(range.toOffset)
    log.noteThinned(range.toOffset)
    await rewrite.finish(cause, purgedBelow, await hasSpareSpace(partition))
  } finally {
    files.endCopy()
    rewrite.discard()
  }
}

/** Reads a range from one replica, piece by piece. Throws Obstacle unless that replica has all of it intact. */
async function* readAll(
  parts: SourceParts,
  partition: Partition,
  source: number,
  range: Parameters<typeof readPiece>[3],
): AsyncGenerator<Piece> {
  assert.notEqual(source, parts.nodeId, 'the last copy is kept: a replica cannot vouch for itself')
  for (let { fromOffset } = range; fromOffset < range.toOffset;) {
    const piece = await readPiece(parts, partition, source, { ...range, fromOffset })
    if (piece === null) throw new Obstacle('source', `node ${source} does not answer`)
    if (piece.kind !== 'intact' || piece.isDamaged || piece.nextOffset <= fromOffset) {
      throw new Obstacle('source', `node ${source} cannot supply its whole log intact`)
    }
    yield piece
    fromOffset = piece.nextOffset
  }
}
