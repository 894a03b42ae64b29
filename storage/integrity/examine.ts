import { done, type FileCalls, type FileSteps } from '../file-job.js'
import {
  epochCheckpointName,
  indexSuffix,
  logSuffix,
  offsetName,
  timeIndexSuffix,
  txnIndexSuffix,
} from '../file-names.js'
import { describeSize } from '../log/integrity-checkpoint/load-check.js'
import type { PartitionLog } from '../log/log.js'
import { baseOffsetAt, lastOffsetAt } from '../segment/any-batch.js'
import type { Damage } from '../segment/damage.js'
import { addDigest, digestBatch } from '../segment/digest.js'
import type { Segment } from '../segment/segment.js'
import { AbortCheck } from './abort-check.js'
import type { BatchScan } from './batch-scan.js'
import { IndexCheck } from './index-check.js'
import { LogRepair } from './log-repair.js'
import { type Pace, SegmentReading } from './segment-reading.js'

/** A range of offsets whose batches can be compared with another replica's. */
export interface DigestedRange {
  readonly fromOffset: number
  toOffset: number
  digest: number
  /** The number of offsets in the range that batches cover. It is less than the range's length if there are gaps. */
  offsetCount: number
}

const RANGE_BYTES = 4 * 1024 * 1024

/**
 * Reads a whole segment, and compares it with its stored size and digest (checksum). Rebuilds the offset and time
 * indexes if they are wrong, and records any other problem in `segment.damage`. If the segment is intact, resolves with
 * a digest for each of its offset ranges. Rejects with LogError if the log changes meanwhile.
 */
export async function examineSegment(
  log: PartitionLog,
  segment: Segment,
  pace?: Pace,
  onRebuilt?: (reason: string) => void,
): Promise<DigestedRange[]> {
  // A segment is 'outdated' if its batches are valid but differ from the other replicas'. Do not scan it: the scan
  // would find nothing wrong, and would clear `segment.damage`.
  const knownDamage = segment.damage
  if (knownDamage[0]?.kind === 'outdated') return []
  const reading = new SegmentReading(log.state, segment, pace)
  const files = await measureFiles(reading)
  segment.noteFileSearch(files.logBytes < 0 && reading.size > 0)
  const isInPlace = reading.isClosed ? files.logBytes === reading.size : files.logBytes >= reading.size
  // Reopen the file, in case another program has replaced it. But keep the descriptor of a file that is missing or
  // resized, because it may be the only way left to read the batches.
  if (isInPlace && reading.isClosed) segment.closeIdleFiles()
  const indexes = await IndexCheck.read(reading)
  const scan = await reading.scan(0, reading.size, segment.baseOffset)
  const aborts = new AbortCheck(reading)
  const ranges = await digestRanges(scan, [indexes, aborts])
  const digest = ranges.reduce((sum, range) => addDigest(sum, range.digest), 0)

  const damage = findDamage(reading, scan, digest, files.logBytes)
  segment.acceptOddEpochs(scan.oddEpochsBelow)
  if (damage.length > 0 && reading.digest !== null) {
    const keptDigest = damage[0]!.endPosition - damage[0]!.position < reading.size ? digest : 0
    damage[0] = { ...damage[0]!, missingDigest: addDigest(reading.digest, -keptDigest) }
  }
  if (damage.length === 0 && !isInPlace) {
    if (segment.size === 0 && segment === log.state.active) segment.recreateFiles()
    else damage.push(...reading.wholeDamage('file', describeFile(reading, files.logBytes)))
  }
  if (damage.length === 0) damage.push(...(await checkDerived(reading, files, indexes, aborts, onRebuilt)))
  else if (files.logBytes >= 0 && [indexSuffix, timeIndexSuffix].some(suffix => files.indexBytes.get(suffix) === -1))
    await reading.attempt(() => segment.indexes.rebuildOffLoop(indexSuffix))
  // A finding during this scan is newer than the bytes that we have read, so our result must not replace it.
  if (segment.damage !== knownDamage && segment.needsRewrite) return []
  if (damage.length > 0) {
    new LogRepair(log).markDamaged(
      segment,
      'examine',
      damage.with(0, { ...damage[0]!, intactTimestamp: indexes.maxTimestamp }),
    )
    return []
  }

  if (scan.hasOtherEpochs && log.state.damagedSegments.length === 0) await rebuildEpochs(log, onRebuilt)
  reading.expectUnchanged()

  // Record any offset gap that we did not know of. A log that Kafka or another program wrote may have such gaps.
  const withGap = ranges.findLast(range => range.offsetCount < range.toOffset - range.fromOffset)
  if (withGap !== undefined && withGap.toOffset > log.state.integrity.contiguousFrom)
    new LogRepair(log).noteGap(withGap.toOffset)
  if (reading.isClosed && segment.recorded?.digest == null) {
    segment.adoptRecord({ size: reading.size, maxTimestamp: indexes.maxTimestamp, digest })
    log.state.integrity.noteChange()
  }
  if (reading.isClosed) segment.closeIdleFiles()
  // Extend the last range to the start of the next segment, because other replicas may have batches up to there.
  if (ranges.length === 0) ranges.push({ fromOffset: segment.baseOffset, toOffset: 0, digest: 0, offsetCount: 0 })
  ranges.at(-1)!.toOffset = reading.toOffset
  return ranges.filter(({ fromOffset, toOffset }) => fromOffset < toOffset)
}

