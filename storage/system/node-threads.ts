import { release } from 'node:os'
import { type DiskThreads, isMissing } from '../disk.js'
import { parentOf } from '../durable-directory.js'
import { isMemorySmall, offLoop, offLoopFor } from './node-calls.js'
import { flagsOf } from './node-descriptors.js'
import { type FileTable, NodeFile } from './node-file.js'
import { ignoreFixedTime, secondsOf } from './node-files.js'
import { NodeGroupWriter } from './node-group-writer.js'
import { runOffLoop } from './node-jobs.js'
import { loadLinuxCalls } from './node-linux-calls.js'
import { createFolder } from './node-modes.js'
import { NodeProbe } from './node-probe.js'
import { readSpaceOffLoop } from './node-space.js'

/** What a disk keeps for a log directory while it holds its lock. */
export interface LockedDirectory {
  /** The descriptor of the lock. */
  readonly descriptor: number | undefined
  readonly probe: NodeProbe
}

/** Creates the asynchronous disk operations that a write queue uses. Opened files are tracked in `table`. */
export function nodeThreads(table: FileTable, locks: ReadonlyMap<string, LockedDirectory>): DiskThreads {
  return {
    open: (path, options = {}) => NodeFile.openAsync(table, path, flagsOf(options)),
    append: (file, chunks) => (file as NodeFile).appendAsync(chunks),
    overwrite: (file, position, chunks) => (file as NodeFile).overwriteAsync(position, chunks),
    truncate: (file, size) => (file as NodeFile).truncateAsync(size),
    close: file => (file as NodeFile).closeAsync(),
    rename: (from, to) => offLoop('rename', from, to),
    link: (from, to) => offLoop('link', from, to),
    list: path => offLoop('readdir', path),
    makeDirectory: path => runOffLoop(createFolder(path), offLoopFor(path)),
    stat,
    setModifiedTime: (path, timeMs) =>
      offLoop('utimes', path, secondsOf(timeMs), secondsOf(timeMs)).catch(ignoreFixedTime),
    space: readSpaceOffLoop,
    isRemote,
    probe: path => locks.get(parentOf(path))?.probe.run(path) ?? probeOnce(path),
    fileSystemSync: path => findFileSystemSync(path, () => locks.get(path)?.descriptor),
    // The threads of Deno do not share descriptors. A small container cannot spare the writers' memory.
    groupWriter: () => (process.versions.deno === undefined && !isMemorySmall() ? new NodeGroupWriter() : null),
  }
}

async function stat(path: string): ReturnType<DiskThreads['stat']> {
  try {
    const { size, mtimeMs } = await offLoop('stat', path)
    return { size, modifiedMs: Math.floor(mtimeMs) }
  } catch (error) {
    if (isMissing(error)) return null
    throw error
  }
}

/** The file systems that depend on a server or on other machines, by the type that statfs reports on Linux. */
const REMOTE_TYPES = {
  nfs: 0x6969,
  fuse: 0x6573_5546,
  cifs: 0xff53_4d42,
  smb2: 0xfe53_4d42,
  ceph: 0x00c3_6400,
  '9p': 0x0102_1997,
  afs: 0x6b41_4653,
  lustre: 0x0bd0_0bd0,
  gpfs: 0x4750_4653,
  gfs2: 0x0116_1970,
  ocfs2: 0x7461_636f,
}

async function isRemote(path: string): Promise<boolean> {
  if (process.platform !== 'linux') return false
  const { type } = await offLoop('statfs', path)
  return Object.values(REMOTE_TYPES).includes(type)
}

/** The file systems on which syncfs makes all writes durable. Since Linux 5.17, it also reports failed writes there. */
const SYNCFS_TYPES = { ext4: 0xef53, xfs: 0x5846_5342, btrfs: 0x9123_683e }
const SYNCFS_RELEASE = '5.17'

/**
 * Returns a function that syncs the file system of `path`, or null if syncfs is not reliable there. It uses the
 * descriptor of the directory's lock, because syncfs reports only errors that occurred after its descriptor was opened.
 */
async function findFileSystemSync(path: string, descriptorOf: () => number | undefined) {
  const isRecent = release().localeCompare(SYNCFS_RELEASE, 'en', { numeric: true }) >= 0
  const calls = process.platform === 'linux' && isRecent && descriptorOf() !== undefined ? loadLinuxCalls() : null
  if (calls === null || !Object.values(SYNCFS_TYPES).includes((await offLoop('statfs', path)).type)) return null
  return () => calls.syncFileSystem(descriptorOf() ?? -1)
}

function probeOnce(path: string): Promise<void> {
  const probe = new NodeProbe()
  probe.close()
  return probe.run(path)
}
