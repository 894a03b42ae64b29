import { messageCodec } from '#protocol/codec.js'
import { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from '#protocol/consumer-protocol.js'
import { ErrorCode } from '#protocol/errors.js'
import { Heartbeat } from '#protocol/messages/heartbeat.js'
import { JoinGroup } from '#protocol/messages/join-group.js'
import { LeaveGroup } from '#protocol/messages/leave-group.js'
import { SyncGroup } from '#protocol/messages/sync-group.js'
import { Reader } from '#protocol/reader.js'
import { Writer } from '#protocol/writer.js'
import type { Millis } from '#src/runtime/ports.js'
import { QUEUE_TOPIC, SIDE_TOPIC } from '../../group-plan.js'
import type { CoordinatorLink } from './coordinator-link.js'
import { REBALANCE_TIMEOUT_MS } from './heartbeat-protocols.js'
import { byTopic, type GroupMembership, PartitionsLost, partitionNames, Refused } from './membership.js'

const TOPICS = [QUEUE_TOPIC, SIDE_TOPIC]
const VERSION = 3
const REJOIN: readonly number[] = [
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.MEMBER_ID_REQUIRED,
]

/** A member of a migrating group that uses the classic protocol. It gives up all partitions before it joins. */
export class ClassicMembership implements GroupMembership {
  readonly instanceId: string | null
  memberId = ''
  epoch = -1
  readonly #link: CoordinatorLink
  readonly #sessionMs: Millis
  /** The number of partitions at the last join. */
  #partitionCount = 0

  constructor(link: CoordinatorLink, instanceId: string | null, sessionMs: Millis) {
    this.#link = link
    this.instanceId = instanceId
    this.#sessionMs = sessionMs
  }

  subscribes(topic: string): boolean {
    return TOPICS.includes(topic)
  }

  resubscribe(): void {}

  get #identity() {
    return { groupId: this.#link.groupId, memberId: this.memberId, groupInstanceId: this.instanceId }
  }

  get #partitions(): string[] {
    const { topics } = this.#link.world.truth.image
    return TOPICS.flatMap(topic => partitionNames(topic, topics.byName(topic)!.partitions.keys()))
  }

  async heartbeat(): Promise<readonly string[] | null> {
    if (this.epoch < 0) return this.#join()
    if (this.#partitionCount !== this.#partitions.length) throw this.#lost()
    const { errorCode } = await this.#link.ask(Heartbeat, 4, { ...this.#identity, generationId: this.epoch })
    this.#expectNoError('Heartbeat', errorCode)
    return null
  }

  async #join(): Promise<readonly string[]> {
    const { plan } = this.#link.world
    // A static member replaces its predecessor without a rebalance. If the topics have grown, it joins a second time.
    const planned = plan.topics.reduce((sum, { name, partitions }) => sum + (this.subscribes(name) ? partitions : 0), 0)
    this.#partitionCount = this.memberId === '' ? planned : this.#partitions.length
    const writer = new Writer()
    writer.int16(VERSION)
    // Other user data make a classic group rebalance.
    const subscription = { topics: TOPICS, userData: Buffer.of(this.#partitionCount), ownedPartitions: [] }
    messageCodec(ConsumerProtocolSubscription, VERSION).write(writer, subscription)
    const joined = await this.#link.ask(JoinGroup, 7, {
      ...this.#identity,
      sessionTimeoutMs: this.#sessionMs,
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: writer.toBuffer() }],
    })
    if (joined.errorCode === ErrorCode.MEMBER_ID_REQUIRED) this.memberId = joined.memberId
    this.#expectNoError('JoinGroup', joined.errorCode)
    this.memberId = joined.memberId
    const { generationId, members } = joined
    const assignments = members.map(({ memberId }, i) => ({ memberId, assignment: this.#assign(i, members.length) }))
    const synced = await this.#link.ask(SyncGroup, 4, { ...this.#identity, generationId, assignments })
    this.#expectNoError('SyncGroup', synced.errorCode)
    if (synced.assignment.length === 0) throw this.#lost()
    this.epoch = generationId
    const reader = new Reader(Buffer.from(synced.assignment))
    const { assignedPartitions } = messageCodec(ConsumerProtocolAssignment, reader.int16()).read(reader)
    return assignedPartitions.flatMap(({ topic, partitions }) => partitionNames(topic, partitions))
  }

  #assign(member: number, members: number): Buffer {
    const assignedPartitions = byTopic(this.#partitions.filter((_, i) => i % members === member))
    const writer = new Writer()
    writer.int16(VERSION)
    messageCodec(ConsumerProtocolAssignment, VERSION).write(writer, { assignedPartitions })
    return writer.toBuffer()
  }

  #expectNoError(what: string, code: number): void {
    if (code === ErrorCode.FENCED_INSTANCE_ID || code === ErrorCode.INCONSISTENT_GROUP_PROTOCOL) throw new Refused()
    if (code === ErrorCode.UNKNOWN_MEMBER_ID) this.memberId = ''
    if (REJOIN.includes(code)) throw this.#lost()
    this.#link.expectNoError(what, code)
  }

  #lost(): PartitionsLost {
    this.epoch = -1
    return new PartitionsLost()
  }

  /** Static members do not announce that they leave. */
  async leave(): Promise<void> {
    if (this.instanceId !== null || this.memberId === '') return
    const { groupId, memberId } = this.#identity
    const { errorCode } = await this.#link.ask(LeaveGroup, 4, { groupId, members: [{ memberId }] })
    this.#expectNoError('LeaveGroup', errorCode)
  }
}
