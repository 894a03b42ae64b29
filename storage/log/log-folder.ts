import { formatPartitionMetadata, readPartitionMetadata } from '../checkpoints/checkpoint.js'
import { partitionMetadataName } from '../file-names.js'
import type { LogState } from './log-state.js'

/**
 * Tracks whether a log's folder name, file names and topic id are synced. All three must be synced before a record
 * counts as flushed, or a restart might not find the record.
 */
export class LogFolder {
  readonly #log: LogState
  /**
   * The topic id in `partition.metadata`; null if the file is missing. Once set, the id changes only if the file turns
   * out to be damaged.
   */
  #topicId: string | null
  #isTopicIdSynced = true
  /** How many times files were created, renamed or removed. `#nameChangesSynced` never exceeds it. */
  #nameChanges = 0
  #nameChangesSynced = 0
  /** The value of `#nameChanges` after the latest change other than a new producer snapshot. */
  #lastOtherChange = 0
  /** The log directory's change counter at this folder's creation or last rename. Tells whether that is synced. */
  #folderChange = 0

  constructor(log: LogState, topicId: string | null) {
    this.#log = log
    this.#topicId = topicId
  }

  get topicId(): string | null {
    return this.#topicId
  }

  get isTopicIdSynced(): boolean {
    return this.#isTopicIdSynced
  }

  /** Writes the topic id. It is synced later, before any record counts as flushed: see `formatPartitionMetadata`. */
  writeTopicId(topicId: string): void {
    this.#log.environment.disk.writeFile(this.#log.pathOf(partitionMetadataName), formatPartitionMetadata(topicId))
    this.#topicId = topicId
    this.#isTopicIdSynced = false
    this.namesChanged()
  }

  /** Writes `partition.metadata` again if it is damaged or missing. Rejects with LogError. */
  async restoreTopicId(): Promise<void> {
    const { environment, place } = this.#log
    const path = this.#log.pathOf(partitionMetadataName)
    const isOver = (): boolean => this.#log.isClosed || this.#log.pathOf(partitionMetadataName) !== path
    const read = (): string | null => (isOver() ? null : readPartitionMetadata(environment.disk, path))
    const found = await environment.readingAsync(place.path, () => environment.io.read(read))
    const topicId = this.#topicId
    if (isOver() || topicId === null || found === topicId) return
    environment.guarded(`writing ${path}`, () => this.writeTopicId(topicId))
    environment.onRestored(path, 'it does not have the id of its topic')
  }

  /** Treats `partition.metadata` as missing, because its content is wrong. */
  forgetTopicId(): void {
    this.#topicId = null
  }

  markTopicIdSynced(): void {
    this.#isTopicIdSynced = true
  }

  markUnsynced(): void {
    this.namesChanged()
    this.folderChanged()
    this.#isTopicIdSynced = this.#topicId === null
  }

  /** Whether files were created, renamed or removed since the folder was last synced. */
  get areNamesDirty(): boolean {
    return this.#nameChanges !== this.#nameChangesSynced
  }

  /** Marks the folder as needing a sync. Call this after creating, renaming or removing a file in it. */
  namesChanged(): void {
    this.#lastOtherChange = ++this.#nameChanges
  }

  /** Like `namesChanged`, for a new producer snapshot. */
  snapshotAdded(): void {
    this.#nameChanges++
  }

  /** Whether the folder needs a sync, but only for the names of new producer snapshots. */
  get hasOnlyNewSnapshots(): boolean {
    return this.areNamesDirty && this.#lastOtherChange <= this.#nameChangesSynced && !this.isFolderDirty
  }

  /** Call this before an operation that syncs the folder, and call the result when that operation has succeeded. */
  beginNamesSync(): () => void {
    const changes = this.#nameChanges
    return () => {
      this.#nameChangesSynced = Math.max(changes, this.#nameChangesSynced)
    }
  }

  /** Marks the folder's own name as unsynced. Call this after creating or renaming the folder. */
  folderChanged(): void {
    this.#folderChange = this.#log.environment.namesChanged()
  }

  /** Whether the creation or the last rename of this log's folder is not synced yet. */
  get isFolderDirty(): boolean {
    return !this.#log.environment.areNamesSynced(this.#folderChange)
  }

  syncFolder(): Promise<void> {
    return this.#log.environment.syncNames(this.#folderChange)
  }

  /** Syncs the folder, which makes file creations, renames and removals durable. */
  async syncNames(): Promise<void> {
    const endNamesSync = this.beginNamesSync()
    await this.use(path => this.#log.environment.disk.syncDirectoryAsync(path))
    endNamesSync()
  }

  /**
   * Runs an operation on the folder, and repeats it if the folder was renamed in the meantime. Throws LogError if the
   * log is closed: a new file in the folder of a deleted log would make the removal of that folder fail.
   */
  async use(run: (path: string) => Promise<void>): Promise<void> {
    if (this.#log.isClosed) throw this.#log.closedError()
    const path = this.#log.place.path
    try {
      await run(path)
    } catch (error) {
      if (this.#log.place.path === path) throw error
      await this.use(run)
    }
  }
}
