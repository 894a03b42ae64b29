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
}

export const NO_DAMAGE: readonly Damage[] = []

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
