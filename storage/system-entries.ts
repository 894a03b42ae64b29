/** Recognizes what operating systems, file managers and file servers leave in folders. None of it is data. */
import type { DirectoryEntry, Disk } from './disk.js'

/** In lower case, because Windows varies the case. */
const NAMES = new Set([
  'lost+found',
  // macOS
  '.ds_store',
  '.localized',
  '.fseventsd',
  '.spotlight-v100',
  '.documentrevisions-v100',
  '.temporaryitems',
  '.trashes',
  // Windows
  'thumbs.db',
  'desktop.ini',
  '$recycle.bin',
  'system volume information',
  // File servers
  '.snapshot',
  '.snapshots',
  '.zfs',
  '@eadir',
])

/**
 * macOS stores the attributes of `NAME` in a file `._NAME` on foreign file systems and in archives. NFS, FUSE and SMB
 * keep a removed file under one of the other names while a program has it open.
 */
const FILE_PREFIX = /^\.(_|nfs|fuse_hidden|smbdelete)/

/** Whether a system has left this entry. A folder with a `FILE_PREFIX` is data, because a topic may have that name. */
export function isSystemEntry({ name, isDirectory }: DirectoryEntry): boolean {
  return NAMES.has(name.toLowerCase()) || (!isDirectory && FILE_PREFIX.test(name))
}

/** Lists a folder without the entries that systems leave. */
export function listContent(disk: Pick<Disk, 'list'>, path: string): DirectoryEntry[] {
  return disk.list(path).filter(entry => !isSystemEntry(entry))
}
