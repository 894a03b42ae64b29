/** In these states, a coordinator will still write markers to the partitions of a transaction. */
export const OPEN_STATES = ['Ongoing', 'PrepareCommit', 'PrepareAbort', 'PrepareEpochFence']
export const TRANSACTION_STATES = ['Empty', ...OPEN_STATES, 'CompleteCommit', 'CompleteAbort']
