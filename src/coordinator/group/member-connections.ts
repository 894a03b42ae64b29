import { entryOf } from '../../base/lists.js'
import type { RequestContext } from '../../request/request-context.js'
import type { Clock, Millis, Timer } from '../../runtime/ports.js'
import { type Group, rulesOf } from './group-types.js'
import type { TopicView } from './topic-view.js'

export type MemberConnection = Pick<RequestContext, 'connectionId' | 'clientId' | 'clientAddress' | 'onClose'>

export interface MemberConnectionsParts {
  readonly clock: Clock
  /** `group.disconnect.timeout.ms`. */
  readonly timeoutMs: Millis
  /** Looks up a group that this broker currently coordinates. */
  readonly groupOf: (groupId: string) => Group | undefined
  readonly topics: TopicView
  readonly remove: (groupId: string, memberId: string) => void
}

/** The fields of a Fetch request that tell which partitions a consumer reads. */
interface SeenFetch {
  readonly replicaId: number
  readonly sessionEpoch: number
  readonly partitions: readonly { readonly topic: { readonly name: string } | undefined; readonly index: number }[]
  readonly forgotten: readonly { readonly topicName: string; readonly topicId: string; readonly index: number }[]
}

interface TopicNames {
  byId(topicId: string): { readonly name: string } | undefined
}

interface Watched {
  readonly groupId: string
  readonly memberId: string
  readonly client: string
  /** The member's open connections. Maps each connection id to a function that stops watching for its close. */
  readonly connections: Map<number, () => void>
  /** When the member last asked for its assignment. Fetches before this time are not attributed to the member. */
  assignedAt: Millis
  closedAt: Millis
  /** When the last connection that fetched this member's partitions was closed, or null if none was seen. */
  stoppedFetchingAt: Millis | null
}

/** A connection on which a consumer fetches. */
interface Fetching {
  readonly client: string
  readonly partitions: Set<string>
  fetchedAt: Millis
  closedAt: Millis | null
}

/** How often disconnected members are checked for removal. */
const CHECK_MS: Millis = 50
/**
 * A multiplier of the disconnect timeout for stable groups. They wait longer before removing a disconnected member,
 * because healthy clients may pause for seconds before they reconnect.
 */
const STABLE_TIMEOUTS = 10
/** Limits on tracked members, and on tracked partitions per connection. Beyond them, the session timeout applies. */
const MEMBERS_MAX = 10_000
const PARTITIONS_MAX = 100_000

/**
 * Detects crashed consumers by their closed connections, so that tests need not wait for the session timeout. A dynamic
 * member is removed early if all of this is true:
 *
 * - Its client, not the broker, closed all connections that carried its group requests, at least `timeoutMs` ago.
 * - It has no open fetch connection. A client that merely reconnects to the coordinator would still have one.
 * - Other members are waiting for it in a rebalance.
 *
 * In a stable group, the member is removed much later, and only if its fetch connection was seen to close. In all other
 * cases the session timeout applies, as in Kafka.
 *
 * Fetch requests name no group. So a fetch connection is attributed to a member if it has the member's address and
 * client id, and fetches the member's partitions.
 */
export class MemberConnections {
  readonly #parts: MemberConnectionsParts
  /** The tracked members, by `memberKey`. */
  readonly #members = new Map<string, Watched>()
  readonly #disconnected = new Set<Watched>()
  /** The fetching connections by connection id. A closed connection stays here for `timeoutMs`. */
  readonly #fetching = new Map<number, Fetching>()
  #timer: Timer | null = null
  #isClosed = false

  constructor(parts: MemberConnectionsParts) {
    this.#parts = parts
  }

  /** Records a request of a member. `isSync` means that the member asks for its assignment. */
  onRequest(groupId: string, memberId: string, connection: MemberConnection, isSync = false): void {
    const { clock } = this.#parts
    const watched = this.#members.get(memberKey(groupId, memberId)) ?? this.#watch(groupId, memberId, connection)
    if (watched === null) return
    if (isSync) watched.assignedAt = clock.now()
    const { connectionId } = connection
    if (watched.connections.has(connectionId)) return
    this.#disconnected.delete(watched)
    watched.stoppedFetchingAt = null
    let isOpen = true
    const cancel = connection.onClose(isByClient => {
      isOpen = false
      watched.connections.delete(connectionId)
      if (watched.connections.size > 0) return
      if (isByClient !== true) return this.#forget(watched)
      watched.closedAt = clock.now()
      this.#disconnected.add(watched)
      this.#checkLater()
    })
    if (isOpen) watched.connections.set(connectionId, cancel)
  }

