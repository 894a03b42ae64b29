import type { ShareKey } from '../../coordinator/share/share-state.js'

/** Records of a share partition that the group will not deliver again. `lastOffset` is included. */
export interface DeadLetterRange {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly deliveryCount: number
  readonly cause: 'rejected' | 'delivery-limit'
}

/** The share partition that waits until its dead letters are written. */
export interface LetterOwner {
  readonly isOpen: boolean
}

/** Writes to the dead-letter topics of share groups (KIP-1191). */
export interface DeadLetters {
  /** Whether the cluster's `share.version` supports dead-letter topics and the group has configured one. */
  isEnabled(groupId: string): boolean
  /**
   * Writes one record for each offset. Call it on the leader of the partition, after the state ARCHIVING is stored.
   * Resolves with true when the records may be archived: they are written, or the failure is final and logged. Resolves
   * with false if this broker stops or loses the leadership first, or if `owner` closes. Does not reject.
   */
  write(key: ShareKey, range: DeadLetterRange, owner?: LetterOwner): Promise<boolean>
}
