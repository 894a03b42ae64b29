import { type ErrorCode, errorName } from '#protocol/errors.js'
import type { PartitionImage } from '#src/metadata/image.js'
import { NO_HOOKS } from '#src/replication/hooks.js'
import { FirstSequences } from '#src/replication/partition/first-sequences.js'
import { Partition, type PartitionHost } from '#src/replication/partition/partition.js'
import type { PartitionConfig } from '#src/replication/partition/partition-config.js'
import { TopicIndex } from '#src/replication/partition/topic-index.js'
import type { WaitingFetch } from '#src/replication/partition/waiting-requests.js'
import { errorCodeOf, isExpectedError } from '#src/replication/replication-error.js'
import type { IoMode } from '#storage/directory-io.js'
import type { PartitionLog } from '#storage/log/log.js'
import { type BatchSpec, batchOf, configOf, put, rig, startMs, topicId } from '../../../storage/support.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { StallingDisk } from '../../../support/disks/stalling-disk.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

/** A fake broker 1 with only the interface that a partition uses. It counts the partition's calls. */
class TestHost implements PartitionHost {
  readonly nodeId = 1
  readonly replicaLagMsMax = 30_000
  readonly brokers = { liveEpochOf: () => 7, isActive: () => true, hasDirectory: () => true }
  readonly verification = { transactionVerification: true }
  readonly firstSequences = new FirstSequences({
    config: { checksFirstSequence: true },
    clock: new VirtualClock(),
    logger: keepingLogger(),
  })
  readonly asked = { writes: 0, wakeUps: 0, checkpoints: 0, pauseChecks: 0 }
  readonly syncFailures: string[] = []
  readonly hooks = { ...NO_HOOKS }
  nowMs = 0
  /** True after a pause of the process that the broker has not noticed yet. */
  hasPaused = false
  isInDoubt = false

  now(): number {
    return this.nowMs
  }

  checkForPause(): void {
    this.asked.pauseChecks++
    this.isInDoubt ||= this.hasPaused
    this.hasPaused = false
  }

  mayBeDeposed(): boolean {
    return this.isInDoubt
  }

  markGathered(partition: Partition): void {
    this.asked.writes++
    partition.appender.isGathered = true
  }

  markWaking(partition: Partition): void {
    this.asked.wakeUps++
    queueMicrotask(() => partition.waiting.wakeFetches())
  }

  markHighWatermarkMoved(): void {
    this.asked.checkpoints++
  }

  onLogStartMoved(): void {}

  onSyncFailure(_partition: Partition, _log: PartitionLog, error: unknown): void {
    this.syncFailures.push(nameOf(error))
  }
}

export interface ReplicaOptions {
  readonly config?: Partial<PartitionConfig>
  readonly ioMode?: IoMode
  readonly topic?: string
  /** The number of records that the log has at the start, all of leader epoch 0. */
  readonly records?: number
  readonly highWatermark?: number
}

/** The metadata of a partition that has only this replica. */
export const alone = { replicas: [1], isr: [1] }

/** A partition with a real log on a simulated disk, and no broker around it. Brokers 1 and 2 are in sync by default. */
export class TestReplica {
  readonly host = new TestHost()
  readonly disk = new SimDisk('posix')
  readonly stalling = new StallingDisk(this.disk)
  readonly partition: Partition
  image: PartitionImage = {
    replicas: [1, 2],
    isr: [1, 2],
    directories: [],
    removingReplicas: [],
    addingReplicas: [],
    elr: [],
    lastKnownElr: [],
    leader: -1,
    leaderRecoveryState: 0,
    leaderEpoch: 0,
    partitionEpoch: 0,
  }

  constructor({ config, ioMode, topic = 'events', records = 0, highWatermark = 0 }: ReplicaOptions = {}) {
    const { log, directory } = rig(config, this.disk, startMs, ioMode)
    fill(log, records)
    const hosted = new TopicIndex().add(topic, topicId, 1)
    const options = { ...configOf(), minInsyncReplicas: 1, ...config }
    this.partition = new Partition(this.host, hosted, 0, { log, directory, highWatermark }, options)
  }

