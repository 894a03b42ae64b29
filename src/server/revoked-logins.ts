import { AlterConfigs } from '#protocol/messages/alter-configs.js'
import { AlterUserScramCredentials } from '#protocol/messages/alter-user-scram-credentials.js'
import { ExpireDelegationToken } from '#protocol/messages/expire-delegation-token.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { groupBy } from '../base/lists.js'
import type { Logger } from '../runtime/ports.js'
import { counted } from '../runtime/text.js'
import type { Authorizer } from '../security/acl/authorizer.js'
import { quoted } from '../security/sasl/login-steps.js'
import { OUTDATED_CREDENTIAL, type PeerLogin } from '../security/sasl/mechanism.js'
import type { ServerConnection } from './connection.js'

/** The APIs with which a client can revoke its own credential. Their responses reveal nothing but the outcome. */
const REVOKING_KEYS = [AlterUserScramCredentials, ExpireDelegationToken, AlterConfigs, IncrementalAlterConfigs].map(
  ({ key }) => key,
)
/**
 * The APIs that only nodes send to a controller: Fetch, Vote, BeginQuorumEpoch, EndQuorumEpoch, AlterPartition,
 * Envelope, FetchSnapshot, BrokerRegistration, BrokerHeartbeat and AllocateProducerIds.
 */
const NODE_KEYS = [1, 52, 53, 54, 56, 58, 59, 62, 63, 67]

export interface RevokedLoginsParts {
  readonly connections: () => Iterable<ServerConnection>
  readonly interBrokerListenerName: string
  readonly authorizer: Authorizer | null
  readonly logger: Logger
}

/**
 * Closes the connections whose SASL credentials no longer exist. It runs when credentials change, so requests need no
 * check of their own.
 *
 * Connections from other nodes stay. Without them the quorum could not commit the record that creates their user again.
 */
export class RevokedLogins {
  readonly #parts: RevokedLoginsParts
  readonly #spared = new WeakSet<ServerConnection>()

  constructor(parts: RevokedLoginsParts) {
    this.#parts = parts
  }

  close(): void {
    const lines: { readonly isSpared: boolean; readonly text: string }[] = []
    for (const connection of [...this.#parts.connections()]) {
      const reason = connection.closed ? null : (connection.login?.findRevocation() ?? null)
      if (reason === null) continue
      const isSpared = this.#isOfNode(connection)
      // An outdated login of a node needs no warning. Its session ends within a minute, and the node logs in again.
      if (isSpared && (reason === OUTDATED_CREDENTIAL || this.#spared.has(connection))) continue
      if (isSpared) this.#spared.add(connection)
      else end(connection)
      const { session, listenerName } = connection
      lines.push({ isSpared, text: `of user ${quoted(session.principal.name)} on listener ${listenerName}: ${reason}` })
    }

    const { logger } = this.#parts
    for (const same of groupBy(lines, ({ isSpared, text }) => `${isSpared} ${text}`).values()) {
      const { isSpared, text } = same[0]!
      const what = `${counted(same.length, 'connection')} ${text}`
      if (isSpared) logger.warn({}, `keeping ${what}, but other nodes use it. A restart of this node closes them`)
      else logger.info({}, `closed ${what}`)
    }
  }

  /** Whether another node is connected with this credential. */
  isUsedByNode(user: string, mechanism: string): boolean {
    for (const connection of this.#parts.connections()) {
      const { principal, mechanism: used } = connection.session
      if (principal.name !== user || used !== mechanism || principal.tokenAuthenticated) continue
      // The connection of a node that has stopped lingers until its last fetch is answered.
      if (!connection.closed && !connection.isClosedByClient && this.#isOfNode(connection)) return true
    }
    return false
  }

  /** Lists the PLAIN logins with which other nodes are connected. */
  listPlainLoginsOfNodes(): PeerLogin[] {
    return [...this.#parts.connections()].flatMap(connection => {
      const { login, listenerName, session, closed, isClosedByClient } = connection
      if (login === null || login.passwordDigest === null) return []
      if (closed || isClosedByClient || !this.#isOfNode(connection)) return []
      return { nodeId: login.nodeId, listenerName, user: session.principal.name, passwordDigest: login.passwordDigest }
    })
  }

  /** Kafka's nodes do not name themselves when they log in, so their requests count too. */
  #isOfNode({ login, listenerKind, listenerName, isFollower, session }: ServerConnection): boolean {
    const { interBrokerListenerName, authorizer } = this.#parts
    const isController = listenerKind === 'controller'
    if (login === null || !(isController || listenerName === interBrokerListenerName.toUpperCase())) return false
    if (login.nodeId === null && !(isController ? NODE_KEYS.includes(login.lastApiKey) : isFollower)) return false
    try {
      return authorizer?.permissionsOf(session, 'SaslAuthenticate').allowsQuietly('CLUSTER_ACTION', 'CLUSTER') ?? true
    } catch {
      // The ACLs are not loaded yet. Sessions of that time end within a minute anyway.
      return true
    }
  }
}

/** A client that revokes its own credential still gets that response. No other request can be in progress beside it. */
function end(connection: ServerConnection): void {
  const isRevoking = connection.responses.pendingSerial > 0 && REVOKING_KEYS.includes(connection.login!.lastApiKey)
  if (isRevoking) connection.closeAfterResponses()
  else connection.close()
}