  /** Records a consumer or streams group heartbeat. A member's first heartbeat is treated like a SyncGroup. */
  onHeartbeat(groupId: string, memberId: string, connection: MemberConnection): void {
    this.onRequest(groupId, memberId, connection, !this.#members.has(memberKey(groupId, memberId)))
  }

  onFetch(request: SeenFetch, connection: MemberConnection, topics: TopicNames): void {
    if (request.replicaId >= 0) return
    const fetching = this.#fetching.get(connection.connectionId) ?? this.#watchFetching(connection)
    const { partitions } = fetching
    fetching.fetchedAt = this.#parts.clock.now()
    // A full fetch lists all partitions, so start over. An incremental fetch lists only the changes.
    if (request.sessionEpoch <= 0) partitions.clear()
    for (const { topic, index } of request.partitions) {
      if (topic !== undefined && partitions.size < PARTITIONS_MAX) partitions.add(partitionKey(topic.name, index))
    }
    for (const { topicName, topicId, index } of request.forgotten) {
      partitions.delete(partitionKey(topics.byId(topicId)?.name ?? topicName, index))
    }
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #watch(groupId: string, memberId: string, connection: MemberConnection): Watched | null {
    if (!this.#isDynamicMember(groupId, memberId)) return null
    // Schedule a check even if the table is full: the check drops members that have left, which makes room.
    this.#checkLater()
    if (this.#members.size >= MEMBERS_MAX) return null
    const state = { assignedAt: -Infinity, closedAt: 0, stoppedFetchingAt: null }
    const watched = { groupId, memberId, client: clientOf(connection), connections: new Map(), ...state }
    this.#members.set(memberKey(groupId, memberId), watched)
    return watched
  }

  #watchFetching(connection: MemberConnection): Fetching {
    const fetching: Fetching = { client: clientOf(connection), partitions: new Set(), fetchedAt: 0, closedAt: null }
    this.#fetching.set(connection.connectionId, fetching)
    connection.onClose(() => {
      fetching.closedAt = this.#parts.clock.now()
      this.#checkLater()
    })
    return fetching
  }

  #isDynamicMember(groupId: string, memberId: string): boolean {
    const group = this.#parts.groupOf(groupId)
    if (group?.type !== 'classic') return this.#memberOf(group, memberId)?.instanceId === null
    return group.members.get(memberId)?.groupInstanceId === null || group.pendingJoin.has(memberId)
  }

  #memberOf(group: Group | undefined, memberId: string) {
    return group?.members.has(memberId) ? rulesOf(group).member(group, memberId, this.#parts.topics) : undefined
  }

  #forget(watched: Watched): void {
    for (const cancel of watched.connections.values()) cancel()
    this.#members.delete(memberKey(watched.groupId, watched.memberId))
    this.#disconnected.delete(watched)
  }

  #checkLater(): void {
    const { clock } = this.#parts
    if (!this.#isClosed) this.#timer ??= clock.at(clock.now() + CHECK_MS, () => this.#check())
  }

  #check(): void {
    this.#timer = null
    const { clock, timeoutMs, remove } = this.#parts
    const longAgo = clock.now() - timeoutMs
    for (const watched of this.#members.values()) {
      if (!this.#isDynamicMember(watched.groupId, watched.memberId)) this.#forget(watched)
    }
    const fetchers = this.#disconnected.size === 0 ? null : this.#fetchersByPartition()
    for (const watched of this.#disconnected) {
      if (!this.#hasCrashed(watched, fetchers!)) continue
      this.#forget(watched)
      remove(watched.groupId, watched.memberId)
    }
    for (const [connectionId, { closedAt }] of this.#fetching) {
      if (closedAt === null) continue
      if (closedAt <= longAgo) this.#fetching.delete(connectionId)
      else this.#checkLater()
    }
    if (this.#disconnected.size > 0) this.#checkLater()
  }

  #fetchersByPartition(): ReadonlyMap<string, readonly Fetching[]> {
    const fetchers = new Map<string, Fetching[]>()
    for (const fetching of this.#fetching.values()) {
      for (const key of fetching.partitions) entryOf(fetchers, key, (): Fetching[] => []).push(fetching)
    }
    return fetchers
  }

  #hasCrashed(watched: Watched, fetchers: ReadonlyMap<string, readonly Fetching[]>): boolean {
    const group = this.#parts.groupOf(watched.groupId)!
    const own = [...(this.#memberOf(group, watched.memberId)?.partitions ?? [])]
      .flatMap(([topic, partitions]) => partitions.map(index => partitionKey(topic, index)))
      .flatMap(key => fetchers.get(key) ?? [])
      .filter(fetching => mayBelongTo(watched, fetching))
    if (own.some(({ closedAt }) => closedAt === null)) return false
    for (const { closedAt } of own)
      watched.stoppedFetchingAt = Math.max(watched.stoppedFetchingAt ?? -Infinity, closedAt!)
    const { clock, timeoutMs } = this.#parts
    const isStable = group.state === 'Stable'
    if (isStable && watched.stoppedFetchingAt === null) return false
    const goneMs = clock.now() - Math.max(watched.closedAt, watched.stoppedFetchingAt ?? -Infinity)
    if (goneMs < (isStable ? STABLE_TIMEOUTS * timeoutMs : timeoutMs)) return false
    for (const memberId of group.members.keys()) {
      if (this.#members.get(memberKey(group.groupId, memberId))?.connections.size !== 0) return true
    }
    return false
  }
}

function mayBelongTo(watched: Watched, { client, fetchedAt }: Fetching): boolean {
  return client === watched.client && fetchedAt >= watched.assignedAt
}

function clientOf({ clientAddress, clientId }: MemberConnection): string {
  return `${clientAddress} ${clientId ?? ''}`
}

function partitionKey(topic: string, index: number): string {
  return `${topic}-${index}`
}

/** The map key of a member. It includes the group id, because member ids are unique only within a group. */
function memberKey(groupId: string, memberId: string): string {
  return `${groupId.length} ${groupId}${memberId}`
}
