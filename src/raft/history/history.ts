/**
 * Raft assumes that an epoch and an offset identify a record. That fails when voters lose their disks: they can create
 * the cluster again, or elect a leader that lacks committed records. So nodes also compare histories.
 *
 * A history outlines a metadata log, with one span for each epoch. The timestamp of the leader's first record tells two
 * epochs with the same number apart. Kafka writes that record too, so every log has a history. Below, each
 * span is shown as {epoch, timestamp: offsets}, and nodes 2 to 4 are compared with node 1:
 *
 *   node 1   {epoch 1, 09:00: 0..40}{epoch 2, 09:30: 40..70}
 *   node 2   {epoch 1, 09:00: 0..25}                            is only behind
 *   node 3   {epoch 1, 09:00: 0..25}{epoch 3, 11:00: 25..30}    went on without the offsets 25..70
 *   node 4   {epoch 1, 11:00: 0..40}                            was created separately
 *
 * A history may have gaps. Each span is a fact about its log, so two outlines of one log never contradict each other.
 */
import * as batch from '#protocol/records/batch.js'
import { compareSnapshots, decodeControlRecords } from '../../metadata/snapshot-file.js'

/** Offsets that belong to one epoch. */
export interface EpochSpan {
  readonly epoch: number
  readonly startOffset: number
  readonly endOffset: number
  /** The timestamp of the batch at `startOffset`, in ms since 1970. */
  readonly timeMs: number
  /** Whether `startOffset` is the first offset of the epoch. If so, `timeMs` identifies the epoch. */
  readonly isFromStart: boolean
  /** The nodes that `recover-quorum` declared lost, if that command wrote this span; otherwise null. */
  readonly lost: readonly number[] | null
}

export interface LogHistory {
  /** The spans of the log, in offset order. */
  readonly spans: readonly EpochSpan[]
  /** The offsets below this one are committed. The node may truncate later ones. */
  readonly committedOffset: number
  /** Whether the operator ran `recover-quorum --follow`, which lets a recovered quorum's log replace this one. */
  readonly followsRecovery: boolean
}

export interface NodeHistory extends LogHistory {
  readonly nodeId: number
}

/** Why two histories conflict: separately created clusters, diverged logs, or a recovery that excluded this node. */
export type Conflict = 'otherFounding' | 'fork' | 'leftOut'

const RECENT_SPANS_MAX = 32
const RECOVERIES_MAX = 8

export function spanOfBatch(buffer: Buffer, position: number): EpochSpan {
  return {
    epoch: batch.partitionLeaderEpoch(buffer, position),
    startOffset: batch.baseOffset(buffer, position),
    endOffset: batch.lastOffset(buffer, position) + 1,
    timeMs: batch.maxTimestamp(buffer, position),
    isFromStart:
      batch.isControl(buffer, position) && decodeControlRecords(buffer, position)[0]?.type === 'LEADER_CHANGE',
    lost: null,
  }
}

/** Adds a span at the end, unless `spans` reaches that far already. */
export function extend(spans: EpochSpan[], next: EpochSpan): void {
  const last = spans.at(-1)
  if (last !== undefined && next.endOffset <= last.endOffset) return
  if (last?.epoch === next.epoch) spans[spans.length - 1] = { ...last, endOffset: next.endOffset }
  else spans.push(next)
}

export function spansBelow(spans: readonly EpochSpan[], endOffset: number): EpochSpan[] {
  return spans
    .filter(span => span.startOffset < endOffset)
    .map(span => (span.endOffset > endOffset ? { ...span, endOffset } : span))
}

export function committedSpans({ spans, committedOffset }: LogHistory): EpochSpan[] {
  return spansBelow(spans, committedOffset)
}

/** Shortens a history to its first span, its latest recoveries, and its latest committed and uncommitted spans. */
export function boundedSpans(spans: readonly EpochSpan[], committedOffset: number): EpochSpan[] {
  const kept = new Set([
    spans[0],
    ...recoveriesIn(spans).slice(-RECOVERIES_MAX),
    ...spans.filter(span => span.startOffset < committedOffset).slice(-RECENT_SPANS_MAX),
    ...spans.slice(-RECENT_SPANS_MAX),
  ])
  return spans.filter(span => kept.has(span))
}

