import type { OffsetRange } from '#protocol/ottla/scrub-tag.js'

/** What one attempt to repair a replica has learned from the other replicas. */
export class Findings {
  /** The offsets that no replica could supply. */
  readonly missing: OffsetRange[] = []
  /** The replicas that may have the missing offsets: they did not answer, or their batches could not be used. */
  readonly unreachable: Set<number>
  /** The replicas that could not supply a missing offset because their own copy of it is damaged too. */
  readonly damagedToo = new Set<number>()
  /** The replicas that have offered batches, and know of no damage in their logs. */
  readonly undamaged = new Set<number>()
  /** The replicas whose batches fit a damaged part. */
  readonly suppliers = new Set<number>()
  /** An undamaged in-sync replica whose batches do not fit into this log, so that it must supply the whole log. */
  wholeLogFrom: number | null = null

  constructor(unreachable = new Set<number>()) {
    this.unreachable = unreachable
  }
}
