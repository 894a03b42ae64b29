/** The offset lookups that tell a follower where to continue if the leader cannot serve its fetch offset. */
import type { RemoteTarget } from '../hooks.js'
import type { FollowerReplica } from './follower-replica.js'

/** Special timestamps of ListOffsets. `local` is the local log start offset, `pending` the first offset to upload. */
export const offsetKinds = { latest: -1, earliest: -2, local: -4, pending: -6 } as const
export type OffsetKind = keyof typeof offsetKinds

/** A lookup on the leader: ListOffsets for a kind of offset, or OffsetForLeaderEpoch for the end of an epoch. */
export type OffsetLookup = OffsetKind | { readonly endOfEpoch: number }

/** The result of an offset lookup. Both fields are -1 if the leader has found nothing. */
export interface LookupResult {
  readonly offset: number
  readonly epoch: number
}

export type ResetDecision =
  | { readonly type: 'truncate' | 'restart'; readonly offset: number }
  | { readonly type: 'restore'; readonly target: RemoteTarget }
  /** No reset is needed because the fetch offset is valid after all, or the leader's answers were inconclusive. */
  | { readonly type: 'in range' | 'unknown' }

export type Reset = Generator<OffsetLookup, ResetDecision, LookupResult>

const unknown: ResetDecision = { type: 'unknown' }

/**
 * Decides where a follower resumes after OFFSET_OUT_OF_RANGE. The follower is either ahead of the leader (after an
 * unclean election) or behind the leader's log start offset. With `skipsUploaded`, a follower that is behind skips the
 * segments that are already in the object store.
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
 * Decides where a follower continues after OFFSET_MOVED_TO_TIERED_STORAGE: at the leader's first local segment. With
 * `skipsUploaded`, it continues at the first segment that is not uploaded yet, if the leader knows that offset.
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
  // Find the epoch of the record before `offset`. Try the previous epoch first, in case a new epoch starts at `offset`.
  let end = first.epoch > 0 ? yield { endOfEpoch: first.epoch - 1 } : null
  if (end === null || end.offset < offset) end = yield { endOfEpoch: first.epoch }
  if (end.epoch < 0 || end.offset < offset) return unknown
  return { type: 'restore', target: { offset, logStartOffset, epoch: end.epoch, epochEndOffset: end.offset } }
}
