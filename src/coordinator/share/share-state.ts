/** The stored state of share partitions, as group coordinators and partition leaders see it. */
import { ErrorCode } from '#protocol/errors.js'
import { standardMessage } from '../coordinator-error.js'

/** A share partition: one partition of a topic, as one share group consumes it. */
export interface ShareKey {
  readonly groupId: string
  readonly topicId: string
  readonly partition: number
}

/** A range of offsets with the same state. `lastOffset` is included. */
export interface StateBatch {
  readonly firstOffset: number
  readonly lastOffset: number
  /** The state of the records: 0 is available, 2 acknowledged, 3 archiving and 4 archived. */
  readonly deliveryState: number
  readonly deliveryCount: number
}

/** A change of a share partition. */
export interface StateWrite {
  readonly stateEpoch: number
  readonly leaderEpoch: number
  /** The new start offset, or -1 to keep the stored one. */
  readonly startOffset: number
  readonly deliveryCompleteCount: number
  /** The changed offset ranges. Where ranges overlap, the higher delivery count wins, and then the higher state. */
  readonly stateBatches: readonly StateBatch[]
}

export interface StateResult {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
}

export interface StateRead extends StateResult {
  readonly stateEpoch: number
  /** The start offset of the share partition, or -1 if the group has not consumed the partition yet. */
  readonly startOffset: number
  /** The stored offset ranges, in ascending order and without overlaps. There may be gaps. */
  readonly stateBatches: readonly StateBatch[]
}

export interface StateSummary extends StateResult {
  readonly stateEpoch: number
  readonly leaderEpoch: number
  /** The start offset, or -1 if there is no state or the group has not consumed the partition yet. */
  readonly startOffset: number
  /** The number of acknowledged or archived records at or after the start offset; -1 if unknown. */
  readonly deliveryCompleteCount: number
}

/**
 * A client for share coordinators, local or remote. It creates `__share_group_state` if needed, and retries for a
 * limited time while a coordinator moves or loads. Calls for the same share partition take effect in call order.
 * Failures are reported as error codes, never by rejecting.
 */
export interface ShareStateClient {
  /** Resets a share partition to an empty state at `startOffset`. With -1, `share.auto.offset.reset` applies. */
  initialize(key: ShareKey, stateEpoch: number, startOffset: number): Promise<StateResult>
  /** Reads the state, and fences partition leaders whose epoch is lower than `leaderEpoch`. */
  read(key: ShareKey, leaderEpoch: number): Promise<StateRead>
  /** Stores a change, and resolves when it is committed. The caller must not modify `change` afterwards. */
  write(key: ShareKey, change: StateWrite): Promise<StateResult>
  delete(key: ShareKey): Promise<StateResult>
  readSummary(key: ShareKey): Promise<StateSummary>
}

/** The text whose hash selects the partition of `__share_group_state`. */
export function coordinatorKeyOf({ groupId, topicId, partition }: ShareKey): string {
  return `${groupId}:${topicId}:${partition}`
}

/** Parses the FindCoordinator key `group:topicId:partition`, or returns null. The group id may contain colons. */
export function parseCoordinatorKey(text: string): ShareKey | null {
  const parts = text.split(':')
  // Kafka ignores colons at the end.
  while (parts.at(-1) === '') parts.pop()
  const number = parts.pop() ?? ''
  const id = parts.pop() ?? ''
  const groupId = parts.join(':')
  if (!/[!-\uffff]/.test(groupId) || !/^[\w-]{22}(==)?$/.test(id) || !/^[+-]?\d+$/.test(number)) return null
  const partition = Number(number)
  if (partition !== (partition | 0)) return null
  return { groupId, topicId: Buffer.from(id, 'base64url').toString('base64url'), partition }
}

/** An operation on the state of one share partition. Each type corresponds to one API of the share coordinator. */
export type StateOperation =
  | { readonly type: 'initialize'; readonly key: ShareKey; readonly stateEpoch: number; readonly startOffset: number }
  | { readonly type: 'read'; readonly key: ShareKey; readonly leaderEpoch: number }
  | { readonly type: 'write'; readonly key: ShareKey; readonly change: StateWrite }
  | { readonly type: 'delete' | 'summary'; readonly key: ShareKey }

/** The result of any operation. Fields that do not apply to the operation have the protocol's default values. */
export type StateOutcome = StateRead & StateSummary

export const DONE: StateOutcome = {
  errorCode: ErrorCode.NONE,
  errorMessage: null,
  stateEpoch: 0,
  leaderEpoch: 0,
  startOffset: 0,
  deliveryCompleteCount: -1,
  stateBatches: [],
}

export function failure(errorCode: ErrorCode, errorMessage = standardMessage(errorCode)): StateOutcome {
  return { ...DONE, errorCode, errorMessage }
}
