import * as batch from '#protocol/records/batch.js'
import type { Disk } from '#storage/disk.js'
import type { EpochEnd } from '#storage/log/log-types.js'
import type { SnapshotContent } from '../../metadata/snapshot-file.js'
import {
  boundedSpans,
  contradict,
  type EpochSpan,
  extend,
  type LogHistory,
  spanOfBatch,
  spansBelow,
} from './history.js'
import { readHistoryFile, readPositionFile, type SavedHistory } from './history-files.js'

/** Builds an epoch span that covers only the last record in a snapshot. */
export function spanOfSnapshot({ id, lastContainedLogTimestamp: timeMs }: SnapshotContent): EpochSpan {
  return { ...id, startOffset: id.endOffset - 1, timeMs, isFromStart: false, lost: null }
}

/**
 * Builds the history of a metadata folder from its log and snapshot. The saved history files are used only where they
 * agree with the log, because Kafka may have changed the folder without updating them.
 */
export class HistoryReader {
  /** Whether `add` also needs the batches that the snapshot covers, because the saved history ends too early. */
  readonly needsWholeLog: boolean
  readonly #saved: SavedHistory
  readonly #committed: EpochEnd | null
  readonly #snapshot: EpochSpan | null
  readonly #beforeSnapshot: EpochSpan[] = []
  readonly #afterSnapshot: EpochSpan[] = []
  /**
   * The records below this offset are known to be committed. A leader appends data only after the first record of its
   * epoch is committed, so any data batch in the log proves that commit.
   */
  #provenOffset = 0

  constructor(disk: Disk, folder: string, newest: SnapshotContent | null) {
    const endOffset = newest?.id.endOffset ?? 0
    const saved = readHistoryFile(disk, folder)
    this.#saved = { ...saved, spans: spansBelow(saved.spans, endOffset) }
    this.#committed = readPositionFile(disk, folder)
    this.#snapshot = endOffset > 0 ? spanOfSnapshot(newest!) : null
    this.needsWholeLog = (this.#saved.spans.at(-1)?.endOffset ?? 0) < endOffset
  }

  /** Adds the log's next batch to the history. */
  add(buffer: Buffer, position: number): void {
    const span = spanOfBatch(buffer, position)
    const isCovered =
      this.#snapshot !== null && (span.startOffset < this.#snapshot.endOffset || span.epoch < this.#snapshot.epoch)
    const spans = isCovered ? this.#beforeSnapshot : this.#afterSnapshot
    extend(spans, span)
    const { isFromStart, startOffset } = spans.at(-1)!
    if (!isCovered && isFromStart && !batch.isControl(buffer, position)) this.#provenOffset = startOffset + 1
  }

  finish(): LogHistory {
    let spans = this.#afterSnapshot
    const ofSnapshot = this.#snapshot === null ? [] : [this.#snapshot]
    for (const earlier of [ofSnapshot, this.needsWholeLog ? this.#beforeSnapshot : [], this.#saved.spans]) {
      if (contradict(earlier, spans)) continue
      const later = spans
      spans = [...earlier]
      for (const span of later) extend(spans, span)
    }
    // Cap the stored committed offset at the end of its epoch, because a power failure may have shortened the log.
    const last = spans.find(({ epoch }) => epoch === this.#committed?.epoch)
    const stored = last === undefined ? 0 : Math.min(last.endOffset, this.#committed!.endOffset)
    const committedOffset = Math.max(stored || this.#provenOffset, this.#snapshot?.endOffset ?? 0)
    const { followsRecovery } = this.#saved
    return { spans: boundedSpans(spans, committedOffset), committedOffset, followsRecovery }
  }
}
