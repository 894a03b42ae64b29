/** Loads the metadata log folder when a node starts. */

import * as batch from '#protocol/records/batch.js'
import type { MetadataRecord } from '../metadata/record.js'
import { decodeMetadataRecords, type OpenedSnapshot, SnapshotDamagedError } from '../metadata/snapshot-file.js'
import type { QuorumChange } from '../metadata/voters.js'
import type { Logger } from '../runtime/ports.js'
import { committedSpans, type LogHistory } from './history/history.js'
import { writeHistoryFile } from './history/history-files.js'
import { HistoryReader } from './history/history-reader.js'
import { MetadataStartError, readQuorumState } from './log/quorum-state.js'
import type { RaftLog } from './log/raft-log.js'
import type { RaftStart } from './machine/log-queries.js'
import { decodeQuorumChanges } from './network/wire-calls.js'
import { readLoss } from './repair/folder-check.js'
import { SnapshotStore } from './snapshots/snapshot-store.js'

const READ_BYTES = 1024 * 1024

export interface Recovered {
  readonly snapshots: SnapshotStore
  /** The newest snapshot, already verified; null if there is none besides the bootstrap snapshot. */
  readonly newest: OpenedSnapshot | null
  readonly start: RaftStart
  readonly history: LogHistory
}

/**
 * Makes snapshots, log and quorum-state consistent:
 *
 *   - incomplete snapshots are removed, damaged ones renamed;
 *   - if the log ends before the newest snapshot (a crash during its installation), it continues after the snapshot;
 *   - control records of the snapshot and the log determine the voters.
 *
 * Throws MetadataStartError, which names the file and the remedy, if that is impossible.
 */
export function recoverMetadata(log: RaftLog, logger: Logger): Recovered {
  const directory = log.directoryPath
  const snapshots = new SnapshotStore(log.io, directory)
  dropCovered(snapshots, log)

  const damaged: string[] = []
  checkBootstrap(snapshots, log)
  const newest = snapshots.openNewest(message => {
    damaged.push(message)
    logger.error({ directory }, `renamed a damaged metadata snapshot to .damaged: ${message}`)
  })

  if (log.logStartOffset > 0 && (newest === null || newest.id.endOffset < log.logStartOffset)) {
    const why = damaged.length > 0 ? ` (${damaged.join('; ')})` : ''
    throw new MetadataStartError(
      `${directory}: the metadata log starts at offset ${log.logStartOffset}, and there is no intact snapshot of the records ` +
        `before it${why}. Restore the .checkpoint file from a backup. If other controllers have the metadata, you can delete ` +
        'this folder instead: the node fetches the metadata from them.',
    )
  }

  if (newest !== null && newest.id.endOffset > 0 && isBeyond(newest, log)) {
    const { endOffset } = newest.id
    logger.warn(
      { directory, endOffset },
      `the metadata log ends before the newest snapshot: continuing at offset ${endOffset}`,
    )
    log.truncateFullyAndStartAt(endOffset)
    // Remove the older snapshots, because the log no longer has the records that follow them.
    dropCovered(snapshots, log)
  }

  const election = readQuorumState(log.io.disk, directory)
  const { changes, history } = scanLog(log, newest)
  const loss = readLoss(log.io.disk, directory)
  return {
    history,
    snapshots,
    newest: newest !== null && newest.id.endOffset > 0 ? newest : null,
    start: { election, endOffset: log.logEndOffset, lastEpoch: lastEpochOf(log, newest), changes, loss },
  }
}

/** Removes the snapshots that end before the log starts, provided that a newer snapshot covers the log start. */
function dropCovered(snapshots: SnapshotStore, log: RaftLog): void {
  const first = snapshots.all.find(snapshot => snapshot.id.endOffset >= log.logStartOffset)
  if (first !== undefined) snapshots.removeDeleted(snapshots.forgetBefore(first.id))
}

/** Throws MetadataStartError if the log is empty and the bootstrap snapshot (0-0) is damaged. */
function checkBootstrap(snapshots: SnapshotStore, log: RaftLog): void {
  const { latest } = snapshots
  if (latest === null || latest.endOffset > 0 || log.logEndOffset > 0) return
  try {
    snapshots.open(latest)
  } catch (error) {
    if (!(error instanceof SnapshotDamagedError)) throw error
    throw new MetadataStartError(
      `${error.message}. It contains the first records of the metadata log, which is empty. Format the directory ` +
        'again.',
    )
  }
}

/** Whether the snapshot is ahead of the log. This can happen only with a snapshot fetched from a leader. */
function isBeyond(snapshot: OpenedSnapshot, log: RaftLog): boolean {
  const { epoch, endOffset } = snapshot.id
  const isInPlace = log.logStartOffset === log.logEndOffset && log.logEndOffset === endOffset
  if (isInPlace) return false
  return epoch > log.latestEpoch || (epoch === log.latestEpoch && endOffset > log.logEndOffset)
}

function lastEpochOf(log: RaftLog, newest: OpenedSnapshot | null): number {
  if (log.logEndOffset > log.logStartOffset) return Math.max(0, log.epochOf(log.logEndOffset - 1))
  return newest !== null && newest.id.endOffset === log.logEndOffset ? newest.id.epoch : 0
}

function scanLog(log: RaftLog, newest: OpenedSnapshot | null): { changes: QuorumChange[]; history: LogHistory } {
  const changes = [...(newest?.changes ?? [])]
  const reader = new HistoryReader(log.io.disk, log.directoryPath, newest)
  const afterSnapshot = Math.max(log.logStartOffset, newest?.id.endOffset ?? 0)
  let offset = reader.needsWholeLog ? log.logStartOffset : afterSnapshot
  while (offset < log.logEndOffset) {
    const found = log.read(offset, READ_BYTES, log.logEndOffset, true)
    if (found === null) break
    const before = offset
    for (const position of batch.batchPositions(found.buffer)) {
      reader.add(found.buffer, position)
      if (offset >= afterSnapshot) changes.push(...decodeQuorumChanges(found.buffer, position))
      offset = batch.lastOffset(found.buffer, position) + 1
    }
    if (offset === before) throw new MetadataStartError(`${log.directoryPath}: cannot read the log at offset ${offset}`)
  }
  const history = reader.finish()
  if (reader.needsWholeLog)
    writeHistoryFile(log.io.disk, log.directoryPath, { ...history, spans: committedSpans(history) })
  return { changes, history }
}

/** Yields the records of the newest snapshot and the log after it, committed or not. Do not await while iterating. */
export function* storedRecords(log: RaftLog, snapshots: SnapshotStore): Iterable<MetadataRecord> {
  const { latest } = snapshots
  let next = log.logStartOffset
  // Skip the bootstrap snapshot at offset 0. Its records take effect only after they are appended to the log.
  if (latest !== null && latest.endOffset > 0) {
    for (const records of snapshots.open(latest).batches()) yield* records
    next = latest.endOffset
  }
  while (next < log.logEndOffset) {
    const from = next
    const buffer = log.read(from, READ_BYTES, log.logEndOffset, true)?.buffer ?? Buffer.alloc(0)
    for (const position of batch.batchPositions(buffer)) {
      if (!batch.isControl(buffer, position)) yield* decodeMetadataRecords(buffer, position)
      next = batch.lastOffset(buffer, position) + 1
    }
    if (next === from) throw new Error(`${log.directoryPath}: cannot read offset ${from}`)
  }
}
