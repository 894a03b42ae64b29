import * as systemPaths from 'node:path'
import { type Disk, hasCode } from './disk.js'

type PathRules = Pick<typeof systemPaths, 'dirname' | 'resolve' | 'sep'>

/** Returns the parent folder of a path: '.' for a bare name, and the path itself for a root or a drive. */
export function parentOf(path: string, paths: PathRules = systemPaths): string {
  return paths.dirname(path)
}

/** The absolute path without repeated separators. As in Kafka, it keeps '.' and '..', except on Windows. */
export function absolutePath(path: string, workingDirectory: string, paths: PathRules = systemPaths): string {
  if (paths.sep === '\\') return paths.resolve(workingDirectory, path)
  const whole = path.startsWith('/') ? path : `${workingDirectory}/${path}`
  return whole.replace(/\/{2,}/g, '/').replace(/(?<=.)\/$/, '')
}

/**
 * Creates a folder that the user has named, and its missing parents, and syncs them. An existing folder is synced too:
 * the process that created it may have crashed before syncing.
 *
 * For example, given `a/b/c` where only `a` exists, it creates `b` and `c` and then syncs their parents, `a/b` and `a`.
 */
export function makeDurableDirectory(disk: Disk, path: string): void {
  const parents: string[] = []
  for (let at = path; at !== parentOf(at) && (at === path || !disk.exists(at));) {
    at = parentOf(at)
    parents.push(at)
  }
  disk.makeDirectory(path, true)
  for (const parent of parents) {
    try {
      disk.syncDirectory(parent)
    } catch (error) {
      // Ignore permission errors: the broker may be allowed to use a folder but not to open its parent.
      if (!hasCode(error, 'EACCES', 'EPERM')) throw error
    }
  }
}
