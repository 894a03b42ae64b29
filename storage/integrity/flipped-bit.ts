/*
 * Looks for one flipped bit that would explain the damage of a segment. The CRC-32C locates a bit that it covers: each
 * single bit changes the checksum in its own way. A bit in a base offset or a leader epoch is found by trying each,
 * until the batches fit the log.
 *
 * Invariant: a repair never guesses at bytes. Three flipped bits can change the checksum exactly like a fourth one, and
 * the result then has a valid checksum and wrong records. So the bit is a *guess*, which only an operator may apply.
 */

import { CURRENT_MAGIC, computedCrc, magic, storedCrc } from '#protocol/records/batch.js'
import type { PartitionLog } from '../log/log.js'
import { baseOffsetAt, isIntactAt, lastOffsetAt, leaderEpochAt } from '../segment/any-batch.js'
import type { Damage } from '../segment/damage.js'
import { digestBatch } from '../segment/digest.js'
import type { Segment } from '../segment/segment.js'
import { isWholeAndIntact, splitByLength } from './checked-batches.js'
import { rebuildEpochs } from './examine.js'
import { SegmentReading } from './segment-reading.js'

const DAMAGED_BYTES_MAX = 128 * 1024
/** If all checksums match, the wrong bit may be in any batch. Each try then reads all headers. */
const TRIED_BATCHES_MAX = 64
/** The base offset, length, leader epoch, magic byte and checksum come before the bytes that the checksum covers. */
const UNCHECKED_BITS = 8 * 21
const EPOCH_BYTES = [12, 13, 14, 15]
const CRC32C_POLYNOMIAL = 0x82f6_3b78

/** Tells whether these are the right batches. */
type Judge = (batches: Buffer[]) => boolean

export interface Mended {
  /** The batches that may belong into the damaged parts of the segment. */
  readonly batches: Buffer[]
  /** The one batch that differs from the file. Null if none does, or if it only gets the epoch that the log knows. */
  readonly guess: { readonly before: Buffer; readonly after: Buffer } | null
}

/**
 * Returns valid batches for the damaged parts of a segment, if they differ from those parts in at most one bit.
 * Otherwise resolves with null. Rejects with LogError if the log changes meanwhile.
 *
 * One bit can make several parts look damaged, if the leader epochs were rebuilt from this segment meanwhile.
 */
export async function readMended(log: PartitionLog, segment: Segment): Promise<Mended | null> {
  const { damage } = segment
  const first = damage[0]!
  const length = damage.reduce((sum, one) => sum + one.endPosition - one.position, 0)
  if (first.kind !== 'batches' || length === 0 || length > DAMAGED_BYTES_MAX) return null

  const bytes = Buffer.allocUnsafeSlow(length)
  const reading = new SegmentReading(log.state, segment)
  let at = 0
  for (const { position, endPosition } of damage) {
    await reading.read(bytes.subarray(at, at + endPosition - position), position)
    at += endPosition - position
  }
  const stored = Buffer.from(bytes)
  const batches = undoFlippedBit(bytes, await judgeOf(log, damage, bytes))
  if (batches === null) return null

  for (const after of batches) {
    const before = stored.subarray(after.byteOffset).subarray(0, after.length)
    const isEpoch = magic(after, 0) === CURRENT_MAGIC && EPOCH_BYTES.some(at => before[at] !== after[at])
    if (!before.equals(after) && !(isEpoch && hasKnownEpoch(log, after))) return { batches, guess: { before, after } }
  }
  return { batches, guess: null }
}

function hasKnownEpoch(log: PartitionLog, batch: Buffer): boolean {
  return leaderEpochAt(batch, 0) === log.epochOf(lastOffsetAt(batch, 0))
}

/**
 * Returns a test for the right batches. Without a digest, they must have exactly the missing offsets; the log's known
 * gaps count only if a checksum or a length was wrong. The leader epochs may have been rebuilt from these very bytes,
 * so they decide only if nothing else is wrong.
 */
