import * as batch from '#protocol/records/batch.js'
import type { Disk } from '#storage/disk.js'
import type { EpochEnd } from '#storage/log/log-types.js'
import type { SetAsideCause } from '#storage/set-aside/entry.js'
import type { CommittedBatch } from '../../metadata/metadata-log.js'
import type { SnapshotContent } from '../../metadata/snapshot-file.js'
import { requireCommittedKept } from '../machine/log-positions.js'
import {
  boundedSpans,
  committedSpans,
  contradict,
  type EpochSpan,
  extend,
  type LogHistory,
  missedRecoveries,
  type NodeHistory,
  spanOfBatch,
  spansBelow,
} from './history.js'
import { PositionFile, SYNCED_NAME, writeHistoryFile } from './history-files.js'
import { spanOfSnapshot } from './history-reader.js'

/**
 * Tracks the history of this node's metadata log, which is the offset range of each epoch. Saves that history in the
 * files that `history-files.ts` describes.
 */
export class OwnHistory {
  readonly #disk: Disk
  readonly #folder: string
  readonly #committedFile: PositionFile
  readonly #syncedFile: PositionFile
  #current: NodeHistory

  constructor(disk: Disk, folder: string, history: NodeHistory) {
    this.#disk = disk
    this.#folder = folder
    this.#current = history
    this.#committedFile = new PositionFile(disk, folder)
    this.#syncedFile = new PositionFile(disk, folder, SYNCED_NAME)
  }

  /** The current history. It is immutable: each change creates a new object. */
  get current(): NodeHistory {
    return this.#current
  }

  appended(buffer: Buffer, end: number): void {
    const spans = [...this.#current.spans]
    for (const position of batch.batchPositions(buffer, 0, end)) extend(spans, spanOfBatch(buffer, position))
    this.#current = { ...this.#current, spans }
  }

  /** Removes the spans from `endOffset` on. Call this before the log is truncated. */
  truncating(endOffset: number): void {
    const { spans, committedOffset: committed } = this.#current
    requireCommittedKept(endOffset, committed)
    this.#current = { ...this.#current, spans: spansBelow(spans, endOffset) }
    this.#syncedFile.clear()
  }

  /** Records that the log is on disk up to `end`. If the log is shorter after a restart, it is damaged. */
  synced(end: EpochEnd): void {
    this.#syncedFile.append(end)
  }

  /**
   * Advances the history's committed offset. A node stops if its leader lacks records below that offset. Losing
   * NoOpRecords is harmless, so they do not advance it.
   */
  committed({ lastOffset, epoch, records }: CommittedBatch): void {
    if (lastOffset < this.#current.committedOffset || records.every(({ type }) => type === 'NoOpRecord')) return
    this.#current = { ...this.#current, committedOffset: lastOffset + 1 }
    this.#committedFile.append({ endOffset: lastOffset + 1, epoch })
  }

  /** Saves the spans that a snapshot covers. Call it before their records are deleted. */
  snapshotWritten(snapshot: SnapshotContent): void {
    this.#save(this.#current.spans, Math.max(snapshot.id.endOffset, this.#current.committedOffset), snapshot)
  }

  /** Updates the history before a fetched snapshot replaces the log. `leader` is the leader's history, if sent. */
  installing(snapshot: SnapshotContent, leader: LogHistory | null): void {
    const spans = spansBelow(leader?.spans ?? committedSpans(this.#current), snapshot.id.endOffset)
    extend(spans, spanOfSnapshot(snapshot))
    this.#save(spans, snapshot.id.endOffset, snapshot)
    this.#syncedFile.clear()
  }

  close(): void {
    this.#committedFile.close()
    this.#syncedFile.close()
  }

  #save(all: readonly EpochSpan[], committedOffset: number, newest: SnapshotContent): void {
    const open = all.filter(span => span.startOffset >= committedOffset)
    const closed = boundedSpans(all.slice(0, all.length - open.length), committedOffset)
    this.#current = { ...this.#current, spans: [...closed, ...open], committedOffset, followsRecovery: false }
    writeHistoryFile(this.#disk, this.#folder, { spans: committedSpans(this.#current), followsRecovery: false }, newest)
  }
}

/**
 * Decides whether to keep a copy of the log before a snapshot from the leader replaces it. Returns the reason to keep
 * one, or null if the log has no committed records or shares the leader's history. `leader` is the leader's history, or
 * null if the leader did not send it.
 */
export function causeToKeepLog(own: LogHistory, leader: LogHistory | null): Omit<SetAsideCause, 'timeMs'> | null {
  const committed = committedSpans(own)
  if (committed.length === 0) return null
  if (leader !== null && missedRecoveries(own, leader).length > 0) {
    const kind = contradict(committed, leader.spans) ? 'loss' : 'precaution'
    return { kind, reason: 'the metadata of recover-quorum replaced it' }
  }
  if (leader?.spans.some(({ epoch }) => committed.some(span => span.epoch === epoch))) return null
  return { kind: 'precaution', reason: 'a snapshot of an unknown history replaced it' }
}
