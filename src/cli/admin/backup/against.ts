/** `ottla backup verify --against`: compares an intact backup with a running cluster. */

import { Failure } from '../../../kafka-client/failure.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { compareBackup } from '../../../tools/backup/compare/compare.js'
import type { BackupManifest } from '../../../tools/backup/format/manifest.js'
import { DIFFERENT_STATUS, describeComparison, showProgress } from '../comparison.js'
import type { AdminSession } from '../session.js'
import { counted, instantText } from '../table.js'

const SOURCE_REMEDY =
  'Make a new one with `ottla backup --full`. Keep the earlier ones: they may have records that the cluster has lost'
const OTHER_REMEDY = 'This cluster is not its source. Check the address, or name the restored backup with --backup'

interface Verified {
  readonly store: ObjectStore
  readonly manifest: BackupManifest
  /** The result of checking the backup's objects. It is printed together with the result of the comparison. */
  readonly data: object
  readonly lines: readonly string[]
}

/** Compares a backup with the cluster and prints the result. With `isStrict`, any later change is an error too. */
export async function verifyAgainst(
  session: AdminSession,
  { store, manifest, data, lines }: Verified,
  { strict: isStrict = false, allowGaps = [] }: { readonly strict?: boolean; readonly allowGaps?: readonly string[] },
  signal: AbortSignal,
): Promise<void> {
  const { client, terminal } = session
  // Closing the client ends the requests in progress.
  signal.addEventListener('abort', () => client.close())
  const options = { signal, onProgress: showProgress(terminal), allowGaps }
  const { lacksOnlySchemas, ...comparison } = await compareBackup(client, store, manifest, options).catch(error => {
    throw signal.aborted ? signal.reason : error
  })
  const { wrong, changed, isComplete, records, clusterId, isSource } = comparison
  const cluster = `${isSource ? 'its source' : `another cluster, ${clusterId},`} at ${client.address}`
  await session.show({ ...data, comparison }, [
    ...lines,
    `Compared the backup of ${instantText(manifest.timeMs)} with ${cluster}: ${counted(records, 'equal record')}.`,
    ...describeComparison(comparison, 'Changed'),
  ])
  if (wrong.length > 0) {
    throw new Failure(
      lacksOnlySchemas
        ? 'the backup lacks the schemas of some records'
        : `the backup does not match the cluster. ${isSource ? SOURCE_REMEDY : OTHER_REMEDY}`,
      DIFFERENT_STATUS,
    )
  }
  if (!isComplete)
    throw new Failure('the comparison is incomplete, because a part of the cluster cannot be read or lacks records')
  if (isStrict && changed.length > 0)
    throw new Failure('the cluster differs from the backup (--strict)', DIFFERENT_STATUS)
}
