import { javaHash, timelineMapOrder } from '../../../base/java-order.js'
import { addCount } from '../../../base/lists.js'
import type { Millis } from '../../../runtime/ports.js'
import type { Assignment } from '../assignors/assignor.js'
import type { GroupBase } from '../group-rules.js'
import {
  type ConsumerMember,
  type CurrentAssignment,
  type MemberMetadata,
  MemberState,
  NO_METADATA,
  UNASSIGNED,
} from './member.js'
import { GROUP_BYTES, metadataBytes, namesBytes, partitionsBytes } from './state-bytes.js'

/** The topics that matched a regular expression. */
export interface ResolvedRegex {
  readonly topics: ReadonlySet<string>
  /** The metadata log offset at which the regex was matched against the topics. */
  readonly version: number
  readonly timestamp: Millis
}

/**
 * The state of a consumer group (KIP-848), which replay.ts changes. A rebalance has three phases:
 *
 * - Assigning: a change of members or topics has bumped `epoch`, and the assignor has yet to compute new targets.
 * - Reconciling: `assignmentEpoch` has caught up with `epoch`. Each member moves to its target at its own pace.
 * - Stable: every member has reached its target, and its member epoch equals `assignmentEpoch`.
 *
 * Lookup tables such as `#ownerCounts` hold counts, so that the replay order of a compacted log does not matter.
 */
export class ConsumerGroup implements GroupBase {
  readonly type = 'consumer'
  readonly groupId: string
  epoch = 1
  metadataHash = 0n
  assignmentEpoch = 1
  isAssigning = false
  assignmentTimestampMs: Millis = 0
  /** Whether the log still has a ConsumerGroupPartitionMetadata record, Kafka 4.0's forerunner of `metadataHash`. */
  hasPartitionMetadata = false
  readonly members = new Map<string, ConsumerMember>()
  readonly targets = new Map<string, Assignment>()
  readonly resolved = new Map<string, ResolvedRegex>()
  /** The `TopicView.version` at which `metadataHash` was last checked, or -1 to force a check. Not replicated. */
  topicsVersion = -1
  /** When to try again after an assignment was postponed for lack of memory. Not replicated. */
  memoryRetryAt: Millis = -Infinity

  bytes: number
  memberCountMax = 0
  classicMemberCount = 0
  /** Subscriptions per topic: one for each member that lists the topic, and one for each regex that matches it. */
  readonly topicCounts = new Map<string, number>()
  /** The number of members for each regular expression, assignor and classic protocol. */
  readonly regexCounts = new Map<string, number>()
  readonly assignorCounts = new Map<string, number>()
  readonly protocolCounts = new Map<string, number>()
  /** The number of stable members in each epoch. */
  readonly #stableCounts = new Map<number, number>()
  readonly #ownerCounts = new Map<string, Map<number, number>>()
  readonly #instances = new Map<string, ConsumerMember>()

  constructor(groupId: string) {
    this.groupId = groupId
    this.bytes = GROUP_BYTES + 2 * groupId.length
  }

  get state(): 'Empty' | 'Assigning' | 'Reconciling' | 'Stable' {
    if (this.members.size === 0) return 'Empty'
    if (this.epoch > this.assignmentEpoch) return 'Assigning'
    return this.#stableCounts.get(this.assignmentEpoch) === this.members.size ? 'Stable' : 'Reconciling'
  }

  staticMember(instanceId: string | null): ConsumerMember | undefined {
    return instanceId === null ? undefined : this.#instances.get(instanceId)
  }

  /** Returns the members in the iteration order of Kafka's hash table, which is the order of Kafka's responses. */
  orderedMembers(): ConsumerMember[] {
    return timelineMapOrder([...this.members.values()], ({ memberId }) => javaHash(memberId), this.memberCountMax + 1)
  }

  /** Whether a member has the partition or is still revoking it. */
  isOwned(topicId: string, partition: number): boolean {
    return this.#ownerCounts.get(topicId)?.has(partition) === true
  }

