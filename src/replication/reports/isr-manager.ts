import { ErrorCode, errorName } from '#protocol/errors.js'
import {
  AlterPartition,
  type AlterPartitionRequest,
  type AlterPartitionResponse,
} from '#protocol/messages/alter-partition.js'
import { backOffMs, doubling } from '../../base/back-off.js'
import { groupBy } from '../../base/lists.js'
import type { Timer } from '../../runtime/ports.js'
import { expectCaughtUp, expectShrunk } from '../invariants.js'
import type { IsrProposal, IsrResponse } from '../partition/isr.js'
import type { Partition } from '../partition/partition.js'
import { partitionKey, type ReportOutcome, type ReportRules } from './controller-outbox.js'
import { OutboxDriver, type ReporterParts } from './outbox-driver.js'

/** An ISR change that the leader asks the controller for. */
export interface IsrChange {
  readonly topicId: string
  readonly partition: number
  readonly leaderEpoch: number
  readonly partitionEpoch: number
  /** Each member with its broker epoch, or -1 if the epoch is unknown. */
  readonly isr: readonly { readonly brokerId: number; readonly brokerEpoch: number }[]
}

export interface IsrReport {
  readonly item: IsrChange
  readonly request: Pick<AlterPartitionRequest, 'topics'>
  readonly response: AlterPartitionResponse
  readonly result: IsrResponse
}

export const ISR_REPORT: ReportRules<IsrReport> = {
  apiName: AlterPartition.name,
  itemsMax: 10_000,
  backOff: doubling(50, 1000),
  duplicateResult: { errorCode: ErrorCode.OPERATION_NOT_ATTEMPTED, leaderEpoch: -1, partitionEpoch: -1, isr: [] },
  buildRequest: changes => ({
    topics: [...groupBy(changes, ({ topicId }) => topicId)].map(([topicId, inTopic]) => ({
      topicId,
      partitions: inTopic.map(change => ({
        partitionIndex: change.partition,
        leaderEpoch: change.leaderEpoch,
        newIsr: change.isr.map(({ brokerId }) => brokerId),
        newIsrWithEpochs: change.isr.map(member => ({ ...member })),
        // Log recovery is complete before a broker becomes leader.
        leaderRecoveryState: 0,
        partitionEpoch: change.partitionEpoch,
      })),
    })),
  }),
  indexResults(response) {
    const responses = new Map<string, IsrResponse>()
    for (const { topicId, partitions } of response.topics) {
      for (const partition of partitions) responses.set(partitionKey(topicId, partition.partitionIndex), partition)
    }
    return ({ topicId, partition }) => responses.get(partitionKey(topicId, partition))
  },
  classify: () => 'settled',
}

export interface IsrManagerParts extends ReporterParts {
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
  readonly #outbox: OutboxDriver<IsrReport>
  readonly #proposed = new Map<IsrChange, Proposed>()
  /** Timers of changes that are proposed again after a pause. */
  readonly #retries = new Set<Timer>()
  #isClosed = false
  /** Counts of ISR changes, for metrics. */
  shrinks = 0
  expands = 0
  failedUpdates = 0

  constructor(parts: IsrManagerParts) {
    const { controller, nodeId, brokerEpoch, clock, logger } = parts
    const send = ({ topics }: IsrReport['request']) =>
      controller.call(AlterPartition, { topics, brokerId: nodeId, brokerEpoch: brokerEpoch() }, Infinity)
    const onOutcome = (outcome: ReportOutcome<IsrReport>) => this.#onOutcome(outcome)
    this.#parts = parts
    this.#outbox = new OutboxDriver({ rules: ISR_REPORT, clock, logger, send, onOutcome })
  }

  /** Proposes to add a follower to the ISR if its fetch shows that it caught up. */
  maybeExpand(partition: Partition, followerId: number): void {
    const { leader } = partition
    if (leader === null || this.#isClosed || leader.isr.has(followerId)) return
    const proposal = leader.expand(followerId, partition.highWatermark, partition.leaderEpochStartOffset)
    if (proposal === null) return
    const committedEnd = Math.max(partition.highWatermark, partition.leaderEpochStartOffset)
    expectCaughtUp(partition.name, followerId, leader.follower(followerId)!.logEndOffset, committedEnd)
    this.#log(partition, proposal, 'expanding the ISR')
    this.#submit(partition, proposal)
  }

  /** Proposes to remove followers from the ISR that have lagged for too long. */
  maybeShrink(partition: Partition): void {
    const { leader } = partition
    if (leader === null || partition.isOffline || this.#isClosed) return
    const proposal = leader.shrink(partition.log.logEndOffset, this.#parts.clock.now())
    if (proposal !== null) this.#shrink(partition, proposal)
  }

  /** Proposes to remove these followers from the ISR, however short their lag. No other change may be pending. */
  drop(partition: Partition, followerIds: readonly number[]): void {
    const { isr } = partition.leader!
    this.#shrink(partition, isr.propose(isr.committed.filter(id => !followerIds.includes(id))))
  }

  #shrink(partition: Partition, proposal: IsrProposal): void {
    expectShrunk(partition.name, partition.leaderId, partition.leader!.isr.committed, proposal.isr)
    this.#log(partition, proposal, 'shrinking the ISR')
    this.#submit(partition, proposal)
  }

  close(): void {
    this.#isClosed = true
    this.#outbox.close()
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
    this.#outbox.submit(change)
  }

  #onOutcome(outcome: ReportOutcome<IsrReport>): void {
    if (outcome.type === 'settled') this.#settle(outcome.item, outcome.result)
    else if (outcome.type === 'refused') this.#reportRefusal(outcome.errorCode as ErrorCode)
    else {
      const fields = { partition: this.#proposed.get(outcome.item)?.partition.name }
      this.#parts.logger.warn(fields, 'the response to AlterPartition does not contain this partition; retrying')
    }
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
        // A rejection is normal after an election. The partition keeps its pending ISR until the metadata arrives.
        logger.debug(fields, 'the controller rejected the ISR change; waiting for metadata')
        onSettled(partition)
        break
      case 'retry':
        this.failedUpdates++
        logger.warn(fields, 'the ISR change failed; retrying')
        this.#retry(proposed)
    }
  }

  /** Resends a proposal after a backoff, to avoid flooding a failing controller. Kafka retries immediately. */
  #retry({ partition, proposal, attempts }: Proposed): void {
    const { clock } = this.#parts
    const pauseMs = backOffMs(ISR_REPORT.backOff, attempts)
    const timer = clock.at(clock.now() + pauseMs, () => {
      this.#retries.delete(timer)
      if (partition.leader?.isr.pending === proposal) this.#submit(partition, proposal, attempts + 1)
    })
    this.#retries.add(timer)
  }
}
