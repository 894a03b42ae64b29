import { ErrorCode } from '#protocol/errors.js'
import type { AlterPartitionRequest, AlterPartitionResponse } from '#protocol/messages/alter-partition.js'
import { BackOff, doubling } from '../../base/back-off.js'
import type { Machine } from '../../runtime/machine.js'
import type { Millis } from '../../runtime/ports.js'
import type { IsrResponse } from '../partition/isr.js'
import { ControllerOutbox, partitionKey } from './controller-outbox.js'

/** An ISR change that the leader asks the controller for. */
export interface IsrChange {
  readonly topicId: string
  readonly partition: number
  readonly leaderEpoch: number
  readonly partitionEpoch: number
  /** Each member with its broker epoch, or -1 if the epoch is unknown. */
  readonly isr: readonly { readonly brokerId: number; readonly brokerEpoch: number }[]
}

export type AlterPartitionEvent =
  | { readonly type: 'submit'; readonly change: IsrChange }
  /** The controller responded to the last request. */
  | { readonly type: 'response'; readonly response: AlterPartitionResponse }
  /** The last request failed without a response. */
  | { readonly type: 'failure' }
  | { readonly type: 'tick' }

export type AlterPartitionEffect =
  | { readonly type: 'send'; readonly request: Omit<AlterPartitionRequest, 'brokerId' | 'brokerEpoch'> }
  /** The controller's response to one change. */
  | { readonly type: 'settle'; readonly change: IsrChange; readonly response: IsrResponse }
  /** The controller refused the whole request. */
  | { readonly type: 'report'; readonly errorCode: number }
  /** The response does not contain a change that the request contained. The queue sends it again. */
  | { readonly type: 'missing'; readonly change: IsrChange }

/** Pause before a failed request is sent again, as in Kafka. It doubles with each failure, up to the maximum. */
export const BACK_OFF = doubling(50, 1000)

/** The most changes in one request. */
const BATCH_MAX = 10_000

/**
 * ISR changes that wait for the controller, for all partitions that this broker leads. One AlterPartition request is in
 * flight at a time and contains all waiting changes. A change stays in the queue until the controller responds to it.
 * Meanwhile another change of the same partition settles with OPERATION_NOT_ATTEMPTED.
 */
export class AlterPartitionQueue implements Machine<AlterPartitionEvent, AlterPartitionEffect> {
  readonly #outbox = new ControllerOutbox<IsrChange>(BATCH_MAX)
  readonly #backOff = new BackOff(BACK_OFF)

  get deadline(): Millis {
    return this.#outbox.deadline
  }

  get size(): number {
    return this.#outbox.size
  }

  step(event: AlterPartitionEvent, now: Millis): readonly AlterPartitionEffect[] {
    const effects: AlterPartitionEffect[] = []
    switch (event.type) {
      case 'submit':
        this.#submit(event.change, effects)
        break
      case 'response':
        this.#onResponse(event.response, effects, now)
        break
      case 'failure':
        this.#outbox.over()
        this.#later(now)
        break
      case 'tick':
        this.#outbox.tick(now)
        break
    }
    const changes = this.#outbox.take()
    if (changes !== null) effects.push({ type: 'send', request: requestOf(changes) })
    return effects
  }

  #submit(change: IsrChange, effects: AlterPartitionEffect[]): void {
    if (this.#outbox.waitingOf(change) !== undefined) {
      effects.push({ type: 'settle', change, response: failure(ErrorCode.OPERATION_NOT_ATTEMPTED) })
    } else this.#outbox.add(change)
  }

  #later(now: Millis): void {
    this.#outbox.retryAt(now + this.#backOff.next())
  }

  #onResponse(response: AlterPartitionResponse, effects: AlterPartitionEffect[], now: Millis): void {
    const sent = this.#outbox.over()
    if (response.errorCode !== ErrorCode.NONE) {
      effects.push({ type: 'report', errorCode: response.errorCode })
      this.#later(now)
      return
    }
    const responses = new Map<string, IsrResponse>()
    for (const { topicId, partitions } of response.topics) {
      for (const partition of partitions) responses.set(partitionKey(topicId, partition.partitionIndex), partition)
    }
    let isComplete = true
    for (const change of sent) {
      const partition = responses.get(partitionKey(change.topicId, change.partition))
      // Send changes that are missing in the response again.
      if (partition === undefined) {
        effects.push({ type: 'missing', change })
        isComplete = false
        continue
      }
      this.#outbox.remove(change)
      effects.push({ type: 'settle', change, response: partition })
    }
    if (isComplete) this.#backOff.reset()
    else this.#later(now)
  }
}

type AlteredPartition = AlterPartitionRequest['topics'][number]['partitions'][number]

function requestOf(changes: readonly IsrChange[]): Omit<AlterPartitionRequest, 'brokerId' | 'brokerEpoch'> {
  const topics = new Map<string, AlteredPartition[]>()
  for (const change of changes) {
    const partitions = topics.get(change.topicId) ?? []
    topics.set(change.topicId, partitions)
    partitions.push({
      partitionIndex: change.partition,
      leaderEpoch: change.leaderEpoch,
      newIsr: change.isr.map(({ brokerId }) => brokerId),
      newIsrWithEpochs: change.isr.map(member => ({ ...member })),
      // Log recovery is complete before a broker becomes leader.
      leaderRecoveryState: 0,
      partitionEpoch: change.partitionEpoch,
    })
  }
  return { topics: [...topics].map(([topicId, partitions]) => ({ topicId, partitions })) }
}

function failure(errorCode: number): IsrResponse {
  return { errorCode, leaderEpoch: -1, partitionEpoch: -1, isr: [] }
}
