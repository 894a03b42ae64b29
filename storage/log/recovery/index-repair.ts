import { logSuffix, offsetName, txnIndexSuffix } from '../../file-names.js'
import type { ProducerState } from '../../producers/producer-state.js'
import type { AbortedDigest, AbortedTransaction } from '../../segment/aborted-index.js'
import { isIntactAt } from '../../segment/any-batch.js'
import { wholeDamage } from '../../segment/damage.js'
import { digestBatch } from '../../segment/digest.js'
import { walkHeaders } from '../../segment/header-scan.js'
import type { Segment } from '../../segment/segment.js'
import type { LogState } from '../log-state.js'
import { replayInto } from '../producers/replay.js'

export interface RepairOptions {
  /** The segments that lack an offset index or a time index. */
  readonly unindexed: ReadonlySet<Segment>
  /** Recovery is about to rebuild the indexes from this offset on. Infinity after a clean shutdown. */
  readonly recoveryPoint: number
  readonly notes: string[]
}

/**
 * Rebuilds missing indexes, and transaction indexes that may be wrong, while a log is opened. It reads only the batches
 * of the affected segments, and never changes a batch.
 *
 * A transaction index is suspect if it is malformed, or if `txnindex-checkpoint` does not confirm its entries. A
 * segment that has neither an index nor a line in the checkpoint normally has no aborts. But it is suspect if somebody
 * seems to have removed files. There are three signs of that: it lacks another index, a transaction index that the
 * checkpoint lists is missing, or the checkpoint itself is lost or empty.
 *
 * If the repair crashes, the next start must still see one of these signs. So we make a transaction index durable
 * before we rebuild the other indexes of its segment. We also empty the checkpoint before we restore a listed index.
 */
export function* repairIndexes(state: LogState, options: RepairOptions): Generator<void, void, void> {
  const { unindexed, recoveryPoint, notes } = options
  const { abortedCheckpoint } = state
  const digests = abortedCheckpoint.read()
  const isLost = ({ baseOffset, hasAbortedIndex, damage }: Segment) =>
    baseOffset < recoveryPoint && damage.length === 0 && !hasAbortedIndex && digests?.has(baseOffset) === true
  const suspectsUnlisted = digests === null || state.segments.some(isLost)
  if (suspectsUnlisted) abortedCheckpoint.invalidate()
  /** The producer state at the end of the previous segment, if that segment was scanned. */
  let producers: ProducerState | null = null
  for (const segment of state.segments) {
    const listed = digests?.get(segment.baseOffset)
    const isIntact = segment.hasAbortedIndex ? segment.aborted.verify(listed) : listed === undefined
    const mayBeRemoved = listed === undefined && (suspectsUnlisted || unindexed.has(segment))
    const isSuspect = !isIntact || mayBeRemoved || isUnconfirmed(state, segment, listed, recoveryPoint)
    const { count } = segment.abortedDigest
    if (!isIntact || count !== (listed?.count ?? 0)) abortedCheckpoint.noteChange()
    abortedCheckpoint.hasAborted ||= count > 0 || listed !== undefined
    if (!isIntact && segment.baseOffset < recoveryPoint) yield* markIfDamaged(state, segment)
    // Skip a damaged segment: its repair rebuilds its indexes, and its batches would give a wrong producer state.
    if (segment.damage.length > 0) {
      abortedCheckpoint.hasAborted ||= digests === null
      if (isSuspect) segment.distrustAborts()
      producers = null
      continue
    }
    if (segment.baseOffset >= recoveryPoint) continue

    // If we must read a segment anyway, replay its batches even if its transaction index seems right. That keeps
    // `producers` current. Otherwise we would have to load the producer state again for a later segment, which might
    // replay the whole log.
    if (isSuspect || (producers !== null && (suspectsUnlisted || unindexed.has(segment)))) {
      const isCarried = producers !== null
      let replayed: Replayed = yield* replay(segment, producers ?? state.loadProducers(segment.baseOffset))
      const differs = (): boolean =>
        isSuspect && (replayed.found.length > 0 || segment.hasAbortedIndex) && !segment.aborted.confirm(replayed.found)
      // The replay of earlier segments may have passed damage that nobody has found yet. Its repair ends at the first
      // snapshot that is right, so it would not correct this index. Therefore a snapshot has the last word.
      if (isCarried && differs() && state.snapshots.load(segment.baseOffset)?.endOffset === segment.baseOffset)
        replayed = yield* replay(segment, state.loadProducers(segment.baseOffset))
      const { found, isDamaged } = replayed
      producers = replayed.producers
      const isDifferent = !producers.isPartial && differs()
      // The batches may be wrong, and not the index. A damaged marker also makes a lost index seem right.
      if (isIntact && (isDifferent || (isSuspect && producers.hasTransactions))) yield* markIfDamaged(state, segment)
      if (isDifferent && segment.damage.length === 0 && !(isDamaged && isIntact && segment.hasAbortedIndex)) {
        segment.aborted.rewrite(found)
        abortedCheckpoint.noteChange()
        notes.push(`Rebuilt ${segment.pathOf(txnIndexSuffix)}, which was missing or damaged`)
      }
    } else producers = null

    if (unindexed.has(segment)) {
      const end = yield* segment.indexes.rebuild(state.config.indexIntervalBytes)
      notes.push(`Rebuilt the missing indexes of ${segment.pathOf(logSuffix)}`)
      if (end < segment.size) notes.push(segment.damaged(end).message)
    }
  }
}

/**
 * Whether an index has entries that the checkpoint does not cover, and that recovery will not rebuild. The checkpoint
 * may only be outdated, but the file may also be that of another segment. Kafka's indexes have nothing to confirm them.
 */
function isUnconfirmed(state: LogState, segment: Segment, listed: AbortedDigest | undefined, recoveryPoint: number) {
  if (listed?.count === 0) return true
  const listedCount = listed?.count ?? 0
  if (state.integrity.isForeign || segment.abortedDigest.count <= listedCount) return false
  if (segment !== state.active && state.endOffsetOf(segment) <= recoveryPoint) return true
  const entries: AbortedTransaction[] = []
  segment.collectAborted(0, Infinity, entries)
  return entries[listedCount]!.lastOffset < recoveryPoint
}

interface Replayed {
  readonly producers: ProducerState
  readonly found: AbortedTransaction[]
  readonly isDamaged: boolean
}

function* replay(segment: Segment, producers: ProducerState): Generator<void, Replayed, void> {
  const found: AbortedTransaction[] = []
  const { isDamaged } = yield* walkHeaders(segment, 0, replayInto(producers, segment, found))
  return { producers, found, isDamaged }
}

/**
 * Checks the batches from which a damaged transaction index would be rebuilt, because they may be damaged too. If the
 * active segment is marked, recovery scans all of it.
 */
function* markIfDamaged(state: LogState, segment: Segment): Generator<void, void, void> {
  if (!state.integrity.isEnabled || segment.damage.length > 0) return
  let digest = 0
  const { position } = yield* walkHeaders(segment, 0, ({ buffer, at, position, size }) => {
    digest = digestBatch(digest, buffer, at)
    return isIntactAt(segment.file.read(position, size), 0)
  })
  if (position === segment.size && digest === (segment.digest ?? digest)) return
  const reason = `${offsetName(segment.baseOffset)}${logSuffix} has other batches than were written`
  segment.changeDamage('notice', wholeDamage(segment, state.endOffsetOf(segment), 'unexamined', reason))
}
