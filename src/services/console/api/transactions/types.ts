export interface OpenTransaction {
  readonly transactionalId: string
  readonly state: string
  /** The transaction's age. It is only accurate if the console's clock matches the coordinator's. */
  readonly openMs: number
  readonly timeoutMs: number
  readonly producerId: number
  readonly coordinator: number
  /** The first few partitions of the transaction. `partitionCount` is their total number. */
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[]
  readonly partitionCount: number
}

export interface OpenTransactions {
  readonly transactions: readonly OpenTransaction[]
  readonly gaps: readonly string[]
}

/** A transaction that is open in a partition, although no coordinator is going to end it. */
export interface HangingTransaction {
  readonly topic: string
  readonly partition: number
  readonly startOffset: number
  readonly producerId: number
  readonly producerEpoch: number
  readonly lastTimestamp: number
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
