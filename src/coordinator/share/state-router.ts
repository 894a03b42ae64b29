import { ErrorCode } from '#protocol/errors.js'
import { backOffMs, doubling } from '../../base/back-off.js'
import { entryOf } from '../../base/lists.js'
import type { BrokerClients } from '../../peers/broker-clients.js'
import type { Clock, Millis, Timer } from '../../runtime/ports.js'
import { RemoteCoordinator } from './remote-coordinator.js'
import type { ShareCoordinator } from './share-coordinator.js'
import {
  coordinatorKeyOf,
  failure,
  type ShareKey,
  type ShareStateClient,
  type StateOperation,
  type StateOutcome,
} from './share-state.js'

const CALLS_MAX = 500_000
const BACK_OFF = doubling(10, 500)

export interface StateRouterParts {
  readonly nodeId: number
  readonly local: Pick<ShareCoordinator, 'run'>
  readonly clients: Pick<BrokerClients, 'call'>
  /** Returns the broker id of a key's coordinator: -1 if there is no leader, null if the state topic is missing. */
  readonly coordinatorOf: (coordinatorKey: string) => number | null
  readonly createTopic: () => Promise<void>
  readonly hasPartition: (key: ShareKey) => boolean
  /** The time limit for a call. No further attempt begins after it has passed. */
  readonly timeoutMs: Millis
  readonly clock: Clock
}

interface Call {
  readonly operation: StateOperation
  readonly deadline: Millis
  readonly resolve: (outcome: StateOutcome) => void
}

/** The queued calls for one share partition. They run one at a time, so that retries cannot reorder them. */
interface KeyQueue {
  readonly id: string
  readonly calls: Call[]
  failures: number
  pause: Timer | null
}

/** Sends each operation to its share coordinator, and retries while the coordinator moves or loads. */
export class StateRouter {
  readonly #parts: StateRouterParts
  readonly #queues = new Map<string, KeyQueue>()
  readonly #remotes = new Map<number, RemoteCoordinator>()
  #calls = 0
  #isClosed = false

  constructor(parts: StateRouterParts) {
    this.#parts = parts
  }

  run(operation: StateOperation): Promise<StateOutcome> {
    if (this.#isClosed) return Promise.resolve(stopping())
    if (this.#calls >= CALLS_MAX) return Promise.resolve(unavailable('Too many calls wait for share coordinators.'))
    this.#calls++
    const id = coordinatorKeyOf(operation.key)
    const queue = entryOf(this.#queues, id, () => ({ id, calls: [], failures: 0, pause: null }))
    const deadline = this.#parts.clock.now() + this.#parts.timeoutMs
    return new Promise(resolve => {
      if (queue.calls.push({ operation, deadline, resolve }) === 1) void this.#serve(queue)
    })
  }

  /** Fails the calls in progress and all later ones. */
  close(): void {
    this.#isClosed = true
    for (const { calls, pause } of this.#queues.values()) {
      pause?.cancel()
      for (const { resolve } of calls) resolve(stopping())
    }
    this.#queues.clear()
  }

  async #serve(queue: KeyQueue): Promise<void> {
    const { clock } = this.#parts
    const { calls } = queue
    while (calls.length > 0) {
      const { operation } = calls[0]!
      const outcome = await this.#attempt(queue.id, operation)
      if (this.#isClosed) return
      if (!this.#isTemporary(outcome, operation.key)) {
        queue.failures = 0
        this.#finishFirst(queue, outcome)
        continue
      }
      const retryAt = clock.now() + backOffMs(BACK_OFF, queue.failures++)
      while (calls.length > 0 && calls[0]!.deadline < retryAt) this.#finishFirst(queue, outcome)
      if (calls.length === 0) break
      queue.pause = clock.at(retryAt, () => void this.#serve(queue))
      return
    }
    this.#queues.delete(queue.id)
  }

  #finishFirst(queue: KeyQueue, outcome: StateOutcome): void {
    this.#calls--
    queue.calls.shift()!.resolve(outcome)
  }

  #attempt(id: string, operation: StateOperation): Promise<StateOutcome> {
    const { coordinatorOf, createTopic } = this.#parts
    const nodeId = coordinatorOf(id)
    if (nodeId !== null) return this.#runOn(nodeId, operation)
    return createTopic().then(
      () => this.#runOn(coordinatorOf(id) ?? -1, operation),
      (error: Error) => unavailable(`Cannot create __share_group_state: ${error.message}`),
    )
  }

  #runOn(nodeId: number, operation: StateOperation): Promise<StateOutcome> {
    const { local, clients, clock } = this.#parts
    if (nodeId === this.#parts.nodeId) return local.run(operation)
    if (nodeId === -1) return Promise.resolve(unavailable('The coordinator is not available.'))
    const remote = entryOf(this.#remotes, nodeId, () => new RemoteCoordinator(nodeId, clients, clock))
    return remote.run(operation)
  }

  #isTemporary({ errorCode }: StateOutcome, key: ShareKey): boolean {
    return (
      errorCode === ErrorCode.NOT_COORDINATOR ||
      errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE ||
      errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ||
      // Retry if this broker knows the partition, because the coordinator's metadata may be behind.
      (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION && this.#parts.hasPartition(key))
    )
  }
}

function unavailable(message: string): StateOutcome {
  return failure(ErrorCode.COORDINATOR_NOT_AVAILABLE, message)
}

function stopping(): StateOutcome {
  return unavailable('This broker is stopping.')
}

export function shareStateClient(run: (operation: StateOperation) => Promise<StateOutcome>): ShareStateClient {
  return {
    initialize: (key, stateEpoch, startOffset) => run({ type: 'initialize', key, stateEpoch, startOffset }),
    read: (key, leaderEpoch) => run({ type: 'read', key, leaderEpoch }),
    write: (key, change) => run({ type: 'write', key, change }),
    delete: key => run({ type: 'delete', key }),
    readSummary: key => run({ type: 'summary', key }),
  }
}
