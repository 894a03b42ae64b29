import type { PartitionTransaction } from '../../../../kafka-client/admin/hanging-transactions.js'
import type { FoundTransaction } from '../../../../kafka-client/admin/transactions.js'

export interface OpenTransaction extends Omit<FoundTransaction, 'startedAt' | 'producerEpoch'> {
  /** The transaction's age. It is only accurate if the console's clock matches the coordinator's. */
  readonly openMs: number
}

export interface OpenTransactions {
  readonly transactions: readonly OpenTransaction[]
  readonly gaps: readonly string[]
}

/** A transaction that is open in a partition, although no coordinator is going to end it. */
export interface HangingTransaction extends Omit<PartitionTransaction, 'leader' | 'coordinatorEpoch'> {
  /** Null if no coordinator knows the producer. */
  readonly transactionalId: string | null
  readonly abortCommand: string
}

export interface HangingTransactions {
  /** Null if the check could not be completed. `gaps` then says why. */
  readonly transactions: readonly HangingTransaction[] | null
  /** The number of partitions that the check covers. */
  readonly partitionCount: number
  readonly gaps: readonly string[]
}
