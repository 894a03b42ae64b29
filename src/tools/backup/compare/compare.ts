/**
 * Compares a backup with a running cluster: either the one that was backed up, or one that was restored from the
 * backup. The comparison is read-only.
 *
 * To catch bugs in the backup code, the comparison reads the cluster with its own code. It shares only the reader of
 * the backup format and the matching of --topics. docs/reference/backups.md lists the rules.
 */
import type { Client } from '../../../kafka-client/client.js'
import { isOtherCluster, readIdentity } from '../../../kafka-client/cluster-identity.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { wallTime } from '../../../runtime/node/real-time.js'
import { type Comparison, Findings } from '../../transfer/compare/findings.js'
import { KEYS_MAX } from '../../transfer/compare/log-comparison.js'
import { textOf } from '../../transfer/report.js'
import type { BackupManifest } from '../format/manifest.js'
import { savedIdentityOf } from '../saved-identity.js'
import type { Context } from './context.js'
import { compareGroups } from './groups.js'
import { compareRecords } from './records.js'
import { findMissingSchemas } from './schemas.js'
import { compareSecurity } from './security.js'
import { compareTopics } from './topics.js'

export interface CompareOptions extends Partial<Pick<Context, 'signal' | 'wallTime' | 'onProgress' | 'allowGaps'>> {
  /** The most keys of compacted topics that are held in memory. */
  readonly keysMax?: number
}

/** Compares a backup with the cluster. Rejects if the backup is damaged, or if no broker responds. */
export async function compareBackup(
  client: Client,
  store: ObjectStore,
  manifest: BackupManifest,
  options: CompareOptions = {},
): Promise<
  Comparison & { readonly clusterId: string; readonly isSource: boolean; readonly lacksOnlySchemas: boolean }
> {
  const { signal = new AbortController().signal, keysMax = KEYS_MAX } = options
  const findings = new Findings()
  const cluster = await readIdentity(client)
  const isSource = !isOtherCluster(savedIdentityOf(manifest), cluster)
  const context: Context = {
    client,
    manifest,
    findings,
    signal,
    isSource,
    isSuspect: isSource && manifest.isSelectionUnknown === true,
    wallTime: options.wallTime ?? wallTime,
    allowGaps: [options.allowGaps ?? [], manifest.allowGaps ?? []].flat(),
    schemaIds: new Map(),
    onProgress: options.onProgress ?? (() => {}),
  }
  // The comparison looks for unknown schemas itself, because a backup knows only a sample of the schema ids.
  for (const problem of manifest.problems.filter(({ kind }) => kind !== 'schemas-unknown'))
    findings.add(isSource ? 'wrong' : 'unchecked', `The backup has a problem: ${textOf(problem)}`)
  const { without } = manifest.selection
  if (without.length > 0) findings.add('unchecked', `The backup was made --without ${without.join(',')}.`)
  const pairs = await compareTopics(context, store)
  await compareSecurity(context, without)
  if (!without.includes('groups')) await compareGroups(context, pairs)
  await compareRecords(context, store, pairs, keysMax)
  const isEqual = findings.sentences.wrong.size === 0
  await findMissingSchemas(context, store)
  const lacksOnlySchemas = isEqual && findings.sentences.wrong.size > 0
  signal.throwIfAborted()
  return { clusterId: cluster.clusterId ?? '', isSource, lacksOnlySchemas, ...findings.comparison }
}
