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
  '.zfs',
  '@eadir',
])

/**
 * Whether a system has left this entry. macOS stores the attributes of `NAME` in a file `._NAME` on foreign file
 * systems and in archives. A folder with such a name is data, because the name of a topic may begin with `._`.
 */
export function isSystemEntry({ name, isDirectory }: DirectoryEntry): boolean {
  return NAMES.has(name.toLowerCase()) || (!isDirectory && name.startsWith('._'))
}

/** Lists a folder without the entries that systems leave. */
export function listContent(disk: Pick<Disk, 'list'>, path: string): DirectoryEntry[] {
  return disk.list(path).filter(entry => !isSystemEntry(entry))
}
