import type { DismissalRound } from '../replication/health/peer-watch.js'
import { CONSOLE_CLIENT_ID } from '../request/audit/request-audit.js'
import type { Clock, Millis } from '../runtime/ports.js'
import type { ServerConnection } from './connection.js'

/** What a request needs of this broker, as opposed to any broker. */
export type RequestTarget = 'replica' | 'coordinator' | 'metadata' | 'findCoordinator' | 'other'

/** How long a dismissed client is kept from finding this broker again. */
const SHUNNED_MS: Millis = 1500
const SHUNNED_MAX = 100_000

export function targetOf(apiName: string): RequestTarget {
  if (/^(Produce|Fetch|ShareFetch|ShareAcknowledge)$/.test(apiName)) return 'replica'
  if (apiName === 'Metadata') return 'metadata'
  if (apiName === 'FindCoordinator') return 'findCoordinator'
  return /^(JoinGroup|SyncGroup|InitProducerId)$|(Heartbeat|OffsetCommit|Txn)$/.test(apiName) ? 'coordinator' : 'other'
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
 * Other clients are served as usual: admin tools, and those whose partitions no other broker could have taken over.
 */
export class ClientDismissal {
  readonly #clock: Pick<Clock, 'now'>
  #round: DismissalRound | null = null
  #dismissed = new WeakSet<ServerConnection>()
  /** The connections whose last response was our NOT_COORDINATOR. */
  readonly #redirected = new WeakSet<ServerConnection>()
  /** Until when each dismissed client is shunned, by its address and client id. */
  readonly #shunned = new Map<string, Millis>()

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock
  }

  /** True from the first round until `end`. */
  get isActive(): boolean {
    return this.#round !== null
  }

  dismiss(connections: Iterable<ServerConnection>, round: DismissalRound): void {
    const now = this.#clock.now()
    for (const [client, until] of this.#shunned) if (until < now) this.#shunned.delete(client)
    this.#round = round

    for (const connection of [...connections]) {
      const { mobility, usesCoordinator, redirect, responses } = connection
      if (isExempt(connection) || !(mobility >= round.mobility || (usesCoordinator && round.movesCoordinators)))
        continue
      this.#shun(connection)
      connection.usesCoordinator = false
      if (redirect !== null) {
        this.#redirected.add(connection)
        redirect()
      } else if (responses.pending > 0) connection.close()
      else this.#dismissed.add(connection)
    }
  }

  end(): void {
    this.#round = null
    this.#dismissed = new WeakSet()
    this.#shunned.clear()
  }

  /** Decides what happens to a request. Call this only while `isActive`. */
  admit(connection: ServerConnection, target: RequestTarget): 'serve' | 'close' | 'redirect' {
    const { isDeposed, movesCoordinators } = this.#round!
    if (target === 'other' || (target === 'coordinator' && !movesCoordinators) || isExempt(connection)) return 'serve'
    // kafkajs acts on NOT_COORDINATOR only after it has refreshed its metadata, and gives up if that fails.
    if (this.#redirected.delete(connection) && target === 'metadata') return 'serve'

    const isDismissed = this.#dismissed.delete(connection) || (isDeposed && target === 'coordinator')
    if (isDismissed) this.#shun(connection)
    const isShunned = this.#clock.now() <= (this.#shunned.get(clientOf(connection)) ?? -Infinity)
    if (!isDismissed && (!isShunned || target === 'replica')) return 'serve'
    if (target !== 'coordinator') return 'close'
    this.#redirected.add(connection)
    return 'redirect'
  }

  #shun(connection: ServerConnection): void {
    if (this.#shunned.size < SHUNNED_MAX) this.#shunned.set(clientOf(connection), this.#clock.now() + SHUNNED_MS)
  }
}

/** The console stays, because an operator needs it to examine this broker. */
function isExempt({ isFollower, clientId }: ServerConnection): boolean {
  return isFollower || clientId === CONSOLE_CLIENT_ID
}

function clientOf({ clientAddress, clientId }: ServerConnection): string {
  return `${clientAddress} ${clientId}`
}
