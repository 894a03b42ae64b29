/** The questions with which a follower finds out where to continue if the leader cannot serve its log end offset. */
import type { FollowerReplica } from './follower-replica.js'

/** The timestamps of ListOffsets. `local` is the local log start offset, `pending` the first that is not uploaded. */
export const offsetKinds = { latest: -1, earliest: -2, local: -4, pending: -6 } as const
export type OffsetKind = keyof typeof offsetKinds

/** ListOffsets, or OffsetForLeaderEpoch for the end of an epoch. */
export type Question = OffsetKind | { readonly endOfEpoch: number }

/** Both are -1 if the leader has no answer. */
export interface Answer {
  readonly offset: number
  readonly epoch: number
}

/** The offset from which a follower copies the leader's log. The records before it stay in the object store. */
export interface RemoteTarget {
  readonly offset: number
  readonly logStartOffset: number
  /** The epoch of the record before `offset`, and where that epoch ends in the leader's log. */
  readonly epoch: number
  readonly epochEndOffset: number
}

export type Decision =
  | { readonly type: 'truncate' | 'restart'; readonly offset: number }
  | { readonly type: 'restore'; readonly target: RemoteTarget }
  /** The offset is in range after all, or the leader has no answer. */
  | { readonly type: 'in range' | 'unknown' }

export type Reset = Generator<Question, Decision, Answer>

const unknown: Decision = { type: 'unknown' }

/**
 * After OFFSET_OUT_OF_RANGE, this log either ends after the leader's log (after an unclean election), or before the
 * leader's log start offset. `skipsUploaded`: see `afterMovedToStore`.
 */
export function* afterOutOfRange(replica: FollowerReplica, skipsUploaded: boolean): Reset {
  const { offset: end } = yield 'latest'
  if (end < 0) return unknown
  if (end < replica.logEndOffset) return { type: 'truncate', offset: end }
  if (skipsUploaded) return yield* afterMovedToStore(replica, true)
  const { offset: start } = yield 'earliest'
  if (start < 0) return unknown
  return start > replica.logEndOffset ? { type: 'restart', offset: start } : { type: 'in range' }
}

/**
 * After OFFSET_MOVED_TO_TIERED_STORAGE, the follower copies the leader's local segments. With `skipsUploaded` it copies
 * only those that are not uploaded yet, if the leader knows which they are.
 */
export function* afterMovedToStore(replica: FollowerReplica, skipsUploaded: boolean): Reset {
  const { offset: logStartOffset } = yield 'earliest'
  let first = skipsUploaded ? yield 'pending' : null
  if (first === null || first.offset < 0) first = yield 'local'
  const { offset } = first
  if (logStartOffset < 0 || offset < 0) return unknown
  if (offset <= replica.logEndOffset) return { type: 'in range' }
  if (offset <= logStartOffset) return { type: 'restart', offset }
  if (first.epoch < 0) return unknown
  // If the epoch of the offset begins there, the record before it has an earlier one.
  let end = first.epoch > 0 ? yield { endOfEpoch: first.epoch - 1 } : null
  if (end === null || end.offset < offset) end = yield { endOfEpoch: first.epoch }
  if (end.epoch < 0 || end.offset < offset) return unknown
  return { type: 'restore', target: { offset, logStartOffset, epoch: end.epoch, epochEndOffset: end.offset } }
}
