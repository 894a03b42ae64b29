/** Handles *lost* files: segments that another program has deleted or shortened. */

import { strict as assert } from 'node:assert'
import { setRestAside } from '../log/dropped-records.js'
import type { PartitionLog } from '../log/log.js'
import { snapshotAt } from '../log/producers/producer-loader.js'
import { replayInto } from '../log/producers/replay.js'
import { moveStart } from '../log/retention.js'
import { decodeSnapshot } from '../producers/snapshot.js'
import { type Damage, wholeDamage } from '../segment/damage.js'
import { scanHeaders, type Visit } from '../segment/header-scan.js'
import type { Segment } from '../segment/segment.js'
import { LogRepair } from './log-repair.js'
import { SegmentReading } from './segment-reading.js'

/** Returns by how many bytes the files of a log grow if its damaged segments get their recorded sizes back. */
export function lostBytesOf({ state }: PartitionLog): number {
  return state.damagedSegments.reduce((bytes, segment) => bytes + lostBytesIn(segment), 0)
}

export function lostBytesIn({ recorded, size, isLost }: Segment): number {
  return Math.max(0, (recorded?.size ?? size) - (isLost ? 0 : size))
}

/** Returns the offset up to which the files at the beginning of a log are gone, or 0 if its first file exists. */
export function findLostEnd({ state }: PartitionLog): number {
  let end = 0
  for (const segment of state.segments.slice(Math.max(0, state.segmentIndexOf(state.logStartOffset)), -1)) {
    if (!isGone(segment)) break
    if (segment.needsRewrite) end = state.endOffsetOf(segment)
  }
  return end
}

/** Whether nothing can be read of a segment. A deleted file that is still open can be read. */
function isGone({ size, isLost, damage: [damage] }: Segment): boolean {
  return size === 0 || (isLost && damage?.position === 0 && damage.endPosition === size)
}

/**
 * Raises the log start offset over lost files, and forgets them. Unlike retention, this does not record that their
 * offsets were deleted. So if the operator puts the files back, the next start serves them. Throws LogError.
 */
export function skipLostFiles(log: PartitionLog, offset: number): void {
  const { state } = log
  assert.ok(offset <= findLostEnd(log), `intact batches win: ${state.name} has files below offset ${offset}`)
  state.environment.guarded(`repairing ${state.place.path}`, () => {
    const count = state.segmentIndexOf(offset)
    state.integrity.hold(0, state.segments[count]!.baseOffset)
    moveStart(state, offset)
    for (const segment of state.spliceSegments(0, count)) segment.removeFiles()
    state.snapshots.remove(snapshot => snapshot < state.segments[0]!.baseOffset)
    state.folder.namesChanged()
    state.integrity.resume()
  })
}

/**
 * Lets a segment whose file is gone or cut short end after its last complete batch, unless a transaction was open
 * there. The rest of an incomplete batch is set aside at the time `keptAtMs`. If that is null, it is dropped like a
 * torn write, which needs no free space.
 * Resolves with the offsets that are skipped from now on. Rejects with LogError.
 */
export async function skipLostEnd(log: PartitionLog, segment: Segment, keptAtMs: number | null): Promise<Damage[]> {
  const { state } = log
  const { damage } = segment
  if (segment === state.active || !(await isLossSelfContained(log, segment)) || segment.damage !== damage) return []
  const { position, fromOffset, reason, cutAt = segment.size } = damage[0]!
  const toOffset = state.endOffsetOf(segment)
  assert.ok(damage.length === 1, `intact batches win: ${state.name} has batches after offset ${fromOffset}`)

  new LogRepair(log).noteGap(toOffset)
  state.environment.guarded(`repairing ${state.place.path}`, () => {
    if (keptAtMs !== null && position < cutAt && !segment.isLost)
      setRestAside(state, segment, damage[0]!, { kind: 'loss', reason, timeMs: keptAtMs })
    if (position === 0) segment.recreateFiles()
    segment.truncate(position, fromOffset)
    segment.indexes.seal()
    segment.syncTruncation()
  })
  segment.acceptFile()
  new LogRepair(log).markDamaged(segment, 'unindex', wholeDamage(segment, toOffset, 'derived', reason))
  return [{ ...damage[0]!, fromOffset: Math.max(fromOffset, state.logStartOffset), toOffset }]
}

/**
 * Whether a segment's only damage is that its file is gone or cut short, and no transaction was open where it ends now.
 * Going on without the lost records then destroys nothing, and changes the outcome of no remaining record.
 */
async function isLossSelfContained({ state }: PartitionLog, segment: Segment): Promise<boolean> {
  const [first] = segment.damage
  if (first?.kind !== 'batches' || first.endPosition < segment.size) return false
  const isShort = lostBytesIn(segment) > 0 || first.cutAt !== undefined || first.position === segment.size
  if (!isShort || (segment.isLost && !isGone(segment))) return false
  const reading = new SegmentReading(state, segment)
  const isOver = state.watchCuts()
  const snapshot = await reading.attempt(() => snapshotAt(state, segment.baseOffset, isOver))
  const producers = snapshot && decodeSnapshot(snapshot, segment.baseOffset, 0)
  if (producers === null) return false

  // If the headers go on into the damaged part, that part may have valid batches.
  const replay = replayInto(state.environment.producerLimit.holdApart(producers), segment)
  const visit: Visit = batch => batch.position >= first.position || replay(batch)
  const size = isGone(segment) ? 0 : (first.cutAt ?? segment.size)
  const left = { file: segment.file, size, truncations: 0, isRemoved: false }
  const reached = await reading.attempt(() => scanHeaders(left, 0, visit, isOver))
  return reached === first.position && producers.firstUnstableOffset(Infinity) === Infinity
}
