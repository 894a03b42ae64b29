import { ColdRead, type DirectoryIo } from '#storage/directory-io.js'
import { type Disk, removeLeftover } from '#storage/disk.js'
import type { SnapshotId } from '../../metadata/metadata-log.js'
import {
  compareSnapshots,
  type OpenedSnapshot,
  openSnapshot,
  parseSnapshotFileName,
  readSnapshotTimestamp,
  SnapshotDamagedError,
  sameSnapshot,
  snapshotFileName,
} from '../../metadata/snapshot-file.js'

export interface StoredSnapshot {
  readonly id: SnapshotId
  readonly sizeInBytes: number
  /** The newest record's timestamp. Null if the snapshot header is damaged; undefined until it has been read. */
  timestamp: number | null | undefined
}

/** The snapshot files of the metadata log, oldest first. The bootstrap snapshot stays while the log starts at 0. */
export class SnapshotStore {
  readonly #io: DirectoryIo
  readonly #disk: Disk
  readonly #directory: string
  #snapshots: StoredSnapshot[] = []

  /** Lists the folder, and removes incomplete and deleted snapshots. */
  constructor(io: DirectoryIo, directory: string) {
    const { disk } = io
    this.#io = io
    this.#disk = disk
    this.#directory = directory
    for (const { name, isDirectory } of disk.list(directory)) {
      const parsed = isDirectory ? null : parseSnapshotFileName(name)
      if (parsed === null) continue
      if (parsed.state === 'complete') this.add(parsed.id, disk.fileSize(this.pathOf(parsed.id)))
      else removeLeftover(disk, `${directory}/${name}`)
    }
  }

  get latest(): SnapshotId | null {
    return this.#snapshots.at(-1)?.id ?? null
  }

  get earliest(): SnapshotId | null {
    return this.#snapshots[0]?.id ?? null
  }

  get all(): readonly StoredSnapshot[] {
    return this.#snapshots
  }

  find(id: SnapshotId): StoredSnapshot | undefined {
    return this.#snapshots.find(snapshot => sameSnapshot(snapshot.id, id))
  }

  sizeOf(id: SnapshotId): number | null {
    return this.find(id)?.sizeInBytes ?? null
  }

  pathOf(id: SnapshotId): string {
    return `${this.#directory}/${snapshotFileName(id)}`
  }

  /** Registers a fully written snapshot file. */
  add(id: SnapshotId, sizeInBytes: number, timestamp?: number): void {
    this.#snapshots = this.#snapshots.filter(snapshot => !sameSnapshot(snapshot.id, id))
    this.#snapshots.push({ id, sizeInBytes, timestamp })
    this.#snapshots.sort((a, b) => compareSnapshots(a.id, b.id))
  }

  /** Opens and checks a snapshot; throws SnapshotDamagedError. */
  open(id: SnapshotId): OpenedSnapshot {
    return openSnapshot(this.#disk, this.#directory, id)
  }

  /** Reads up to `length` bytes of a snapshot. Returns a promise if they are not in the page cache. */
  read(id: SnapshotId, position: number, length: number): Buffer | Promise<Buffer> {
    try {
      return this.#io.withoutWaiting(() => {
        const file = this.#disk.open(this.pathOf(id), { readOnly: true })
        try {
          return file.read(position, length)
        } finally {
          file.close()
        }
      })
    } catch (error) {
      if (!(error instanceof ColdRead)) throw error
      return this.#readCold(id, position, length)
    }
  }

  async #readCold(id: SnapshotId, position: number, length: number): Promise<Buffer> {
    const file = await this.#io.read(() => this.#disk.open(this.pathOf(id), { readOnly: true }))
    try {
      const bytes = Buffer.allocUnsafe(length)
      return bytes.subarray(0, await file.readIntoAsync(bytes, 0, length, position))
    } finally {
      file.close()
    }
  }

  /** Opens the newest intact snapshot. Renames damaged ones to `.damaged`, so that they are never loaded or sent. */
  openNewest(onDamaged: (message: string) => void): OpenedSnapshot | null {
    for (const { id } of this.#snapshots.toReversed()) {
      try {
        const snapshot = this.open(id)
        this.add(id, snapshot.sizeInBytes, snapshot.lastContainedLogTimestamp)
        return snapshot
      } catch (error) {
        if (!(error instanceof SnapshotDamagedError)) throw error
        this.#disk.rename(this.pathOf(id), `${this.pathOf(id)}.damaged`)
        this.#snapshots = this.#snapshots.filter(snapshot => !sameSnapshot(snapshot.id, id))
        onDamaged(error.message)
      }
    }
    return null
  }

  /** Marks snapshots older than `id` as deleted by renaming them. Returns the paths for `removeDeleted`. */
  forgetBefore(id: SnapshotId): string[] {
    const paths: string[] = []
    for (const snapshot of this.#snapshots) {
      if (compareSnapshots(snapshot.id, id) >= 0) break
      const path = `${this.#directory}/${snapshotFileName(snapshot.id, 'deleted')}`
      this.#disk.rename(this.pathOf(snapshot.id), path)
      paths.push(path)
    }
    this.#snapshots = this.#snapshots.slice(paths.length)
    return paths
  }

  removeDeleted(paths: readonly string[]): void {
    for (const path of paths) removeLeftover(this.#disk, path)
  }

  /**
   * Returns the oldest snapshot to keep, or null to keep all. The newest is always kept. `retentionBytes` covers the
   * log and the snapshots; negative limits mean no limit. This may read snapshot headers from disk.
   */
  oldestToKeep(logBytes: number, retentionBytes: number, retentionMs: number, wallTime: number): SnapshotId | null {
    let total = logBytes + this.#snapshots.reduce((sum, snapshot) => sum + snapshot.sizeInBytes, 0)
    let keepFrom = 0
    for (; keepFrom < this.#snapshots.length - 1; keepFrom++) {
      const snapshot = this.#snapshots[keepFrom]!
      const isTooMuch = retentionBytes >= 0 && total > retentionBytes
      const timestamp = isTooMuch || retentionMs < 0 ? null : this.#timestampOf(snapshot)
      const isTooOld = timestamp !== null && wallTime - timestamp > retentionMs
      if (!isTooMuch && !isTooOld) break
      total -= snapshot.sizeInBytes
    }
    return keepFrom === 0 ? null : this.#snapshots[keepFrom]!.id
  }

  #timestampOf(snapshot: StoredSnapshot): number | null {
    if (snapshot.timestamp === undefined)
      snapshot.timestamp = readSnapshotTimestamp(this.#disk, this.pathOf(snapshot.id))
    return snapshot.timestamp
  }
}
