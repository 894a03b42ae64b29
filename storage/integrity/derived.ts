import type { PartitionLog } from '../log/log.js'
import type { LogState } from '../log/log-state.js'
import { snapshotAt } from '../log/producers/producer-loader.js'
import { replayInto } from '../log/producers/replay.js'
import { ProducerState } from '../producers/producer-state.js'
import { decodeSnapshot } from '../producers/snapshot.js'
import type { AbortedTransaction } from '../segment/aborted-index.js'
import { NO_DAMAGE } from '../segment/damage.js'
import { scanHeaders } from '../segment/header-scan.js'
import type { Segment } from '../segment/segment.js'
import { SegmentReading } from './segment-reading.js'

/**
 * Rebuilds the transaction indexes and producer snapshots from the segment `first` on, and stops marking them as
 * damaged. Each snapshot is built from the previous one, so an error spreads to later snapshots. The rebuild therefore
 * continues until it finds a snapshot that is already right. Returns false if `first` cannot be read, or if a tiered
 * log must first get a producer snapshot from the object store. Rejects with LogError.
 */
export async function rebuildDerived(log: PartitionLog, first: Segment): Promise<boolean> {
  const { state } = log
  // If compaction has removed markers after the start of `first`, replay the whole log. A snapshot may contain an open
  // transaction whose marker is gone, and a replay from that snapshot would keep it open forever.
  const isFromStart = state.integrity.purgedBelow > first.baseOffset
  let segment = isFromStart ? state.segments[0]! : first
  const producers = isFromStart ? new ProducerState(segment.baseOffset) : await loadProducers(state, segment)
  if (producers === null) return false
  state.environment.producerLimit.holdApart(producers)

  for (;;) {
    const reading = new SegmentReading(state, segment)
    const isReadable = segment.damage.every(({ kind }) => kind === 'derived')
    const next = isReadable ? await replay(log, reading, producers) : null
    if (next === null) return segment.baseOffset > first.baseOffset
    const isSettled = next === undefined || (await updateSnapshot(reading, producers))
    if (segment.damage[0]?.kind === 'derived') segment.changeDamage('rebuild', NO_DAMAGE)
    state.integrity.noteChange()
    if (state.abortedCheckpoint.hasAborted) state.abortedCheckpoint.noteChange()
    if (next === undefined || next.isRemoved) return true
    if (isSettled && next.baseOffset > first.baseOffset && next.damage[0]?.kind !== 'derived') return true
    segment = next
  }
}

async function loadProducers(state: LogState, segment: Segment): Promise<ProducerState | null> {
  const isCut = state.watchCuts()
  const isOver = (): boolean => isCut() || segment.isRemoved
  const snapshot = await new SegmentReading(state, segment).attempt(() => snapshotAt(state, segment.baseOffset, isOver))
  return snapshot && decodeSnapshot(snapshot, segment.baseOffset, state.environment.producerLimit.storedCountMax)
}

/**
 * Applies all batches of a segment to `producers`, including those that are appended meanwhile, and rewrites the
 * segment's transaction index. Returns the next segment to replay, or null if the given segment is damaged. If the
 * given segment is the active one, makes `producers` the log's producer state and returns `undefined`.
 */
async function replay(
  log: PartitionLog,
  reading: SegmentReading,
  producers: ProducerState,
): Promise<Segment | undefined | null> {
  const { segment, state, name } = reading
  const aborted: AbortedTransaction[] = []
  const visit = replayInto(producers, segment, aborted)
  log.writeGathered()
  for (let position = 0; position < segment.size; log.writeGathered()) {
    const reached = await reading.attempt(() => scanHeaders(segment, position, visit))
    if (reached === null || reached <= position) {
      state.environment.suspect(state.pathOf(name))
      return null
    }
    position = reached
  }

  reading.expectUnchanged()
  state.environment.guarded(`repairing ${state.place.path}`, () => {
    if (aborted.length > 0 || segment.hasAbortedIndex) segment.aborted.rewrite(aborted)
    if (segment.hasAbortedIndex) state.abortedCheckpoint.noteChange()
    if (segment === state.active) adoptProducers(state, producers)
  })
  return state.segments[state.segmentIndexOf(segment.baseOffset) + 1]
}

/** Returns true if the snapshot at the end of a closed segment is right. Otherwise rewrites it and returns false. */
async function updateSnapshot(reading: SegmentReading, producers: ProducerState): Promise<boolean> {
  const { state, segment } = reading
  const offset = state.endOffsetOf(segment)
  const stored = await reading.lookUp(() => state.snapshots.load(offset))
  if (stored?.endOffset === offset) {
    await adoptLostBatches(reading, stored, producers)
    const replayedFrom = Math.max(state.hasRemotePart ? 0 : state.localStartOffset, state.integrity.gapsEnd)
    if (agrees(stored, producers, replayedFrom)) return true
  }
  state.environment.guarded(`repairing ${state.place.path}`, () => state.snapshots.store(offset, producers))
  return false
}

/**
 * Takes the sequences of lost batches from the snapshot at the end of their segment. Otherwise the next batch of such a
 * producer would get OUT_OF_ORDER_SEQUENCE_NUMBER, which is fatal for most clients.
 */
async function adoptLostBatches(reading: SegmentReading, stored: ProducerState, replayed: ProducerState) {
  const { segment, state } = reading
  const found = { position: 0, size: 0, baseOffset: 0 }
  for (const entry of stored.entries()) {
    const { lastOffset } = entry
    if (lastOffset < segment.baseOffset || lastOffset >= state.integrity.gapsBelow) continue
    const isLost = await reading.lookUp(() => !segment.find(lastOffset, found) || found.baseOffset > lastOffset)
    if (isLost === true) replayed.adoptLostBatch(entry)
  }
}

/**
 * Whether a stored snapshot matches the replayed state. The snapshot may have extra producers without an open
 * transaction, if retention or compaction may have removed their batches: those below `replayedFrom`. Any other extra
 * producer comes from a damaged producer id.
 */
function agrees(stored: ProducerState, replayed: ProducerState, replayedFrom: number): boolean {
  const known = new Map(stored.activeProducers().map(producer => [producer.producerId, producer]))
  for (const { producerId, producerEpoch, lastSequence, currentTransactionStartOffset } of replayed.activeProducers()) {
    const other = known.get(producerId)
    if (other?.producerEpoch !== producerEpoch || other.lastSequence !== lastSequence) return false
    if (other.currentTransactionStartOffset !== currentTransactionStartOffset) return false
    known.delete(producerId)
  }
  return [...known.keys()]
    .map(id => stored.get(id)!)
    .every(one => one.transactionStart < 0 && one.lastOffset < replayedFrom)
}

function adoptProducers(state: LogState, producers: ProducerState): void {
  state.snapshots.remove(offset => offset > state.active.baseOffset)
  if (state.areProducersLoaded) producers.adoptGuards(state.producers)
  producers.endOffset = state.logEndOffset
  producers.startMoved(state.logStartOffset)
  state.producers = producers
  state.rewrites++
  state.markModified()
}
