import { strict as assert } from 'node:assert'
import { hashMapOrder, javaHash } from '../../../base/java-order.js'
import { addCount, groupBy } from '../../../base/lists.js'
import type { Ticket } from '../../../runtime/machine.js'
import type { Millis } from '../../../runtime/ports.js'
import { type Alarm, alarm } from '../../deadlines.js'
import { keptBytes } from '../../record-codec.js'
import { readSubscribedTopics } from '../consumer-subscription.js'
import type { GroupMetadata } from '../records.js'

/** The states of a classic group, with the names that DescribeGroups returns. */
export type GroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable'

/** The states from which a group can enter each state. */
const PREVIOUS_STATES: Record<GroupState, readonly GroupState[]> = {
  Empty: ['PreparingRebalance'],
  PreparingRebalance: ['Stable', 'CompletingRebalance', 'Empty'],
  CompletingRebalance: ['PreparingRebalance'],
  Stable: ['CompletingRebalance'],
}

/** Deadlines of classic groups. */
export type ClassicDue =
  /** The session of a member expires, or a client that was given a member id has not joined in time. */
  | { readonly type: 'session'; readonly groupId: string; readonly memberId: string }
  /** The join phase times out. */
  | { readonly type: 'join'; readonly groupId: string }
  /** The sync phase times out. Members that have not sent SyncGroup are then removed. */
  | { readonly type: 'sync'; readonly groupId: string }

/** An assignment protocol that a member supports, with the member's metadata for it. */
export interface GroupProtocol {
  readonly name: string
  readonly metadata: Uint8Array
}

/** Copies protocols out of the request buffer. If a client lists a protocol twice, the first entry wins. */
export function copyProtocols(protocols: readonly GroupProtocol[]): GroupProtocol[] {
  const byName = groupBy(protocols, ({ name }) => name)
  return Array.from(byName, ([name, [first]]) => ({ name, metadata: keptBytes(first!.metadata) }))
}

export function sameProtocols(a: readonly GroupProtocol[], b: readonly GroupProtocol[]): boolean {
  if (a.length !== b.length) return false
  return a.every(({ name, metadata }, at) => name === b[at]!.name && Buffer.compare(metadata, b[at]!.metadata) === 0)
}

export interface ClassicMember {
  readonly memberId: string
  /** The instance id of a static member (KIP-345), or null for a dynamic member. */
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  rebalanceTimeoutMs: Millis
  sessionTimeoutMs: Millis
  /** The protocols that the member supports, in order of preference and without duplicates. */
  protocols: readonly GroupProtocol[]
  assignment: Uint8Array
  /** The member's JoinGroup request that waits for its response, or null. Change it only with `setJoinTicket`. */
  readonly joinTicket: Ticket | null
  /** The member's SyncGroup request that waits for its response, or null. */
  syncTicket: Ticket | null
  /** True until the member's first JoinGroup is answered. A new member's session can expire even while it waits. */
  isNew: boolean
  readonly session: Alarm<ClassicDue>
}

export const NO_BYTES: Uint8Array = Buffer.alloc(0)

/**
 * The state of a classic group. This class keeps the state consistent; the rules of the group protocol are in join.ts,
 * sync.ts and rebalance.ts. Only the result of `metadata()` is replicated. The rest exists only in memory.
 */
export class ClassicGroup {
  readonly type = 'classic'
  readonly groupId: string
  generationId = 0
  protocolType: string | null = null
  protocolName: string | null = null
  leaderId: string | null = null
  readonly members = new Map<string, ClassicMember>()
  /** Member ids that were assigned (MEMBER_ID_REQUIRED, KIP-394) and have not joined yet. */
  readonly pendingJoin = new Map<string, Alarm<ClassicDue>>()
  /** Members of this generation that have not sent SyncGroup yet. */
  readonly pendingSync = new Set<string>()
  /** The topics that the members subscribe to. Null if the members are not consumers or a subscription is unknown. */
  subscribedTopics: ReadonlySet<string> | null = null
  /** The subscribed topics that did not exist when this generation began (missing-topics.ts). */
  missingTopics: readonly string[] = []
  /** Whether a member has joined during the initial rebalance delay. If so, the delay is extended. */
  newMemberAdded = false
  /** The running initial rebalance delay, or null. New members can extend it by up to `remainingMs` in total. */
  initialDelay: { readonly delayMs: Millis; readonly remainingMs: Millis } | null = null
  readonly joinAlarm: Alarm<ClassicDue>
  readonly syncAlarm: Alarm<ClassicDue>
  /** The last group metadata record in the log. */
  written: GroupMetadata | null = null
  #state: GroupState = 'Empty'
  #previousState: GroupState | null = null
  /** When the group entered its state. It is -1 in records written before Kafka 2.1. */
  #stateTimestampMs: Millis
  #awaitingJoin = 0
  readonly #staticMembers = new Map<string, string>()
  /** The number of members that support each protocol. */
  readonly #supporters = new Map<string, number>()

