/** An instruction to write the commit or abort marker of a transaction to all its partitions. */
export interface MarkerOrder {
  readonly transactionalId: string
  readonly producerId: number
  /** The producer epoch in the markers. With transaction version 2, it is the transaction's epoch plus 1 (KIP-890). */
  readonly producerEpoch: number
  readonly isCommit: boolean
  /** The partition of `__transaction_state` that stores the decision, and its leader epoch. */
  readonly coordinatorPartition: number
  readonly coordinatorEpoch: number
  /** The transaction version with which the client ended the transaction. */
  readonly transactionVersion: number
  readonly topics: readonly TopicPartitions[]
}

export interface TopicPartitions {
  readonly name: string
  readonly partitions: readonly number[]
}

/** Asks the partition leaders to write transaction markers. */
export interface MarkerSender {
  /**
   * Writes the markers of a transaction, and retries without a time limit. Resolves with true when every partition has
   * the marker or was deleted. Resolves with false if the markers were fenced or cancelled. Never rejects.
   */
  send(order: MarkerOrder): Promise<boolean>
  /** Cancels the markers of all transactions in a `__transaction_state` partition that is no longer led here. */
  forget(coordinatorPartition: number): void
  close(): void
}
