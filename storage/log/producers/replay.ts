/*
 * The one way to derive producer state and transaction index entries from stored batches. Loading, recovery and repair
 * read the batches in different ways, but all begin with `startReplay` and visit the batches with `replayInto`.
 *
 * In a tiered log, only a producer snapshot tells of the transactions that began in the object store. A replay without
 * one gives a *partial* state, to which the ABORT marker of such a transaction seems to abort nothing. The log can take
 * appends with a partial state, but nothing that is derived from that state is trusted:
 *
 * 1. A partial state is never written to a snapshot.
 * 2. The segments that are indexed with it count as damaged (`markUnindexed`). So they are not uploaded, and no
 *    `read_committed` fetch of remote records relies on them.
 * 3. `repairSnapshots` fetches the lost snapshot from the object store. Only then can `rebuildDerived` succeed.
 */

import { CURRENT_MAGIC, hasProducerId, isControl, magic } from '#protocol/records/batch.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { logSuffix, offsetName, snapshotSuffix } from '../../file-names.js'
import { ProducerState } from '../../producers/producer-state.js'
import type { AbortedTransaction } from '../../segment/aborted-index.js'
import { isIntactAt } from '../../segment/any-batch.js'
import { wholeDamage } from '../../segment/damage.js'
import type { ScannedBatch, Visit } from '../../segment/header-scan.js'
import type { Segment } from '../../segment/segment.js'
import type { LogState } from '../log-state.js'

/** Returns the state with which a replay begins: `snapshot`, or else an empty state at the first local segment. */
export function startReplay(log: LogState, snapshot: ProducerState | null): ProducerState {
  // Do not skip to the log start offset, because a producer may still retry a batch that was deleted meanwhile.
  const { baseOffset } = log.segments[0]!
  const producers = snapshot ?? new ProducerState(baseOffset)
  // If an earlier compaction has passed the remote records, it has removed the aborted ones among them.
  const needsSnapshot = log.hasRemotePart && log.integrity.purgedBelow <= baseOffset
  producers.isPartial = needsSnapshot && (snapshot === null || snapshot.endOffset < baseOffset)
  // Many logs may be loading at once, so their producers count towards the node's limit from the start.
  const { producerLimit } = log.environment
  if (log.areProducersLoaded) producerLimit.holdApart(producers)
  else if (!log.isClosed) producerLimit.hold(log, producers)
  return producers
}

/**
 * Returns a visitor that applies each batch of `segment` to `producers`, and adds the transaction index entries of its
 * markers to `aborted`.
 *
 * A damaged marker is skipped. If it is part of a torn write, recovery removes it. Otherwise a repair replays it later.
 */
export function replayInto(producers: ProducerState, segment: Segment, aborted?: AbortedTransaction[]): Visit {
  return batch => {
    const entry = replayBatch(producers, segment, batch)
    if (entry !== null) aborted?.push(entry)
  }
}

function replayBatch(producers: ProducerState, segment: Segment, batch: ScannedBatch): AbortedTransaction | null {
  const { buffer, at, position, size, isWhole } = batch
  if (magic(buffer, at) !== CURRENT_MAGIC || !hasProducerId(buffer, at)) return null
  if (!isControl(buffer, at)) return replayChecked(producers, buffer, at)
  const marker = isWhole ? buffer.subarray(at, at + size) : segment.file.read(position, size)
  try {
    return isIntactAt(marker, 0) ? replayChecked(producers, marker, 0) : null
  } catch (error) {
    if (error instanceof InvalidRecordError) return null
    throw error
  }
}

/** Applies one intact batch that has a producer id. Throws InvalidRecordError at a malformed marker. */
export function replayChecked(producers: ProducerState, buffer: Buffer, at: number): AbortedTransaction | null {
  const ended = producers.apply(buffer, at)
  return ended?.isAborted === true ? ended : null
}

/** Durably marks the segments from `offset` on for `rebuildDerived`, because a partial state indexes their aborts. */
export function markUnindexed(log: LogState, offset: number): void {
  const reason = `${offsetName(log.segments[0]!.baseOffset)}${snapshotSuffix} is damaged or missing`
  markForRebuild(log, log.segmentsFrom(offset), reason)
}

export function markForRebuild(log: LogState, segments: readonly Segment[], reason: string): void {
  const unmarked = segments.filter(one => one.damage.length === 0)
  if (unmarked.length === 0) return
  for (const segment of unmarked)
    segment.changeDamage('unindex', wholeDamage(segment, log.endOffsetOf(segment), 'derived', reason))
  log.environment.guarded(`writing ${log.place.path}`, () => log.integrity.store())
  log.environment.suspect(unmarked[0]!.pathOf(logSuffix), true)
}
