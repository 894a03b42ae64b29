/** Makes one backup. It builds on the newest backup in the destination, and on uploads of interrupted runs. */
import type { Client } from '../../kafka-client/client.js'
import { type ClusterIdentity, readIdentity } from '../../kafka-client/cluster-identity.js'
import { Failure } from '../../kafka-client/failure.js'
import type { ObjectStore } from '../../object-store/object-store.js'
import type { RegistryAccess } from '../../serde/registry/registry-calls.js'
import { type Acceptances, Report } from '../transfer/report.js'
import { isSelected } from '../transfer/source/selection.js'
import { BackupRun } from './backup-run.js'
import { Chain } from './chain.js'
import { MANIFESTS, manifestKey, sequenceOf } from './format/keys.js'
import type { BackupManifest, SavedSelection } from './format/manifest.js'
import { findInterruptedRuns } from './interrupted-runs.js'
import { Lease } from './lease.js'
import { findMark } from './mark.js'
import { StartingPoint } from './starting-point.js'

const RUNS_MAX = 20
const GUARDED_RUN = 3
const GUARD_TERMS = { sequence: 1, needs: [MANIFESTS] }

export interface BackupOptions extends SavedSelection, Acceptances {
  /** Copy everything again. */
  readonly isFull: boolean
  /** Allow a destination whose newest backup is of another cluster. */
  readonly takesOver: boolean
  /** Do not check that the objects of the previous backup still exist. */
  readonly trustsObjects?: boolean
  /** The backup's name, if the caller records each completed backup in the cluster with `commitMark`. */
  readonly markName?: string | undefined
  /** Connects to the schema registry. It is called only if the cluster has no readable `_schemas` topic. */
  registry(): Promise<RegistryAccess | null>
  readonly signal: AbortSignal
  onProgress(addedBytes: number): void
  wallTime(): number
  readonly objectBytes?: number
}

interface RunOptions extends BackupOptions {
  readonly cluster: ClusterIdentity
  /** Whether another lease already protects the objects of all backups. */
  readonly isGuarded: boolean
}

export async function backUp(client: Client, store: ObjectStore, options: BackupOptions): Promise<BackupManifest> {
  const cluster = await readIdentity(client)
  for (let count = 1; count <= RUNS_MAX; count++) {
    // An attempt fails if a concurrent backup supersedes the backup that it builds on. After two such failures, take a
    // lease that protects all existing backups from pruning.
    const guard = count < GUARDED_RUN ? null : await Lease.take(store, options.signal, options.wallTime, GUARD_TERMS)
    const running = runOnce(client, store, { ...options, cluster, isGuarded: guard !== null })
    const { manifest, isBehind } = await running.finally(() => guard?.end())
    if (manifest === null) continue
    if (!isBehind) return manifest
    const next = await backUp(client, store, { ...options, isFull: false })
    return { ...next, addedBytes: manifest.addedBytes + next.addedBytes }
  }
  throw new Failure(`other backups have replaced what this one continues ${RUNS_MAX} times`)
}

/** Makes one attempt at a backup. The manifest is null if a concurrent backup has replaced its base. */
async function runOnce(client: Client, store: ObjectStore, options: RunOptions) {
  const { cluster, isGuarded, topics, exclude, without, signal, wallTime } = options
  const selection = { topics, exclude, without }
  const chain = new Chain(store, cluster, options.takesOver, signal)
  const { sequence, base: previous, fullSequence, repairs, notes } = await chain.findHead(selection)
  const clusterId = cluster.clusterId ?? ''
  const wanted = { clusterId, selection, fullSequence, base: options.isFull ? null : (previous?.id ?? null) }
  const progress = await findInterruptedRuns(store, wanted, signal)
  const base = progress.base === null ? null : previous
  const isBaseOlder = base !== null && sequenceOf(base.id) < sequence
  const needs = [...(isBaseOlder ? [manifestKey(base.id, base.timeMs)] : []), ...progress.runs.map(({ id }) => id)]
  const lease = await Lease.take(store, signal, wallTime, { sequence: sequence + 1, needs })
  try {
    // Until our lease was written, a newer backup could replace the one that we build on, and a prune could delete it.
    // So check that we would still choose the same base backup.
    if (base !== null && !isGuarded && (isBaseOlder || (await chain.hasGrown(sequence)))) {
      if ((await chain.findHead(selection)).base?.id !== base.id) return { manifest: null, isBehind: false }
    }
    const report = new Report(options)
    for (const note of notes) report.note(note)
    const from = new StartingPoint(lease, base, report, wallTime())
    await from.resume(progress.runs)
    from.dropTopics(name => repairs.some(one => isSelected(one.selection, name)))
    if (!options.trustsObjects || from.parent !== null) await from.dropBrokenLogs()
    const start = { ...wanted, base: progress.base, parent: from.parent }
    const { markName } = options
    const mark = base === null || markName === undefined ? 'unknown' : await findMark(client, markName, base)
    const generation = Math.max(previous?.fullSequence ?? 0, ...repairs.map(one => one.fullSequence))
    const run = new BackupRun({
      client,
      cluster,
      options,
      chain,
      lease,
      report,
      start,
      from,
      previous,
      generation,
      mark,
    })
    return { manifest: await run.complete(), isBehind: run.isBehind }
  } finally {
    await lease.end(progress.replaced)
  }
}
