import { ApiError, ErrorCode, errorName } from '#protocol/errors.js'
import type {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '#protocol/messages/share-group-heartbeat.js'
import type { Logger } from '../../../runtime/ports.js'
import { codeOf, standardMessage } from '../../coordinator-error.js'
import type { ShareKey, ShareStateClient, StateResult } from '../../share/share-state.js'
import { type Assignment, NO_ASSIGNMENT } from '../assignors/assignor.js'
import type { GroupOperation } from '../group-commands.js'
import type { GroupCoordinator } from '../group-coordinator.js'
import type { GroupTopic } from '../topic-view.js'
import { ShareGroup } from './group.js'
import { type ShareClient, type ShareHeartbeatResult, shareHeartbeat } from './heartbeat.js'
import {
  beginAlteration,
  beginDeletion,
  beginGroupDeletion,
  beginInitialization,
  finishDeletion,
  finishInitialization,
  type Initialization,
  partitionsIn,
  type StartOffsets,
} from './partitions.js'

/** Values by topic id and partition. */
export type ByPartition<Value> = ReadonlyMap<string, ReadonlyMap<number, Value>>

export interface EndOffset {
  readonly errorCode: ErrorCode
  readonly offset: number
}

export interface ShareGroupsParts {
  readonly groups: Pick<GroupCoordinator, 'run'>
  readonly state: ShareStateClient
  /** Asks partition leaders for their high watermarks or last stable offsets. The result has every partition. */
  readonly endOffsets: (partitions: Assignment, isReadCommitted?: boolean) => Promise<ByPartition<EndOffset>>
  readonly logger: Logger
}

/** How far a group has consumed a partition. */
export interface ShareOffset {
  readonly errorCode: ErrorCode
  readonly startOffset: number
  readonly leaderEpoch: number
  /** The number of records at or after the start offset that are neither acknowledged nor archived; -1 if unknown. */
  readonly lag: number
}

export const NO_SHARE_OFFSET: ShareOffset = { errorCode: ErrorCode.NONE, startOffset: -1, leaderEpoch: 0, lag: -1 }

/** The most calls to share coordinators that one request may have in progress. */
const CALLS_MAX = 1000

/** Runs the share group operations that need a share coordinator. Offset operations can reject with ApiError. */
export class ShareGroups {
  readonly #parts: ShareGroupsParts
  /** For each group, the most recently queued change of its share state. The next change waits for this promise. */
  readonly #changes = new Map<string, Promise<unknown>>()

  constructor(parts: ShareGroupsParts) {
    this.#parts = parts
  }

  async heartbeat(request: ShareGroupHeartbeatRequest, client: ShareClient): Promise<ShareGroupHeartbeatResponse> {
    const { groupId } = request
    const { response, needsState } = await this.#parts.groups.run(
      groupId,
      turn => shareHeartbeat(turn, request, client),
      failedHeartbeat,
      { isHeartbeat: true },
    )
    // Skip the initialization while another change is in progress. A later heartbeat will start it.
    if (needsState && !this.#changes.has(groupId)) void this.#inOrder(groupId, () => this.#initializeMarked(groupId))
    return response
  }

  /** Resets the share state of partitions to new start offsets. The group must be empty. */
  alterOffsets(groupId: string, offsets: StartOffsets): Promise<ByPartition<StateResult>> {
    return this.#inOrder(groupId, async () => {
      const work = await this.#run(groupId, turn => beginAlteration(turn, groupId, offsets))
      if (work === null) return new Map()
      const results = await this.#initialize(groupId, work)
      const done = partitionsWhere(results, ({ errorCode }) => errorCode === ErrorCode.NONE)
      await this.#run(groupId, turn => finishInitialization(turn, groupId, done))
      return results
    })
  }

  /** Deletes the share state of topics. Returns an error code by topic id, or null if the group never had state. */
  deleteOffsets(groupId: string, topics: readonly GroupTopic[]): Promise<ReadonlyMap<string, ErrorCode> | null> {
    return this.#inOrder(groupId, async () => {
      const toDelete = await this.#run(groupId, turn => beginDeletion(turn, groupId, topics))
      if (toDelete === null) return null
      const errors = topicErrors(await callEach(groupId, toDelete, key => this.#parts.state.delete(key)))
      const done = new Set([...toDelete.keys()].filter(topicId => errors.get(topicId) === ErrorCode.NONE))
      if (done.size > 0) await this.#run(groupId, turn => finishDeletion(turn, groupId, done))
      return errors
    })
  }

  /** Deletes all state of a share group, which must precede the deletion of the group. */
  deleteState(groupId: string): Promise<ErrorCode> {
    return this.#inOrder(groupId, async () => {
      const toDelete = await this.#run(groupId, turn => beginGroupDeletion(turn, groupId))
      const results = await callEach(groupId, toDelete ?? NO_ASSIGNMENT, key => this.#parts.state.delete(key))
      return firstError(topicErrors(results).values())
    }).catch(codeOf)
  }

  initializedPartitions(groupId: string): Promise<Assignment> {
    return this.#run(groupId, ({ groups }) => {
      const group = groups.get(groupId)
      return (group instanceof ShareGroup && group.partitions?.initialized) || NO_ASSIGNMENT
    })
  }

  /** Reads the start offset and lag of partitions. As in Kafka, unreadable state gives offset -1 and no error. */
  async offsetsOf(groupId: string, partitions: Assignment): Promise<ByPartition<ShareOffset>> {
    const summaries = await callEach(groupId, partitions, key => this.#parts.state.readSummary(key))
    const ends = await this.#parts.endOffsets(
      partitionsWhere(
        summaries,
        each => each.errorCode === ErrorCode.NONE && each.startOffset !== -1 && each.deliveryCompleteCount !== -1,
      ),
    )
    const offsetOf = (topicId: string, partition: number): ShareOffset => {
      const { errorCode, startOffset, leaderEpoch, deliveryCompleteCount } = summaries.get(topicId)!.get(partition)!
      if (errorCode !== ErrorCode.NONE) return NO_SHARE_OFFSET
      const end = ends.get(topicId)?.get(partition)
      if (end === undefined) return { errorCode, startOffset, leaderEpoch, lag: -1 }
      if (end.errorCode !== ErrorCode.NONE) return { ...NO_SHARE_OFFSET, errorCode: end.errorCode, startOffset: 0 }
      const lag = Math.min(end.offset - startOffset - deliveryCompleteCount, Number.MAX_SAFE_INTEGER)
      return { errorCode, startOffset, leaderEpoch, lag }
    }
    return new Map(
      Array.from(partitions, ([id, indexes]) => [
        id,
        new Map(Array.from(indexes, index => [index, offsetOf(id, index)])),
      ]),
    )
  }

  async #initializeMarked(groupId: string): Promise<void> {
    const { groups, logger } = this.#parts
    // A failure can be ignored: the log marks the partitions as initializing, so the next coordinator retries.
    const work = await groups.run(
      groupId,
      turn => beginInitialization(turn, groupId),
      () => null,
    )
    if (work === null) return
    const errors = topicErrors(await this.#initialize(groupId, work))
    // Mark a topic as initialized only if all its partitions succeeded. Otherwise the retry would mistake the failed
    // partitions for newly added ones, and start them at offset 0.
    const done = new Map([...partitionsIn(work.offsets)].filter(([topicId]) => errors.get(topicId) === ErrorCode.NONE))
    const failure = await groups.run(
      groupId,
      turn => finishInitialization(turn, groupId, done),
      code => code,
    )
    const error = firstError(errors.values())
    if (error === ErrorCode.NONE || failure !== undefined) return
    logger.warn({ group: groupId, code: errorName(error) }, 'cannot initialize the state of a share group; retrying')
  }

  /**
   * Stores where partitions start. 'latest' is resolved here, because a member may leave before it has fetched every
   * partition. If a leader cannot be asked, it chooses the start itself at the first fetch.
   */
  async #initialize(
    groupId: string,
    { stateEpoch, offsets, atEnd, isReadCommitted }: Initialization,
  ): Promise<ByPartition<StateResult>> {
    const ends = atEnd.size === 0 ? null : await this.#parts.endOffsets(atEnd, isReadCommitted)
    return callEach(groupId, partitionsIn(offsets), key => {
      const end = ends?.get(key.topicId)?.get(key.partition)
      const startOffset = end?.errorCode === ErrorCode.NONE ? end.offset : offsets.get(key.topicId)!.get(key.partition)!
      return this.#parts.state.initialize(key, stateEpoch, startOffset)
    })
  }

  #run<Result>(groupId: string, operation: GroupOperation<Result>): Promise<Result> {
    return this.#parts.groups.run(groupId, operation, (code, message) => {
      throw new ApiError(code, message ?? standardMessage(code)!)
    })
  }

  /** Runs the changes of a group one at a time, so that a deletion cannot overtake an initialization. */
  #inOrder<Result>(groupId: string, change: () => Promise<Result>): Promise<Result> {
    const result = (this.#changes.get(groupId)?.then(change, change) ?? change()).finally(() => {
      if (this.#changes.get(groupId) === result) this.#changes.delete(groupId)
    })
    this.#changes.set(groupId, result)
    return result
  }
}

