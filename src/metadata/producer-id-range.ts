/*
 * Keeps the producer ids of two clusters apart.
 *
 * A running producer keeps its producer id when it switches to another cluster, or when its cluster is wiped. If the
 * new cluster gives the same id to a second producer, it mistakes one producer's batches for duplicates of the other
 * producer's batches. The cluster then acknowledges those batches without storing them.
 *
 * Kafka counts its ids from 0. Ottla's controller jumps, with the first block that it allocates, to a random range of
 * its own. All ranges start below 2^44, because the ids from 2^44 on are reserved for foreign producers.
 */
import { createHash } from 'node:crypto'

/** The lowest producer id of a cluster that has jumped to its own range. Counting from 0 never gets this far. */
export const OWN_PRODUCER_ID_MIN = 2 ** 40
const OWN_RANGE_START_MAX = 2 ** 43

/** Derives the first producer id after the jump. No other cluster may use the same `seed`. */
export function ownRangeStart(seed: string): number {
  const hash = createHash('sha256').update(seed).digest().readUIntBE(0, 6)
  return OWN_PRODUCER_ID_MIN + (hash % (OWN_RANGE_START_MAX - OWN_PRODUCER_ID_MIN))
}
