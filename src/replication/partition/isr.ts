import { strict as assert } from 'node:assert'
import { ErrorCode } from '#protocol/errors.js'

/** An ISR that the leader proposes to the controller. */
export interface IsrProposal {
  readonly isr: readonly number[]
  readonly leaderEpoch: number
  /** The partition epoch that the proposal is based on. */
  readonly partitionEpoch: number
}

/** The controller's response for one partition. */
export interface IsrResponse {
  readonly errorCode: number
  readonly leaderEpoch: number
  readonly partitionEpoch: number
  readonly isr: readonly number[]
}

/**
 * The result of a proposal:
 * - committed: the proposed ISR is in effect;
 * - rolled back: the proposal was rejected, and the leader may make another one;
 * - waiting: the next metadata decides; until then the high watermark respects both the old and the proposed ISR;
 * - retry: the leader must send the proposal again;
 * - superseded: newer metadata or a newer proposal replaced this one.
 */
export type IsrOutcome = 'committed' | 'rolled back' | 'waiting' | 'retry' | 'superseded'

/** AlterPartition errors that leave the result open. The leader waits for metadata to show the actual ISR. */
const WAITING: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.INVALID_UPDATE_VERSION,
  ErrorCode.INVALID_REQUEST,
  ErrorCode.NEW_LEADER_ELECTED,
])

/**
 * The ISR as the leader knows it, with at most one pending change. The maximal ISR is the union of the committed and
 * the proposed ISR. Two examples:
 *
 *   committed {1,2}    proposed {1,2,3}   maximal {1,2,3}   commits wait for broker 3, which may have joined
 *   committed {1,2,3}  proposed {1,2}     maximal {1,2,3}   commits wait for broker 3, which may not have left
 *
 * The high watermark uses the maximal ISR, so every replica that the controller may elect has all committed records.
 */
export class IsrState {
  leaderEpoch: number
  partitionEpoch: number
  #committed: readonly number[]
  #members: ReadonlySet<number>
  #maximal: ReadonlySet<number>
  #pending: IsrProposal | null = null

  constructor(isr: readonly number[], leaderEpoch: number, partitionEpoch: number) {
    this.leaderEpoch = leaderEpoch
    this.partitionEpoch = partitionEpoch
    this.#committed = isr
    this.#members = new Set(isr)
    this.#maximal = this.#members
  }

  get committed(): readonly number[] {
    return this.#committed
  }

  get pending(): IsrProposal | null {
    return this.#pending
  }

  /** Whether the replica is in the committed ISR. */
  has(id: number): boolean {
    return this.#members.has(id)
  }

  /** Whether the replica is in the committed or in the proposed ISR. */
  mayHave(id: number): boolean {
    return this.#maximal.has(id)
  }

  get maximalSize(): number {
    return this.#maximal.size
  }

  /** Starts an ISR change. No other change may be pending. */
  propose(isr: readonly number[]): IsrProposal {
    assert(this.#pending === null, 'the ISR has all committed records: a change of it is under way')
    const proposal = { isr, leaderEpoch: this.leaderEpoch, partitionEpoch: this.partitionEpoch }
    this.#pending = proposal
    this.#maximal = new Set([...this.#committed, ...isr])
    return proposal
  }

  /** Applies the controller's response to a proposal. */
  settle(proposal: IsrProposal, response: IsrResponse): IsrOutcome {
    if (this.#pending !== proposal) return 'superseded'
    const { errorCode } = response
    if (errorCode === ErrorCode.NONE) {
      if (response.leaderEpoch !== this.leaderEpoch || response.partitionEpoch < this.partitionEpoch) return 'waiting'
      this.#commit(response.isr, response.leaderEpoch, response.partitionEpoch)
      return 'committed'
    }
    if (errorCode === ErrorCode.OPERATION_NOT_ATTEMPTED || errorCode === ErrorCode.INELIGIBLE_REPLICA) {
      this.#pending = null
      this.#maximal = this.#members
      return 'rolled back'
    }
    return WAITING.has(errorCode) ? 'waiting' : 'retry'
  }

  /**
   * Applies the ISR from the metadata, and drops any pending proposal. The metadata can lag behind AlterPartition
   * responses, so it is ignored unless its leader epoch or partition epoch is newer.
   */
  learn(isr: readonly number[], leaderEpoch: number, partitionEpoch: number): void {
    if (leaderEpoch === this.leaderEpoch && partitionEpoch <= this.partitionEpoch) return
    this.#commit(isr, leaderEpoch, partitionEpoch)
  }

  #commit(isr: readonly number[], leaderEpoch: number, partitionEpoch: number): void {
    this.leaderEpoch = leaderEpoch
    this.partitionEpoch = partitionEpoch
    this.#committed = isr
    this.#members = new Set(isr)
    this.#maximal = this.#members
    this.#pending = null
  }
}