export function failedHeartbeat(errorCode: ErrorCode, errorMessage: string | null = null): ShareHeartbeatResult {
  return { response: { errorCode, errorMessage, memberEpoch: 0, heartbeatIntervalMs: 0 }, needsState: false }
}

async function callEach<Result>(
  groupId: string,
  partitions: Assignment,
  call: (key: ShareKey) => Promise<Result>,
): Promise<ByPartition<Result>> {
  const results = new Map<string, Map<number, Result>>()
  const calls: Promise<unknown>[] = []
  for (const [topicId, indexes] of partitions) {
    const ofTopic = new Map<number, Result>()
    results.set(topicId, ofTopic)
    for (const partition of indexes) {
      calls.push(call({ groupId, topicId, partition }).then(result => ofTopic.set(partition, result)))
      if (calls.length === CALLS_MAX) await Promise.all(calls.splice(0))
    }
  }
  await Promise.all(calls)
  return results
}

function partitionsWhere<Value>(values: ByPartition<Value>, test: (value: Value) => boolean): Assignment {
  return new Map(
    Array.from(values, ([id, each]) => [id, new Set([...each.keys()].filter(index => test(each.get(index)!)))]),
  )
}

function topicErrors(results: ByPartition<StateResult>): Map<string, ErrorCode> {
  return new Map(
    Array.from(results, ([id, each]) => [id, firstError(Array.from(each.values(), result => result.errorCode))]),
  )
}

function firstError(codes: Iterable<ErrorCode>): ErrorCode {
  return [...codes].find(code => code !== ErrorCode.NONE) ?? ErrorCode.NONE
}
