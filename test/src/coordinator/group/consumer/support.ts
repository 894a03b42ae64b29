import assert from 'node:assert/strict'
import { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from '#protocol/consumer-protocol.js'
import { type ErrorCode, errorName } from '#protocol/errors.js'
import type { ConsumerGroupHeartbeatRequest } from '#protocol/messages/consumer-group-heartbeat.js'
import { ConsumerGroup } from '#src/coordinator/group/consumer/group.js'
import {
  type ConsumerHeartbeatResult,
  consumerHeartbeat,
  heartbeatError,
} from '#src/coordinator/group/consumer/heartbeat.js'
import { readAssignedPartitions } from '#src/coordinator/group/consumer-subscription.js'
import type {
  GroupCommand,
  GroupOperation,
  GroupResponses,
  JoinCommand,
} from '#src/coordinator/group/group-commands.js'
import type { GroupConfig } from '#src/coordinator/group/group-config.js'
import { GroupMachine } from '#src/coordinator/group/group-machine.js'
import { decodeGroupRecord, type GroupRecord } from '#src/coordinator/group/records.js'
import { prefixedBytes } from '#src/coordinator/record-codec.js'
import type { ShardEvent } from '#src/coordinator/shard-machine.js'
import { StateBudget } from '#src/coordinator/state-budget.js'
import { TestCluster } from '../test-cluster.js'

type Request = Partial<ConsumerGroupHeartbeatRequest>
type Outcome<Type extends keyof GroupResponses> = Partial<GroupResponses[Type]> & { readonly errorCode?: ErrorCode }

const WALL_TIME_MS = 1.75e12
const ORIGIN = { offset: 0, producerId: -1 }
const CLIENT = { clientId: 'client', clientHost: '/127.0.0.1' }
const IN_GROUP = { groupId: 'g', groupInstanceId: null }
export const ALL = [0, 1, 2, 3]

export function protocolsOf(partitions: number[] = []) {
  const value = { topics: ['t'], ownedPartitions: [{ topic: 't', partitions }] }
  return [{ name: 'range', metadata: prefixedBytes(ConsumerProtocolSubscription, 1, 1, value) }]
}

export function assignmentOf(partitions: number[], userData: Buffer | null = null): Buffer {
  return prefixedBytes(ConsumerProtocolAssignment, 1, 1, { assignedPartitions: [{ topic: 't', partitions }], userData })
}

/** A group machine with its log, for the group 'g' and the topic 't' with four partitions. */
export class TestShard {
  readonly cluster: TestCluster
  readonly budget: StateBudget
  readonly topicId: string
  readonly limits = { batchBytesMax: 100_000, expiryLagMs: 0 }
  readonly #config: GroupConfig
  /** The responses by ticket. */
  readonly outcomes: (object | undefined)[] = []
  batches: (readonly GroupRecord[])[] = []
  machine!: GroupMachine
  now = 0

  constructor(options: Record<string, string | number> = {}, config: Partial<GroupConfig> = {}, bytesMax = Infinity) {
    this.cluster = new TestCluster({ 'group.consumer.assignment.interval.ms': 0, ...options })
    this.topicId = this.cluster.setTopic('t', 4)
    this.budget = new StateBudget(bytesMax)
    this.#config = {
      sessionTimeoutMsMin: 0,
      sessionTimeoutMsMax: 1e6,
      initialRebalanceDelayMs: 0,
      membersMax: 1000,
      offsetMetadataBytesMax: 100,
      offsetsRetentionMs: 1e9,
      offsetsRetentionCheckIntervalMs: 1e9,
      ...config,
    }
    this.reload()
  }

  get group(): ConsumerGroup {
    const group = this.machine.groups.get('g')
    assert(group instanceof ConsumerGroup)
    return group
  }

  /** Type, state and number of members. */
  get state(): string {
    const group = this.machine.groups.get('g')
    return group === undefined ? 'none' : `${group.type} ${group.state} ${group.members.size}`
  }

  /** Another coordinator takes over. */
  reload(batches = this.batches): void {
    this.machine?.close()
    this.batches = [...batches]
    this.machine = new GroupMachine(this.#config, this.limits, this.budget.open(), this.cluster.view)
    for (const { key, value } of batches.flat()) this.machine.replay(decodeGroupRecord(key, value)!, ORIGIN)
    this.#step({ type: 'loaded', wallTimeMs: WALL_TIME_MS + this.now })
  }

  advance(ms: number): void {
    this.now += ms
    while (this.machine.deadline <= this.now) this.#step({ type: 'tick', wallTimeMs: WALL_TIME_MS + this.now })
  }

  /** Empty if the command is parked. */
  submit<Command extends GroupCommand>(command: Command): Outcome<Command['type']> {
    const ticket = this.outcomes.push(undefined) - 1
    this.#step({ type: 'command', ticket, command, wallTimeMs: WALL_TIME_MS + this.now })
    this.advance(0)
    return this.outcomes[ticket] ?? {}
  }

  run(operation: GroupOperation<unknown>): GroupResponses['run'] {
    return this.submit({ type: 'run', operation }) as GroupResponses['run']
  }

  send(memberId: string, memberEpoch: number, more: Request = {}): ConsumerHeartbeatResult {
    const unchanged = { instanceId: null, rackId: null, serverAssignor: null, topicPartitions: null }
    const subscription = { subscribedTopicNames: null, subscribedTopicRegex: null, rebalanceTimeoutMs: -1 }
    const request = { groupId: 'g', memberId, memberEpoch, ...unchanged, ...subscription }
    if (memberEpoch === 0)
      Object.assign(request, { rebalanceTimeoutMs: 10_000, subscribedTopicNames: ['t'], topicPartitions: [] })
    const outcome = this.run(turn =>
      consumerHeartbeat(turn, { request: { ...request, ...more }, ...CLIENT, regexProblem: null }),
    )
    return 'error' in outcome
      ? heartbeatError(outcome.error.code, outcome.error.message)
      : (outcome.result as ConsumerHeartbeatResult)
  }

  /** The error, or the epoch and the partitions if they were sent: '3 [0,1]'. */
  beat(memberId: string, epoch: number, more: Request = {}): string {
    const { errorCode, memberEpoch, assignment } = this.send(memberId, epoch, more)
    if (errorCode !== 0) return errorName(errorCode)
    return assignment === null
      ? `${memberEpoch}`
      : `${memberEpoch} [${assignment.topicPartitions.flatMap(topic => topic.partitions)}]`
  }

  owning(...partitions: number[]): Request {
    return { topicPartitions: [{ topicId: this.topicId, partitions }] }
  }

  commit(memberId: string, generationId: number, partitionIndex: number, more: object = {}): string {
    const partitions = [{ partitionIndex, committedOffset: 1, committedLeaderEpoch: -1, committedMetadata: '' }]
    const topics = [{ name: 't', topicId: this.topicId, partitions }]
    const command = { ...IN_GROUP, memberId, generationId, topics, knowsMemberEpochs: true, retentionTimeMs: -1 }
    return errorName(this.submit({ type: 'commit', ...command, ...more }).errorCode ?? 0)
  }

  /** JoinGroup. A new member of a classic group gets this id. */
  join(memberId: string, more: Partial<JoinCommand> = {}): Outcome<'join'> {
    const group = this.machine.groups.get('g')
    const isKnown = group?.members.has(memberId) || (group?.type === 'consumer' && group.members.size > 0)
    return this.submit({
      type: 'join',
      ...IN_GROUP,
      ...CLIENT,
      memberId: isKnown ? memberId : '',
      newMemberId: memberId,
      sessionTimeoutMs: 30_000,
      rebalanceTimeoutMs: 10_000,
      protocolType: 'consumer',
      protocols: protocolsOf(),
      reason: '',
      mustKnowMemberId: false,
      canSkipAssignment: true,
      ...more,
    })
  }

  sync(memberId: string, generationId: number, assigned: Record<string, Uint8Array> = {}): string {
    const rest = { protocolType: null, protocolName: null, assignments: new Map(Object.entries(assigned)) }
    const { errorCode, assignment } = this.submit({ type: 'sync', ...IN_GROUP, memberId, generationId, ...rest })
    if (errorCode === undefined) return 'parked'
    return errorCode === 0 ? `[${readAssignedPartitions(assignment!)?.get('t') ?? ''}]` : errorName(errorCode)
  }

  classicBeat(memberId: string, generationId: number): string {
    return errorName(this.submit({ type: 'heartbeat', ...IN_GROUP, memberId, generationId }).errorCode!)
  }

  #step(event: ShardEvent<GroupCommand>): void {
    for (const effect of this.machine.step(event, this.now)) {
      if (effect.type === 'append') {
        this.batches.push(effect.records)
        if (!effect.isReplayed) for (const record of effect.records) this.machine.replay(record, ORIGIN)
      } else if (effect.type === 'response' || effect.type === 'refuse') {
        assert.equal(this.outcomes[effect.ticket], undefined, 'a second response')
        this.outcomes[effect.ticket] = effect.type === 'refuse' ? { errorCode: effect.error } : effect.response
      }
    }
  }
}
