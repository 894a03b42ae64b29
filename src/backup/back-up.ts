/** Makes one backup, which continues the newest one of the destination. */
import { HttpError } from '../http/route.js'
import type { Client } from '../kafka-client/client.js'
import { Failure } from '../kafka-client/failure.js'
import { SCHEMAS_TOPIC } from '../kafka-client/topics.js'
import type { ObjectStore } from '../object-store/object-store.js'
import { StoreFailure } from '../object-store/store-failure.js'
import type { RegistryAccess } from '../serde/registry/access.js'
import { listBackups, type Manifest, readManifest, type SavedTopic } from './format/manifest.js'
import { startOffsetsOf } from './format/read-batches.js'
import { IndexWriter } from './index-writer.js'
import { Lease, newestBackup } from './lease.js'
import { OBJECT_BYTES, ObjectWriter } from './object-writer.js'
import { addedTo, savedGroups, savedTopics } from './saved-state.js'
import { reportAbsentTopics } from './source/absent-topics.js'
import { readClusterOptions } from './source/cluster-options.js'
import { Partitions } from './source/partitions.js'
import { saveRegistry } from './source/registry.js'
import { Report } from './source/report.js'
import { readSecurity } from './source/security.js'
import { isSelected, type Selection } from './source/selection.js'
import { Snapshotter } from './source/snapshot.js'

export interface BackupOptions extends Selection {
  /** Some of groups, acls, quotas and users. */
  readonly without: readonly string[]
  /** Copy everything again. */
  readonly isFull: boolean
  /** Allow a destination whose newest backup is of another cluster. */
  readonly takesOver: boolean
  /** It is used if the cluster has no topic of schemas that can be read. */
  registry(): Promise<RegistryAccess | null>
  readonly signal: AbortSignal
  onProgress(addedBytes: number): void
  wallTime(): number
  readonly objectBytes?: number
}

/** The destination belongs to another cluster. */
export class OtherClusterError extends Error {}

export async function backUp(client: Client, store: ObjectStore, options: BackupOptions): Promise<Manifest> {
  const { signal, wallTime } = options
  const clusterId = (await client.metadata([])).clusterId ?? ''
  const lease = await Lease.take(store, signal, wallTime)
  const writer = new ObjectWriter(lease, options.objectBytes ?? OBJECT_BYTES)
  try {
    const report = new Report()
    const newest = await newestOf(store, clusterId, options, report)
    // Only the backup that the lease protects may be continued.
    const isContinued = !options.isFull && newest?.id === lease.base?.id && newest?.clusterId === clusterId
    const previous = isContinued ? newest : null
    const partitions = new Partitions(client, options, previous?.topics ?? [], report, signal)
    const parts = { partitions, writer, report, wallTime, onProgress: () => options.onProgress(writer.bytes) }
    const snapshot = await new Snapshotter(parts, !options.without.includes('groups')).take()
    const saved = savedTopics(snapshot, partitions, previous, report)
    const groups = options.without.includes('groups') ? null : savedGroups(snapshot, saved, previous, report)
    const groupsAndOptions = await readClusterOptions(client, groups, previous, report)
    const topics = [...saved, ...(await schemasOf(saved, previous, options, writer, report))]
    await reportAbsentTopics(partitions, options, topics, previous?.topics ?? [], report)
    const security = await readSecurity(client, options.without, report)
    await writer.finish()
    const index = await new IndexWriter(lease, startOffsetsOf(topics)).write(previous, addedTo(topics, writer.objects))
    // Another cluster may have completed its first backup meanwhile, or have replaced this one at its address.
    if ((await newestBackup(store, signal))?.id !== lease.base?.id) await newestOf(store, clusterId, options, report)
    if (((await client.metadata([])).clusterId ?? '') !== clusterId) throw new Failure('the cluster was replaced')
    const logs = snapshot.topics.flatMap(({ logs }) => logs)
    const manifest: Manifest = {
      id: lease.id,
      timeMs: snapshot.timeMs,
      completedMs: wallTime(),
      clusterId,
      producerIdMax: logs.reduce((most, log) => Math.max(most, log.producerIdMax), previous?.producerIdMax ?? -1),
      selection: { topics: options.topics, exclude: options.exclude, without: options.without },
      topics,
      ...groupsAndOptions,
      hasExactOffsets: snapshot.hasExactOffsets && partitions.unavailable.size === 0,
      ...security,
      problems: report.problems,
      notes: report.notes,
      addedBytes: writer.bytes,
      ...index,
    }
    await lease.complete(manifest)
    return manifest
  } finally {
    await writer.settle()
    await lease.end()
  }
}

/** The newest backup that can be read. Rejects if it is of another cluster. */
async function newestOf(store: ObjectStore, clusterId: string, options: BackupOptions, report: Report) {
  for await (const name of listBackups(store, options.signal)) {
    try {
      const manifest = await readManifest(store, name, options.signal)
      if (manifest.clusterId === clusterId || options.takesOver) return manifest
      throw new OtherClusterError(
        `${store.url} has the backups of cluster ${manifest.clusterId}, but this is cluster ${clusterId}. ` +
          'Choose another destination, or add --take-over if this cluster replaces that one',
      )
    } catch (error) {
      if (!(error instanceof StoreFailure) || error.kind !== 'damaged') throw error
      report.note(`Backup ${name.id} cannot be continued: ${error.message}.`)
    }
  }
  return null
}

async function schemasOf(
  saved: readonly SavedTopic[],
  previous: Manifest | null,
  options: BackupOptions,
  writer: ObjectWriter,
  report: Report,
): Promise<SavedTopic[]> {
  if (!isSelected(options, SCHEMAS_TOPIC) || saved.some(({ name }) => name === SCHEMAS_TOPIC)) return []
  const registry = await options.registry()
  if (registry === null) return []
  const before = previous?.topics.find(({ name, id }) => name === SCHEMAS_TOPIC && id === null)
  try {
    return [await saveRegistry(registry, before, writer, options.wallTime())]
  } catch (error) {
    if (!(error instanceof HttpError)) throw error
    report.problem(`The schemas are ${before ? 'those of the previous backup' : 'left out'}: ${error.message}`)
    return before === undefined ? [] : [before]
  }
}
