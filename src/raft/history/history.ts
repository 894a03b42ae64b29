/**
 * Raft assumes that an epoch and an offset identify a record. That fails when voters lose their disks: they can found
 * the cluster again, or elect a leader that lacks committed records. So nodes also compare histories.
 *
 * A history outlines a metadata log, with one span for each epoch. The timestamp of the leader's first record tells two
 * epochs with the same number apart. Kafka writes that record too, so every log has a history.
 *
 *   node 1   {epoch 1, 09:00: 0..40}{epoch 2, 09:30: 40..70}
 *   node 2   {epoch 1, 09:00: 0..25}                            is only behind
 *   node 3   {epoch 1, 09:00: 0..25}{epoch 3, 11:00: 25..30}    went on without the offsets 25..70
 *   node 4   {epoch 1, 11:00: 0..40}                            is another founding
 *
 * A history may have gaps. Each span is a fact about its log, so two outlines of one log never contradict each other.
 */
import * as batch from '#protocol/records/batch.js'
import { compareSnapshots, controlRecordsOf } from '../../metadata/snapshot-file.js'

/** Offsets that belong to one epoch. */
export interface EpochSpan {
  readonly epoch: number
  readonly startOffset: number
  readonly endOffset: number
  /** The timestamp at `startOffset`, ms since 1970. */
  readonly timeMs: number
  /** Whether the epoch begins at `startOffset`. Only then `timeMs` identifies it. */
  readonly isFromStart: boolean
  /** Only for the span of `recover-quorum`: the nodes that it declared lost. */
  readonly lost: readonly number[] | null
}

export interface History {
  /** In the order of the log. */
  readonly spans: readonly EpochSpan[]
  /** The offsets below this one are committed. The node may truncate later ones. */
  readonly committedOffset: number
  /** Whether a person has agreed that a recovery replaces this history. */
  readonly followsRecovery: boolean
}

export interface NodeHistory extends History {
  readonly nodeId: number
}

/** Why two nodes cannot be in one cluster. With 'leftOut', the peer has a recovery that went on without this node. */
export type Conflict = 'otherFounding' | 'fork' | 'leftOut'

const RECENT_SPANS_MAX = 32
const RECOVERIES_MAX = 8

export function spanOfBatch(buffer: Buffer, position: number): EpochSpan {
  return {
    epoch: batch.partitionLeaderEpoch(buffer, position),
    startOffset: batch.baseOffset(buffer, position),
    endOffset: batch.lastOffset(buffer, position) + 1,
    timeMs: batch.maxTimestamp(buffer, position),
    isFromStart: batch.isControl(buffer, position) && controlRecordsOf(buffer, position)[0]?.type === 'LEADER_CHANGE',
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

export function committedSpans({ spans, committedOffset }: History): EpochSpan[] {
  return spansBelow(spans, committedOffset)
}

/** Keeps the founding, the latest recoveries, and the latest spans on each side of the committed offset. */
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

/** The first of `own` whose epoch began with another record in the other log. */
export function findReusedEpoch(own: readonly EpochSpan[], other: readonly EpochSpan[]): EpochSpan | undefined {
  return own.find(a => other.some(b => isReused(a, b)))
}

/** Whether no log can contain the spans of both lists. */
export function contradict(own: readonly EpochSpan[], other: readonly EpochSpan[]): boolean {
  const overlaps = (a: EpochSpan, b: EpochSpan) => a.epoch < b.epoch && a.endOffset > b.startOffset
  return own.some(a => other.some(b => overlaps(a, b) || overlaps(b, a) || isReused(a, b)))
}

/**
 * A node does not know its founding if Kafka or an earlier version has deleted the start of its log. A new cluster then
 * looks like the deleted part, but it was founded after the records that should follow it.
 */
function isFoundedLater(young: readonly EpochSpan[], [oldest]: readonly EpochSpan[]): boolean {
  const isBefore = young[0]!.startOffset === 0 && young.at(-1)!.endOffset < oldest!.startOffset
  return isBefore && young[0]!.timeMs > oldest!.timeMs
}

function isOtherFounding(own: readonly EpochSpan[], other: readonly EpochSpan[]): boolean {
  if (own[0]!.startOffset === 0 && other[0]!.startOffset === 0) return contradict([own[0]!], [other[0]!])
  return isFoundedLater(own, other) || isFoundedLater(other, own)
}

/** The recoveries of `other` that `own` has not taken part in. Empty if `own` has gone its way by another recovery. */
export function missedRecoveries(own: History, other: History): EpochSpan[] {
  const recoveries = recoveriesIn(other.spans)
  const last = recoveriesIn(own.spans).at(-1)
  if (last !== undefined && !recoveries.some(recovery => isSameBeginning(recovery, last))) return []
  return recoveries.filter(recovery => own.committedOffset < recovery.endOffset)
}

export function agreesToFollow(own: History, other: History): boolean {
  return own.followsRecovery && missedRecoveries(own, other).length > 0
}

/** Later records count even if the node does not know them to be committed: only the lost voters could tell. */
function isLeftOut(node: NodeHistory, other: History): boolean {
  return missedRecoveries(node, other).some(({ lost, startOffset }) => {
    const base = other.spans.find(span => span.endOffset === startOffset)
    return lost!.includes(node.nodeId) || (base !== undefined && compareSnapshots(node.spans.at(-1)!, base) > 0)
  })
}

/** Compares what two nodes know to be committed. Both find a conflict, or neither does. */
export function findConflict(own: NodeHistory, peer: NodeHistory): Conflict | null {
  const [ownSpans, peerSpans] = [committedSpans(own), committedSpans(peer)]
  if (ownSpans.length === 0 || peerSpans.length === 0) return null
  if (isOtherFounding(ownSpans, peerSpans)) return 'otherFounding'
  if (agreesToFollow(own, peer) || agreesToFollow(peer, own)) return null
  if (!contradict(ownSpans, peerSpans) && !isLeftOut(own, peer) && !isLeftOut(peer, own)) return null
  return missedRecoveries(own, peer).length > 0 ? 'leftOut' : 'fork'
}
