import { ErrorCode } from '#protocol/errors.js'
import type { StateResult } from '../../coordinator/share/share-state.js'
import type { Millis } from '../../runtime/ports.js'
import type { DeliveryConfig } from '../share-config.js'
import { type InclusiveRange, type InFlight, type RecordRun, RecordState, sizeOf } from './in-flight.js'
import { abandonedState, releasedState, rollBack } from './transitions.js'

export const AcknowledgeType = { GAP: 0, ACCEPT: 1, RELEASE: 2, REJECT: 3, RENEW: 4 } as const

export interface Acknowledgement extends InclusiveRange {
  /** Either a single acknowledge type for the whole range, or one type per offset. */
  readonly acknowledgeTypes: readonly number[]
}

/** Whether the acknowledgements of one partition are in order and have known types. */
export function areWellFormed(acknowledgements: readonly Acknowledgement[], mayRenew: boolean): boolean {
  const typeMax = mayRenew ? AcknowledgeType.RENEW : AcknowledgeType.REJECT
  let previous = -1
  for (const each of acknowledgements) {
    const { firstOffset, lastOffset, acknowledgeTypes } = each
    if (firstOffset > lastOffset || firstOffset < previous) return false
    if (acknowledgeTypes.length !== 1 && acknowledgeTypes.length !== sizeOf(each)) return false
    for (const type of acknowledgeTypes) if (type < 0 || type > typeMax) return false
    previous = lastOffset
  }
  return true
}

/**
 * Begins to apply validated acknowledgements, and returns the record ranges whose new state must be stored. If one
 * acknowledgement fails, undoes all state changes and returns the error. Lock renewals take effect at once. Offsets
 * before the start offset are ignored.
 */
export function acknowledge(
  inFlight: InFlight,
  memberId: string,
  acknowledgements: readonly Acknowledgement[],
  config: DeliveryConfig,
  now: Millis,
): RecordRun[] | StateResult {
  const changed: RecordRun[] = []
  const refuse = (error: StateResult): StateResult => {
    rollBack(inFlight, changed, now)
    return error
  }

  for (const each of acknowledgements) {
    if (each.lastOffset < inFlight.startOffset) continue
    let offset = Math.max(each.firstOffset, inFlight.startOffset)
    const outside = boundsError(inFlight, offset, each.lastOffset)
    if (outside !== null) return refuse(outside)

    const types = each.acknowledgeTypes
    while (offset <= each.lastOffset) {
      const found = inFlight.runs[inFlight.indexOf(offset)]!
      if (found.batch === null && found.state === RecordState.ARCHIVED) {
        offset = found.lastOffset + 1
        continue
      }

      if (found.memberId !== memberId || found.nextState !== null) return refuse(ownerError(found))
      if (types.length > 1) found.batch!.isSplit = true
      const type = types[types.length > 1 ? offset - each.firstOffset : 0]!
      const run = inFlight.cut(offset, lastOfSameType(each, offset, found.lastOffset))
      offset = run.lastOffset + 1

      if (type === AcknowledgeType.RENEW) {
        if (!config.isRenewEnabled) return refuse(invalid('Renewing acquisition locks is not enabled for the group.'))
        inFlight.setDeadline(run, now + config.lockDurationMs)
        continue
      }

      run.nextState = stateAfter(type, run, config)
      run.acknowledgeType = type
      changed.push(run)
    }
  }

  return changed
}

function lastOfSameType(acknowledgement: Acknowledgement, offset: number, lastOffsetMax: number): number {
  const { firstOffset, lastOffset, acknowledgeTypes: types } = acknowledgement
  if (types.length === 1) return lastOffset
  const indexMax = Math.min(lastOffset, lastOffsetMax) - firstOffset
  let index = offset - firstOffset
  while (index < indexMax && types[index + 1] === types[index]) index++
  return firstOffset + index
}

function stateAfter(type: number, run: RecordRun, config: DeliveryConfig): RecordState {
  if (type === AcknowledgeType.ACCEPT) return RecordState.ACKNOWLEDGED
  if (type === AcknowledgeType.RELEASE) return releasedState(run, config)
  return type === AcknowledgeType.REJECT ? abandonedState(config) : RecordState.ARCHIVED
}

export function notInFlight(): StateResult {
  return invalid('Batch record not found. The request batch offsets are not found in the cache.')
}

function boundsError(inFlight: InFlight, firstOffset: number, lastOffset: number): StateResult | null {
  const { runs } = inFlight
  const first = inFlight.indexOf(firstOffset)
  if (first === 0 && runs[0]?.batch == null) return notInFlight()
  const last = inFlight.indexOf(lastOffset)
  if (runs[last]?.batch != null) return null
  const which = first === last ? 'first' : 'last'
  const errorMessage = `Batch record not found. The ${which} offset in request is past acquired records.`
  return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage }
}

function ownerError({ batch, state, nextState }: RecordRun): StateResult {
  const isSplit = batch?.isSplit === true
  if ((nextState ?? state) === RecordState.ACQUIRED) {
    return invalid(`Member is not the owner of ${isSplit ? 'offset' : 'batch record'}`)
  }
  return isSplit
    ? invalid('The offset cannot be acknowledged. The offset is not acquired.')
    : invalid('The batch cannot be acknowledged. The batch is not in the acquired state.')
}

function invalid(errorMessage: string): StateResult {
  return { errorCode: ErrorCode.INVALID_RECORD_STATE, errorMessage }
}
