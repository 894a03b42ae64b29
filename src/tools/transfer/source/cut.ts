/*
 * Decides which transactions a backup has as committed.
 *
 * The protocol has no snapshot, and the markers of a transaction reach its partitions at different times. So any set of
 * end offsets, also of last stable offsets, may have a COMMIT marker in one partition and lack it in another. Under
 * load there may be no set without such a split. A backup therefore saves a little more than it needs, and lists the
 * COMMIT markers that a restore turns into ABORT. It never adds a commit.
 *
 * The backup samples the high watermarks of all partitions several times, and saves up to the last sample. A sample
 * starts after the previous one has ended. The slot of a batch is the number of the first sample that includes it. So a
 * batch of slot s appeared between the start of sample s - 1 and the end of sample s, and it certainly appeared before
 * every batch of slot s + 2. The argument needs no clocks, only two facts that hold for transaction versions 1 and 2:
 *
 *   A. All records of a committed transaction appear before its first marker.
 *   B. All markers of a transaction appear before the first record of its producer's next transaction.
 *
 * Producers are independent, and for each the cut keeps its transactions up to a boundary. Markers of slot 0 are always
 * kept. There are two kinds of boundaries that can be proven:
 *
 *   By slot. Keep the COMMIT markers up to slot m, which is not the last one. By A, the records of these transactions
 *   are saved. What remains to show is that no other part belongs to one of them. A part with a record of slot m + 2 or
 *   later does not, by A. Neither does a part that was still open after all their markers had appeared. A witness tells
 *   when that was: a record of slot m + 2 or later (by B), or the coordinator, if it is not writing markers.
 *
 *   By epoch. Keep the parts with an epoch below e. All parts of a transaction have the same epoch, so this splits
 *   none. A record of epoch e before the last slot shows, by B, that all their markers are saved. A record of a lower
 *   epoch in slot 2 or later shows that the markers of slot 0 are among them. With version 2, each transaction has its
 *   own epoch.
 *
 * With version 1, a producer that commits several times during every sample has no boundary that can be proven. Nor has
 * a silent open transaction whose coordinator does not tell its state. The result names such producers.
 *
 * The offsets that a transaction commits for a group are a part like any other, if the backup can read them. A kept
 * transaction also makes the cut keep those whose records it has consumed, or a pipeline would process them twice.
 */
import { ascending, groupBy, sortedBy, unique } from '../../../base/lists.js'

/** The records of one transaction in one partition. Parts that ended before the first sample are not tracked. */
export interface TxnPart {
  readonly partition: string
  readonly producerId: number
  readonly firstOffset: number
  /** The producer epoch of the records. */
  epoch: number
  /** The numbers of the high-watermark samples in which new batches of this transaction appeared, ascending. */
  readonly slots: number[]
  marker: Marker | null
  /** The consumer offsets that the transaction commits, if this part is in `__consumer_offsets`. */
  readonly consumed: { readonly partition: string; readonly offset: number }[]
}

export interface Marker {
  readonly isCommit: boolean
  readonly offset: number
  readonly slot: number
  readonly timestamp: number
}

/** Evidence that this producer's coordinator was not writing markers just before sample number `slot`. */
export interface IdleCoordinatorSample {
  readonly producerId: number
  readonly slot: number
}

export interface Cut {
  /** The transaction parts that committed too late for the backup. A restore aborts them. */
  readonly late: ReadonlySet<TxnPart>
  /** The producers for which we had to guess, from marker timestamps, where one transaction ends. */
  readonly guessed: readonly number[]
  /** The producers whose idle open transaction we assume, without proof, to have no COMMIT marker anywhere. */
  readonly assumed: readonly number[]
  /** True if no kept transaction has consumed the records of a transaction that the cut aborts. */
  readonly isCausal: boolean
}

/** Decides whether a committed part of a transaction stays committed in the backup. */
type Boundary = (part: TxnPart) => boolean

/** Proof that if a transaction's first marker is visible in sample `after`, all are visible in sample `by`. */
interface Witness {
  readonly after: number
  readonly by: number
}

