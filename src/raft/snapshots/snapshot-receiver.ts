import type { Disk, File } from '#storage/disk.js'
import type { SnapshotId } from '../../metadata/metadata-log.js'
import {
  type OpenedSnapshot,
  openSnapshotBytes,
  SnapshotDamagedError,
  sameSnapshot,
  snapshotFileName,
} from '../../metadata/snapshot-file.js'
import type { Logger } from '../../runtime/ports.js'
import type { RaftLog } from '../log/raft-log.js'
import { expectCovered } from '../machine/log-invariants.js'
import type { SnapshotStore } from './snapshot-store.js'

/**
 * Receives a snapshot from the leader in chunks, then replaces the log with it. The chunks are also kept in memory, so
 * that installation needs no disk read. This is affordable because they are smaller than the resulting image.
 */
export class SnapshotReceiver {
  readonly #disk: Disk
  readonly #log: RaftLog
  readonly #snapshots: SnapshotStore
  readonly #logger: Logger
  #file: File | null = null
  #id: SnapshotId | null = null
  #parts: Buffer[] = []

  constructor(log: RaftLog, snapshots: SnapshotStore, logger: Logger) {
    this.#disk = log.io.disk
    this.#log = log
    this.#snapshots = snapshots
    this.#logger = logger
  }

  /** Appends a part. Position 0 starts a new file. */
  write(id: SnapshotId, position: number, bytes: Buffer): void {
    if (position === 0) {
      this.discard()
      this.#id = id
      this.#disk.remove(this.#partPath(id))
      this.#file = this.#disk.open(this.#partPath(id), { create: true })
    }
    const file = this.#file
    if (file === null || this.#id === null || !sameSnapshot(this.#id, id) || file.size !== position) {
      throw new Error(`unexpected part of snapshot ${id.endOffset}-${id.epoch} at position ${position}`)
    }
    file.append([bytes])
    this.#parts.push(Buffer.from(bytes))
  }

  /**
   * Verifies the snapshot, makes it durable and restarts the log at its end offset. If the snapshot is damaged, deletes
   * it and returns null. `beforeReplacing` is called after verification, before the log changes.
   */
  install(id: SnapshotId, beforeReplacing: (snapshot: OpenedSnapshot) => void): OpenedSnapshot | null {
    const file = this.#file
    if (file === null) throw new Error(`snapshot ${id.endOffset}-${id.epoch} was not received`)
    const directory = this.#log.directoryPath
    file.syncNow()

    const path = this.#snapshots.pathOf(id)
    let snapshot: OpenedSnapshot
    try {
      snapshot = openSnapshotBytes(id, path, Buffer.concat(this.#parts.splice(0)))
    } catch (error) {
      if (!(error instanceof SnapshotDamagedError)) throw error
      this.#logger.error({ directory }, `the leader sent a damaged metadata snapshot: ${error.message}`)
      this.discard()
      return null
    }

    beforeReplacing(snapshot)
    file.close()
    this.#file = null
    this.#disk.rename(this.#partPath(id), path)
    this.#disk.syncDirectory(directory)
    this.#snapshots.add(id, snapshot.sizeInBytes, snapshot.lastContainedLogTimestamp)

    expectCovered(id.endOffset, this.#snapshots.all)
    // After a crash here, the next start finds a snapshot beyond the end of the log and completes the installation.
    this.#log.truncateFullyAndStartAt(id.endOffset)
    this.#snapshots.removeDeleted(this.#snapshots.forgetBefore(id))

    this.#logger.info(
      { directory, ...id },
      `installed a metadata snapshot from the leader: the log continues at offset ${id.endOffset}`,
    )
    return snapshot
  }

  /** Deletes the parts received so far. */
  discard(): void {
    this.#parts = []
    if (this.#file === null || this.#id === null) return
    this.#file.close()
    this.#disk.remove(this.#partPath(this.#id))
    this.#file = null
    this.#id = null
  }

  #partPath(id: SnapshotId): string {
    return `${this.#log.directoryPath}/${snapshotFileName(id, 'partial')}`
  }
}
