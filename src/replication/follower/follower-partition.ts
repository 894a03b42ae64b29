import type { EpochEnd } from '#storage/log/log-types.js'
import type { Partition } from '../partition/partition.js'
import type { FollowerReplica } from './follower-replica.js'

/** Gives FetcherMachine access to a partition. */
export class FollowerPartition implements FollowerReplica {
  readonly partition: Partition
  readonly #nodeId: number

  constructor(partition: Partition, nodeId: number) {
    this.partition = partition
    this.#nodeId = nodeId
  }

  get name(): string {
    return this.partition.name
  }

  get topicId(): string {
    return this.partition.topic.id
  }

  get index(): number {
    return this.partition.index
  }

  get logEndOffset(): number {
    return this.partition.log.logEndOffset
  }

  /** The leader acknowledges DeleteRecords when we report the new start, so we report it only once it is stored. */
  get logStartOffset(): number {
    return this.partition.log.storedStartOffset
  }

  get highWatermark(): number {
    return this.partition.highWatermark
  }

  get latestEpoch(): number {
    return this.partition.log.latestEpoch
  }

  get needsSync(): boolean {
    return this.partition.log.needsSync
  }

  get isReady(): boolean {
    const { log } = this.partition
    return log.isWritten && log.areEpochsLoaded
  }

  get isTiered(): boolean {
    return this.partition.log.isTiered
  }

  get isExemptFromThrottle(): boolean {
    return this.partition.isExemptFromThrottle(this.#nodeId)
  }

  get isThrottled(): boolean {
    return this.partition.config.followerThrottledReplicas?.has(this.partition.index, this.#nodeId) === true
  }

  endOffsetOf(epoch: number): EpochEnd {
    return this.partition.log.endOffsetOf(epoch)
  }
}
