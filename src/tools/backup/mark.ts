/** Records a completed backup in the cluster, as offsets of a group. See kafka-client/admin/backup-groups.ts. */

import { isAbsolute } from 'node:path'
import { ErrorCode } from '#protocol/errors.js'
import { batches, unique } from '../../base/lists.js'
import {
  type BackupMark,
  backupGroupOf,
  decodeBackupMark,
  encodeBackupMark,
  latestBackupMark,
} from '../../kafka-client/admin/backup-groups.js'
import { commitOffsets, fetchOffsets } from '../../kafka-client/admin/group-offsets.js'
import type { Client } from '../../kafka-client/client.js'
import { Failure, nullIfFailure } from '../../kafka-client/failure.js'
import type { ObjectStore } from '../../object-store/object-store.js'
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
  const texts = await fetchMarks(client, name)
  if (texts === null) return 'unknown'
  return texts.some(text => decodeBackupMark(text)?.completedMs === completedMs) ? 'found' : 'missing'
}

/**
 * Rejects if the store is a missing or empty folder, although the cluster's last backup went there. Its share is then
 * probably not mounted, and a new backup would lie on the local disk, hidden by the next mount.
 */
export async function expectEarlierBackups(client: Client, name: string, store: ObjectStore, signal: AbortSignal) {
  if (!isAbsolute(store.url)) return
  for await (const page of store.list('', signal)) if (page.length > 0) return
  const mark = latestBackupMark((await fetchMarks(client, name)) ?? [])
  if (mark?.destination !== store.url) return
  throw new Failure(
    `${store.url} is missing or empty, but this cluster was backed up there. Mount its file system. To begin again ` +
      'without the earlier backups, add --full',
  )
}

/** Reads the metadata of the offsets of a backup's group. Resolves with null if they cannot be read. */
export async function fetchMarks(client: Client, name: string) {
  const group = await fetchOffsets(client, backupGroupOf(name)).catch(nullIfFailure)
  return group && unique(group.topics.flatMap(({ partitions }) => partitions.map(({ metadata }) => metadata)))
}
