import { OFFSETS_TOPIC, TRANSACTION_TOPIC } from '../controller/internal-topics.js'
import type { DismissalRound } from '../health/peer-watch.js'
import { CONSOLE_CLIENT_ID } from '../request/audit/request-audit.js'
import type { ServerConnection } from './connection.js'

export interface CoordinatorUse {
  /** The internal topic that stores the coordinator's state. */
  readonly topic: string
  /** Whether the request cannot succeed without the coordinator's followers. */
  readonly isWrite: boolean
}

/** What the requests of an API need of this broker. */
export type RequestTarget = 'replica' | CoordinatorUse | 'leaders' | 'other'

const TARGETS: readonly (readonly [apiName: RegExp, RequestTarget])[] = [
  [/^(Produce|Fetch|ShareFetch|ShareAcknowledge)$/, 'replica'],
  [/Heartbeat$/, { topic: OFFSETS_TOPIC, isWrite: false }],
  [/^(JoinGroup|SyncGroup)$|OffsetCommit$/, { topic: OFFSETS_TOPIC, isWrite: true }],
  [/^InitProducerId$|Txn$/, { topic: TRANSACTION_TOPIC, isWrite: true }],
  [/^(Metadata|FindCoordinator)$/, 'leaders'],
]

export function targetOf(apiName: string): RequestTarget {
  return TARGETS.find(([pattern]) => pattern.test(apiName))?.[1] ?? 'other'
}

/** Returns null if the request is for no coordinator. That includes the InitProducerId of an idempotent producer. */
export function coordinatorUseOf(target: RequestTarget, body: unknown): CoordinatorUse | null {
  return typeof target === 'string' || (body as { transactionalId?: unknown }).transactionalId === null ? null : target
}

/**
 * Sends producers and consumers away from a broker whose metadata may be out of date. Each round fails one request of
 * each such client, in the way that makes all common clients look elsewhere:
 *
 * - A request to a replica closes its connection. After an error, the client might ask us for the leader again. An idle
 *   connection is closed only at its next request, because clients reopen an idle one without looking anything up.
 * - A request to a coordinator gets NOT_COORDINATOR. After a closed connection, kafkajs would only reconnect.
 *
 * A client that finds nothing better can come back, because all brokers may be cut off from each other. FindCoordinator
 * is always answered, because closing its connection can stop kafkajs's consumers and aiokafka's producers for good.
 */
export class ClientDismissal {
  #round: DismissalRound | null = null
  /** The connections on which the next request to a coordinator fails. */
  #toRedirect = new WeakSet<ServerConnection>()

  dismiss(connections: Iterable<ServerConnection>, round: DismissalRound): void {
    this.#round = round
    for (const connection of [...connections]) {
      const { canMove, redirects, responses } = connection
      if (isExempt(connection) || (connection.hasAcksNone && !round.isDeposed)) continue
      connection.isDismissed = canMove
      if (redirects.size === 0) this.#toRedirect.add(connection)

      const redirected = [...redirects].filter(({ topic }) => round.coordinatorTopics.includes(topic))
      for (const { answer } of redirected) answer()
      if (redirected.length === 0 && connection.isDismissed && responses.pending > 0) connection.close()
    }
  }

  end(): void {
    this.#round = null
    this.#toRedirect = new WeakSet()
  }

  /** Whether a request to a replica closes its connection. */
  closes(connection: ServerConnection): boolean {
    return this.#round !== null && connection.isDismissed
  }

  /** Decides whether a request to a coordinator gets NOT_COORDINATOR. */
  takeRedirect(connection: ServerConnection, { topic, isWrite }: CoordinatorUse): boolean {
    if (this.#round?.coordinatorTopics.includes(topic) !== true || isExempt(connection)) return false
    return this.#toRedirect.delete(connection) || this.#round.isDeposed || isWrite
  }
}

/** The console stays, because an operator needs it to examine this broker. */
function isExempt({ isFollower, clientId }: ServerConnection): boolean {
  return isFollower || clientId === CONSOLE_CLIENT_ID
}
