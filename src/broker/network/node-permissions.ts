import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { NodeLoginsReport } from '#protocol/ottla/node-logins-tag.js'
import { ascending, groupBy, unique } from '../../base/lists.js'
import { superUsersOf } from '../../config/authorizer.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { usesSasl } from '../../config/listeners.js'
import { AclOperation, AclResourceType, CLUSTER_NAME } from '../../metadata/acl/acl-codes.js'
import type { AclEntry, MetadataImage } from '../../metadata/image.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { hasKafkaController } from '../../metadata/replica-marks.js'
import { OnceLog } from '../../runtime/once-log.js'
import type { Clock, Logger } from '../../runtime/ports.js'
import { abridged, nodesText } from '../../runtime/text.js'
import { judgeBy } from '../../security/acl/cluster-judge.js'
import { NODE_ACLS_GUIDE } from '../../security/node-login.js'
import { ANONYMOUS, principalText } from '../../security/principal.js'
import type { ServerConnection } from '../../server/connection.js'
import type { OwnLogin } from './security.js'

/** The client ids with which Ottla and Kafka fetch the metadata log, and replicate partitions. */
const QUORUM_CLIENT = /^raft-client-(\d{1,9})$/
const FOLLOWER_CLIENT = /^broker-(\d{1,9})-fetcher-\d+$/
/** Any client can claim to be a node, so a report names only this many. */
const REPORTED_MAX = 100

export interface NodePermissionsParts {
  readonly config: BrokerConfig
  readonly connections: () => Iterable<ServerConnection>
  readonly ownLogins: () => readonly OwnLogin[]
  readonly voters: () => readonly number[]
  readonly image: () => MetadataImage
  readonly clock: Clock
  readonly logger: Logger
}

/** How a node appears to other nodes on one listener. */
interface NodeCaller {
  readonly nodeId: number
  readonly peer: OwnLogin['peer']
  readonly listener: string
  readonly principal: string
  /** Null for this node, which does not know from which address the others see it. */
  readonly address: string | null
}

/**
 * Knows as which principals the nodes connect to each other, and what the authorizer allows them. All nodes fetch the
 * metadata log from the active controller, so that one sees every running node.
 *
 * Any client can send the client id of a node. But only one that has CLUSTER_ACTION can hold up a change of ACLs that
 * way, and such a client can already act as any user.
 */
export class NodePermissions {
  readonly #parts: NodePermissionsParts
  readonly #superUsers: readonly string[]
  readonly #denials: OnceLog

  constructor(parts: NodePermissionsParts) {
    this.#parts = parts
    this.#superUsers = superUsersOf(parts.config.get('super.users'))
    this.#denials = new OnceLog(parts.clock, (fields, message) => parts.logger.error(fields, message))
  }

  /** The nodes that have a quorum connection to this one. */
  get connectedIds(): number[] {
    return this.#findConnected().flatMap(({ nodeId, peer }) => (peer === 'controller' ? nodeId : []))
  }

