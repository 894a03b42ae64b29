/**
 * The file `sync-claim` in the root of each log directory, and of the metadata log directory:
 *
 *   1 4711        the version, and the broker epoch
 *   metrics       one line for each unsynced topic
 *   5d1e0a7c      the CRC-32C of the lines above
 */
import { checksumText } from '#storage/checkpoints/seal.js'
import type { SyncClaim } from '../../metadata/registration/sync-features.js'

export const SYNC_CLAIM_FILE = 'sync-claim'

export function formatSyncClaim({ brokerEpoch, unsyncedTopics }: SyncClaim): Buffer {
  const text = `${[`1 ${brokerEpoch}`, ...unsyncedTopics].join('\n')}\n`
  return Buffer.from(`${text}${checksumText(Buffer.from(text))}\n`)
}

/** Returns null if the file is damaged, or has another version. */
export function parseSyncClaim(file: Buffer): SyncClaim | null {
  const [header = '', ...lines] = file.toString().split('\n')
  const claim = { brokerEpoch: Number(header.slice(2)), unsyncedTopics: lines.slice(0, -2) }
  return formatSyncClaim(claim).equals(file) ? claim : null
}
