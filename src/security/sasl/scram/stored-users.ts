import type { ScramImage } from '../../../metadata/image.js'
import type { MetadataRecord } from '../../../metadata/record.js'
import { ScramState } from '../../../metadata/state/access-state.js'

/** The metadata on this node's disk. */
export interface StoredMetadata {
  /** The records of the newest snapshot and of the log after it, committed or not. */
  storedRecords(): Iterable<MetadataRecord>
  /** The records from formatting. */
  bootstrapRecords(): Iterable<MetadataRecord>
}

/**
 * The SCRAM users on this node's disk. Controllers need them to log in at each other and elect a leader; before that,
 * no metadata is published. The users from formatting count only while the log is empty, so deleted ones stay away.
 */
export function readStoredUsers(stored: StoredMetadata): ScramImage {
  return usersIn(stored.storedRecords()) ?? usersIn(stored.bootstrapRecords()) ?? new ScramState()
}

/** Null if there are no records, apart from unfinished or aborted metadata transactions. */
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