export function recoveriesIn(spans: readonly EpochSpan[]): EpochSpan[] {
  return spans.filter(span => span.lost !== null)
}

function isSameBeginning(a: EpochSpan, b: EpochSpan): boolean {
  return a.epoch === b.epoch && a.startOffset === b.startOffset && a.timeMs === b.timeMs
}

function isReused(a: EpochSpan, b: EpochSpan): boolean {
  return a.epoch === b.epoch && a.isFromStart && b.isFromStart && !isSameBeginning(a, b)
}

/** Finds the first span of `own` whose epoch starts with a different record in the other log. */
export function findReusedEpoch(own: readonly EpochSpan[], other: readonly EpochSpan[]): EpochSpan | undefined {
  return own.find(a => other.some(b => isReused(a, b)))
}

/** Whether two lists of spans contradict each other, so that they cannot describe the same log. */
export function contradict(own: readonly EpochSpan[], other: readonly EpochSpan[]): boolean {
  const overlaps = (a: EpochSpan, b: EpochSpan) => a.epoch < b.epoch && a.endOffset > b.startOffset
  return own.some(a => other.some(b => overlaps(a, b) || overlaps(b, a) || isReused(a, b)))
}

/**
 * Whether `young` comes from a cluster that was created after the other log's oldest known record. Timestamps are
 * needed here: by offsets alone, `young` would look like a deleted prefix of the other log.
 */
function isFoundedLater(young: readonly EpochSpan[], [oldest]: readonly EpochSpan[]): boolean {
  const isBefore = young[0]!.startOffset === 0 && young.at(-1)!.endOffset < oldest!.startOffset
  return isBefore && young[0]!.timeMs > oldest!.timeMs
}

function isOtherFounding(own: readonly EpochSpan[], other: readonly EpochSpan[]): boolean {
  if (own[0]!.startOffset === 0 && other[0]!.startOffset === 0) return contradict([own[0]!], [other[0]!])
  return isFoundedLater(own, other) || isFoundedLater(other, own)
}

/**
 * Returns the spans of the `recover-quorum` runs that the history `other` has and the history `own` has missed. The
 * result is empty if `other` lacks the last recovery of `own`, because then it is no continuation of `own`.
 */
export function missedRecoveries(own: LogHistory, other: LogHistory): EpochSpan[] {
  const recoveries = recoveriesIn(other.spans)
  const last = recoveriesIn(own.spans).at(-1)
  if (last !== undefined && !recoveries.some(recovery => isSameBeginning(recovery, last))) return []
  return recoveries.filter(recovery => own.committedOffset < recovery.endOffset)
}

export function agreesToFollow(own: LogHistory, other: LogHistory): boolean {
  return own.followsRecovery && missedRecoveries(own, other).length > 0
}

/**
 * Whether a quorum recovery in `other` declared `node` lost, or was based on a log that is behind that node's log. The
 * comparison includes the node's uncommitted records, because the lost voters may have committed them.
 */
function isLeftOut(node: NodeHistory, other: LogHistory): boolean {
  return missedRecoveries(node, other).some(({ lost, startOffset }) => {
    const base = other.spans.find(span => span.endOffset === startOffset)
    return lost!.includes(node.nodeId) || (base !== undefined && compareSnapshots(node.spans.at(-1)!, base) > 0)
  })
}

/** Finds a conflict between two nodes' committed histories, or returns null. Detection is symmetric. */
export function findConflict(own: NodeHistory, peer: NodeHistory): Conflict | null {
  const [ownSpans, peerSpans] = [committedSpans(own), committedSpans(peer)]
  if (ownSpans.length === 0 || peerSpans.length === 0) return null
  if (isOtherFounding(ownSpans, peerSpans)) return 'otherFounding'
  if (agreesToFollow(own, peer) || agreesToFollow(peer, own)) return null
  if (!contradict(ownSpans, peerSpans) && !isLeftOut(own, peer) && !isLeftOut(peer, own)) return null
  return missedRecoveries(own, peer).length > 0 ? 'leftOut' : 'fork'
}