  /** Applies the metadata of the next partition epoch. */
  change(changes: Partial<PartitionImage>): this {
    this.image = { ...this.image, partitionEpoch: this.image.partitionEpoch + 1, ...changes }
    this.partition.apply(this.image)
    return this
  }

  elect(leader: number, changes: Partial<PartitionImage> = {}): this {
    return this.change({ leader, leaderEpoch: this.image.leaderEpoch + 1, ...changes })
  }

  configure(changes: Partial<PartitionConfig>): void {
    this.partition.updateConfig({ ...this.partition.config, ...changes })
  }

  /** Adds a client's batch to the pending append, without writing it to the log file yet. */
  gather(spec: BatchSpec = {}, needsAll = false) {
    return { ...this.partition.appender.appendFromClient(batchOf(spec), 0, startMs, needsAll) }
  }

  /** Appends and writes one record of a client, as the broker does in one turn of the event loop. */
  produce(): void {
    this.gather()
    this.partition.appender.write()
  }

  /** Lets a follower fetch from this leader. */
  fetch(id: number, fetchOffset: number, logStartOffset = 0): void {
    const { leader, log } = this.partition
    leader!.onFollowerFetch(id, { fetchOffset, logStartOffset, brokerEpoch: 7 }, log.logEndOffset, this.host.nowMs)
    this.partition.advanceHighWatermark()
  }

  /** Starts waiting for an offset, as a produce request does. `outcome` is 'waiting', 'reached' or an error name. */
  wait(until: 'whenCommitted' | 'whenStored' | 'whenConfirmed', endOffset: number): { outcome: string } {
    const result = { outcome: 'waiting' }
    const onLost = (code: ErrorCode) => Object.assign(result, { outcome: errorName(code) })
    this.partition[until]({ endOffset, onReached: () => Object.assign(result, { outcome: 'reached' }), onLost })
    return result
  }

  /** Returns whether `action` wakes a fetch that waits for this partition. */
  isWokenBy(action: () => unknown): boolean {
    const fetch: WaitingFetch = { nextWaiting: null, previousWaiting: null, onMoved: () => {} }
    const before = this.host.asked.wakeUps
    this.partition.waiting.addFetch(fetch)
    action()
    this.partition.waiting.removeFetch(fetch)
    return this.host.asked.wakeUps > before
  }

  /** Gives the partition a future replica on another disk. `finish` switches to it. */
  startMove(records: number, ioMode?: IoMode) {
    const { config } = this.partition
    const disk = new SimDisk('posix')
    const stalling = new StallingDisk(disk)
    const { directory } = rig(config, disk, startMs, ioMode)
    const log = directory.create({ topic: 'events', partition: 0, topicId, config, nowMs: startMs, isFuture: true })
    fill(log, records)
    this.partition.beginMove({ log, directory })
    const finish = (): void => {
      directory.promoteFuture(log, startMs)
      this.partition.replaceLog(log, directory)
    }
    return { log, directory, disk, stalling, finish }
  }
}

/** Appends batches of one record each. The timestamp of a record is `startMs` plus its offset. */
export function fill(log: PartitionLog, records: number): void {
  for (let i = 0; i < records; i++) put(log, ['value'], { timestamp: startMs + log.logEndOffset })
}

/** Lets all disk operations finish that are not held back. */
export function settle(): Promise<void> {
  return new VirtualClock().settle()
}

/** Returns the name of the error code that a client gets for `error`. Rethrows an unexpected error. */
export function nameOf(error: unknown): string {
  if (!isExpectedError(error)) throw error
  return errorName(errorCodeOf(error))
}

export function refusalOf(action: () => unknown): string {
  try {
    action()
    return 'NONE'
  } catch (error) {
    return nameOf(error)
  }
}

/** Makes a partition report a high watermark that none of its methods would set. */
export function pretendHighWatermark(partition: Partition, value: number): Partition {
  return Object.defineProperty(partition, 'highWatermark', { value, configurable: true })
}
