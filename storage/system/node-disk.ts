import * as fs from 'node:fs'
import {
  type DirectoryEntry,
  type Disk,
  type DiskThreads,
  type Exposure,
  ignoreMissing,
  isMissing,
  type Lock,
  type OpenOptions,
} from '../disk.js'
import { absolutePath, parentOf } from '../durable-directory.js'
import { codeOf, kindOf } from '../file-errors.js'
import { isLeftoverName } from '../file-names.js'
import { addLanes, allowWorkers, offLoop, offLoopOnce } from './node-calls.js'
import { DescriptorCloser, flagsOf, isWindows, writeFully } from './node-descriptors.js'
import { findExposure } from './node-exposure.js'
import { type FileTable, NodeFile } from './node-file.js'
import { ignoreFixedTime, makeFolders, readWholeFile, removeTree, removeTreeNow, secondsOf } from './node-files.js'
import { call, runNow, runOffLoop } from './node-jobs.js'
import { readLimit } from './node-limits.js'
import { loadFileLocks, lockFile } from './node-lock.js'
import { createReplacement } from './node-modes.js'
import { blockThread, patientlyNow, warnOnce } from './node-patience.js'
import { NodeProbe } from './node-probe.js'
import { Replacement } from './node-replacement.js'
import { readSpace } from './node-space.js'
import { keepSpareDescriptors } from './node-spare-descriptors.js'
import { type LockedDirectory, nodeThreads } from './node-threads.js'
import { OpenFiles } from './open-files.js'
import { movedError, PathSteps } from './path-steps.js'
import { WindowsDisk } from './windows-disk.js'

export interface NodeDiskOptions {
  /** How many descriptors may be open, not counting files that the thread pool reads or syncs. */
  readonly openFilesMax?: number
}

/** Creates a `Disk` on the real file system. It opens files on demand and keeps at most `openFilesMax` open. */
export function nodeDisk(options: NodeDiskOptions = {}): Disk {
  // Leave half of the process's descriptors to connections.
  const disk = new NodeDisk(Math.min(options.openFilesMax ?? 4000, Math.floor(readLimit('open files') / 2)))
  return isWindows ? new WindowsDisk(disk, blockThread) : disk
}

/** The mode in which a folder is opened for a sync. Windows needs write access, which other systems refuse. */
const folderAccess = isWindows ? fs.constants.O_RDWR : fs.constants.O_RDONLY

/** Rethrows the error, unless it only means that the file system cannot sync folders, as with some network shares. */
function ignoreNoFolderSync(error: unknown, path: string): void {
  const kind = kindOf(error)
  if (isWindows && !isMissing(error) && !['failed', 'full', 'shortage'].includes(kind)) return
  if (kind !== 'unsupported') throw error
  const risk = 'a power failure may lose new files, unless the file system stores their names at once'
  warnOnce('folder sync', `the file system of ${path} cannot sync folders (${codeOf(error)}): ${risk}`)
}

class NodeDisk implements Disk {
  readonly #table: FileTable
  /** The file descriptors that hold the operating system's file locks, keyed by the locked directory. */
  readonly #locks = new Map<string, LockedDirectory>()

