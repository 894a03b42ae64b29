import { sum } from '../../../base/lists.js'
import { StoreUrlError } from '../../../config/tiering/store-url.js'
import { Failure, Status, usage } from '../../../kafka-client/failure.js'
import { type ObjectStore, StoreFailure } from '../../../object-store/object-store.js'
import { openStore } from '../../../object-store/open-store.js'
import { selectionText } from '../../../tools/backup/coverage.js'
import type { BackupManifest } from '../../../tools/backup/format/manifest.js'
import type { PrunePlan } from '../../../tools/backup/prune.js'
import { interruptible } from '../session.js'
import { counted, instantText, sizeText } from '../table.js'

/** Opens the object store, runs `work` and closes the store. Ctrl-C aborts the signal that `work` receives. */
export async function withDestination(url: string, work: (store: ObjectStore, signal: AbortSignal) => Promise<void>) {
  const store = await openStore(url).catch(error => {
    throw error instanceof StoreUrlError ? usage(error.message) : error
  })
  try {
    await interruptible(signal => work(store, signal))
  } catch (error) {
    const isUnreachable = error instanceof StoreFailure && error.kind === 'unavailable'
    throw isUnreachable ? new Failure(error.message, Status.UNREACHABLE) : error
  } finally {
    store.close()
  }
}

/** Summarizes a backup for the output of commands. */
export function summarizeBackup(manifest: BackupManifest) {
  const { id, clusterId, topics, addedBytes, hasExactOffsets, problems, notes } = manifest
  const partitions = topics.flatMap(topic => topic.partitions)
  return {
    id,
    time: instantText(manifest.timeMs),
    completed: instantText(manifest.completedMs),
    clusterId,
    topics: topics.length,
    partitions: partitions.length,
    offsets: sum(partitions.map(({ startOffset, endOffset }) => endOffset - startOffset)),
    selection: selectionText(manifest.selection),
    groups: manifest.groups.length,
    acls: manifest.acls.length,
    quotas: manifest.quotas.length,
    usersWithoutSecrets: [...new Set(manifest.scramUsers.map(({ user }) => user))],
    addedBytes,
    hasExactOffsets,
    problemDetails: problems,
    notes,
  }
}

export function summarizePrune({ expired, lastCopies, kept, objects, bytes }: PrunePlan) {
  const data = { backups: expired.map(({ id }) => id), lastCopies, kept, objects: objects.length, bytes }
  const text = `${counted(expired.length, 'backup')} and ${counted(objects.length, 'object')} (${sizeText(bytes)})`
  const notes = lastCopies.map(({ id, reason }) =>
    data.backups.includes(id)
      ? `Backup ${id} goes although ${reason}.`
      : `Backup ${id} stays, because ${reason}. To delete it, use \`ottla backup prune --drop-last-copies\`.`,
  )
  return { data, text, notes }
}
