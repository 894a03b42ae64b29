import { javaHash, timelineMapOrder } from '../../../base/java-order.js'
import { addCount } from '../../../base/lists.js'
import type { Address } from '../../../runtime/host-addresses.js'
import type { Millis } from '../../../runtime/ports.js'
import type { Alarm } from '../../deadlines.js'
import type { TaskSet } from '../assignors/assignor.js'
import type { GroupBase } from '../group-rules.js'
import type { GroupDue } from '../group-turn.js'
import type { ConfiguredTopology } from './configured-topology.js'
import type { EndpointPartitions } from './endpoints.js'
import type { KeyValue } from './lists.js'
import { type CurrentTasks, MemberState, UNASSIGNED } from './reconcile.js'
import { TaskHolders } from './task-holders.js'
import { NONE, type TaskNumbers } from './tasks.js'
import type { Topology } from './topology.js'
import type { TopologyDescription } from './topology-description.js'

export interface ThreadMetadata {
  readonly instanceId: string | null
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly rebalanceTimeoutMs: Millis
  readonly topologyEpoch: number
  readonly processId: string
  readonly userEndpoint: Address | null
  /** The member's client tags, sorted by key. */
  readonly clientTags: readonly KeyValue[]
}

export const NO_METADATA: ThreadMetadata = {
  instanceId: null,
  rackId: null,
  clientId: '',
  clientHost: '',
  rebalanceTimeoutMs: -1,
  topologyEpoch: -1,
  processId: '',
  userEndpoint: null,
  clientTags: [],
}

/** A member of a streams group, which is one stream thread. Only `metadata` and `current` are persisted. */
export class StreamsMember {
  readonly memberId: string
  metadata = NO_METADATA
  current = UNASSIGNED
  taskOffsets: TaskNumbers = NONE
  taskEndOffsets: TaskNumbers = NONE
  /** The connection that carried the last heartbeat response. Null if that response may have been lost. */
  connectionId: number | null = null
  /** Whether the last heartbeat response changed the member's tasks. */
  gotNewTasks = false
  session: Alarm<GroupDue> | null = null
  revocation: Alarm<GroupDue> | null = null
  /** Caches the last target that the assigned tasks were found to equal, so that heartbeats can skip the comparison. */
  reached: TaskSet | null = null
  served: { readonly topology: ConfiguredTopology; readonly partitions: EndpointPartitions } | null = null

  constructor(memberId: string) {
    this.memberId = memberId
  }
}

export interface StreamsMetadata {
  readonly epoch: number
  readonly metadataHash: bigint
  /** The topology epoch if all topics of the topology exist with the right partition counts, otherwise -1. */
  readonly validatedTopologyEpoch: number
  readonly lastAssignmentConfigs: readonly KeyValue[]
  readonly storedDescriptionTopologyEpoch: number
  readonly failedDescriptionTopologyEpoch: number
}

const NEW_GROUP: StreamsMetadata = {
  epoch: 1,
  metadataHash: 0n,
  validatedTopologyEpoch: -1,
  lastAssignmentConfigs: [],
  storedDescriptionTopologyEpoch: -1,
  failedDescriptionTopologyEpoch: -1,
}

/** A cached `ConfiguredTopology`, with the version and hash of the topic metadata that it was computed from. */
export interface Configuration {
  readonly topicsVersion: number
  readonly metadataHash: bigint
  readonly topology: ConfiguredTopology
}

/** The group of a Kafka Streams application (KIP-1071). */
export class StreamsGroup implements GroupBase {
  readonly type = 'streams'
  readonly groupId: string

  // The following fields are rebuilt from the log, except `isAssigning`.
  metadata = NEW_GROUP
  topology: Topology | null = null
  assignmentEpoch = 1
  isAssigning = false
  assignmentTimestampMs: Millis = 0
  readonly members = new Map<string, StreamsMember>()
  readonly targets = new Map<string, TaskSet>()

  // Indexes of the members.
  readonly byInstanceId = new Map<string, StreamsMember>()
  readonly holders = new TaskHolders()
  readonly #stableByEpoch = new Map<number, number>()
  memberCountMax = 0

  // The following fields exist only in memory, and are lost when another coordinator takes over.
  configuration: Configuration | null = null
  initialDelay: Alarm<GroupDue> | null = null
  shutdownRequestedBy: string | null = null
  endpointEpoch = 0
  description: TopologyDescription | null = null
  descriptionRequests = 0
  nextDescriptionRequestAt: Millis = -Infinity
  /** The estimated memory of the group's members, targets, topology and description. */
  bytes = 0
  /** Memory reserved in advance for assigning the topology's tasks. The budget counts max(reservedBytes, bytes). */
  reservedBytes = 0

  constructor(groupId: string) {
    this.groupId = groupId
  }

  get state(): 'Empty' | 'NotReady' | 'Assigning' | 'Reconciling' | 'Stable' {
    if (this.members.size === 0) return 'Empty'
    if (this.topology?.epoch !== this.metadata.validatedTopologyEpoch) return 'NotReady'
    if (this.metadata.epoch > this.assignmentEpoch) return 'Assigning'
    return this.#stableByEpoch.get(this.assignmentEpoch) === this.members.size ? 'Stable' : 'Reconciling'
  }

  staticMember(instanceId: string | null): StreamsMember | undefined {
    return instanceId === null ? undefined : this.byInstanceId.get(instanceId)
  }

  /** Sorts members into the iteration order of Kafka's hash table, which is the order of Kafka's responses. */
  inListOrder(members: readonly StreamsMember[]): StreamsMember[] {
    return timelineMapOrder(members, ({ memberId }) => javaHash(memberId), this.memberCountMax + 1)
  }

  /** Adds or changes a member. */
  put(member: StreamsMember, metadata: ThreadMetadata, current: CurrentTasks): void {
    if (this.members.has(member.memberId)) this.#unindex(member)
    this.members.set(member.memberId, member)
    this.memberCountMax = Math.max(this.memberCountMax, this.members.size)
    member.metadata = metadata
    member.current = current
    member.reached = null
    member.served = null
    if (metadata.instanceId !== null) this.byInstanceId.set(metadata.instanceId, member)
    this.holders.add(current.assigned, metadata.processId)
    this.holders.add(current.revoking, metadata.processId)
    this.#countStable(current, 1)
  }

  remove(member: StreamsMember): void {
    this.#unindex(member)
    this.members.delete(member.memberId)
    if (this.members.size === 0) this.shutdownRequestedBy = null
  }

  #unindex(member: StreamsMember): void {
    const { instanceId, processId } = member.metadata
    if (instanceId !== null && this.byInstanceId.get(instanceId) === member) this.byInstanceId.delete(instanceId)
    this.holders.remove(member.current.assigned, processId)
    this.holders.remove(member.current.revoking, processId)
    this.#countStable(member.current, -1)
  }

  #countStable({ state, epoch }: CurrentTasks, change: number): void {
    if (state === MemberState.STABLE) addCount(this.#stableByEpoch, epoch, change)
  }
}
