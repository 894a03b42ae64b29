import { hasProducerId, isControl, magic, producerId } from '#protocol/records/batch.js'
import { runToEnd } from '../../control-flow.js'
import { ColdRead } from '../../directory-io.js'
import { logSuffix, metadataTopic } from '../../file-names.js'
import { ProducerState } from '../../producers/producer-state.js'
import { encodeSnapshot } from '../../producers/snapshot.js'
import { baseOffsetAt, lastOffsetAt } from '../../segment/any-batch.js'
import { scanHeaders, type Visit, walkHeaders } from '../../segment/header-scan.js'
import type { Segment } from '../../segment/segment.js'
import type { LogState } from '../log-state.js'
import { markUnindexed, replayInto, startReplay } from './replay.js'
import { TransactionCheck } from './transaction-check.js'

/** `recallBatches` scans at least this many bytes before a snapshot, unless it reaches the segment's start. */
const RECALLED_BYTES_MIN = 256 * 1024
/** A producer resends at most five batches, and each of them may have begun a segment. */
const RECALLED_ROLLS_MAX = 4
/** Inside `withoutWaiting`, a replay of more bytes than this runs off the event loop, even if they are cached. */
const INLINE_REPLAY_BYTES_MAX = 256 * 1024

/**
 * Loads the producer state at `endOffset`. Starts from the newest snapshot at or below that offset, rereads the batches
 * just before the snapshot for duplicate detection, and then replays all later batches. Without a usable
 * snapshot, it replays the whole log.
 */
export function loadProducerState(log: LogState, endOffset: number): ProducerState {
  // Skip the replay for the metadata log, whose batches have no producer ids.
  if (log.topic === metadataTopic) return new ProducerState(endOffset)
  return replay(log, startReplay(log, loadSnapshot(log, endOffset)), endOffset)
}

/** Reads the newest snapshot up to `endOffset` that fits the batches. Removes the others on the way. */
function loadSnapshot(log: LogState, endOffset: number): ProducerState | null {
  for (;;) {
    const state = log.snapshots.load(endOffset)
    if (state === null || (fitsOpenTransactions(log, state) && recallBatches(log, state))) return state
    log.snapshots.reject(state.endOffset, 'the producer snapshot does not match the batches')
  }
}

/**
 * Returns the producer snapshot at the base offset of a segment. If the file is missing or damaged, it is rebuilt from
 * an earlier snapshot and the batches. Resolves with null if `isOver` becomes true, or if the snapshot must come
 * from the object store instead.
 */
export async function snapshotAt(
  log: LogState,
  offset: number,
  isOver: () => boolean,
  acceptsDamage = false,
): Promise<Buffer | null> {
  const start = await log.environment.io.read(() => (isOver() ? null : loadSnapshot(log, offset)))
  if (isOver()) return null
  if (start?.endOffset === offset) return encodeSnapshot(start)
  const state = startReplay(log, start)
  if (state.isPartial) return null
  const from = state.endOffset
  for (const segment of log.segments.slice(Math.max(0, log.segmentIndexOf(from)), log.segmentIndexOf(offset))) {
    // Local retention may delete a damaged segment before it is repaired. The store then supplies this snapshot.
    if (log.isTiered && segment.needsRewrite && !acceptsDamage) return null
    if ((await scanHeaders(segment, 0, replayBetween(state, segment, from, Infinity), isOver)) === -1) return null
  }
  if (isOver()) return null
  log.markModified()
  return log.snapshots.store(offset, state)
}

