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
   * Writes one dead letter for each offset in the range. Call this on the partition's leader, after the ARCHIVING state
   * is stored. Resolves with true once the letters are written, or the group no longer has a dead-letter topic; the
   * records may then be archived. Resolves with false if the broker stops or loses leadership first, or if `owner`
   * closes. Never rejects.
   */
  write(key: ShareKey, range: DeadLetterRange, owner?: LetterOwner): Promise<boolean>
  /** Reports records that were archived without dead letters. */
  drop(key: ShareKey, topicName: string, range: DeadLetterRange): void
}
