/**
 * Orders the backups of a destination by sequence number, and chooses the one to build on.
 *
 * A backup reads the highest sequence number, takes its snapshot, and publishes it under the next number. If another
 * backup has appeared meanwhile, it first takes a new snapshot. So a higher number always means a later cluster state,
 * regardless of clocks. Only backups that finish simultaneously share a number.
 *
 * `--full` starts a new generation, because the objects of earlier backups may be damaged. All later backups join that
 * generation, and record it in `fullSequence`. Backups with the same number are ordered by generation, then by time. If
 * a full backup covers only some topics, the next backup with more topics copies those topics again.
 */
import { sortedBy } from '../../base/lists.js'
import { type ClusterIdentity, isOtherCluster, nameOtherCluster } from '../../kafka-client/cluster-identity.js'
import { type ObjectStore, StoreFailure } from '../../object-store/object-store.js'
import { covers } from './coverage.js'
import { isDamage } from './format/document.js'
import { type BackupName, sequenceOf } from './format/keys.js'
import { type BackupManifest, findBackup, listSequences, readManifest, type SavedSelection } from './format/manifest.js'
import { savedIdentityOf } from './saved-identity.js'

/** The maximum number of manifests to read when searching for a backup that covers more topics. */
export const SEARCHED_BACKUPS_MAX = 1000

export class OtherClusterError extends Error {}

export interface ChainEntry {
  readonly name: BackupName
  /** The manifest, or the failure if it is damaged or was pruned after the listing. */
  readonly manifest: BackupManifest | StoreFailure
}

export interface BackupGeneration {
  readonly selection: SavedSelection
  readonly fullSequence: number
}

export interface ChainHead {
  /** The highest sequence number in the destination, or 0 if it has no backup. */
  readonly sequence: number
  /** The newest backup that covers the selection, or else the newest one. Null if none can be continued. */
  readonly base: BackupManifest | null
  /** The sequence of the full backup on which `base` builds. Null unless `base` covers the selection. */
  readonly fullSequence: number | null
  /**
   * Backups that cover fewer topics than `base`, but descend from a newer `--full` backup. Their topics must be copied
   * again instead of being continued from `base`.
   */
  readonly repairs: readonly BackupGeneration[]
  readonly notes: readonly string[]
}

/** Reads the manifests that have a sequence greater than `above` and pass `isWanted`, the newest first. */
export async function* readChain(
  store: ObjectStore,
  signal: AbortSignal | undefined,
  { above = 0, isWanted = () => true }: { above?: number; isWanted?: (name: BackupName) => boolean } = {},
): AsyncGenerator<ChainEntry> {
  for await (const names of listSequences(store, signal)) {
    if (sequenceOf(names[0]!.id) <= above) return
    yield* await readEntries(store, names.filter(isWanted), signal)
  }
}

/** Reads manifests that share a sequence number. The newest generation comes first. */
export async function readEntries(
  store: ObjectStore,
  names: readonly BackupName[],
  signal: AbortSignal | undefined,
): Promise<ChainEntry[]> {
  const entries: ChainEntry[] = []
  for (const name of names) {
    const manifest = await readManifest(store, name, signal).catch(error => {
      if (isDamage(error)) return error
      throw error
    })
    entries.push({ name, manifest })
  }
  return sortedBy(entries, ({ manifest }) => (manifest instanceof StoreFailure ? 0 : -manifest.fullSequence))
}

/** Searches the backups of a destination. Searches reject if the newest backup is of another cluster. */
export class Chain {
  readonly #store: ObjectStore
  readonly #cluster: ClusterIdentity
  readonly #takesOver: boolean
  readonly #signal: AbortSignal

  constructor(store: ObjectStore, cluster: ClusterIdentity, takesOver: boolean, signal: AbortSignal) {
    this.#store = store
    this.#cluster = cluster
    this.#takesOver = takesOver
    this.#signal = signal
  }

  async findHead(selection: SavedSelection): Promise<ChainHead> {
    const notes: string[] = []
    let newest: BackupManifest | null = null
    let sequence = 0
    const passed: BackupGeneration[] = []
    const after = (base: BackupManifest | null) => passed.filter(one => one.fullSequence > (base?.fullSequence ?? 0))
    for await (const { name, manifest } of readChain(this.#store, this.#signal)) {
      sequence ||= sequenceOf(name.id)
      if (manifest instanceof StoreFailure) {
        if (manifest.kind === 'damaged') notes.push(`Backup ${name.id} cannot be continued: ${manifest.message}.`)
        // The manifest was pruned after the listing. If a newer backup has appeared, start over.
        else if (await this.hasGrown(sequence)) return this.findHead(selection)
        continue
      }
      if (newest === null) this.#expectOwn(manifest)
      // Do not look past a damaged manifest (`notes` is then not empty). It may belong to a `--full` backup, and we
      // must not build on backups from before that.
      if (!this.#isOwn(manifest) || notes.length > 0 || passed.length === SEARCHED_BACKUPS_MAX) break
      if (covers(manifest.selection, selection)) {
        return { sequence, base: manifest, fullSequence: manifest.fullSequence, repairs: after(manifest), notes }
      }
      newest ??= manifest
      passed.push({ selection: manifest.selection, fullSequence: manifest.fullSequence })
    }
    return { sequence, base: newest, fullSequence: null, repairs: after(newest), notes }
  }

  /** Whether there is a backup with a higher sequence. */
  async hasGrown(sequence: number): Promise<boolean> {
    const newest = await findBackup(this.#store, () => true, this.#signal)
    return newest !== null && sequenceOf(newest.id) > sequence
  }

  /** Lists the backups with a sequence number greater than `above`, newest first. Skips the id `own`. */
  async findConcurrent(above: number, own?: string): Promise<ConcurrentBackup[]> {
    const concurrent: ConcurrentBackup[] = []
    const filter = { above, isWanted: ({ id }: BackupName) => id !== own }
    for await (const { name, manifest } of readChain(this.#store, this.#signal, filter)) {
      const found = manifest instanceof StoreFailure ? null : manifest
      if (found !== null && concurrent.length === 0) this.#expectOwn(found)
      const isOwn = found !== null && this.#isOwn(found)
      const fullSequence = isOwn ? found.fullSequence : -1
      concurrent.push({ sequence: sequenceOf(name.id), timeMs: name.timeMs, fullSequence })
    }
    return concurrent
  }

  #isOwn(manifest: BackupManifest): boolean {
    return !isOtherCluster(savedIdentityOf(manifest), this.#cluster)
  }

  #expectOwn(manifest: BackupManifest): void {
    if (this.#takesOver || this.#isOwn(manifest)) return
    const own = nameOtherCluster(manifest, this.#cluster)
    throw new OtherClusterError(
      `${this.#store.url} has the backups of cluster ${manifest.clusterId}, but this is cluster ${own}. ` +
        'Choose another destination, or add --take-over if this cluster replaces that one',
    )
  }
}

/** A backup that was published while this run was in progress. */
export interface ConcurrentBackup {
  readonly sequence: number
  readonly timeMs: number
  /** The manifest's `fullSequence`, or -1 if the manifest is unreadable or belongs to another cluster. */
  readonly fullSequence: number
}