  constructor(groupId: string, stateTimestampMs: Millis) {
    this.groupId = groupId
    this.#stateTimestampMs = stateTimestampMs
    this.joinAlarm = alarm({ type: 'join', groupId })
    this.syncAlarm = alarm({ type: 'sync', groupId })
  }

  /** Creates the group from its record in the log. */
  static fromMetadata(groupId: string, metadata: GroupMetadata): ClassicGroup {
    const group = new ClassicGroup(groupId, metadata.currentStateTimestamp)
    for (const member of metadata.members) {
      const protocols = [{ name: metadata.protocol ?? '', metadata: member.subscription }]
      const { memberId, groupInstanceId, clientId, clientHost, sessionTimeout, assignment } = member
      const rebalanceTimeoutMs = member.rebalanceTimeout === -1 ? sessionTimeout : member.rebalanceTimeout
      const timeouts = { rebalanceTimeoutMs, sessionTimeoutMs: sessionTimeout }
      group.add(
        newMember(groupId, { memberId, groupInstanceId, clientId, clientHost, protocols, assignment, ...timeouts }),
        metadata.protocolType,
      )
    }
    group.generationId = metadata.generation
    group.protocolType = metadata.protocolType === '' ? null : metadata.protocolType
    group.protocolName = metadata.members.length === 0 ? metadata.protocol : (metadata.protocol ?? '')
    group.leaderId = metadata.leader ?? group.leaderId
    group.#state = metadata.members.length === 0 ? 'Empty' : 'Stable'
    group.written = metadata
    group.updateSubscribedTopics()
    return group
  }

  get state(): GroupState {
    return this.#state
  }

  get previousState(): GroupState | null {
    return this.#previousState
  }

  get stateTimestampMs(): Millis {
    return this.#stateTimestampMs
  }

