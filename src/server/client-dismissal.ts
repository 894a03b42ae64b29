import type { DismissalRound } from '../replication/health/peer-watch.js'
import { CONSOLE_CLIENT_ID } from '../request/audit/request-audit.js'
import type { ServerConnection } from './connection.js'
import type { CurrentRequest } from './current-request.js'

/** What a request needs of this broker. A `coordinatorWrite` cannot succeed without the coordinator's followers. */
export type RequestTarget = 'replica' | 'coordinator' | 'coordinatorWrite' | 'metadata' | 'findCoordinator' | 'other'

const TRANSACTION_KEY_TYPE = 1

const TARGETS: readonly (readonly [apiName: RegExp, RequestTarget])[] = [
  [/^(Produce|Fetch|ShareFetch|ShareAcknowledge)$/, 'replica'],
  [/^InitProducerId$|Heartbeat$/, 'coordinator'],
  [/^(JoinGroup|SyncGroup)$|(OffsetCommit|Txn)$/, 'coordinatorWrite'],
  [/^Metadata$/, 'metadata'],
  [/^FindCoordinator$/, 'findCoordinator'],
]

export function targetOf(apiName: string): RequestTarget {
  return TARGETS.find(([pattern]) => pattern.test(apiName))?.[1] ?? 'other'
}

export function isForCoordinator(target: RequestTarget): boolean {
  return target === 'coordinator' || target === 'coordinatorWrite'
}

/**
 * Sends producers and consumers away from a broker whose metadata may be out of date. Each round fails one request of
 * each such client, in the way that makes all common clients look elsewhere:
 *
 * - A request to a replica closes its connection. After an error, the client might ask us for the leader again. An idle
 *   connection is closed only at its next request, because clients reopen an idle one without looking anything up.
 * - A request to a coordinator gets NOT_COORDINATOR. After a closed connection, kafkajs would only reconnect.
 *
 * A client that finds nothing better can come back, because all brokers may be cut off from each other. In particular,
 * a kafkajs consumer stops for good if no broker answers its FindCoordinator.
 */
export class ClientDismissal {
  #round: DismissalRound | null = null
  /** The connections on which the next request to a coordinator fails. */
  #toRedirect = new WeakSet<ServerConnection>()

  /** True from the first round until `end`. */
  get isActive(): boolean {
    return this.#round !== null
  }

  dismiss(connections: Iterable<ServerConnection>, round: DismissalRound): void {
    this.#round = round
    for (const connection of [...connections]) {
      const { mobility, redirect, responses } = connection
      if (isExempt(connection)) continue
      connection.isDismissed = mobility >= round.mobility
      if (redirect === null) this.#toRedirect.add(connection)

      if (redirect !== null && round.movesCoordinators) redirect()
      else if (connection.isDismissed && responses.pending > 0) connection.close()
    }
  }

  end(): void {
    this.#round = null
    this.#toRedirect = new WeakSet()
  }

  /** Decides what happens to a request. Call this only while `isActive`. */
  admit(request: CurrentRequest, target: RequestTarget): 'serve' | 'close' | 'redirect' {
    const connection = request.channel
    const { isDeposed, movesCoordinators } = this.#round!
    if (target === 'replica') return connection.isDismissed ? 'close' : 'serve'
    if (!movesCoordinators || isExempt(connection)) return 'serve'
    if (target === 'findCoordinator') return isDeposed || isProducersLookup(request) ? 'close' : 'serve'
    if (!isForCoordinator(target)) return 'serve'
    return this.#toRedirect.delete(connection) || isDeposed || target === 'coordinatorWrite' ? 'redirect' : 'serve'
  }
}

/** The console stays, because an operator needs it to examine this broker. */
function isExempt({ isFollower, clientId }: ServerConnection): boolean {
  return isFollower || clientId === CONSOLE_CLIENT_ID
}

/**
 * Whether a FindCoordinator is for a transaction, in a version that admin tools no longer use. kafkajs asks a random
 * broker before each step of a transaction, so our answers would keep bringing it back.
 */
function isProducersLookup({ apiVersion, buffer, end }: CurrentRequest): boolean {
  // In these versions, the key type is the last byte.
  return (apiVersion === 1 || apiVersion === 2) && buffer[end - 1] === TRANSACTION_KEY_TYPE
}
