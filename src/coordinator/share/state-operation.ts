import { ErrorCode } from '#protocol/errors.js'
import type { ShareKey, StateRead, StateSummary, StateWrite } from './share-state.js'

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

export function failure(errorCode: ErrorCode, errorMessage: string): StateOutcome {
  return { ...DONE, errorCode, errorMessage }
}