  isIn(...states: readonly GroupState[]): boolean {
    return states.includes(this.#state)
  }

  transitionTo(state: GroupState, wallTimeMs: Millis): void {
    assert(PREVIOUS_STATES[state].includes(this.#state), `group ${this.groupId}: ${this.#state} -> ${state}`)
    this.#previousState = this.#state
    this.#state = state
    this.#stateTimestampMs = wallTimeMs
  }

  get canRebalance(): boolean {
    return PREVIOUS_STATES.PreparingRebalance.includes(this.#state)
  }

  get usesConsumerProtocol(): boolean {
    return this.protocolType === 'consumer'
  }

  /** Builds the group's metadata record. `assignmentOf` can override the members' current assignments. */
  metadata(assignmentOf: (member: ClassicMember) => Uint8Array = member => member.assignment): GroupMetadata {
    return {
      protocolType: this.protocolType ?? '',
      generation: this.generationId,
      protocol: this.protocolName,
      leader: this.leaderId,
      currentStateTimestamp: this.#stateTimestampMs,
      members: [...this.members.values()].map(member => ({
        memberId: member.memberId,
        groupInstanceId: member.groupInstanceId,
        clientId: member.clientId,
        clientHost: member.clientHost,
        rebalanceTimeout: member.rebalanceTimeoutMs,
        sessionTimeout: member.sessionTimeoutMs,
        subscription: this.subscriptionOf(member),
        assignment: assignmentOf(member),
      })),
    }
  }

  // Members

  isLeader(memberId: string): boolean {
    return this.leaderId === memberId
  }

  staticMemberId(groupInstanceId: string): string | undefined {
    return this.#staticMembers.get(groupInstanceId)
  }

  /** The largest of the members' rebalance timeouts; 0 without members. */
  get rebalanceTimeoutMs(): Millis {
    let timeoutMs = 0
    for (const member of this.members.values()) timeoutMs = Math.max(timeoutMs, member.rebalanceTimeoutMs)
    return timeoutMs
  }

  /** The number of members whose JoinGroup waits for its response. */
  get awaitingJoinCount(): number {
    return this.#awaitingJoin
  }

  get hasAllMembersJoined(): boolean {
    return this.pendingJoin.size === 0 && this.#awaitingJoin === this.members.size
  }

  /** Sets or clears the parked JoinGroup of a member. */
  setJoinTicket(member: ClassicMember, ticket: Ticket | null): void {
    this.#awaitingJoin += (ticket === null ? 0 : 1) - (member.joinTicket === null ? 0 : 1)
    const writable: { joinTicket: Ticket | null } = member
    writable.joinTicket = ticket
  }

  /** Adds a member. The first one determines the protocol type and becomes the leader. */
  add(member: ClassicMember, protocolType: string): void {
    if (member.groupInstanceId !== null) {
      assert(!this.#staticMembers.has(member.groupInstanceId), `instance ${member.groupInstanceId} is already a member`)
      this.#staticMembers.set(member.groupInstanceId, member.memberId)
    }
    if (this.members.size === 0) this.protocolType = protocolType
    assert.equal(protocolType, this.protocolType)
    this.leaderId ??= member.memberId
    this.members.set(member.memberId, member)
    this.#count(member, 1)
  }

  /** Removes a member or a pending member id. If the leader is removed, the oldest member becomes the leader. */
  remove(memberId: string): void {
    const member = this.members.get(memberId)
    if (member !== undefined) {
      this.setJoinTicket(member, null)
      this.members.delete(memberId)
      this.#count(member, -1)
      if (member.groupInstanceId !== null) this.#staticMembers.delete(member.groupInstanceId)
    }
    if (this.isLeader(memberId)) this.leaderId = this.members.keys().next().value ?? null
    this.pendingJoin.delete(memberId)
    this.pendingSync.delete(memberId)
  }

  /** Gives a static member a new member id. The member keeps its protocols, its assignment and its role as leader. */
  replaceStatic(old: ClassicMember, memberId: string): ClassicMember {
    const { groupId } = this
    const member = newMember(groupId, { ...old, memberId })
    this.setJoinTicket(old, null)
    this.members.delete(old.memberId)
    this.members.set(memberId, member)
    if (this.isLeader(old.memberId)) this.leaderId = memberId
    if (this.pendingSync.delete(old.memberId)) this.pendingSync.add(memberId)
    this.#staticMembers.set(old.groupInstanceId!, memberId)
    return member
  }

  /** Updates protocols and timeouts when a member joins again. */
  update(
    member: ClassicMember,
    offer: Pick<ClassicMember, 'protocols' | 'rebalanceTimeoutMs' | 'sessionTimeoutMs'>,
  ): void {
    this.#count(member, -1)
    member.protocols = offer.protocols
    member.rebalanceTimeoutMs = offer.rebalanceTimeoutMs
    member.sessionTimeoutMs = offer.sessionTimeoutMs
    this.#count(member, 1)
  }

  /** Elects a new leader if the current leader has not rejoined. Returns false if no member has rejoined. */
  electJoinedLeader(): boolean {
    if (this.leaderId !== null && this.members.get(this.leaderId)?.joinTicket != null) return true
    for (const member of this.members.values()) {
      if (member.joinTicket !== null) {
        this.leaderId = member.memberId
        return true
      }
    }
    return false
  }

  // Protocols

  /** Whether a member with these protocols is compatible with the current members. */
  supports(protocolType: string, protocols: readonly GroupProtocol[]): boolean {
    if (this.#state === 'Empty') return protocolType !== '' && protocols.length > 0
    if (this.protocolType !== protocolType) return false
    return protocols.some(({ name }) => (this.#supporters.get(name) ?? 0) === this.members.size)
  }

  /**
   * Selects the protocol of the next generation. Each member votes for the first of its protocols that all members
   * support. If there is a tie, the order of Kafka's hash map decides.
   */
  selectProtocol(): string {
    const votes = new Map<string, number>()
    for (const member of this.members.values()) {
      const choice = member.protocols.find(({ name }) => this.#supporters.get(name) === this.members.size)
      assert(choice !== undefined, `group ${this.groupId}: the members have no common protocol`)
      addCount(votes, choice.name, 1)
    }
    let most = 0
    for (const count of votes.values()) most = Math.max(most, count)
    return hashMapOrder([...votes.keys()], javaHash).find(name => votes.get(name) === most)!
  }

  /** The member's metadata for the selected protocol. */
  subscriptionOf(member: ClassicMember): Uint8Array {
    const protocol = member.protocols.find(({ name }) => name === this.protocolName)
    assert(protocol !== undefined, `member ${member.memberId} does not support protocol ${this.protocolName}`)
    return protocol.metadata
  }

  updateSubscribedTopics(): void {
    if (!this.usesConsumerProtocol) this.subscribedTopics = null
    else if (this.members.size === 0) this.subscribedTopics = new Set()
    else if (this.protocolName === null) this.subscribedTopics = null
    else
      this.subscribedTopics = readSubscribedTopics(
        [...this.members.values()].map(member => this.subscriptionOf(member)),
      )
  }

  /** Whether any member subscribes to the topic. True to be safe if the consumers' subscriptions are unknown. */
  isSubscribedTo(topic: string): boolean {
    return this.subscribedTopics === null ? this.usesConsumerProtocol : this.subscribedTopics.has(topic)
  }

  #count(member: ClassicMember, change: 1 | -1): void {
    for (const { name } of member.protocols) addCount(this.#supporters, name, change)
  }
}

export type MemberFields = Omit<ClassicMember, 'joinTicket' | 'syncTicket' | 'isNew' | 'session'>

/** Creates a member without parked requests. */
export function newMember(groupId: string, facts: MemberFields): ClassicMember {
  const session = alarm<ClassicDue>({ type: 'session', groupId, memberId: facts.memberId })
  return {
    memberId: facts.memberId,
    groupInstanceId: facts.groupInstanceId,
    clientId: facts.clientId,
    clientHost: facts.clientHost,
    rebalanceTimeoutMs: facts.rebalanceTimeoutMs,
    sessionTimeoutMs: facts.sessionTimeoutMs,
    protocols: facts.protocols,
    assignment: facts.assignment,
    joinTicket: null,
    syncTicket: null,
    isNew: false,
    session,
  }
}
