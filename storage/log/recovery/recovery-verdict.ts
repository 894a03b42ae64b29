/** Decides what the findings of a recovery scan mean. Nothing here reads or changes a log. */

/** The first bad batch that the scan could not skip, and what follows it. */
export interface BadTail {
  /** The offset at which the intact batches end. */
  readonly offset: number
  /** Whether the search has found no intact batch and no segment after it. */
  readonly isEnd: boolean
  /** Whether that search has covered all bytes that may hold a batch. */
  readonly isSearched: boolean
}

/** What is known about the previous run, apart from the batches. */
export interface PreviousRun {
  /** The checkpointed recovery point. */
  readonly recoveryPoint: number
  /** Whether all records were synced, so that a crash can have damaged only the log's end. */
  readonly isWhole: boolean
  readonly wasKilled: boolean
}

export interface Verdict {
  /** A torn tail is an incomplete last write, which is cut off. Damage is set aside first, or stops the start. */
  readonly kind: 'intact' | 'torn tail' | 'damage' | 'fatal damage'
  /** Whether the controller must learn that the log may have lost records. */
  readonly isLoss: boolean
}

export function judgeTail(tail: BadTail | null, { recoveryPoint, isWhole, wasKilled }: PreviousRun): Verdict {
  if (tail === null) return { kind: 'intact', isLoss: false }
  if (isWhole && !tail.isEnd) return { kind: 'fatal damage', isLoss: true }
  if (tail.offset < recoveryPoint || !tail.isSearched || !tail.isEnd) return { kind: 'damage', isLoss: true }
  // If only the broker's process was killed, the controller assumes that no records were lost. So we must report any
  // loss, even that of a partly written last batch.
  return { kind: 'torn tail', isLoss: wasKilled }
}
