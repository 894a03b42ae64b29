import type { ListenerKind } from '#protocol/schema.js'
import { OFFSETS_TOPIC, TRANSACTION_TOPIC } from '../controller/internal-topics.js'
import type { DismissalRound } from '../replication/health/peer-watch.js'
import { CONSOLE_CLIENT_ID } from '../request/audit/request-audit.js'
import type { ServerConnection } from './connection.js'
import type { CurrentRequest } from './current-request.js'

/** What a request needs of this broker. */
export interface RequestTarget {
  readonly kind: 'replica' | 'coordinator' | 'metadata' | 'findCoordinator' | 'other'
  /** For a coordinator, the internal topic that stores its state. */
  readonly topic?: string
  /** Whether the request cannot succeed without the coordinator's followers. */
  readonly isWrite?: boolean
}

const TRANSACTION_KEY_TYPE = 1

const TARGETS: readonly (readonly [apiName: RegExp, RequestTarget])[] = [
  [/^(Produce|Fetch|ShareFetch|ShareAcknowledge)$/, { kind: 'replica' }],
  [/Heartbeat$/, { kind: 'coordinator', topic: OFFSETS_TOPIC }],
  [/^(JoinGroup|SyncGroup)$|OffsetCommit$/, { kind: 'coordinator', topic: OFFSETS_TOPIC, isWrite: true }],
  [/^InitProducerId$/, { kind: 'coordinator', topic: TRANSACTION_TOPIC }],
  [/Txn$/, { kind: 'coordinator', topic: TRANSACTION_TOPIC, isWrite: true }],
  [/^Metadata$/, { kind: 'metadata' }],
  [/^FindCoordinator$/, { kind: 'findCoordinator' }],
]

export function targetOf(apiName: string, listener: ListenerKind): RequestTarget {
  return TARGETS.find(([pattern]) => listener === 'broker' && pattern.test(apiName))?.[1] ?? { kind: 'other' }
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

      if (redirect !== null && round.coordinatorTopics.includes(redirect.topic)) redirect.answer()
      else if (connection.isDismissed && responses.pending > 0) connection.close()
    }
  }

  end(): void {
    this.#round = null
    this.#toRedirect = new WeakSet()
  }

  /** Decides what happens to a request. Call this only while `isActive`. */
  admit(request: CurrentRequest, { kind, topic, isWrite }: RequestTarget): 'serve' | 'close' | 'redirect' {
    const connection = request.channel
    const { isDeposed, coordinatorTopics } = this.#round!
    if (kind === 'replica') return connection.isDismissed ? 'close' : 'serve'
    if (coordinatorTopics.length === 0 || isExempt(connection)) return 'serve'
    if (kind === 'findCoordinator') {
      const misleadsProducer = coordinatorTopics.includes(TRANSACTION_TOPIC) && isProducersLookup(request)
      return isDeposed || misleadsProducer ? 'close' : 'serve'
    }
    if (topic === undefined || !coordinatorTopics.includes(topic)) return 'serve'
    return this.#toRedirect.delete(connection) || isDeposed || isWrite ? 'redirect' : 'serve'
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
