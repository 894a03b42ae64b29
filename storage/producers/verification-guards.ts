/** The maximum number of guards per log. Above it, the oldest guard is dropped and its producer must retry. */
const GUARDS_MAX = 20_000

/** Describes the first batch of a transaction in a partition, which the leader has to verify. */
export interface VerificationRequest {
  readonly producerId: number
  readonly producerEpoch: number
  /** The first sequence of the batch; -1 if it has none, as in an offset commit. */
  readonly baseSequence: number
  /** Whether verification also adds the partition to the transaction, as in transaction version 2. */
  readonly addsPartition: boolean
  /** The partition's leader epoch when verification starts. */
  readonly leaderEpoch: number
  /** The broker's clock, ms since 1970. */
  readonly nowMs: number
}

/**
 * A token that lets a producer start a transaction in a log, and keeps fenced producers out (KIP-890). The leader takes
 * a guard, asks the transaction coordinator whether the partition belongs to the open transaction, and appends the
 * batch with the guard. A marker that arrives in the meantime removes the guard, so the batch is rejected.
 *
 * Without guards, an ABORT marker could slip in between the coordinator's answer and the append. The batch would then
 * open a transaction that the coordinator never ends, which would block read_committed consumers.
 */
export class VerificationGuard {
  readonly leaderEpoch: number
  readonly createdMs: number
  readonly addsPartition: boolean
  producerEpoch: number
  /**
   * The lowest sequence awaiting verification. No later batch may be appended first, or a retry of this sequence would
   * be rejected as out of order.
   */
  lowestSequence: number

  constructor(request: VerificationRequest) {
    this.leaderEpoch = request.leaderEpoch
    this.createdMs = request.nowMs
    this.addsPartition = request.addsPartition
    this.producerEpoch = request.producerEpoch
    this.lowestSequence = request.baseSequence
  }

  /** Lets another batch of the same producer share this guard. A newer producer epoch resets `lowestSequence`. */
  include(producerEpoch: number, baseSequence: number): void {
    if (producerEpoch > this.producerEpoch) {
      this.producerEpoch = producerEpoch
      this.lowestSequence = baseSequence
    } else if (producerEpoch === this.producerEpoch) {
      this.lowestSequence = Math.min(this.lowestSequence, baseSequence)
    }
  }
}

/** A log's verification guards, keyed by producer id. */
export class VerificationGuards {
  readonly #guards = new Map<number, VerificationGuard>()

  get(producerId: number): VerificationGuard | undefined {
    return this.#guards.get(producerId)
  }

  /** Returns the producer's guard. Creates a new guard if there is none for the current leader epoch. */
  take(request: VerificationRequest): VerificationGuard {
    const { producerId, producerEpoch, baseSequence, leaderEpoch } = request
    const known = this.#guards.get(producerId)
    if (known?.leaderEpoch === leaderEpoch) {
      known.include(producerEpoch, baseSequence)
      return known
    }
    const guard = new VerificationGuard(request)
    if (known !== undefined) {
      guard.include(known.producerEpoch, known.lowestSequence)
      this.#guards.delete(producerId)
    } else if (this.#guards.size >= GUARDS_MAX) {
      const [oldest] = this.#guards.keys()
      this.#guards.delete(oldest!)
    }
    this.#guards.set(producerId, guard)
    return guard
  }

  /** Removes the producer's guard after its first batch: an open transaction needs no verification. */
  onBatch(producerId: number): void {
    this.#guards.delete(producerId)
  }

  /**
   * Removes the producer's guard when a marker ends its transaction. With transaction version 2, a guard with the
   * marker's epoch already belongs to the next transaction, so it is kept.
   */
  onMarker(producerId: number, markerEpoch: number): void {
    const guard = this.#guards.get(producerId)
    if (guard === undefined || (guard.addsPartition && guard.producerEpoch === markerEpoch)) return
    this.#guards.delete(producerId)
  }

  expire(nowMs: number, expirationMs: number): void {
    for (const [producerId, { createdMs }] of this.#guards) {
      if (nowMs - createdMs >= expirationMs) this.#guards.delete(producerId)
    }
  }
}