/** Rebuilds the leader epochs from the batches. Rejects with LogError. */
export async function rebuildEpochs({ state }: PartitionLog, onRebuilt?: (reason: string) => void): Promise<void> {
  const before = String(state.epochs.entries())
  await state.environment.readingAsync(state.place.path, () => state.epochFile.rebuild())
  if (String(state.epochs.entries()) !== before) onRebuilt?.(`${epochCheckpointName} does not match the batches`)
}

interface Files {
  /** The size of the log file on the disk; -1 if it is missing. */
  readonly logBytes: number
  /** The sizes of the indexes that must exist, by suffix; -1 for a missing one. */
  readonly indexBytes: ReadonlyMap<string, number>
}

/**
 * Returns the sizes of a segment's files. It asks the file system, because the write queue's view of the folder does
 * not show changes by other programs.
 */
async function measureFiles(reading: SegmentReading): Promise<Files> {
  const { environment, place } = reading.state
  const prefix = `${place.path}/${offsetName(reading.segment.baseOffset)}`
  const suffixes = [indexSuffix, timeIndexSuffix]
  if (reading.segment.hasAbortedIndex && reading.segment.aborted.digest.count > 0) suffixes.push(txnIndexSuffix)
  function* measure(calls: FileCalls): FileSteps<Files> {
    const indexBytes = new Map<string, number>()
    for (const suffix of suffixes) indexBytes.set(suffix, (yield* done(calls.stat(prefix + suffix)))?.size ?? -1)
    return { logBytes: (yield* done(calls.stat(prefix + logSuffix)))?.size ?? -1, indexBytes }
  }
  const files = await environment.guardedAsync(`reading ${place.path}`, async () => {
    await environment.io.whenWritten(place.path)
    return environment.io.runInBackground(measure)
  })
  reading.expectUnchanged()
  return files
}

async function digestRanges(scan: BatchScan, checks: readonly (IndexCheck | AbortCheck)[]): Promise<DigestedRange[]> {
  const ranges: DigestedRange[] = []
  let rangeEnd = 0
  await scan.run(batch => {
    const { buffer, at, position } = batch
    if (position >= rangeEnd) {
      ranges.push({ fromOffset: scan.nextOffset, toOffset: 0, digest: 0, offsetCount: 0 })
      rangeEnd = position + RANGE_BYTES
    }
    const range = ranges.at(-1)!
    range.toOffset = lastOffsetAt(buffer, at) + 1
    range.offsetCount += range.toOffset - baseOffsetAt(buffer, at)
    range.digest = digestBatch(range.digest, buffer, at)
    for (const check of checks) check.add(batch)
    return true
  })
  return ranges
}

