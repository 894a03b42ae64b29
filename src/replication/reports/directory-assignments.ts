import { ErrorCode } from '#protocol/errors.js'
import type {
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
} from '#protocol/messages/assign-replicas-to-dirs.js'
import { BackOff, doubling } from '../../base/back-off.js'
import type { Machine } from '../../runtime/machine.js'
import type { Millis } from '../../runtime/ports.js'
import { ControllerOutbox, partitionKey } from './controller-outbox.js'

/** The log directory of a replica on this broker. */
export interface DirectoryAssignment {
  readonly topicId: string
  readonly partition: number
  readonly directoryId: string
}

export type AssignmentEvent =
  | { readonly type: 'assign'; readonly assignment: DirectoryAssignment }
  | { readonly type: 'response'; readonly response: AssignReplicasToDirsResponse }
  | { readonly type: 'failure' }
  | { readonly type: 'tick' }

export type AssignmentEffect =
  | { readonly type: 'send'; readonly request: Omit<AssignReplicasToDirsRequest, 'brokerId' | 'brokerEpoch'> }
  /** The controller knows the directory. */
  | { readonly type: 'settled'; readonly assignment: DirectoryAssignment }
  /** The assignment is obsolete: the replica moved again, was removed, or cannot be handed over. */
  | { readonly type: 'dropped'; readonly assignment: DirectoryAssignment }
  /** The controller refused the whole request. */
  | { readonly type: 'report'; readonly errorCode: number }
  /** The controller refused this assignment, or did not respond to it (null). The machine sends it again. */
  | { readonly type: 'failed'; readonly assignment: DirectoryAssignment; readonly errorCode: number | null }

/** The most assignments in one request. */
const BATCH_MAX = 2250
const BACK_OFF = doubling(100, 10_000)

/**
 * Tells the controller which log directories the replicas are in (KIP-858). One request is in flight at a time. Only
 * the latest directory of a replica is sent, and it is sent again until the controller accepts it.
 */
export class DirectoryAssignments implements Machine<AssignmentEvent, AssignmentEffect> {
  readonly #outbox = new ControllerOutbox<DirectoryAssignment>(BATCH_MAX)
  readonly #backOff = new BackOff(BACK_OFF)

  get deadline(): Millis {
    return this.#outbox.deadline
  }

  get size(): number {
    return this.#outbox.size
  }

  step(event: AssignmentEvent, now: Millis): readonly AssignmentEffect[] {
    const effects: AssignmentEffect[] = []
    switch (event.type) {
      case 'assign':
        this.#assign(event.assignment, effects)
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
    const assignments = this.#outbox.take()
    if (assignments !== null) effects.push({ type: 'send', request: requestOf(assignments) })
    return effects
  }

  #assign(assignment: DirectoryAssignment, effects: AssignmentEffect[]): void {
    const before = this.#outbox.waitingOf(assignment)
    if (before !== undefined) effects.push({ type: 'dropped', assignment: before })
    this.#outbox.add(assignment)
  }

  #later(now: Millis): void {
    this.#outbox.retryAt(now + this.#backOff.next())
  }

  #onResponse(response: AssignReplicasToDirsResponse, effects: AssignmentEffect[], now: Millis): void {
    const sent = this.#outbox.over()
    if (response.errorCode !== ErrorCode.NONE) {
      effects.push({ type: 'report', errorCode: response.errorCode })
      this.#later(now)
      return
    }
    const codes = new Map<string, number>()
    for (const { id, topics } of response.directories) {
      for (const { topicId, partitions } of topics) {
        for (const { partitionIndex, errorCode } of partitions) {
          codes.set(`${partitionKey(topicId, partitionIndex)}:${id}`, errorCode)
        }
      }
    }
    let isComplete = true
    for (const assignment of sent) {
      const { topicId, partition, directoryId } = assignment
      const code = codes.get(`${partitionKey(topicId, partition)}:${directoryId}`)
      if (code === undefined || !SETTLED.has(code)) {
        isComplete = false
        // The controller moves a replica away from a missing directory only after a heartbeat of its leader.
        if (code !== ErrorCode.LEADER_NOT_AVAILABLE)
          effects.push({ type: 'failed', assignment, errorCode: code ?? null })
      } else {
        // The replica may have moved again while the request was in flight.
        if (this.#outbox.waitingOf(assignment) !== assignment) continue
        this.#outbox.remove(assignment)
        effects.push({ type: code === ErrorCode.NONE ? 'settled' : 'dropped', assignment })
      }
    }
    if (isComplete) this.#backOff.reset()
    else this.#later(now)
  }
}

/** Error codes that end an assignment: the controller knows it, the replica is gone, or no other can lead. */
const SETTLED: ReadonlySet<number> = new Set([
  ErrorCode.NONE,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE,
])

function requestOf(
  assignments: readonly DirectoryAssignment[],
): Omit<AssignReplicasToDirsRequest, 'brokerId' | 'brokerEpoch'> {
  const directories = new Map<string, Map<string, { partitionIndex: number }[]>>()
  for (const { topicId, partition, directoryId } of assignments) {
    const topics = directories.get(directoryId) ?? new Map<string, { partitionIndex: number }[]>()
    directories.set(directoryId, topics)
    const partitions = topics.get(topicId) ?? []
    topics.set(topicId, partitions)
    partitions.push({ partitionIndex: partition })
  }
  return {
    directories: [...directories].map(([id, topics]) => ({
      id,
      topics: [...topics].map(([topicId, partitions]) => ({ topicId, partitions })),
    })),
  }
}
