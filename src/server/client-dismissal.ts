import { CONSOLE_CLIENT_ID } from '../request/audit/request-audit.js'
import type { Clock, Millis } from '../runtime/ports.js'
import type { ServerConnection } from './connection.js'

/** What a request needs of this broker, as opposed to any broker. */
export type RequestTarget = 'replica' | 'coordinator' | 'metadata' | 'findCoordinator' | 'other'

/** How long after a round the dismissed clients are kept from finding this broker again. */
const SHUNNED_MS: Millis = 1500
const SHUNNED_MAX = 100_000

export function targetOf(apiName: string): RequestTarget {
  if (/^(Produce|Fetch|ShareFetch|ShareAcknowledge)$/.test(apiName)) return 'replica'
  if (apiName === 'Metadata') return 'metadata'
  if (apiName === 'FindCoordinator') return 'findCoordinator'
  return /^(JoinGroup|SyncGroup|InitProducerId)$|(Heartbeat|OffsetCommit|Txn)$/.test(apiName) ? 'coordinator' : 'other'
}

export function bindsToBroker(target: RequestTarget): boolean {
  return target === 'replica' || target === 'coordinator'
}

/**
 * Sends producers and consumers away from a broker whose metadata may be out of date. Each round fails one request of
 * each such client, in the way that makes all common clients look elsewhere:
 *
 * - A request to a replica closes its connection. After an error, the client might ask us for the leader again. An idle
 *   connection is closed only at its next request, because clients reopen an idle one without looking anything up.
 * - A request to a coordinator gets NOT_COORDINATOR. After a closed connection, kafkajs would only reconnect.
 * - For a moment, the client's lookups close their connection, so that it asks a broker with newer metadata.
 *
 * Other clients, such as admin tools, are served as usual.
 */
export class ClientDismissal {
  /** True from the first round until `end`. */
  isActive = false
  readonly #clock: Pick<Clock, 'now'>
  #dismissed = new WeakSet<ServerConnection>()
  /** The connections whose last response was our NOT_COORDINATOR. */
  readonly #redirected = new WeakSet<ServerConnection>()
  /** The addresses and ids of the dismissed clients. */
  readonly #shunned = new Set<string>()
  #shunnedUntil: Millis = -Infinity
  #isDeposed = false

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock
  }

  /** Runs one round. If `isDeposed`, other brokers have certainly taken over, so that no client is served at all. */
  dismiss(connections: Iterable<ServerConnection>, isDeposed: boolean): void {
    const now = this.#clock.now()
    if (now > this.#shunnedUntil || this.#shunned.size > SHUNNED_MAX) this.#shunned.clear()
    this.#shunnedUntil = now + SHUNNED_MS
    this.#isDeposed = isDeposed
    this.isActive = true

    for (const connection of [...connections]) {
      if (!connection.isBoundToBroker || isExempt(connection)) continue
      this.#shunned.add(clientOf(connection))
      if (connection.redirect !== null) {
        this.#redirected.add(connection)
        connection.redirect()
      } else if (connection.responses.pending > 0) connection.close()
      else this.#dismissed.add(connection)
    }
  }

  end(): void {
    this.isActive = false
    this.#dismissed = new WeakSet()
    this.#shunned.clear()
  }

  /** Decides what happens to a request. Call this only while `isActive`. */
  admit(connection: ServerConnection, target: RequestTarget): 'serve' | 'close' | 'redirect' {
    if (target === 'other' || isExempt(connection)) return 'serve'
    // kafkajs acts on NOT_COORDINATOR only after it has refreshed its metadata, and gives up if that fails.
    if (this.#redirected.delete(connection) && target === 'metadata') return 'serve'

    const isDismissed = this.#dismissed.delete(connection) || (this.#isDeposed && bindsToBroker(target))
    if (isDismissed) this.#shunned.add(clientOf(connection))
    const isShunned = this.#clock.now() <= this.#shunnedUntil && this.#shunned.has(clientOf(connection))
    if (!isDismissed && (!isShunned || target === 'replica')) return 'serve'
    if (target !== 'coordinator') return 'close'
    this.#redirected.add(connection)
    return 'redirect'
  }
}

/** The console stays, because an operator needs it to examine this broker. */
function isExempt({ isFollower, clientId }: ServerConnection): boolean {
  return isFollower || clientId === CONSOLE_CLIENT_ID
}

function clientOf({ clientAddress, clientId }: ServerConnection): string {
  return `${clientAddress} ${clientId}`
}