  isReconciled({ current }: ConsumerMember): boolean {
    return current.state === MemberState.STABLE && current.epoch === this.assignmentEpoch
  }

  /** Whether the member subscribes to the topic, by name or by expression. `topic` is undefined if it was deleted. */
  subscribes({ metadata }: ConsumerMember, topic: { readonly name: string } | undefined): boolean {
    if (topic === undefined) return false
    return metadata.topicNames.has(topic.name) || this.resolved.get(metadata.regex)?.topics.has(topic.name) === true
  }

  setMetadata(memberId: string, metadata: MemberMetadata): void {
    const member = this.#memberOf(memberId)
    this.#countMetadata(member, -1)
    member.metadata = metadata
    this.#countMetadata(member, 1)
  }

  setCurrent(memberId: string, current: CurrentAssignment): void {
    const member = this.#memberOf(memberId)
    this.#countCurrent(current, 1)
    this.#countCurrent(member.current, -1)
    member.current = current
  }

  remove(member: ConsumerMember): void {
    this.#countMetadata(member, -1)
    this.#countCurrent(member.current, -1)
    this.members.delete(member.memberId)
  }

  setTarget(memberId: string, target: Assignment | undefined): void {
    this.bytes += partitionsBytes(target) - partitionsBytes(this.targets.get(memberId))
    if (target === undefined) this.targets.delete(memberId)
    else this.targets.set(memberId, target)
  }

  setResolved(regex: string, resolved: ResolvedRegex | undefined): void {
    const before = this.resolved.get(regex)?.topics ?? []
    const after = resolved?.topics ?? []
    this.#countTopics(after, 1)
    this.#countTopics(before, -1)
    this.bytes += namesBytes(after) - namesBytes(before)
    if (resolved === undefined) this.resolved.delete(regex)
    else this.resolved.set(regex, resolved)
  }

  #memberOf(memberId: string): ConsumerMember {
    const known = this.members.get(memberId)
    if (known !== undefined) return known
    const alarms = { session: null, revoke: null, join: null, sync: null }
    const member = { memberId, metadata: NO_METADATA, current: UNASSIGNED, alarms }
    this.members.set(memberId, member)
    this.memberCountMax = Math.max(this.memberCountMax, this.members.size)
    this.#countMetadata(member, 1)
    this.#countCurrent(UNASSIGNED, 1)
    return member
  }

  #countMetadata(member: ConsumerMember, change: 1 | -1): void {
    const { instanceId, topicNames, regex, serverAssignor, classic } = member.metadata
    this.bytes += change * metadataBytes(member.memberId, member.metadata)
    this.#countTopics(topicNames, change)
    if (regex !== '') addCount(this.regexCounts, regex, change)
    if (serverAssignor !== null) addCount(this.assignorCounts, serverAssignor, change)
    if (classic !== null) {
      this.classicMemberCount += change
      for (const { name } of classic.protocols) addCount(this.protocolCounts, name, change)
    }
    if (instanceId === null) return
    if (change === 1) this.#instances.set(instanceId, member)
    else if (this.#instances.get(instanceId) === member) this.#instances.delete(instanceId)
  }

  #countTopics(names: Iterable<string>, change: 1 | -1): void {
    const { size } = this.topicCounts
    for (const name of names) addCount(this.topicCounts, name, change)
    if (this.topicCounts.size !== size) this.topicsVersion = -1
  }

  #countCurrent({ state, epoch, assigned, revoking }: CurrentAssignment, change: 1 | -1): void {
    if (state === MemberState.STABLE) addCount(this.#stableCounts, epoch, change)
    for (const topics of [assigned, revoking]) {
      this.bytes += change * partitionsBytes(topics)
      for (const [topicId, partitions] of topics) {
        const owners = this.#ownerCounts.get(topicId) ?? new Map<number, number>()
        for (const index of partitions.keys()) addCount(owners, index, change)
        if (owners.size === 0) this.#ownerCounts.delete(topicId)
        else this.#ownerCounts.set(topicId, owners)
      }
    }
  }
}