async function judgeOf(log: PartitionLog, damage: readonly Damage[], bytes: Buffer): Promise<Judge> {
  const { missingDigest } = damage[0]!
  if (missingDigest !== undefined)
    return batches => batches.reduce((sum, one) => digestBatch(sum, one, 0), 0) === missingDigest

  const found = splitByLength(bytes)
  const hasChecksums = isWholeAndIntact(found, bytes)
  const gapsEnd = hasChecksums ? 0 : log.state.integrity.gapsEnd
  const needsEpochs = hasChecksums && fillsOffsets(damage, found, 0)
  // Intact batches win: the file of the epochs may be wrong. A rebuild drops only an epoch that cannot be right.
  if (needsEpochs) await rebuildEpochs(log)
  return batches =>
    fillsOffsets(damage, batches, gapsEnd) && (!needsEpochs || batches.every(one => hasKnownEpoch(log, one)))
}

/** Whether the batches have the offsets of their damaged parts, with no gap that ends after `gapsEnd`. */
function fillsOffsets(damage: readonly Damage[], batches: readonly Buffer[], gapsEnd: number): boolean {
  let index = 0
  return damage.every(({ fromOffset, toOffset, position, endPosition }) => {
    let next = fromOffset
    const follows = (offset: number): boolean => offset === next || (offset > next && offset <= gapsEnd)
    for (let at = position; at < endPosition && index < batches.length; at += batches[index++]!.length) {
      if (!follows(baseOffsetAt(batches[index]!, 0))) return false
      next = lastOffsetAt(batches[index]!, 0) + 1
    }
    return follows(toOffset)
  })
}

/** Changes at most one bit, so that `bytes` are valid batches for which `isRight` holds. Returns those, or null. */
export function undoFlippedBit(bytes: Buffer, isRight: Judge): Buffer[] | null {
  const read = (): Buffer[] | null => {
    const batches = splitByLength(bytes)
    return batches.length > 0 && isRight(batches) && isWholeAndIntact(batches, bytes) ? batches : null
  }

  let batches = read()
  for (const bit of batches === null ? listSuspectBits(bytes) : []) {
    flip(bytes, bit)
    batches = read()
    if (batches !== null) break
    flip(bytes, bit)
  }
  return batches
}

function listSuspectBits(bytes: Buffer): number[] {
  const uncheckedBitsAt = (at: number): number[] =>
    Array.from({ length: Math.min(UNCHECKED_BITS, 8 * (bytes.length - at)) }, (_, bit) => 8 * at + bit)
  const starts: number[] = []
  let at = 0
  for (const batch of splitByLength(bytes)) {
    if (!isIntactAt(batch, 0)) return [...locateByChecksum(batch).map(bit => 8 * at + bit), ...uncheckedBitsAt(at)]
    starts.push(at)
    at += batch.length
  }
  if (at < bytes.length) return uncheckedBitsAt(at)
  return starts.length > TRIED_BATCHES_MAX ? [] : starts.flatMap(uncheckedBitsAt)
}

/** Returns the number of the one bit that explains the wrong checksum of a batch, if there is such a bit. */
function locateByChecksum(batch: Buffer): number[] {
  if (magic(batch, 0) !== CURRENT_MAGIC) return []
  const difference = storedCrc(batch, 0) ^ computedCrc(batch, 0)
  // The last bit changes the checksum by the polynomial. Each earlier bit passes one more step of the division.
  let effect = 1
  for (let bit = 8 * batch.length - 1; bit >= UNCHECKED_BITS; bit--) {
    effect = (effect >>> 1) ^ (effect & 1 ? CRC32C_POLYNOMIAL : 0)
    if (effect === difference) return [bit]
  }
  return []
}

function flip(bytes: Buffer, bit: number): void {
  bytes[bit >> 3]! ^= 1 << (bit & 7)
}
