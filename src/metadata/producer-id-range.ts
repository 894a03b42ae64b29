/*
 * A producer that is not restarted when it moves to another cluster keeps its producer id. If the new cluster gives the
 * same id to another producer, it acknowledges the batches of one as duplicates of the other's, and stores nothing.
 *
 * Every cluster counts its ids from 0. So a cluster that receives topics of another one jumps, once, to a range of its
 * own. The start is a hash, because the other cluster may have jumped too. Foreign producer ids begin at 2^44.
 */
import { createHash } from 'node:crypto'

/** The lowest producer id of a cluster that has jumped. No cluster gets this far by counting. */
export const OWN_PRODUCER_ID_MIN = 2 ** 40
const OWN_RANGE_START_MAX = 2 ** 43

/** Derives the first producer id after the jump. No other cluster may use the same `seed`. */
export function ownRangeStart(seed: string): number {
  const hash = createHash('sha256').update(seed).digest().readUIntBE(0, 6)
  return OWN_PRODUCER_ID_MIN + (hash % (OWN_RANGE_START_MAX - OWN_PRODUCER_ID_MIN))
}
