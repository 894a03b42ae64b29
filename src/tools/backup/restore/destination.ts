/**
 * The directories that a restore writes. They are empty, or hold what an interrupted restore has left.
 *
 *   1. Each directory gets a meta.properties that no node accepts (`markRestoring`).
 *   2. The logs are written and synced. The real meta.properties wait in memory.
 *   3. They replace the marks, that of the metadata log last. Then the folder of a cluster loses its mark.
 *
 * A node needs all of its directories, and `ottla cluster` needs its folder. So whenever the process ends, nothing
 * starts unless everything is there.
 */
import { join } from 'node:path'
import {
  highWatermarkCheckpointName,
  logStartCheckpointName,
  recoveryPointCheckpointName,
} from '#storage/directory/checkpoint.js'
import { cleanShutdownName, readCleanShutdown } from '#storage/directory/clean-shutdown.js'
import { makeDurableDirectory } from '#storage/directory/durable-directory.js'
import { lockName } from '#storage/directory/log-directory.js'
import {
  markRestoring,
  metaPropertiesName,
  readMetaProperties,
  restoringClusterId,
} from '#storage/directory/meta-properties.js'
import type { Disk, Lock } from '#storage/disk.js'
import { epochCheckpointName, offsetOfName, parseFolderName, partitionMetadataName } from '#storage/file-names.js'
import { generationName } from '#storage/log/log-generation.js'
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

/** A directory with only these entries counts as empty. */
const NO_DATA = [lockName, 'lost+found', `${metaPropertiesName}.tmp`]
const RESTORED_FILES = [
  highWatermarkCheckpointName,
  logStartCheckpointName,
  recoveryPointCheckpointName,
  cleanShutdownName,
]
const LOG_FILES = [epochCheckpointName, partitionMetadataName, HISTORY_NAME]
const TEMPORARY = /(\.async)?\.tmp$/

function notEmpty(path: string, name: string): Failure {
  return new Failure(`${path} is not empty: it has ${name}. A restore never overwrites data, so use another directory`)
}

export class RestoreDirectories {
  /** The disk for formatting and for the logs. It keeps meta.properties in memory, and takes no further locks. */
  readonly disk: Disk
  readonly #real: Disk
  readonly #directories: readonly string[]
  readonly #folder: ClusterFolder | null
  readonly #held = new Map<string, Buffer>()
  readonly #locks: Lock[] = []

  /** Changes no file. */
  constructor(disk: Disk, directories: readonly string[], folder: ClusterFolder | null) {
    this.#real = disk
    this.#directories = directories
    this.#folder = folder
    const isHeld = (path: string): boolean => path.endsWith(`/${metaPropertiesName}`)
    const own: Partial<Disk> = {
      exists: path => (isHeld(path) ? this.#held.has(path) : disk.exists(path)),
      readFile: path => this.#held.get(path) ?? disk.readFile(path),
      replaceFile: (path, content) => {
        if (isHeld(path)) this.#held.set(path, Buffer.from(content))
        else disk.replaceFile(path, content)
      },
      lock: () => ({ release: () => {} }),
    }
    this.disk = new Proxy(disk, {
      get: (target, name) => Reflect.get(own, name) ?? Reflect.get(target, name)?.bind(target),
    })
  }

  /** Throws if a directory has anything that an unfinished restore did not write. */
  expectNoData(): void {
    const paths = this.#outermost.filter(path => this.#real.exists(path))
    const unfinished = paths.flatMap(path => restoringClusterId(this.#real, path) ?? [])
    for (const path of paths) this.#expectNoDataIn(path, unfinished)
  }

  /** Locks the directories, removes what an earlier attempt has left, and marks them. */
  begin(clusterId: string): void {
    const disk = this.#real
    for (const path of this.#outermost) this.#lock(path)
    this.expectNoData()
    // A directory that the earlier attempt has completed is known as such only by the marks of the others.
    for (const path of this.#outermost) {
      const completed = restoringClusterId(disk, path) === null ? readMetaProperties(disk, path) : null
      if (completed !== null) markRestoring(disk, path, completed.clusterId!)
    }
    // The new marks come afterwards, because the disk may be full.
    for (const path of this.#outermost) this.#empty(path)
    for (const path of this.#outermost) markRestoring(disk, path, clusterId)
    for (const path of this.#folder === null ? [] : this.#directories) {
      this.#lock(path)
      markRestoring(disk, path, clusterId)
    }
  }

  /** Call it when all logs are synced. */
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

  /** `unfinished` has the cluster ids of the unfinished restores among the directories. */
  #expectNoDataIn(path: string, unfinished: readonly string[]): void {
    const isLeftOver = restoringClusterId(this.#real, path) !== null || this.#isUnused(path, unfinished)
    for (const { name, isDirectory } of this.#entriesOf(path)) {
      const isRestored = isDirectory
        ? parseFolderName(name) !== null
        : [...RESTORED_FILES, metaPropertiesName, this.#folder?.fileName].includes(name.replace(TEMPORARY, ''))
      if (!isLeftOver || !isRestored) throw notEmpty(path, name)
      if (!isDirectory) continue
      // The directory of a node in the folder of a cluster has a name like that of a partition.
      if (this.#real.exists(join(path, name, metaPropertiesName))) this.#expectNoDataIn(join(path, name), unfinished)
      else this.#expectOnlyLogsIn(join(path, name))
    }
  }

  /** A user's folder, such as `backup-2025-01-31`, may also have the name of a partition. Its content shows that. */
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

  /** Whether one of these restores has completed the directory, and no node has started with it. */
  #isUnused(path: string, unfinished: readonly string[]): boolean {
    const clusterId = readMetaProperties(this.#real, path)?.clusterId ?? ''
    return unfinished.includes(clusterId) && readCleanShutdown(this.#real, path)?.brokerEpoch === RESTORED_BROKER_EPOCH
  }

  #entriesOf(path: string) {
    try {
      return this.#real.list(path).filter(({ name }) => !NO_DATA.includes(name))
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
        // The rest of a node's directory must not look like the data of a node if this process is killed.
        if (disk.exists(join(entry, metaPropertiesName))) disk.remove(join(entry, metaPropertiesName))
        disk.removeDirectory(entry)
      } else if (name !== metaPropertiesName) disk.remove(entry)
    }
  }
}
