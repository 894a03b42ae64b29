import type { SuccessionHooks } from '../replication/partition/leader.js'
import type { Partition } from '../replication/partition/partition.js'
import type { Millis } from '../runtime/ports.js'

/** New writes are held until this long after the followers last had all records. */
const HOLD_MS_MAX: Millis = 1000

/** Why writes are held: by HandOver for a fault, or by PlannedHandOver. Each cause ends only its own hold. */
type HoldCause = 'fault' | 'move' | 'shutdown'

/**
 * What a leader needs to give its partition away without losing an accepted record.
 *
 * A write with acks=all is accepted only when the whole ISR has it. One with acks=1 is accepted once the leader has
 * stored it, and one with acks=0 on arrival. So the leader remembers where those end, and holds new writes while the
 * followers copy the rest. A held write is appended if the leader stays, and otherwise gets NOT_LEADER_OR_FOLLOWER.
 */
export class Succession implements SuccessionHooks {
  #hold: { readonly causes: Set<HoldCause>; readonly released: PromiseWithResolvers<void> } | null = null
  /**
   * True once a producer has written with acks=0, even if that write still waits. Such a producer learns of a new
   * leader only by losing a request, and kafkajs loses them for five minutes.
   */
  #hasAcksNoneProducer = false
  /** The end of the records with acks=0 or acks=1, including those that are not stored yet. */
  #acceptedEnd: number

  /** The records before `inheritedEnd` may have been accepted by an earlier leader. */
  constructor(inheritedEnd: number) {
    this.#acceptedEnd = inheritedEnd
  }

  get hold(): Promise<void> | null {
    return this.#hold?.released.promise ?? null
  }

  get hasAcksNoneProducer(): boolean {
    return this.#hasAcksNoneProducer
  }

  onAcksNone(): void {
    this.#hasAcksNoneProducer = true
  }

  onAccepted(endOffset: number): void {
    if (endOffset > this.#acceptedEnd) this.#acceptedEnd = endOffset
  }

  /** Whether a replica has all accepted records, and also those whose acknowledgements only wait for this disk. */
  hasAll({ leader, leaderId, highWatermark, isr }: Partition, id: number): boolean {
    if (id === leaderId || (highWatermark >= this.#acceptedEnd && isr.includes(id))) return true
    return Math.max(0, leader!.follower(id)?.logEndOffset ?? 0) >= this.#acceptedEnd
  }

  /** Whether each follower that could be elected has all accepted records, or may have them within a moment. */
  readiness({ leader, log, durability, highWatermark }: Partition, now: Millis): 'ready' | 'soon' | 'behind' {
    const acknowledgedEnd = Math.min(this.#acceptedEnd, durability.storedEnd(0))
    const acceptedEnd = this.hasAcksNoneProducer ? log.logEndOffset : acknowledgedEnd
    const lacking = [...leader!.followers()].filter(
      ([id, { logEndOffset }]) => leader!.isr.mayHave(id) && Math.max(logEndOffset, highWatermark) < acceptedEnd,
    )
    if (lacking.length === 0 && leader!.isr.pending === null) return 'ready'
    return lacking.every(([, { caughtUpAt }]) => now - caughtUpAt < HOLD_MS_MAX) ? 'soon' : 'behind'
  }

  holdWrites(cause: HoldCause = 'fault'): void {
    this.#hold ??= { causes: new Set(), released: Promise.withResolvers<void>() }
    this.#hold.causes.add(cause)
  }

  release(cause: HoldCause = 'fault'): void {
    this.#hold?.causes.delete(cause)
    if (this.#hold?.causes.size !== 0) return
    this.#hold.released.resolve()
    this.#hold = null
  }
}

/** Returns the Succession that `broker/` has given a leader, or undefined for a follower. */
export function successionOf({ leader }: Partition): Succession | undefined {
  return leader?.succession as Succession | undefined
}
