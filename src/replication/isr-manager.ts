import { ApiError, ErrorCode, errorName } from '#protocol/errors.js'
import { AlterPartition, type AlterPartitionRequest } from '#protocol/messages/alter-partition.js'
import { backOffMs } from '../base/back-off.js'
import type { ControllerChannel } from '../peers/controller-channel.js'
import type { Clock, Logger, Timer } from '../runtime/ports.js'
import type { IsrProposal, IsrResponse } from './partition/isr.js'
import type { Partition } from './partition/partition.js'
import {
  type AlterPartitionEvent,
  AlterPartitionQueue,
  BACK_OFF,
  type IsrChange,
} from './reports/alter-partition-queue.js'

export interface IsrManagerParts {
  readonly nodeId: number
  readonly brokerEpoch: () => number
  readonly controller: ControllerChannel
  readonly clock: Clock
  readonly logger: Logger
  /** Called when the controller has accepted or rejected an ISR change. */
  readonly onSettled: (partition: Partition) => void
}

interface Proposed {
  readonly partition: Partition
  readonly proposal: IsrProposal
  /** Number of earlier attempts. */
  readonly attempts: number
}

/** Expands and shrinks the ISRs of the partitions that this broker leads. */
export class IsrManager {
  readonly #parts: IsrManagerParts
  readonly #queue = new AlterPartitionQueue()
  readonly #proposed = new Map<IsrChange, Proposed>()
  /** Timers of changes that are proposed again after a pause. */
  readonly #retries = new Set<Timer>()
  #timer: Timer | null = null
  #isClosed = false
  /** Counts of ISR changes, for metrics. */
  shrinks = 0
  expands = 0
  failedUpdates = 0

  constructor(parts: IsrManagerParts) {
    this.#parts = parts
  }

  /** Proposes to add a follower to the ISR if its fetch shows that it caught up. */
  maybeExpand(partition: Partition, followerId: number): void {
    const { leader } = partition
    if (leader === null || this.#isClosed || leader.isr.has(followerId)) return
    const proposal = leader.expand(followerId, partition.highWatermark, partition.leaderEpochStartOffset)
    if (proposal === null) return
    this.#log(partition, proposal, 'expanding the ISR')
    this.#submit(partition, proposal)
  }

  /** Proposes to remove followers from the ISR that have lagged for too long. */
  maybeShrink(partition: Partition): void {
    const { leader } = partition
    if (leader === null || partition.isOffline || this.#isClosed) return
    const proposal = leader.shrink(partition.log.logEndOffset, this.#parts.clock.now())
    if (proposal === null) return
    this.#log(partition, proposal, 'shrinking the ISR')
    this.#submit(partition, proposal)
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#timer = null
    for (const timer of this.#retries) timer.cancel()
    this.#retries.clear()
    this.#proposed.clear()
  }

  #log(partition: Partition, { isr }: IsrProposal, message: string): void {
    const fields = { partition: partition.name, from: partition.isr, to: isr, highWatermark: partition.highWatermark }
    this.#parts.logger.info(fields, message)
  }

  #submit(partition: Partition, proposal: IsrProposal, attempts = 0): void {
    const { nodeId, brokerEpoch } = this.#parts
    const change: IsrChange = {
      topicId: partition.topic.id,
      partition: partition.index,
      leaderEpoch: proposal.leaderEpoch,
      partitionEpoch: proposal.partitionEpoch,
      isr: proposal.isr.map(id => ({
        brokerId: id,
        brokerEpoch: id === nodeId ? brokerEpoch() : (partition.leader?.follower(id)?.brokerEpoch ?? -1),
      })),
    }
    this.#proposed.set(change, { partition, proposal, attempts })
    this.#run({ type: 'submit', change })
  }

  #run(event: AlterPartitionEvent): void {
    if (this.#isClosed) return
    for (const effect of this.#queue.step(event, this.#parts.clock.now())) {
      switch (effect.type) {
        case 'send':
          this.#send(effect.request)
          break
        case 'settle':
          this.#settle(effect.change, effect.response)
          break
        case 'report':
          this.#reportRefusal(effect.errorCode as ErrorCode)
          break
        case 'missing':
          this.#reportMissing(effect.change)
      }
    }
    this.#watch()
  }

  /**
   * Logs a refused request. A missing permission is logged as an error because it needs an administrator. Other
   * refusals disappear with the next registration.
   */
  #reportRefusal(code: ErrorCode): void {
    const { logger } = this.#parts
    const fields = { code: errorName(code) }
    const text = 'the controller refused AlterPartition; retrying'
    if (code === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) logger.error(fields, text)
    else logger.warn(fields, text)
  }

  #reportMissing(change: IsrChange): void {
    const fields = { partition: this.#proposed.get(change)?.partition.name }
    this.#parts.logger.warn(fields, 'the response to AlterPartition does not contain this partition; retrying')
  }

  #send(request: Omit<AlterPartitionRequest, 'brokerId' | 'brokerEpoch'>): void {
    const { controller, nodeId, brokerEpoch, logger } = this.#parts
    const whole = { ...request, brokerId: nodeId, brokerEpoch: brokerEpoch() }
    controller.call(AlterPartition, whole, Infinity).then(
      response => this.#run({ type: 'response', response }),
      error => {
        if (!(error instanceof ApiError) || error.code !== ErrorCode.BROKER_NOT_AVAILABLE) {
          logger.error({ err: error }, 'sending AlterPartition failed; retrying')
        }
        this.#run({ type: 'failure' })
      },
    )
  }

  #settle(change: IsrChange, response: IsrResponse): void {
    const proposed = this.#proposed.get(change)
    this.#proposed.delete(change)
    if (proposed === undefined) return
    const { partition, proposal } = proposed
    const { logger, onSettled } = this.#parts
    const before = partition.isr.length
    const outcome = partition.settleIsr(proposal, response)
    const fields = { partition: partition.name, isr: partition.isr, code: errorName(response.errorCode as ErrorCode) }
    switch (outcome) {
      case 'committed':
        if (partition.isr.length > before) this.expands++
        else this.shrinks++
        logger.info(fields, 'updated the ISR')
        onSettled(partition)
        break
      case 'rolled back':
        this.failedUpdates++
        logger.info(fields, 'the controller rejected the ISR change')
        onSettled(partition)
        break
      case 'waiting':
        this.failedUpdates++
        // Normal after an election. The partition keeps its pending ISR until the metadata arrives.
        logger.debug(fields, 'the controller rejected the ISR change; waiting for metadata')
        onSettled(partition)
        break
      case 'retry':
        this.failedUpdates++
        logger.warn(fields, 'the ISR change failed; retrying')
        this.#retry(proposed)
    }
  }

  /** Sends a proposal again after a pause, which protects a controller that keeps failing. Kafka retries at once. */
  #retry({ partition, proposal, attempts }: Proposed): void {
    const { clock } = this.#parts
    const pauseMs = backOffMs(BACK_OFF, attempts)
    const timer = clock.at(clock.now() + pauseMs, () => {
      this.#retries.delete(timer)
      if (partition.leader?.isr.pending === proposal) this.#submit(partition, proposal, attempts + 1)
    })
    this.#retries.add(timer)
  }

  #watch(): void {
    const { deadline } = this.#queue
    if (deadline === Infinity || this.#timer !== null) return
    this.#timer = this.#parts.clock.at(deadline, () => {
      this.#timer = null
      this.#run({ type: 'tick' })
    })
  }
}
