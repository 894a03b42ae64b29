import { ListTransactions } from '#protocol/messages/list-transactions.js'
import { allFinished } from '../../../base/concurrency.js'
import { unique } from '../../../base/lists.js'
import { OPEN_STATES } from '../../../kafka-client/admin/transaction-states.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, isTemporary, refusal } from '../../../kafka-client/failure.js'
import type { IdleCoordinatorSample } from './cut.js'

/** Asks the transaction coordinators for the states of producers, between samples of the high watermarks. */
export class Coordinators {
  readonly idleSamples: IdleCoordinatorSample[] = []
  readonly #client: Client
  /** The producers whose transactions may be split. If there are none, no request is sent. */
  #unproven: readonly number[]
  readonly #committing = new Set<number>()
  /** Whether a coordinator may be unavailable. True until one round of requests has reached them all. */
  #isSomeAway = true

  constructor(client: Client, unproven: readonly number[]) {
    this.#client = client
    this.#unproven = unique(unproven)
  }

  /** Whether the producer's open transaction may already have COMMIT markers in other partitions. */
  mayBeCommitting(producerId: number): boolean {
    return this.#isSomeAway || this.#committing.has(producerId)
  }

  async askBefore(slot: number): Promise<void> {
    if (this.#unproven.length === 0) return
    const client = this.#client
    const { brokers } = await client.metadata([])
    // Ask for the state of each producer whose transaction the backup might split, and for all open transactions.
    const requests = [
      { stateFilters: [], producerIdFilters: this.#unproven },
      { stateFilters: OPEN_STATES, producerIdFilters: [] },
    ]
    try {
      const responses = await allFinished(
        brokers.flatMap(({ nodeId }) => requests.map(request => client.toBroker(nodeId, ListTransactions, request))),
      )
      this.#isSomeAway &&= responses.some(response => isTemporary(refusal(response, 'transactions')))
      const states = responses.flatMap(({ transactionStates }) => transactionStates)
      const busy = new Set(states.filter(one => one.transactionState.startsWith('Prepare')).map(one => one.producerId))
      for (const { producerId, transactionState } of states) {
        if (transactionState === 'PrepareCommit') this.#committing.add(producerId)
        if (!busy.has(producerId)) this.idleSamples.push({ producerId, slot })
      }
    } catch (error) {
      if (!(error instanceof Failure)) throw error
      if (isTemporary(error)) return
      this.#isSomeAway = false
      this.#unproven = []
    }
  }
}
