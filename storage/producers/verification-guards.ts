/** How many guards a log keeps. Beyond that, it drops the oldest one, and its producer has to send the batch again. */
const guardsMax = 20_000

/** The first batch of a transaction in a log, as its leader announces it with `beginVerification`. */
export interface VerificationRequest {
  readonly producerId: number
  readonly producerEpoch: number
  /** The first sequence of the batch; -1 if it has none, as in an offset commit. */
  readonly baseSequence: number
  /** The coordinator adds the partition to the transaction, because the client uses transaction version 2. */
  readonly addsPartition: boolean
  /** The epoch of the leader that asks the coordinator. */
  readonly leaderEpoch: number
  /** The broker's clock, ms since 1970. */
  readonly nowMs: number
}

/**
 * Permission for a producer to start a transaction in a log (KIP-890). Fenced producers write nothing: the leader takes
 * a guard, asks the transaction coordinator whether the partition belongs to the open transaction, and appends the
 * batch with the guard. A marker that arrives in the meantime removes the guard, so the batch is rejected:
 *
 *   guard taken ... coordinator says yes ... ABORT marker ... batch     without the guard, its transaction never ends
 */
export class VerificationGuard {
  readonly leaderEpoch: number
  readonly createdMs: number
  readonly addsPartition: boolean
  producerEpoch: number
  /**
   * The lowest sequence that waits for verification. If it has to be sent again, later ones must not overtake it: they
   * would make it look out of order for ever.
   */
  lowestSequence: number

  constructor(request: VerificationRequest) {
    this.leaderEpoch = request.leaderEpoch
    this.createdMs = request.nowMs
    this.addsPartition = request.addsPartition
    this.producerEpoch = request.producerEpoch
    this.lowestSequence = request.baseSequence
  }

  /** A later batch of the producer waits too. */
  include(producerEpoch: number, baseSequence: number): void {
    if (producerEpoch > this.producerEpoch) {
      this.producerEpoch = producerEpoch
      this.lowestSequence = baseSequence
    } else if (producerEpoch === this.producerEpoch) {
      this.lowestSequence = Math.min(this.lowestSequence, baseSequence)
    }
  }
}

/** The guards of a log, by producer id. */
export class VerificationGuards {
  readonly #guards = new Map<number, VerificationGuard>()

  get count(): number {
    return this.#guards.size
  }

  get(producerId: number): VerificationGuard | undefined {
    return this.#guards.get(producerId)
  }

  /** Returns the guard of the producer. One of an earlier leader epoch is replaced. */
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
    } else if (this.#guards.size >= guardsMax) {
      for (const oldest of this.#guards.keys()) {
        this.#guards.delete(oldest)
        break
      }
    }
    this.#guards.set(producerId, guard)
    return guard
  }

  /** The producer has an open transaction in the log now, which needs no guard. */
  onBatch(producerId: number): void {
    this.#guards.delete(producerId)
  }

  /**
   * A marker has ended the transaction of the producer. With transaction version 2, the marker has the epoch of the
   * next transaction. A guard with that epoch belongs to the next transaction, so it stays.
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
