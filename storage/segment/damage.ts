import { strict as assert } from 'node:assert'
import { BATCH_HEADER_BYTES, lastOffsetDelta, magic, recordsCount } from '#protocol/records/batch.js'

/**
 * The ways in which a segment can be damaged:
 *
 * - unexamined: the segment is damaged, but we do not know yet which part of it;
 * - batches: some of its bytes are not the batches that were written;
 * - outdated: its batches are valid, but other replicas show that they are wrong or incomplete;
 * - file: its file was deleted or resized, and only an open descriptor still reads the batches;
 * - derived: its batches are intact, but the transaction index and the producer state must be rebuilt from them.
 */
export type DamageKind = 'unexamined' | 'batches' | 'outdated' | 'file' | 'derived'

/**
 * A damaged part of a segment, as a range of offsets and a range of bytes. Either range may be empty: a lost file has
 * no bytes, and garbage between two consecutive batches has no offsets.
 */
export interface Damage {
  readonly kind: DamageKind
  /** The offsets that cannot be read: from the end of the last intact batch to the start of the next one. */
  readonly fromOffset: number
  readonly toOffset: number
  /** The bytes between the last intact batch before the damage and the first intact batch after it. */
  readonly position: number
  readonly endPosition: number
  readonly reason: string
  /**
   * The digest of the batches that belong into all damaged parts of the segment together. Only the first damage of an
   * examined segment has it, and only if the digest of the whole segment is known.
   */
  readonly missingDigest?: number
  /** The newest timestamp of the intact batches, or -1. Only the first damage of an examined segment has it. */
  readonly intactTimestamp?: number
  /** The size of the file, if it was shortened while it was open, so that the segment's size is no longer true. */
  readonly cutAt?: number
  /** Whether reads go on although the repair is pending, because only a leader epoch of the only replica is wrong. */
  readonly isServed?: boolean
}

export const NO_DAMAGE: readonly Damage[] = []

/** A segment's state is the kind of its first damage. */
type State = DamageKind | 'intact'

const ANY: readonly State[] = ['intact', 'unexamined', 'batches', 'outdated', 'file', 'derived']

/**
 * The events that change a segment's damage, with the states before and after. A repaired segment becomes intact only
 * by way of `derived`, so no reader sees its batches before their aborted transactions are indexed.
 */
const TRANSITIONS = {
  /** The integrity record lists the segment as damaged, or with another size. */
  load: { from: ['intact'], to: ['unexamined', 'outdated', 'derived'] },
  /** The start or an index rebuild has met bytes that cannot be right. */
  notice: { from: ANY, to: ['unexamined', 'derived'] },
  /** All batches were read. That cannot overrule other replicas. */
  examine: { from: ANY.filter(state => state !== 'outdated'), to: ['batches', 'file', 'derived'] },
  /** Other replicas have shown that the batches are wrong or incomplete. */
  contradict: { from: ANY, to: ['outdated'] },
  /** No replica has better batches. */
  salvage: { from: ANY.filter(state => state !== 'intact'), to: ['derived'] },
  /** A repair has written the segment, or its aborts were indexed with an incomplete producer state. */
  unindex: { from: ['intact'], to: ['derived'] },
  rebuild: { from: ['derived'], to: ['intact'] },
  /** Recovery is about to check the active segment itself. */
  recover: { from: ANY, to: ['intact'] },
  /** The end of the log was cut off, perhaps with the damage. */
  truncate: { from: ANY, to: ANY },
} satisfies Record<string, { from: readonly State[]; to: readonly State[] }>

export type DamageEvent = keyof typeof TRANSITIONS

export function expectTransition(event: DamageEvent, before: readonly Damage[], after: readonly Damage[]): void {
  const [from, to]: [State, State] = [before[0]?.kind ?? 'intact', after[0]?.kind ?? 'intact']
  const allowed: { from: readonly State[]; to: readonly State[] } = TRANSITIONS[event]
  if (allowed.from.includes(from) && allowed.to.includes(to)) return
  assert.fail(`damage is repaired: '${event}' cannot take a segment from ${from} to ${to}`)
}

/** Thrown if a file of a segment has content that cannot be right. The log directory stays online. */
export class DamageError extends Error {
  override readonly name = 'DamageError'
  readonly path: string

  constructor(path: string, problem: string) {
    super(`${path} ${problem}`)
    this.path = path
  }
}

/**
 * Returns damage that covers a whole segment. For the kinds `file` and `derived`, the ranges are empty, because the
 * batches can still be read.
 */
export function wholeDamage(
  { baseOffset, size }: { readonly baseOffset: number; readonly size: number },
  toOffset: number,
  kind: DamageKind,
  reason: string,
): readonly Damage[] {
  const isReadable = kind === 'file' || kind === 'derived'
  const [fromOffset, position] = isReadable ? [toOffset, size] : [baseOffset, 0]
  return [{ kind, fromOffset, toOffset, position, endPosition: size, reason }]
}

/**
 * Returns how many offsets a damaged batch may have had. Its header tells that in two fields, so one of them survives
 * a flipped bit. This can confirm the base offset of the next batch, which no checksum covers.
 */
export function claimedOffsetCounts(buffer: Buffer, at: number): number[] {
  if (at + BATCH_HEADER_BYTES > buffer.length) return []
  // Zeros would claim one offset.
  if (magic(buffer, at) === 0 && recordsCount(buffer, at) === 0) return []
  return [lastOffsetDelta(buffer, at) + 1, recordsCount(buffer, at)].filter(count => count > 0)
}
