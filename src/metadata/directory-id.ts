import { ZERO_UUID } from '#protocol/schema.js'
import { compareUuids } from '../base/java-order.js'

/** Ids of log directories (KIP-858). The first hundred are reserved, and three of them have a meaning. */
export const DirectoryId = {
  /** Unknown, because the record is older than metadata.version 3.7-IV2. */
  MIGRATING: ZERO_UUID,
  /** The broker has several directories and has not reported which one it chose. */
  UNASSIGNED: 'AAAAAAAAAAAAAAAAAAAAAQ',
  /** The directory is offline. A broker also reports this for a stalled disk, so that other replicas take over. */
  LOST: 'AAAAAAAAAAAAAAAAAAAAAg',
} as const

/** Whether an id is reserved: its high half is zero and its low half is below 100. */
export function isReservedDirectoryId(id: string): boolean {
  const bytes = Buffer.from(id, 'base64url')
  return bytes.length === 16 && bytes.subarray(0, 15).every(byte => byte === 0) && bytes[15]! < 100
}

/** Whether a replica in this directory can be online, according to the broker's registration. */
export function isOnlineDirectory(id: string, registered: readonly string[]): boolean {
  if (id === DirectoryId.UNASSIGNED || id === DirectoryId.MIGRATING) return true
  if (id === DirectoryId.LOST) return false
  // Registrations before metadata.version 3.7-IV2 contain no directories.
  return registered.length === 0 || registered.includes(id)
}

/** Sorts uuids in Kafka's order, which compares the two 64-bit halves as signed numbers. */
export function sortedUuids(uuids: readonly string[]): string[] {
  return uuids.toSorted(compareUuids)
}
