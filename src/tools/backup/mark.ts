/** Records a completed backup in the cluster, as offsets of a group. See kafka-client/admin/backup-groups.ts. */

import { ErrorCode } from '#protocol/errors.js'
import { batches, unique } from '../../base/lists.js'
import {
  type BackupMark,
  backupGroupOf,
  decodeBackupMark,
  encodeBackupMark,
} from '../../kafka-client/admin/backup-groups.js'
import { commitOffsets, fetchOffsets } from '../../kafka-client/admin/group-offsets.js'
import type { Client } from '../../kafka-client/client.js'
import { nullIfFailure } from '../../kafka-client/failure.js'
import type { BackupManifest } from './format/manifest.js'

/** The most offsets to commit per request, so that they fit into one `__consumer_offsets` batch. */
const PARTITIONS_PER_REQUEST = 500
/** Commit errors to ignore. A saved topic may be deleted by now, or be a `_schemas` topic that we cannot access. */
const HARMLESS: readonly number[] = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.TOPIC_AUTHORIZATION_FAILED]

export async function commitMark(
  client: Client,
  name: string,
  { topics }: BackupManifest,
  mark: BackupMark,
): Promise<void> {
  const groupId = backupGroupOf(name)
  const committedMetadata = encodeBackupMark(mark)
  const offsets = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ endOffset }, partition) => ({ topic, partition, offset: endOffset })),
  )
  for (const some of batches(offsets, PARTITIONS_PER_REQUEST)) {
    await commitOffsets(client, groupId, some, () => committedMetadata, HARMLESS)
  }
}

/** Whether the cluster still has the group offsets that a backup committed. 'unknown' if we cannot check. */
export type MarkState = 'found' | 'missing' | 'unknown'

/** Looks for the group offsets ("mark") that a backup committed. Finding them rules out a cluster rollback. */
export async function findMark(client: Client, name: string, { completedMs }: BackupManifest): Promise<MarkState> {
  const group = await fetchMarks(client, name)
  if (group === null) return 'unknown'
  const texts = unique(group.topics.flatMap(({ partitions }) => partitions.map(({ metadata }) => metadata)))
  return texts.some(text => decodeBackupMark(text)?.completedMs === completedMs) ? 'found' : 'missing'
}

/** Reads the offsets of a backup's group. Resolves with null if they cannot be read. */
export function fetchMarks(client: Client, name: string) {
  return fetchOffsets(client, backupGroupOf(name)).catch(nullIfFailure)
}
