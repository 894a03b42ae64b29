import { ErrorCode } from '#protocol/errors.js'
import { DeleteShareGroupState } from '#protocol/messages/delete-share-group-state.js'
import { InitializeShareGroupState } from '#protocol/messages/initialize-share-group-state.js'
import { ReadShareGroupState } from '#protocol/messages/read-share-group-state.js'
import { ReadShareGroupStateSummary } from '#protocol/messages/read-share-group-state-summary.js'
import { WriteShareGroupState } from '#protocol/messages/write-share-group-state.js'
import { entryOf, groupBy } from '../../base/lists.js'
import type { BrokerClients } from '../../peers/broker-clients.js'
import type { Clock } from '../../runtime/ports.js'
import { DONE, failure, type StateOperation, type StateOutcome } from './share-state.js'

const APIS = {
  initialize: InitializeShareGroupState,
  read: ReadShareGroupState,
  write: WriteShareGroupState,
  delete: DeleteShareGroupState,
  summary: ReadShareGroupStateSummary,
}

/** The most requests in progress. Further operations wait, and are then sent together. */
const REQUESTS_MAX = 16
/** The size limit of a request: the number of partitions plus the number of state batches. */
const ITEMS_MAX = 1000

interface Waiting {
  readonly operation: StateOperation
  readonly resolve: (outcome: StateOutcome) => void
}

/** A client for the share coordinator of another broker. Operations of the same type and group share a request. */
export class RemoteCoordinator {
  readonly #nodeId: number
  readonly #clients: Pick<BrokerClients, 'call'>
  readonly #clock: Clock
  /** The operations that are not sent yet, by type and group. They are sent in the order of this map. */
  readonly #waiting = new Map<string, Waiting[]>()
  #requests = 0

  constructor(nodeId: number, clients: Pick<BrokerClients, 'call'>, clock: Clock) {
    this.#nodeId = nodeId
    this.#clients = clients
    this.#clock = clock
  }

  /** Sends an operation once, without retries. A share partition may have only one operation at a time. */
  run(operation: StateOperation): Promise<StateOutcome> {
    return new Promise(resolve => {
      if (this.#waiting.size === 0) this.#clock.soon(() => this.#sendWaiting())
      const kind = `${operation.type} ${operation.key.groupId}`
      entryOf(this.#waiting, kind, (): Waiting[] => []).push({ operation, resolve })
    })
  }

  #sendWaiting(): void {
    for (const [kind, waiting] of this.#waiting) {
      if (this.#requests === REQUESTS_MAX) return
      let count = 0
      for (let items = 0; count < waiting.length && items < ITEMS_MAX; count++) {
        const { operation } = waiting[count]!
        items += 1 + (operation.type === 'write' ? operation.change.stateBatches.length : 0)
      }
      const taken = waiting.splice(0, count)
      this.#waiting.delete(kind)
      if (waiting.length > 0) this.#waiting.set(kind, waiting)
      void this.#send(taken)
    }
  }

  async #send(taken: readonly Waiting[]): Promise<void> {
    this.#requests++
    try {
      const outcomes = await this.#call(taken.map(({ operation }) => operation))
      for (const { operation, resolve } of taken) {
        const outcome = outcomes.get(operation.key.topicId + operation.key.partition)
        resolve(outcome ?? failure(ErrorCode.UNKNOWN_SERVER_ERROR, 'The share coordinator ignored the partition.'))
      }
    } catch (error) {
      // Fail the queued operations too, so that their callers look up the coordinator again.
      const outcome = failure(ErrorCode.COORDINATOR_NOT_AVAILABLE, (error as Error).message)
      for (const { resolve } of [taken, ...this.#waiting.values()].flat()) resolve(outcome)
      this.#waiting.clear()
    }
    this.#requests--
    this.#sendWaiting()
  }

  /** Sends operations in one request, and returns their outcomes by topic id and partition. */
  async #call(operations: readonly StateOperation[]): Promise<Map<string, StateOutcome>> {
    const byTopic = groupBy(operations, ({ key }) => key.topicId)
    const { type, key } = operations[0]!
    const topics = [...byTopic].map(([topicId, ofTopic]) => ({
      topicId,
      partitions: ofTopic.map(each => ({
        ...(each.type === 'write' ? each.change : each),
        partition: each.key.partition,
      })),
    }))
    // The cast is safe: all five APIs have the fields of DeleteShareGroupState, and each operation already has the
    // extra fields of its own API.
    const api = APIS[type] as typeof DeleteShareGroupState
    const { results } = await this.#clients.call(this.#nodeId, api, 0, { groupId: key.groupId, topics })
    const outcomes = new Map<string, StateOutcome>()
    for (const { topicId, partitions } of results) {
      for (const { partition, ...fields } of partitions) {
        outcomes.set(topicId + partition, { ...DONE, ...fields, errorCode: fields.errorCode as ErrorCode })
      }
    }
    return outcomes
  }
}