  constructor(openFilesMax: number) {
    // Reserve some descriptors for files that are being closed in the background. Windows closes files synchronously
    // instead, because open files block renames.
    const closingMax = isWindows ? 0 : Math.floor(openFilesMax / 16)
    this.#table = {
      open: new OpenFiles(Math.max(8, openFilesMax - closingMax)),
      closer: new DescriptorCloser(closingMax),
      steps: new PathSteps(),
    }
  }

  threads(): DiskThreads {
    allowWorkers()
    return nodeThreads(this.#table, this.#locks)
  }

  open(path: string, options: OpenOptions = {}): NodeFile {
    return NodeFile.open(this.#table, path, flagsOf(options))
  }

  exists(path: string): boolean {
    return fs.existsSync(path)
  }

  isMountPoint(path: string): boolean {
    // Compare devices, because the table of mounts also lists each folder in systemd's ReadWritePaths=.
    try {
      // The dot triggers an automount.
      const [folder, parent] = [fs.statSync(`${path}/.`, { bigint: true }), fs.statSync(`${path}/..`, { bigint: true })]
      const isRoot = folder.ino === parent.ino
      return folder.dev !== parent.dev || isRoot
    } catch {
      return false
    }
  }

  absolute(path: string): string {
    return absolutePath(path, process.cwd())
  }

  fileSize(path: string): number {
    return patientlyNow('stat', () => fs.statSync(path, { throwIfNoEntry: false }))?.size ?? -1
  }

  list(path: string): readonly DirectoryEntry[] {
    const entries = patientlyNow('readdir', () => fs.readdirSync(path, { withFileTypes: true }))
    const listed = entries.map(entry => ({ name: entry.name, isDirectory: entry.isDirectory() }))
    return listed.sort((left, right) => (left.name < right.name ? -1 : 1))
  }

  readFile(path: string): Buffer {
    return readWholeFile(path)
  }

  replaceFile(path: string, content: Uint8Array): void {
    const temporary = `${path}.tmp`
    const descriptor = runNow(createReplacement(temporary, path))
    try {
      writeFully(descriptor, content, 0, content.length, 0)
      fs.fsyncSync(descriptor)
    } finally {
      fs.closeSync(descriptor)
    }
    this.rename(temporary, path)
    this.syncDirectory(parentOf(path))
  }

  async replaceFileAsync(path: string, content: Uint8Array, isStale?: () => boolean): Promise<void> {
    const replacement = new Replacement(path)
    const isReplaced = await this.#table.steps.during(replacement, () => replacement.run(content, isStale))
    if (isReplaced) await this.syncDirectoryAsync(parentOf(path))
  }

  writeFile(path: string, content: Uint8Array): void {
    const temporary = `${path}.tmp`
    const descriptor = runNow(createReplacement(temporary, path))
    try {
      writeFully(descriptor, content, 0, content.length, 0)
    } finally {
      fs.closeSync(descriptor)
    }
    this.rename(temporary, path)
  }

  rename(from: string, to: string): void {
    this.#table.steps.rename(from, to)
  }

  link(from: string, to: string): void {
    fs.linkSync(from, to)
  }

  remove(path: string): void {
    this.#table.steps.beforeChange(path)
    try {
      if (isLeftoverName(path)) fs.unlinkSync(path)
      else runNow(call('unlink', path))
    } catch (error) {
      ignoreMissing(error)
    }
  }

  removeAsync(path: string): Promise<void> {
    return (isLeftoverName(path) ? offLoopOnce : offLoop)('unlink', path).catch(ignoreMissing)
  }

  removeDirectory(path: string): void {
    this.#table.steps.beforeChange(path)
    removeTreeNow(path)
  }

  removeDirectoryAsync(path: string): Promise<void> {
    return removeTree(path)
  }

  makeDirectory(path: string, isTop = false): void {
    makeFolders(path, isTop ? 'top' : 'data')
  }

  findExposure(path: string, isData: (path: string) => boolean): Promise<Exposure | null> {
    return runOffLoop(findExposure(path, isData, true))
  }

  syncDirectory(path: string): void {
    let descriptor: number | undefined
    try {
      descriptor = runNow(call('open', path, folderAccess, 0))
      fs.fsyncSync(descriptor)
    } catch (error) {
      ignoreNoFolderSync(error, path)
    } finally {
      if (descriptor !== undefined) fs.closeSync(descriptor)
    }
  }

  async syncDirectoryAsync(path: string): Promise<void> {
    let isMoved = false
    const step = { path, beforeChange: () => (isMoved = true) }
    let descriptor: number | undefined
    try {
      descriptor = await this.#table.steps.during(step, () =>
        (isWindows ? offLoopOnce : offLoop)('open', path, folderAccess, 0),
      )
      if (isMoved) throw movedError(path)
      await offLoop('fsync', descriptor)
    } catch (error) {
      ignoreNoFolderSync(error, path)
    } finally {
      if (descriptor !== undefined) await offLoop('close', descriptor)
    }
  }

  modifiedTime(path: string): number {
    return Math.floor(runNow(call('stat', path)).mtimeMs)
  }

  setModifiedTime(path: string, timeMs: number): void {
    try {
      runNow(call('utimes', path, secondsOf(timeMs), secondsOf(timeMs)))
    } catch (error) {
      ignoreFixedTime(error)
    }
  }

  space(path: string): { totalBytes: number; usableBytes: number } {
    return readSpace(path)
  }

  lock(path: string): Lock | null {
    const lock = lockFile(path, loadFileLocks())
    if (lock === null) return null
    // A locked folder is an active log directory. Give it its own system call queues until it is unlocked.
    const removeLanes = addLanes(parentOf(path))
    const releaseSpares = keepSpareDescriptors()
    const probe = new NodeProbe()
    this.#locks.set(parentOf(path), { descriptor: lock.descriptor, probe })
    return {
      release: () => {
        removeLanes()
        releaseSpares()
        this.#locks.delete(parentOf(path))
        probe.close()
        lock.release()
      },
    }
  }
}
