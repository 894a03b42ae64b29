import { ErrorCode } from '#protocol/errors.js'
import { failure, type StateOperation, type StateOutcome } from './share-state.js'
import type { StoredState } from './stored-states.js'

/** The longest group id that a record's key can store, because its length has 16 bits. */
const GROUP_ID_BYTES_MAX = 0x7fff

/** Validates an operation with Kafka's checks, in Kafka's order. Returns the first failure, or null. */
export function checkOperation(
  operation: StateOperation,
  stored: StoredState | undefined,
  partitionExists: boolean,
): StateOutcome | null {
  const { type, key } = operation
  const epochs = type === 'write' ? operation.change : operation
  const leaderEpoch = 'leaderEpoch' in epochs ? epochs.leaderEpoch : Infinity
  const stateEpoch = 'stateEpoch' in epochs ? epochs.stateEpoch : Infinity
  if (key.partition < 0) return invalid('The partition id cannot be a negative number.')
  if (leaderEpoch < 0) return invalid('The leader epoch cannot be a negative number.')
  if (stateEpoch < 0) return invalid('The state epoch cannot be a negative number.')
  if (stored === undefined) {
    if (type === 'write') return invalid('Write operation on uninitialized share partition not allowed.')
    if (type === 'read') return invalid('Read operation on uninitialized share partition not allowed.')
    if (Buffer.byteLength(key.groupId) > GROUP_ID_BYTES_MAX) return invalid('The group id is too long.')
  } else if (leaderEpoch < stored.leaderEpochMax) {
    const message = 'The leader epoch in the request is older than the epoch on the broker.'
    return failure(ErrorCode.FENCED_LEADER_EPOCH, message)
  } else if (stateEpoch < stored.state.stateEpoch) {
    return failure(ErrorCode.FENCED_STATE_EPOCH)
  }
  if (!partitionExists) return failure(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  if (type === 'write' && operation.change.stateBatches.some(batch => batch.lastOffset < batch.firstOffset)) {
    return invalid('The last offset of a state batch cannot be less than its first offset.')
  }
  return null
}

function invalid(message: string): StateOutcome {
  return failure(ErrorCode.INVALID_REQUEST, message)
}
