import type { LogDirectory } from '#storage/directory/log-directory.js'
import { type Disk, isDiskError, readIfPresent } from '#storage/disk.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { MetadataDelta, MetadataSubscriber } from '../../metadata/delta.js'
import { type MetadataImage, ResourceType } from '../../metadata/image.js'
import type { SyncClaim } from '../../metadata/registration/sync-features.js'
import type { Logger } from '../../runtime/ports.js'
import { formatSyncClaim, parseSyncClaim, SYNC_CLAIM_FILE } from './sync-claim-file.js'

/** A claim becomes part of a registration, so it must stay small. A broker with more unsynced topics makes none. */
const UNSYNCED_TOPICS_MAX = 100

export interface SyncClaimParts {
  readonly nodeId: number
  readonly directories: { readonly metadata: LogDirectory; readonly all: readonly LogDirectory[] }
  /** Whether the current `flush.messages` of a topic syncs every write. Null stands for the broker's default. */
  readonly isSynced: (topic: string | null) => boolean
  readonly disk: Disk
  readonly logger: Logger
}

/**
 * Stores the claim that this process acknowledges only synced records, so that its successor can stay in the ELRs after
 * a power failure. See `controller/recovery/reboot.ts`.
 *
 * Every directory gets a file with the broker epoch, so that a volume from an earlier run is noticed. Only the file in
 * the metadata log directory is kept up to date: the metadata waits for it, and must not wait for a data disk.
 *
 * Invariant: before a replica stops syncing, that file durably lists its topic, or is gone.
 */
export class SyncClaims implements MetadataSubscriber {
  readonly name = 'sync claims'
  /** The claim that the directories had when this process started. */
  readonly inherited: SyncClaim | null
  readonly #parts: SyncClaimParts
  /** The broker epoch that the file in the metadata log directory may have; null if no claim needs to be amended. */
  #storedEpoch: number | null
  /** The latest broker epoch for which this process has begun to store a claim. */
  #claimedEpoch = -1
  /** The topics that were unsynced at some time in this process. Null once the process can make no claim at all. */
  #unsynced: Set<string> | null = new Set()
  /** The last write of the file in the metadata log directory. It never rejects. */
  #saving: Promise<void> = Promise.resolve()
  #claiming: Promise<void> = Promise.resolve()
  #isClosed = false

  constructor(parts: SyncClaimParts) {
    this.#parts = parts
    const claims = parts.directories.all.filter(({ offline }) => offline === null).map(one => this.#read(one))
    this.inherited = claims.every(claim => claim !== null) ? combine(claims) : null
    this.#storedEpoch = this.inherited?.brokerEpoch ?? null
  }

  /** This method must get the metadata after the logs are loaded, and before the replicas get their configs. */
  onMetadata(delta: MetadataDelta, image: MetadataImage): void | Promise<void> {
    const hasGrown = this.#noteUnsynced(delta, image)

    // A broker is unfenced only after it has reported its damaged replicas.
    const { epoch, fenced } = image.cluster.broker(this.#parts.nodeId) ?? { epoch: -1, fenced: true }
    if (!fenced && epoch > this.#claimedEpoch && this.#unsynced !== null) {
      this.#claimedEpoch = epoch
      this.#claiming = this.#claiming.then(() => this.#claim(epoch))
    }

    if (hasGrown && this.#storedEpoch !== null) return this.#save()
  }

  close(): void {
    this.#isClosed = true
  }

  #read(directory: LogDirectory): SyncClaim | null {
    // After a clean shutdown, only the clean-shutdown marker tells whether the logs are complete.
    if (directory.wasCleanShutdown || !directory.hasDurableWrites) return null
    try {
      const file = readIfPresent(this.#parts.disk, pathIn(directory))
      return file && parseSyncClaim(file)
    } catch (error) {
      if (!isDiskError(error)) throw error
      return null
    }
  }

  /** Updates `#unsynced`. Returns whether the stored claim may now promise too much. */
  #noteUnsynced({ configs }: MetadataDelta, { topics }: MetadataImage): boolean {
    const { isSynced } = this.#parts
    const unsynced = this.#unsynced
    if (unsynced === null) return false

    const added = configs.filter(
      ({ type, name }) => type === ResourceType.TOPIC && !unsynced.has(name) && !isSynced(name),
    )
    if (added.length > 0) {
      for (const name of unsynced) if (topics.byName(name) === undefined && isSynced(name)) unsynced.delete(name)
      for (const { name } of added) unsynced.add(name)
    }

    if (!isSynced(null) || unsynced.size > UNSYNCED_TOPICS_MAX) this.#unsynced = null
    return added.length > 0 || this.#unsynced === null
  }

  /** Stores the claim of this process. Until that is complete, a power failure is judged by the older files. */
  async #claim(brokerEpoch: number): Promise<void> {
    const { directories, logger } = this.#parts
    const content = formatSyncClaim({ brokerEpoch, unsyncedTopics: [] })
    const prepare = async (directory: LogDirectory): Promise<void> => {
      // A killed process may have left records that it acknowledged without a sync.
      if (directory.offline === null) await Promise.all(Array.from(directory.logs(), syncInherited))
      if (this.#isClosed || directory.offline !== null || directory === directories.metadata) return
      await directory.io.disk.replaceFileAsync(pathIn(directory), content, () => this.#isClosed)
    }

    try {
      await Promise.all(directories.all.map(prepare))
      this.#storedEpoch = brokerEpoch
      await this.#save()
    } catch (error) {
      if (this.#isClosed) return
      logger.warn({ err: error }, `cannot write ${SYNC_CLAIM_FILE}: after a power failure, all replicas must return`)
    }
  }

  #save(): Promise<void> {
    const saved = this.#saving.then(() => this.#write())
    this.#saving = saved.catch(() => {})
    return saved
  }

  async #write(): Promise<void> {
    const { disk, directories } = this.#parts
    const path = pathIn(directories.metadata)
    const remove = async (): Promise<void> => {
      if (this.#isClosed) return
      await disk.removeAsync(path)
      await disk.syncDirectoryAsync(directories.metadata.path)
    }
    if (this.#isClosed || this.#unsynced === null) return remove()

    // The inherited topics need not be listed again. The registration of this process has removed them from the ELRs.
    const content = formatSyncClaim({ brokerEpoch: this.#storedEpoch!, unsyncedTopics: [...this.#unsynced] })
    // Having no claim is always safe, and a full disk must not hold up the metadata.
    await disk.replaceFileAsync(path, content, () => this.#isClosed).catch(remove)
  }
}

function pathIn({ path }: LogDirectory): string {
  return `${path}/${SYNC_CLAIM_FILE}`
}

/** The claims of several directories are together only as good as the oldest one. */
function combine(claims: readonly SyncClaim[]): SyncClaim {
  return {
    brokerEpoch: Math.min(...claims.map(({ brokerEpoch }) => brokerEpoch)),
    unsyncedTopics: claims.flatMap(({ unsyncedTopics }) => unsyncedTopics),
  }
}

async function syncInherited(log: PartitionLog): Promise<void> {
  try {
    if (log.needsSync) await log.makeDurable()
  } catch (error) {
    // A log is closed when it is deleted, or when a synced copy in another directory replaces it.
    if (!log.isClosed) throw error
  }
}
