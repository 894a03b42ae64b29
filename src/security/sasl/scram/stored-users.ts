import type { ScramImage } from '../../../metadata/image.js'
import type { MetadataRecord } from '../../../metadata/record.js'
import { ScramState } from '../../../metadata/state/access-state.js'

/** The metadata on this node's disk. */
export interface MetadataOnDisk {
  /** The records of the newest snapshot and of the log after it, committed or not. */
  storedRecords(): Iterable<MetadataRecord>
  /** The bootstrap records that were written when the storage was formatted. */
  bootstrapRecords(): Iterable<MetadataRecord>
}

/**
 * Reads the SCRAM users from this node's disk. Controllers need them to authenticate each other for the first election,
 * before any metadata is published. Users that were added when the storage was formatted apply only while the log is
 * empty. Otherwise a deleted user would come back.
 */
export function readStoredUsers(stored: MetadataOnDisk): ScramImage {
  return usersIn(stored.storedRecords()) ?? usersIn(stored.bootstrapRecords()) ?? new ScramState()
}

/** Replays the SCRAM records, skipping uncommitted metadata transactions. Null if the log is otherwise empty. */
function usersIn(records: Iterable<MetadataRecord>): ScramState | null {
  let users: ScramState | null = null
  let beforeTransaction: ScramState | null = null
  let isInTransaction = false
  for (const record of records) {
    if (record.type === 'BeginTransactionRecord') {
      beforeTransaction = users
      isInTransaction = true
      users = new ScramState()
      if (beforeTransaction !== null) users.copyFrom(beforeTransaction)
    } else if (record.type === 'EndTransactionRecord' || record.type === 'AbortTransactionRecord') {
      isInTransaction = false
      if (record.type === 'AbortTransactionRecord') users = beforeTransaction
    } else {
      users ??= new ScramState()
      if (record.type === 'UserScramCredentialRecord') users.replayUserScramCredential(record.value)
      if (record.type === 'RemoveUserScramCredentialRecord') users.replayRemoveUserScramCredential(record.value)
    }
  }
  return isInTransaction ? beforeTransaction : users
}