  /**
   * Throws if these records would take CLUSTER_ACTION from a running node. Nodes that have lost it can neither commit
   * nor forward the change that would give it back.
   */
  expectNoLockOut(image: MetadataImage, records: readonly MetadataRecord[]): void {
    const before = clusterAclsOf(image)
    const removed = new Set(records.flatMap(one => (one.type === 'RemoveAccessControlEntryRecord' ? one.value.id : [])))
    const kept = before.filter(({ id }) => !removed.has(id))
    const added = records
      .flatMap(one => (one.type === 'AccessControlEntryRecord' ? one.value : []))
      .filter(({ resourceType }) => resourceType === AclResourceType.CLUSTER)
    if (added.length === 0 && kept.length === before.length) return

    const [had, has] = [this.#judge(before), this.#judge([...kept, ...added])]
    const losing = [...this.#findConnected(), ...this.#findOwn(image)].filter(node => had(node) && !has(node))
    if (losing.length === 0) return

    const who = [...groupBy(losing, ({ principal, listener }) => `${principal} on listener ${listener}`)].map(
      ([how, nodes]) => `${nodesText(ascending(unique(nodes.map(({ nodeId }) => nodeId))))} as ${how}`,
    )
    const cause = before.length === 0 ? ' The first ACL of the cluster ends its allow.everyone.if.no.acl.found.' : ''
    const advice = losing.some(({ principal }) => principal === principalText(ANONYMOUS))
      ? 'make them authenticate there as a principal of super.users'
      : 'add their principals to super.users on all nodes'
    throw new ApiError(
      ErrorCode.POLICY_VIOLATION,
      `Nothing was changed, because running nodes would lose CLUSTER_ACTION and drop out: ${abridged(who)}.${cause} ` +
        `First ${advice}, or allow them that operation. See ${NODE_ACLS_GUIDE}`,
    )
  }

  /** Lists the nodes whose requests to the quorum this node denies. */
  findDenied(): NodeLoginsReport['refusals'] {
    const has = this.#judge(clusterAclsOf(this.#parts.image()))
    const denied = this.#findConnected().filter(node => node.peer === 'controller' && !has(node))
    return onePerNode(denied).map(({ nodeId, listener, address, principal }) => {
      return { nodeId, listener, address: address!, reason: '', ageMs: 0, principal }
    })
  }

  /** Lists the voters that this voter would refuse after a restart, until a quorum exists without it. */
  findUnlistedVoters(): NodeLoginsReport['unlistedVoters'] {
    if (!this.#isOneOfVoters) return []
    // Other voters may list a principal that this node does not list for itself. But all of them share ANONYMOUS.
    const own = this.#findOwn(this.#parts.image()).filter(({ principal }) => principal === principalText(ANONYMOUS))
    const voters = this.#parts.voters()
    const unlisted = [...this.#findConnected(), ...own].filter(
      ({ nodeId, peer, principal }) => peer === 'controller' && voters.includes(nodeId) && !this.#isExempt(principal),
    )
    return onePerNode(unlisted).map(({ nodeId, principal }) => ({ nodeId, principal }))
  }

  /** This is no reason to refuse the start, because the cluster may be half-way through a rolling change. */
  warnIfUnlisted(): void {
    const principal = this.#ownPrincipal('controller')
    if (!this.#isOneOfVoters || principal === null || this.#isExempt(principal)) return
    this.#parts.logger.warn(
      { listener: this.#listenerOf('controller') },
      `this voter connects to the others as ${principal}, which is not in its super.users. Unless the other voters ` +
        `list it, the quorum cannot form again once most voters have stopped. See ${NODE_ACLS_GUIDE}`,
    )
  }

  /** Logs that a controller has answered this node with CLUSTER_AUTHORIZATION_FAILED. */
  onDenied(): void {
    const listener = this.#listenerOf('controller')
    const principal = this.#ownPrincipal('controller') ?? 'the principal of its certificate or token'
    this.#denials.warn(
      { listener },
      `a controller denies this node's requests on listener ${listener}, because ${principal} lacks CLUSTER_ACTION. ` +
        'Add it to super.users on all nodes, or give this node the credentials of a super user. ' +
        `This node keeps trying. See ${NODE_ACLS_GUIDE}`,
    )
  }

  #judge(acls: readonly AclEntry[]): (node: NodeCaller) => boolean {
    const allowsEveryone = this.#parts.config.get('allow.everyone.if.no.acl.found').toLowerCase() === 'true'
    const allows = judgeBy(acls, allowsEveryone)
    const anyAddress = unique(['', ...acls.map(({ host }) => host.split('/')[0]!)])
    return ({ principal, address: known }) =>
      this.#isExempt(principal) ||
      (known === null ? anyAddress : [known]).some(address =>
        allows({ principal, address }, AclOperation.CLUSTER_ACTION),
      )
  }

  #isExempt(principal: string): boolean {
    return this.#parts.config.get('authorizer.class.name') === '' || this.#superUsers.includes(principal)
  }

  get #isOneOfVoters(): boolean {
    const voters = this.#parts.voters()
    return voters.length > 1 && voters.includes(this.#parts.config.node.nodeId)
  }

  #findConnected(): NodeCaller[] {
    const found: NodeCaller[] = []
    const interBroker = this.#listenerOf('interBroker')
    for (const connection of this.#parts.connections()) {
      const { listenerKind, listenerName: listener, clientId, session } = connection
      const peer = listenerKind === 'controller' ? 'controller' : 'interBroker'
      // The connection of a node that has stopped lingers until its last fetch is answered.
      if (connection.closed || connection.isClosedByClient) continue
      if (peer === 'interBroker' && !(connection.isFollower && listener === interBroker)) continue
      const id = (peer === 'controller' ? QUORUM_CLIENT : FOLLOWER_CLIENT).exec(clientId ?? '')?.[1]
      if (id === undefined) continue
      const principal = principalText(session.principal)
      found.push({ nodeId: Number(id), peer, listener, principal, address: session.clientAddress })
    }
    return found
  }

  /** Tells how this node appears to the others, where it needs them and its configs reveal that. */
  #findOwn({ cluster }: MetadataImage): NodeCaller[] {
    const { nodeId, roles } = this.#parts.config.node
    const isNeeded = {
      // Ottla's active controller judges a broker by its own super.users. Kafka's does not check.
      controller: this.#isOneOfVoters || (!roles.controller && hasKafkaController(cluster)),
      interBroker: roles.broker && [...cluster.brokers.values()].some(({ id, fenced }) => id !== nodeId && !fenced),
    }
    return (['controller', 'interBroker'] as const).flatMap(peer => {
      const principal = isNeeded[peer] ? this.#ownPrincipal(peer) : null
      return principal === null ? [] : { nodeId, peer, listener: this.#listenerOf(peer), principal, address: null }
    })
  }

  /** Returns null if the other nodes derive the principal from a certificate or a token. */
  #ownPrincipal(peer: OwnLogin['peer']): string | null {
    const { config, ownLogins } = this.#parts
    const listener = this.#listenerOf(peer)
    const protocol = config.node.securityProtocols.get(listener) ?? 'PLAINTEXT'
    if (usesSasl(protocol)) {
      const user = ownLogins().find(login => login.peer === peer)?.mechanism.user
      return user === undefined ? null : `User:${user}`
    }
    const hasListener = peer === 'interBroker' || config.node.roles.controller
    const asksForNothing = hasListener && config.getForListener(listener, 'ssl.client.auth') === 'none'
    return protocol === 'PLAINTEXT' || asksForNothing ? principalText(ANONYMOUS) : null
  }

  #listenerOf(peer: OwnLogin['peer']): string {
    const { controllerListenerNames, interBrokerListenerName } = this.#parts.config.node
    return (peer === 'controller' ? (controllerListenerNames[0] ?? '') : interBrokerListenerName).toUpperCase()
  }
}

function clusterAclsOf({ acls }: MetadataImage): AclEntry[] {
  return acls.index.patternsFor(AclResourceType.CLUSTER, CLUSTER_NAME).flatMap(pattern => [...pattern.values()].flat())
}

function onePerNode(nodes: readonly NodeCaller[]): NodeCaller[] {
  return [...new Map(nodes.map(node => [node.nodeId, node])).values()].slice(0, REPORTED_MAX)
}