/** Decides which transactions stay committed. `lastSlot`, the number of the last sample, is at least 1. */
export function findCut(
  parts: readonly TxnPart[],
  idleSamples: readonly IdleCoordinatorSample[],
  lastSlot: number,
): Cut {
  const idleByProducer = groupBy(idleSamples, ({ producerId }) => producerId)
  const choices = new Map<number, Set<TxnPart>[]>()
  const guessed: number[] = []
  const assumed: number[] = []
  for (const [producerId, own] of groupBy(parts, ({ producerId }) => producerId)) {
    const committed = own.filter(isCommitted)
    const boundaries = [...bySlot(own, idleByProducer.get(producerId) ?? [], lastSlot), ...byEpoch(own, lastSlot)]
    if (boundaries.length === 0) {
      ;(committed.length === 0 ? assumed : guessed).push(producerId)
      boundaries.push(byTimestamps(committed, lastSlot))
    }
    const kept = boundaries.map(keeps => new Set(committed.filter(keeps)))
    choices.set(
      producerId,
      sortedBy(kept, ({ size }) => size),
    )
  }
  const isCausal = keepConsumed(parts.filter(isCommitted), choices)
  const late = parts.filter(part => isCommitted(part) && !choices.get(part.producerId)![0]!.has(part))
  return { late: new Set(late), guessed, assumed, isCausal }
}

function isCommitted({ marker }: TxnPart): boolean {
  return marker?.isCommit === true
}

function bySlot(
  parts: readonly TxnPart[],
  idleSamples: readonly IdleCoordinatorSample[],
  lastSlot: number,
): Boundary[] {
  const witnesses: Witness[] = [
    ...unique(parts.flatMap(({ slots }) => slots)).map(slot => ({ after: slot - 2, by: slot + 1 })),
    ...idleSamples.map(({ slot }) => ({ after: slot - 1, by: slot })),
  ]
  const notAborted = parts.filter(({ marker }) => marker?.isCommit !== false)
  const endOf = ({ marker }: TxnPart) => marker?.slot ?? lastSlot + 1
  const isProven = (slot: number) => {
    const completeBy = Math.min(...witnesses.filter(({ after }) => after >= slot).map(({ by }) => by))
    return notAborted.every(part => endOf(part) <= slot || part.slots.at(-1)! >= slot + 2 || endOf(part) > completeBy)
  }
  const slots = unique([0, ...notAborted.map(endOf)]).filter(slot => slot < lastSlot && isProven(slot))
  return slots.map(slot => part => endOf(part) <= slot)
}

function byEpoch(parts: readonly TxnPart[], lastSlot: number): Boundary[] {
  const recent = parts.filter(part => isCommitted(part) && part.slots.at(-1)! >= 2)
  const lowest = recent.reduce((least, { epoch }) => Math.min(least, epoch), Infinity)
  const later = parts.filter(({ epoch, slots }) => epoch > lowest && slots[0]! < lastSlot)
  return unique(later.map(({ epoch }) => epoch)).map(epoch => part => part.epoch < epoch)
}

/**
 * Guesses a boundary between transactions. The markers of one transaction have almost the same timestamp, so long
 * pauses between markers are probably boundaries. N markers in one partition imply at least N - 1 boundaries. We pick
 * the median of the N - 1 longest pauses, because the very longest may come from a slow broker.
 */
function byTimestamps(committed: readonly TxnPart[], lastSlot: number): Boundary {
  const early = committed.filter(({ marker }) => marker!.slot < lastSlot)
  const times = ascending(committed.map(({ marker }) => marker!.timestamp))
  const latest = early.reduce((most, { marker }) => Math.max(most, marker!.timestamp), -Infinity)
  const pauses = times.slice(1).map((next, at) => ({ from: times[at]!, length: next - times[at]! }))
  const candidates = sortedBy(pauses, ({ length }) => -length).filter(({ from }) => from <= latest)
  const counts = [...groupBy(early, ({ partition }) => partition).values()].map(({ length }) => length)
  const chosen = candidates[Math.floor((counts.reduce((most, count) => Math.max(most, count), 1) - 1) / 2)]
  return ({ marker }) => marker!.timestamp <= (chosen?.from ?? latest)
}

/**
 * Ensures that if the backup keeps a transaction, it also keeps those whose records that transaction consumed.
 * `choices` has each producer's valid sets of commits to keep, starting with the current set. We switch to later sets
 * until all consumed records are included, and return false if that is impossible.
 */
function keepConsumed(committed: readonly TxnPart[], choices: ReadonlyMap<number, Set<TxnPart>[]>): boolean {
  for (;;) {
    const consumed = new Map<string, number>()
    for (const part of [...choices.values()].flatMap(([kept]) => [...kept!])) {
      for (const { partition, offset } of part.consumed) {
        consumed.set(partition, Math.max(offset, consumed.get(partition) ?? 0))
      }
    }
    const lacking = committed.filter(
      part => part.firstOffset < (consumed.get(part.partition) ?? 0) && !choices.get(part.producerId)![0]!.has(part),
    )
    const movable = lacking.filter(part => choices.get(part.producerId)!.at(-1)!.has(part))
    if (movable.length === 0) return lacking.length === 0
    for (const part of movable) {
      const own = choices.get(part.producerId)!
      while (!own[0]!.has(part)) own.shift()
    }
  }
}