/** Applies the batches between the end of `state` and `endOffset`. */
function replay(log: LogState, state: ProducerState, endOffset: number): ProducerState {
  if (state.endOffset >= endOffset) return state
  // Mark the log as modified, so that closing it writes a snapshot and the next start need not repeat this replay.
  log.markModified()
  const from = state.endOffset
  const parts = log
    .segmentsFrom(from)
    .filter(segment => segment.baseOffset < endOffset && !segment.isLost)
    .map(segment => ({
      segment,
      position: segment.baseOffset < from ? segment.positionBefore(from) : 0,
      visit: replayBetween(state, segment, from, endOffset),
    }))
  const bytes = parts.reduce((sum, { segment, position }) => sum + segment.size - position, 0)
  if (bytes > INLINE_REPLAY_BYTES_MAX && log.environment.io.mustNotWait) {
    const isCut = log.watchCuts()
    const isOver = () => isCut() || log.areProducersLoaded || log.logEndOffset !== endOffset
    throw new ColdRead(log.place.path, () => log.scanOnce(() => replayOffLoop(log, state, parts, isOver)))
  }
  for (const { segment, position, visit } of parts) {
    if (runToEnd(walkHeaders(segment, position, visit)).isDamaged) log.environment.suspect(segment.pathOf(logSuffix))
  }
  state.endOffset = endOffset
  return state
}

/** Replays the batches off the event loop and sets `log.producers`. Gives up if `isOver` becomes true. */
async function replayOffLoop(
  log: LogState,
  state: ProducerState,
  parts: readonly { readonly segment: Segment; readonly position: number; readonly visit: Visit }[],
  isOver: () => boolean,
): Promise<void> {
  for (const { segment, position, visit } of parts) {
    const reached = await scanHeaders(segment, position, visit, isOver)
    if (reached === -1) return
    if (reached < segment.size) log.environment.suspect(segment.pathOf(logSuffix))
  }
  if (isOver()) return
  state.endOffset = log.logEndOffset
  log.producers = state
  if (state.isPartial) markUnindexed(log, log.logEndOffset)
}

/** Like `replayInto`, but skips the batches that end below the offset `from`, and stops at the offset `to`. */
function replayBetween(state: ProducerState, segment: Segment, from: number, to: number): Visit {
  const apply = replayInto(state, segment)
  return batch => {
    const lastOffset = lastOffsetAt(batch.buffer, batch.at)
    if (lastOffset >= from && lastOffset < to) apply(batch)
    return lastOffset < to
  }
}

/**
 * Whether the log has the first batch of each transaction that is open in the snapshot, or a gap where compaction has
 * removed it. The snapshot of another log would otherwise keep `read_committed` consumers waiting for ever.
 */
function fitsOpenTransactions(log: LogState, snapshot: ProducerState): boolean {
  for (const { producerId: id, transactionStart: offset } of log.integrity.isEnabled ? snapshot.entries() : []) {
    if (offset < log.localStartOffset) continue
    if (offset >= snapshot.endOffset) return false
    const segment = log.segments[log.segmentIndexOf(offset)]!
    if (segment.needsRewrite) continue

    let isOfOther = false
    const find: Visit = ({ buffer, at }) => {
      if (lastOffsetAt(buffer, at) < offset) return true
      isOfOther = baseOffsetAt(buffer, at) <= offset && (magic(buffer, at) !== 2 || producerId(buffer, at) !== id)
      return false
    }
    if (runToEnd(walkHeaders(segment, segment.positionBefore(offset), find)).isDamaged || !isOfOther) continue
    log.environment.suspect(segment.pathOf(logSuffix))
    return false
  }
  return true
}

/**
 * Reads the last batches before the snapshot, because a snapshot stores only one batch per producer. After a restart, a
 * producer may resend several batches, and each must be recognized as a duplicate. Returns false if these batches
 * contradict the snapshot. That can happen despite a valid checksum, if the snapshot belongs to another log.
 */
