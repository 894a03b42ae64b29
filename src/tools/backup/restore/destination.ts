/**
 * The directories that a restore writes. They are empty, or hold what an interrupted restore has left.
 *
 *   1. Each directory gets a meta.properties that no node accepts (`markRestoring`).
 *   2. The logs are written and synced. The real meta.properties files are held in memory.
 *   3. The real files replace those placeholders, in the metadata log directory last. Finally, the placeholder in the
 *      cluster folder is removed.
 *
 * A node needs all of its directories, and `ottla cluster` needs its folder. So an incomplete restore can never start.
 */
import { join } from 'node:path'
import {
  highWatermarkCheckpointName,
  logStartCheckpointName,
  recoveryPointCheckpointName,
} from '#storage/checkpoints/checkpoint.js'
import { cleanShutdownName, readCleanShutdown } from '#storage/directory/clean-shutdown.js'
import { lockName } from '#storage/directory/log-directory.js'
import type { Disk, Lock } from '#storage/disk.js'
import { makeDurableDirectory } from '#storage/durable-directory.js'
import {
  epochCheckpointName,
  failureMarkerName,
  offsetOfName,
  parseFolderName,
  partitionMetadataName,
} from '#storage/file-names.js'
import { generationName } from '#storage/log/log-generation.js'
import { markRestoring, metaPropertiesName, readMetaProperties, restoringClusterId } from '#storage/meta-properties.js'
import { listContent } from '#storage/system-entries.js'
import { withMethods } from '../../../base/objects.js'
import { Failure } from '../../../kafka-client/failure.js'
import { HISTORY_NAME } from '../../../raft/history/history-files.js'
import { expectUnfinishedRestore } from '../invariants.js'
import { RESTORED_BROKER_EPOCH } from './metadata.js'

/** The folder of a cluster, which has the directories of its nodes. */
export interface ClusterFolder {
  readonly path: string
  /** The file that describes the cluster. */
  readonly fileName: string
  writeFile(disk: Disk, clusterId: string): void
}

/** A directory with only these entries, and those that systems leave, counts as empty. */
const NO_DATA = [lockName, `${lockName}.owner`, `${metaPropertiesName}.tmp`]
const RESTORED_FILES = [
  highWatermarkCheckpointName,
  logStartCheckpointName,
  recoveryPointCheckpointName,
  cleanShutdownName,
  failureMarkerName,
]
const LOG_FILES = [epochCheckpointName, partitionMetadataName, HISTORY_NAME]
const TEMPORARY = /(\.async)?\.tmp$/

function notEmpty(path: string, name: string): Failure {
  return new Failure(`${path} is not empty: it has ${name}. A restore never overwrites data, so use another directory`)
}

export class RestoreDirectories {
  /** A disk wrapper for writing the nodes' files. It defers meta.properties until `finish` and takes no locks. */
  readonly disk: Disk
  readonly #real: Disk
  readonly #directories: readonly string[]
  readonly #folder: ClusterFolder | null
  readonly #held = new Map<string, Buffer>()
  readonly #locks: Lock[] = []

