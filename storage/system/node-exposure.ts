/** Finds out whether every user of the machine can read the data in a folder, as with the modes 755 and 644. */
import { constants } from 'node:fs'
import type { Exposure } from '../disk.js'
import { attempt, call, type SystemJob } from './node-jobs.js'
import { SETGID } from './node-modes.js'

/** Limits the work in a large folder. An old folder is open throughout, so its first entries show that. */
const ENTRIES_MAX = 1000
const { S_IFDIR, S_IFMT, S_IFREG, S_IROTH, S_IWOTH, S_IXOTH } = constants
/** With this bit, only the owner of an entry can remove or rename it. */
const STICKY = 0o1000

/**
 * `isData` gets paths relative to the folder. Returns null if the data is closed, or cannot be examined. With
 * `countsWrites`, a folder of ours also counts if every user can replace its entries, as with the mode 777.
 */
export function* findExposure(
  path: string,
  isData: (path: string) => boolean,
  countsWrites = false,
): SystemJob<Exposure | null> {
  const user = process.geteuid?.()
  const folder = user === undefined ? null : yield* attempt(call('stat', path))
  if (folder === null) return null
  const isShared = (folder.mode & SETGID) !== 0
  // This is a volume with `fsGroup`. Only the containers of its pod see it, and they all have that group.
  const isInPod = process.env.KUBERNETES_SERVICE_HOST !== undefined
  if ((isShared && isInPod) || !(yield* attempt(isReachable(path)))) return null
  const isOwn = folder.uid === user
  // An `emptyDir` of a pod always has the mode 777.
  const isWritable = countsWrites && isOwn && !isInPod && (folder.mode & (S_IWOTH | STICKY)) === S_IWOTH
  return isWritable || (yield* hasReadableData(path, isData)) ? { isShared, isOwn } : null
}

/** Whether others may enter the folder and all its parents. It appends '..', so that links are followed. */
function* isReachable(path: string): SystemJob<boolean> {
  for (let at = path, below = ''; ; at += '/..') {
    const { mode, dev, ino } = yield* call('stat', at)
    if ((mode & S_IXOTH) === 0) return false
    if (below === `${dev}:${ino}`) return true
    below = `${dev}:${ino}`
  }
}

function* hasReadableData(root: string, isData: (path: string) => boolean): SystemJob<boolean> {
  let left = ENTRIES_MAX
  function* search(prefix: string): SystemJob<boolean> {
    // Ignore errors, because files come and go meanwhile.
    for (const name of (yield* attempt(call('readdir', `${root}/${prefix}`)))?.sort() ?? []) {
      if (left-- <= 0) return false
      const mode = (yield* attempt(call('lstat', `${root}/${prefix}${name}`)))?.mode ?? 0
      if ((mode & S_IFMT) === S_IFREG && (mode & S_IROTH) !== 0 && isData(prefix + name)) return true
      if ((mode & S_IFMT) === S_IFDIR && (mode & S_IXOTH) !== 0 && (yield* search(`${prefix}${name}/`))) return true
    }
    return false
  }
  return yield* search('')
}