/**
 * Returns the damage that the scan has found. Also reports damage if the segment's size or digest (checksum) differs
 * from the stored one.
 */
function findDamage(reading: SegmentReading, scan: BatchScan, digest: number, logBytes: number): Damage[] {
  const { segment, size, toOffset, expectedSize } = reading
  // Beside other damage, a gap is probably a raised base offset whose contradicting neighbour is damaged too. The scan
  // has then judged all later batches by a wrong offset.
  const isMisled = scan.damage.length > 0 && scan.hasUnknownGap && !reading.state.integrity.trustsGaps
  const damage = [...(isMisled ? reading.wholeDamage('batches', scan.damage[0]!.reason) : scan.damage)]
  if (damage.length > 0 && logBytes < size)
    damage[0] = { ...damage[0]!, reason: describeFile(reading, logBytes), ...(logBytes >= 0 && { cutAt: logBytes }) }
  if (damage.at(-1)?.endPosition === size) return damage

  const lacksEnd = scan.nextOffset < toOffset && (size < expectedSize || reading.state.mustBeFull(segment))
  if (lacksEnd) {
    const reason = segment.damage[0]?.reason ?? describeSize(segment, expectedSize)
    damage.push({ kind: 'batches', fromOffset: scan.nextOffset, toOffset, position: size, endPosition: size, reason })
  }
  if (damage.length > 0 || (size === expectedSize && (reading.digest ?? digest) === digest)) return damage
  return [...reading.wholeDamage('batches', `${reading.name} has other batches than were written`)]
}

function describeFile({ segment: { baseOffset }, size }: SegmentReading, logBytes: number): string {
  return describeSize({ baseOffset, size: Math.max(0, logBytes) }, size)
}

/**
 * Checks the indexes of a segment whose batches are intact. Rebuilds the offset and time indexes if they are wrong. A
 * wrong transaction index cannot be rebuilt here, because that needs the producer state. It is returned as damage of
 * the kind `derived` instead.
 */
async function checkDerived(
  reading: SegmentReading,
  files: Files,
  indexes: IndexCheck,
  aborts: AbortCheck,
  onRebuilt?: (reason: string) => void,
): Promise<readonly Damage[]> {
  const { segment } = reading
  const wrong = indexes.findWrong(files.indexBytes)
  if (wrong !== null) await reading.attempt(() => segment.indexes.rebuildOffLoop(wrong))
  // Report the rebuild only for a segment that we wrote or examined before. Older versions of Kafka write different
  // index entries, which are no sign of damage.
  const isOurs = segment.baseOffset >= reading.state.integrity.gapsBelow || reading.digest !== null
  if (wrong !== null && isOurs && reading.size > 0)
    onRebuilt?.(`${offsetName(segment.baseOffset)}${wrong} is damaged or missing`)

  const isIntact = files.indexBytes.get(txnIndexSuffix) !== -1 && (await isAbortedIntact(reading))
  if (isIntact && segment.damage.length === 0 && (await aborts.isComplete()) === true) return []
  const reason = segment.damage[0]?.reason ?? `${offsetName(segment.baseOffset)}${txnIndexSuffix} is damaged or missing`
  return reading.wholeDamage('derived', reason)
}

async function isAbortedIntact(reading: SegmentReading): Promise<boolean> {
  const { segment, isClosed } = reading
  if ((await reading.lookUp(() => segment.checkAborted())) === null) return false
  // `checkAborted` may have read the transaction index from a cache. For a closed segment, also read the file itself,
  // because an upload to tiered storage would use the file.
  return !isClosed || !segment.hasAbortedIndex || (await reading.attempt(() => segment.aborted.readAll())) !== null
}
