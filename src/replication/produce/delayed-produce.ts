import { ErrorCode } from '#protocol/errors.js'
import type { Channel, Response } from '../../request/raw-handler.js'
import type { Parkable, ParkingPlace } from '../../runtime/parked.js'
import type { Millis } from '../../runtime/ports.js'
import type { LeaderState } from '../partition/leader.js'
import type { OffsetWaiter } from '../partition/offset-waiters.js'
import type { Partition } from '../partition/partition.js'
import type { Acknowledgements } from './acknowledgements.js'
import { changeErrorCode } from './produce-response.js'

/**
 * Returns the error for a batch that was appended but not yet acknowledged when the broker lost leadership.
 *
 * With acks=1, the error is REQUEST_TIMED_OUT, which tells clients that the outcome is unknown. librdkafka would take
 * NOT_LEADER_OR_FOLLOWER to mean that nothing was appended, as it does in Kafka, and resend even with `retries=0`. That
 * would duplicate a batch that has survived on the new leader.
 */
export function lostLeadershipCode(needsAll: boolean): ErrorCode {
  return needsAll ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.REQUEST_TIMED_OUT
}

export interface DelayedProduceParts {
  readonly parking: ParkingPlace
  readonly acknowledgements: Acknowledgements
}

/**
 * A Produce request that waits for replication (acks=all) or for a disk sync (`flush.messages`). Its response is
 * encoded in advance. If a partition fails, the error code is patched into that response.
 */
export class DelayedProduce implements Parkable {
  readonly deadline: Millis
  parkedAt = -1
  readonly #parking: ParkingPlace
  readonly #acknowledgements: Acknowledgements
  readonly #channel: Channel
  readonly #timeoutMs: Millis
  readonly #response: Response
  readonly #frame: Buffer
  readonly #parts: DelayedPartition[] = []
  #left = 0
  #isDone = false

  constructor(
    parts: DelayedProduceParts,
    channel: Channel,
    response: Response,
    frame: Buffer,
    deadline: Millis,
    timeoutMs: Millis,
  ) {
    this.#parking = parts.parking
    this.#acknowledgements = parts.acknowledgements
    this.#channel = channel
    this.#timeoutMs = timeoutMs
    this.#response = response
    this.#frame = frame
    this.deadline = deadline
  }

  /** Adds a partition that must reach `endOffset`. `errorAt` is the position of its error code in the response. */
  add(partition: Partition, endOffset: number, errorAt: number, needsAll: boolean): void {
    this.#parts.push(new DelayedPartition(this, partition, endOffset, errorAt, needsAll))
    this.#left++
  }

  start(): void {
    for (const part of this.#parts) part.start()
    if (this.#left === 0) this.#finish()
    if (this.#isDone) return
    // Register the timeout. If too many requests are waiting, this fails, and the request waits without a timeout.
    this.#parking.park(this)
  }

  onPartDone(): void {
    if (--this.#left === 0) this.#finish()
  }

  fail(errorAt: number, code: number): void {
    changeErrorCode(this.#frame, errorAt, code)
  }

  acknowledge(partition: Partition, endOffset: number, errorAt: number): void {
    this.#acknowledgements.add(partition, endOffset, this.#channel, this.#frame, errorAt, this.#timeoutMs)
  }

  onDeadline(): void {
    for (const part of this.#parts) part.expire()
  }

  #finish(): void {
    if (this.#isDone) return
    this.#isDone = true
    this.#parking.leave(this)
    for (const part of this.#parts) part.beforeResponse()
    this.#response.send([this.#frame])
  }
}

class DelayedPartition implements OffsetWaiter {
  readonly endOffset: number
  readonly #produce: DelayedProduce
  readonly #partition: Partition
  readonly #errorAt: number
  readonly #needsAll: boolean
  /** The leadership on which a successful result depends; null if there is no such result. */
  #leader: LeaderState | null = null
  #isDone = false

  constructor(produce: DelayedProduce, partition: Partition, endOffset: number, errorAt: number, needsAll: boolean) {
    this.#produce = produce
    this.#partition = partition
    this.endOffset = endOffset
    this.#errorAt = errorAt
    this.#needsAll = needsAll
  }

  get isOver(): boolean {
    return this.#isDone
  }

  start(): void {
    if (this.#needsAll) this.#partition.whenCommitted(this)
    else this.#partition.whenStored(this)
  }

  onReached(): void {
    const isShort = this.#needsAll && this.#partition.leader?.isMaximalIsrUnderMin === true
    if (!isShort && this.#partition.dependsOnLeadership(this.endOffset)) this.#leader = this.#partition.leader
    this.#settle(isShort ? ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND : ErrorCode.NONE)
  }

  /** Checks a successful result again, because the leadership may have moved while other partitions were waiting. */
  beforeResponse(): void {
    if (this.#leader === null) return
    if (this.#leader !== this.#partition.leader) this.#produce.fail(this.#errorAt, lostLeadershipCode(this.#needsAll))
    else this.#produce.acknowledge(this.#partition, this.endOffset, this.#errorAt)
  }

  onLost(code: ErrorCode): void {
    this.#settle(code === ErrorCode.NOT_LEADER_OR_FOLLOWER ? lostLeadershipCode(this.#needsAll) : code)
  }

  expire(): void {
    this.#settle(ErrorCode.REQUEST_TIMED_OUT)
  }

  #settle(code: ErrorCode): void {
    if (this.#isDone) return
    this.#isDone = true
    if (code !== ErrorCode.NONE) this.#produce.fail(this.#errorAt, code)
    this.#produce.onPartDone()
  }
}
