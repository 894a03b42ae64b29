import { ErrorCode } from '#protocol/errors.js'
import { buildBatch } from '#protocol/records/build.js'
import { readRecords } from '#protocol/records/reader.js'
import type { GroupConfig } from '#src/coordinator/group/group-config.js'
import { partitionsByName } from '#src/coordinator/group/heartbeats.js'
import { ShareGroups } from '#src/coordinator/group/share/share-groups.js'
import type { ShareKey, ShareStateClient, StateResult } from '#src/coordinator/share/share-state.js'
import { StateBudget } from '#src/coordinator/state-budget.js'
import { MemoryLog, memoryLogger, VirtualClock } from '../../support.js'
import { TestCluster } from '../test-cluster.js'
import { testCoordinator } from '../test-coordinator.js'

export type StoredStates = Map<string, { readonly stateEpoch: number; readonly startOffset: number }>

const CONFIG = { offsetsRetentionMs: 1000, offsetsRetentionCheckIntervalMs: 600_000 } as GroupConfig
const idOf = (key: ShareKey) => `${key.topicId} ${key.partition}`

/** A coordinator of the share group 'g', the topic 't' with two partitions, and share state in a map. */
export class ShareWorld {
  readonly clock = new VirtualClock()
  readonly cluster
  readonly topicId
  readonly budget
  readonly groups
  readonly shares
  log = new MemoryLog()
  states: StoredStates = new Map()
  /** The end offsets by partition. The leaders of other partitions cannot be asked. */
  ends: number[] = []
  /** The last stable offsets of the partitions that have an open transaction. */
  stableEnds: number[] = []
  /** Runs before each change of share state, and can delay or fail it. */
  intercept: (key: ShareKey) => ErrorCode | Promise<ErrorCode> = () => ErrorCode.NONE

  constructor(options: Record<string, number> = {}, bytesMax = 1e9) {
    this.cluster = new TestCluster({ 'group.share.assignment.interval.ms': 0, ...options })
    this.topicId = this.cluster.setTopic('t', 2)
    this.budget = new StateBudget(bytesMax)
    const logger = memoryLogger()
    this.groups = testCoordinator({
      config: CONFIG,
      cluster: this.cluster.view,
      budget: this.budget,
      clock: this.clock,
      logger,
    })
    this.groups.lead(0, this.log)
    const state: Pick<ShareStateClient, 'initialize' | 'delete'> = {
      delete: key => this.#change(key, Infinity, () => this.states.delete(idOf(key))),
      initialize: (key, stateEpoch, startOffset) =>
        this.#change(key, stateEpoch, () => this.states.set(idOf(key), { stateEpoch, startOffset })),
    }
    this.shares = new ShareGroups({
      groups: this.groups,
      state: state as ShareStateClient,
      endOffsets: async (partitions, isReadCommitted) =>
        new Map(
          Array.from(partitions, ([id, indexes]) => [
            id,
            new Map(Array.from(indexes, index => [index, this.#endOf(index, isReadCommitted)])),
          ]),
        ),
      logger,
    })
  }

  #endOf(partition: number, isReadCommitted = false) {
    const offset = (isReadCommitted ? this.stableEnds[partition] : undefined) ?? this.ends[partition] ?? -1
    return { errorCode: offset === -1 ? ErrorCode.NETWORK_EXCEPTION : ErrorCode.NONE, offset }
  }

  async #change(key: ShareKey, epoch: number, change: () => void): Promise<StateResult> {
    let errorCode = await this.intercept(key)
    if (epoch < (this.states.get(idOf(key))?.stateEpoch ?? 0)) errorCode = ErrorCode.FENCED_STATE_EPOCH
    if (errorCode === ErrorCode.NONE) change()
    return { errorCode, errorMessage: null }
  }

  /** A copy of the group; null if it does not exist. */
  get summary() {
    const group = this.groups.machines()[0]?.groups.get('g')
    if (group?.type !== 'share') return null
    const members = Array.from(group.members, ([memberId, { clientId, clientHost, assigned }]) => ({
      memberId,
      clientId,
      clientHost,
      partitions: partitionsByName(assigned, this.cluster.view.topics),
    }))
    return { state: group.state, epoch: group.epoch, members }
  }

  get startOffsets(): number[] {
    return [...this.states.keys()].sort().map(id => this.states.get(id)!.startOffset)
  }

  async settled<T>(result: Promise<T>): Promise<T> {
    return (await Promise.all([result, this.clock.settle()]))[0]
  }

  /** By default, the member joins with the topic 't'. */
  async beat(memberId: string, memberEpoch = 0, subscribedTopicNames = memberEpoch === 0 ? ['t'] : null) {
    const request = { groupId: 'g', memberId, memberEpoch, rackId: null, subscribedTopicNames }
    const response = await this.settled(this.shares.heartbeat(request, { clientId: 'c', clientHost: '/127.0.0.1' }))
    return { ...response, partitions: response.assignment?.topicPartitions.flatMap(topic => topic.partitions).sort() }
  }

  alter(partition: number, offset: number) {
    return this.settled(this.shares.alterOffsets('g', new Map([[this.topicId, new Map([[partition, offset]])]])))
  }

  deleteOffsets() {
    return this.settled(this.shares.deleteOffsets('g', [this.cluster.view.topics.byName('t')!]))
  }

  async deleteGroup(): Promise<ErrorCode> {
    return (await this.settled(this.groups.deleteGroups(['g'], id => this.shares.deleteState(id))))[0]!.errorCode
  }

  /** Continues with another log. */
  async load(batches: readonly Buffer[] = this.log.batches): Promise<void> {
    this.log = new MemoryLog()
    for (const batch of batches) this.log.append(Buffer.from(batch))
    this.groups.lead(0, this.log)
    await this.clock.settle()
  }
}

/** The last record of each key. */
export function compacted(batches: readonly Buffer[], keepsTombstones: boolean): Buffer[] {
  const last = new Map<string, Buffer>()
  for (const { key, value } of batches.flatMap(batch => [...readRecords(batch, 0)])) {
    last.delete(key!.join())
    if (value !== null || keepsTombstones)
      last.set(key!.join(), buildBatch({ records: [{ timestamp: 0, key, value }] }))
  }
  return [...last.values()]
}
