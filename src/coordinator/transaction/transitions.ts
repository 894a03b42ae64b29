import { ErrorCode } from '#protocol/errors.js'

/** The states of a transaction. The index is the code in the records of `__transaction_state`. */
export const TRANSACTION_STATES = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
] as const
export type TransactionState = (typeof TRANSACTION_STATES)[number]

/**
 * - initialize: InitProducerId. An open transaction of the previous producer is aborted first.
 * - add: AddPartitionsToTxn, or a first write to a partition.
 * - commit, abort: EndTxn before transaction version 2, which leaves the epoch as it is.
 * - commit2, abort2: EndTxn of transaction version 2, with the current epoch.
 * - recommit2, reabort2: the same with the epoch before the current one. The client has missed the response.
 * - timeout: the transaction has been open for too long.
 * - written: all partitions have the marker.
 */
export type TransactionEvent =
  'initialize' | 'add' | 'commit' | 'abort' | 'commit2' | 'abort2' | 'recommit2' | 'reabort2' | 'timeout' | 'written'

/** The result of an event: the next state, or an error code for the client if the state stays the same. */
export type Transition = TransactionState | ErrorCode

const RETRY = ErrorCode.CONCURRENT_TRANSACTIONS
const FENCED = ErrorCode.PRODUCER_FENCED
const INVALID = ErrorCode.INVALID_TXN_STATE
const DONE = ErrorCode.NONE

/** The transitions, with one row per event and one column per state, in the order of `TRANSACTION_STATES`. */
// biome-ignore format: a table
const TABLE: Readonly<Record<TransactionEvent, readonly Transition[]>> = {
  //            Empty           Ongoing          PrepareCommit     PrepareAbort     CompleteCommit  CompleteAbort
  initialize: ['Empty',        'PrepareAbort',   RETRY,            RETRY,           'Empty',        'Empty'],
  add:        ['Ongoing',      'Ongoing',        RETRY,            RETRY,           'Ongoing',      'Ongoing'],
  commit:     [INVALID,        'PrepareCommit',  RETRY,            RETRY,           DONE,           INVALID],
  abort:      [INVALID,        'PrepareAbort',   RETRY,            RETRY,           INVALID,        DONE],
  commit2:    [INVALID,        'PrepareCommit',  RETRY,            RETRY,           INVALID,        INVALID],
  abort2:     ['PrepareAbort', 'PrepareAbort',   RETRY,            RETRY,           'PrepareAbort', 'PrepareAbort'],
  recommit2:  [FENCED,         FENCED,           RETRY,            RETRY,           DONE,           INVALID],
  reabort2:   [FENCED,         FENCED,           RETRY,            RETRY,           INVALID,        DONE],
  timeout:    [INVALID,        'PrepareAbort',   INVALID,          INVALID,         INVALID,        INVALID],
  written:    [INVALID,        INVALID,          'CompleteCommit', 'CompleteAbort', INVALID,        INVALID],
}

export function transition(state: TransactionState, event: TransactionEvent): Transition {
  return TABLE[event][TRANSACTION_STATES.indexOf(state)]!
}

/** Whether the transaction is open or its markers are being written. An active transactional id never expires. */
export function isActive(state: TransactionState): boolean {
  return state === 'Ongoing' || isPrepared(state)
}

/** Whether the transaction is decided and its markers are being written. */
export function isPrepared(state: TransactionState): state is 'PrepareCommit' | 'PrepareAbort' {
  return state === 'PrepareCommit' || state === 'PrepareAbort'
}