  constructor(disk: Disk, directories: readonly string[], folder: ClusterFolder | null) {
    this.#real = disk
    this.#directories = directories
    this.#folder = folder
    const isHeld = (path: string): boolean => path.endsWith(`/${metaPropertiesName}`)
    this.disk = withMethods(disk, {
      exists: path => (isHeld(path) ? this.#held.has(path) : disk.exists(path)),
      readFile: path => this.#held.get(path) ?? disk.readFile(path),
      replaceFile: (path, content) => {
        if (isHeld(path)) this.#held.set(path, Buffer.from(content))
        else disk.replaceFile(path, content)
      },
      lock: () => ({ release: () => {} }),
    })
  }

  /** Throws unless each directory is empty or holds only leftovers of an unfinished restore. */
  expectNoData(): void {
    const paths = this.#outermost.filter(path => this.#real.exists(path))
    const unfinished = paths.flatMap(path => restoringClusterId(this.#real, path) ?? [])
    for (const path of paths) this.#expectNoDataIn(path, unfinished)
  }

  /** Locks the directories, deletes leftovers of earlier attempts, and marks the restore as unfinished. */
  begin(clusterId: string): void {
    const disk = this.#real
    for (const path of this.#outermost) this.#lock(path)
    this.expectNoData()
    // An interrupted restore may have completed some directories. Mark those as unfinished again first, so that after
    // another crash they are still recognized as leftovers.
    for (const path of this.#outermost) {
      const completed = restoringClusterId(disk, path) === null ? readMetaProperties(disk, path) : null
      if (completed !== null) markRestoring(disk, path, completed.clusterId!)
    }
    // Empty the directories first, because a full disk would have no room for the new marker files.
    for (const path of this.#outermost) this.#empty(path)
    for (const path of this.#outermost) markRestoring(disk, path, clusterId)
    for (const path of this.#folder === null ? [] : this.#directories) {
      // A node's directory inherits the access that an operator has given to the cluster's folder.
      disk.makeDirectory(path)
      this.#lock(path)
      markRestoring(disk, path, clusterId)
    }
  }

  /** Writes the real meta.properties, which lets the nodes start. All logs must be synced first. */
  finish(clusterId: string): void {
    const disk = this.#real
    for (const [path, content] of this.#held) disk.replaceFile(path, content)
    if (this.#folder === null) return
    this.#folder.writeFile(disk, clusterId)
    disk.remove(join(this.#folder.path, metaPropertiesName))
    disk.syncDirectory(this.#folder.path)
  }

  release(): void {
    for (const lock of this.#locks.splice(0)) lock.release()
  }

  get #outermost(): readonly string[] {
    return this.#folder === null ? this.#directories : [this.#folder.path]
  }

  #lock(path: string): void {
    makeDurableDirectory(this.#real, path)
    const lock = this.#real.lock(`${path}/${lockName}`)
    if (lock === null) throw new Failure(`another process is using ${path}`)
    this.#locks.push(lock)
  }

  /** Throws unless the directory is empty or holds only the leftovers of an unfinished restore. */
  #expectNoDataIn(path: string, unfinished: readonly string[]): void {
    const isLeftOver = restoringClusterId(this.#real, path) !== null || this.#isUnused(path, unfinished)
    for (const { name, isDirectory } of this.#entriesOf(path)) {
      const isRestored = isDirectory
        ? parseFolderName(name) !== null
        : [...RESTORED_FILES, metaPropertiesName, this.#folder?.fileName].includes(name.replace(TEMPORARY, ''))
      if (!isLeftOver || !isRestored) throw notEmpty(path, name)
      if (!isDirectory) continue
      // A node directory such as `node-1` is named like a partition directory, but only it has a meta.properties.
      if (this.#real.exists(join(path, name, metaPropertiesName))) this.#expectNoDataIn(join(path, name), unfinished)
      else this.#expectOnlyLogsIn(join(path, name))
    }
  }

  /** Throws unless the folder has only log files. Its name proves nothing: `backup-2025` parses as a partition. */
  #expectOnlyLogsIn(path: string): void {
    for (const { name, isDirectory } of this.#entriesOf(path)) {
      const plain = name.replace(TEMPORARY, '')
      const isRestored = isDirectory
        ? parseFolderName(name) !== null
        : offsetOfName(name) >= 0 || generationName.test(plain) || [...LOG_FILES, ...RESTORED_FILES].includes(plain)
      if (!isRestored) throw notEmpty(path, name)
      if (isDirectory) this.#expectOnlyLogsIn(join(path, name))
    }
  }

  /** Whether this directory was fully written by an interrupted restore, and never used by a node since. */
  #isUnused(path: string, unfinished: readonly string[]): boolean {
    const clusterId = readMetaProperties(this.#real, path)?.clusterId ?? ''
    return unfinished.includes(clusterId) && readCleanShutdown(this.#real, path)?.brokerEpoch === RESTORED_BROKER_EPOCH
  }

  #entriesOf(path: string) {
    try {
      return listContent(this.#real, path).filter(({ name }) => !NO_DATA.includes(name))
    } catch (error) {
      throw (error as NodeJS.ErrnoException).code === 'ENOTDIR' ? new Failure(`${path} is not a directory`) : error
    }
  }

  #empty(path: string): void {
    const disk = this.#real
    const entries = this.#entriesOf(path)
    if (entries.length > 0) expectUnfinishedRestore(disk, path)
    for (const { name, isDirectory } of entries) {
      const entry = join(path, name)
      if (isDirectory) {
        // Remove meta.properties first, so that a half-deleted directory does not look like a node's data.
        if (disk.exists(join(entry, metaPropertiesName))) disk.remove(join(entry, metaPropertiesName))
        disk.removeDirectory(entry)
      } else if (name !== metaPropertiesName) disk.remove(entry)
    }
  }
}