function recallBatches(log: LogState, state: ProducerState): boolean {
  const end = state.endOffset
  const segment = log.segments[log.segmentIndexOf(end - 1)]
  if (segment === undefined || end <= segment.baseOffset || segment.needsRewrite) return true
  if (state.count === 0 && !log.integrity.isEnabled) return true
  const known = new ProducerState(segment.baseOffset)
  const position = findRecallStart(segment, end)
  let firstOffset = end
  const transactions = new TransactionCheck()
  const recall: Visit = ({ buffer, at }) => {
    if (lastOffsetAt(buffer, at) >= end) return false
    firstOffset = Math.min(firstOffset, lastOffsetAt(buffer, at))
    if (magic(buffer, at) !== 2 || !hasProducerId(buffer, at)) return true
    if (!isControl(buffer, at)) known.apply(buffer, at)
    if (baseOffsetAt(buffer, at) >= log.logStartOffset) transactions.add(buffer, at)
    return true
  }
  const { isDamaged } = runToEnd(walkHeaders(segment, position, recall))
  const isRight =
    !log.integrity.isEnabled || isDamaged || (transactions.accepts(state) && agrees(log, state, known, firstOffset))
  if (!isRight) {
    // A damaged batch header could also cause the mismatch, so request a check of the segment.
    log.environment.suspect(segment.pathOf(logSuffix))
    return false
  }
  state.adoptBatches(known)
  // Only the clock says that the missing producers have expired. If it is right, they will expire again.
  if (log.integrity.isEnabled && !isDamaged) state.adoptEarlier(known)
  if (position === 0 && [...state.entries()].some(entry => entry.lacksRecentBatches)) recallAcrossRolls(log, state)
  return true
}

/** Returns the position from which the batches of a segment before the offset `end` are reread. */
function findRecallStart(segment: Segment, end: number): number {
  const endPosition = segment.positionBefore(end)
  let position = endPosition
  for (let back = 64; endPosition - position < RECALLED_BYTES_MIN && position > 0; back *= 4) {
    position = back < end - segment.baseOffset ? segment.positionBefore(end - back) : 0
  }
  return position
}

/**
 * Rereads the ends of earlier segments too, because the segment before the snapshot is short. The batches that a
 * producer resends may have been appended on both sides of a roll.
 */
function recallAcrossRolls(log: LogState, state: ProducerState): void {
  const last = log.segmentIndexOf(state.endOffset - 1)
  let [first, position] = [last, 0]
  while (position === 0 && first > Math.max(0, last - RECALLED_ROLLS_MAX)) {
    const earlier = log.segments[first - 1]!
    if (earlier.needsRewrite || earlier.isLost) break
    position = findRecallStart(earlier, log.segments[first--]!.baseOffset)
  }
  if (first === last) return

  const known = new ProducerState(log.segments[first]!.baseOffset)
  const recall: Visit = ({ buffer, at }) => {
    if (lastOffsetAt(buffer, at) >= state.endOffset) return false
    if (magic(buffer, at) === 2 && hasProducerId(buffer, at) && !isControl(buffer, at)) known.apply(buffer, at)
    return true
  }
  for (let index = first; index <= last; index++) {
    if (runToEnd(walkHeaders(log.segments[index]!, index === first ? position : 0, recall)).isDamaged) return
  }
  state.adoptBatches(known)
}

/**
 * Whether `snapshot` and `known` have the same last batch for each producer. `known` covers only the batches from
 * `firstOffset` on, so earlier batches are not compared.
 */
function agrees(log: LogState, snapshot: ProducerState, known: ProducerState, firstOffset: number): boolean {
  const from = Math.max(firstOffset, log.logStartOffset, log.integrity.compactedBelow, log.cleanedOffset)
  // A producer's last batch may have been in a gap.
  const completeFrom = Math.max(from, log.integrity.gapsBelow)
  for (const { producerId, lastOffset, lastSequence } of snapshot.entries()) {
    const entry = known.get(producerId)
    if (lastOffset >= completeFrom && (entry?.lastOffset !== lastOffset || entry.lastSequence !== lastSequence))
      return false
  }
  const evictedBelow = Math.max(snapshot.evictedBelow, log.integrity.evictedBelow)
  for (const { producerId, epoch, lastOffset, lastTimestamp } of known.entries()) {
    const entry = snapshot.get(producerId)
    const mayBeGone = lastOffset < evictedBelow || (log.environment.lineage!.mayHaveExpired?.(lastTimestamp) ?? true)
    // The snapshot may have no batch for this producer, because a marker with a later epoch clears its batches.
    const isKnown =
      entry === undefined ? mayBeGone : entry.lastOffset >= lastOffset || entry.lastOffset < 0 || entry.epoch > epoch
    if (lastOffset >= from && !isKnown) return false
  }
  return true
}
