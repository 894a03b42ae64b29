import { logSuffix, offsetName } from '../../file-names.js'
import { baseOffsetAt, lastOffsetAt, leaderEpochAt } from '../../segment/any-batch.js'
import { wholeDamage } from '../../segment/damage.js'
import { digestBatch } from '../../segment/digest.js'
import type { Visit } from '../../segment/header-scan.js'
import type { Segment } from '../../segment/segment.js'
import type { LogState } from '../log-state.js'
import { type EpochEntry, EpochHistory } from './epoch-history.js'

/** Truncations go by the latest epochs, so only this many are compared with the batches. */
const COMPARED_EPOCHS = 8

/**
 * Whether the partition has had the epochs of `history`, and whether the last batch and those around the starts of the
 * latest epochs have the epochs that it says.
 */
export function fitsBatches(log: LogState, history: EpochHistory): boolean {
  if (history.latestEpoch > log.environment.lineage!.leaderEpochOf(log.folder.topicId, log.partition)) return false
  const starts = history.entries().slice(-COMPARED_EPOCHS)
  return [...starts.flatMap(([, start]) => [start - 1, start]), log.logEndOffset - 1].every(offset => {
    const segment = log.segments[log.segmentIndexOf(offset)]
    if (offset < log.localStartOffset || offset >= log.logEndOffset || segment?.needsRewrite !== false) return true
    for (const cursor = segment.cursorAt(segment.positionBefore(offset)); cursor.next();) {
      const [last, epoch] = [lastOffsetAt(cursor.buffer, cursor.at), leaderEpochAt(cursor.buffer, cursor.at)]
      if (last >= offset) return last >= log.logEndOffset || epoch === history.epochOf(last)
    }
    return true
  })
}

/**
 * Derives the leader epochs of a log from its batch headers. No checksum covers those, and a wrong epoch in the history
 * would vouch for the very batch that is damaged. So an epoch must fit the partition and the next batch, and each
 * segment must fit its digest.
 */
export class EpochRebuild {
  readonly history: EpochHistory
  /** False if damage may have hidden an epoch. */
  isComplete = true
  readonly #log: LogState
  /** The base offset of the previous batch, if that batch has begun a leader epoch. */
  #begunAt: number | null = null
  #digest = 0

  /** `earlier` are the epochs of the records before the first segment. */
  constructor(log: LogState, earlier: readonly EpochEntry[] = []) {
    this.#log = log
    this.history = new EpochHistory(earlier)
  }

  /** Returns the function to call with each batch of a segment. */
  visitorOf(segment: Segment): Visit {
    const endOffset = segment === this.#log.active ? Infinity : this.#log.endOffsetOf(segment)
    return ({ buffer, at }) => {
      this.#digest = digestBatch(this.#digest, buffer, at)
      // A damaged base offset must not decide on the epochs of later segments.
      if (baseOffsetAt(buffer, at) < endOffset) this.#add(leaderEpochAt(buffer, at), baseOffsetAt(buffer, at))
    }
  }

  #add(epoch: number, offset: number): void {
    const { history } = this
    const { folder, partition, logStartOffset, environment, integrity } = this.#log
    const begunAt = this.#begunAt
    this.#begunAt = null

    const isOutlier = begunAt !== null && epoch < history.latestEpoch && epoch >= history.epochOf(begunAt - 1)
    if (isOutlier && integrity.isEnabled) history.truncateEnd(begunAt)
    if (epoch <= history.latestEpoch) return
    // An epoch above the partition's current one would hide all later epochs, and keep a follower from fetching.
    if (integrity.isEnabled && epoch > environment.lineage!.leaderEpochOf(folder.topicId, partition)) return
    history.assign(epoch, Math.max(logStartOffset, isOutlier ? begunAt : offset))
    if (offset >= logStartOffset && !isOutlier) this.#begunAt = offset
  }

  /** Call this after the last batch of each segment. `reached` is the position where the batches ended. */
  endSegment(segment: Segment, reached: number): void {
    const log = this.#log
    const isWrong = this.#digest !== (segment.recorded?.digest ?? this.#digest)
    this.#digest = 0
    if (!log.integrity.isEnabled || (!isWrong && reached === segment.size && !segment.needsRewrite)) return
    this.isComplete = false
    log.environment.suspect(segment.pathOf(logSuffix), segment.needsRewrite)
    if (!isWrong || segment.needsRewrite || segment === log.active) return
    const reason = `${offsetName(segment.baseOffset)}${logSuffix} has other batches than were written`
    segment.changeDamage('notice', wholeDamage(segment, log.endOffsetOf(segment), 'unexamined', reason))
    log.integrity.noteChange()
  }
}
