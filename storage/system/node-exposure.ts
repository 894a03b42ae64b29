/** Finds out whether every user of the machine can read the data in a folder, as with the modes 755 and 644. */
import { constants } from 'node:fs'
import type { Exposure } from '../disk.js'
import { attempt, call, type SystemJob } from './node-jobs.js'
import { SETGID } from './node-modes.js'

/** Limits the work in a large folder. An old folder is open throughout, so its first entries show that. */
const ENTRIES_MAX = 1000
const { S_IFDIR, S_IFMT, S_IFREG, S_IROTH, S_IXOTH } = constants

/** `isData` gets paths relative to the folder. Returns null if the data is closed, or cannot be examined. */
export function* findExposure(path: string, isData: (path: string) => boolean): SystemJob<Exposure | null> {
  const user = process.geteuid?.()
  const folder = user === undefined ? null : yield* attempt(call('stat', path))
  if (folder === null) return null
  const isShared = (folder.mode & SETGID) !== 0
  // This is a volume with `fsGroup`. Only the containers of its pod see it, and they all have that group.
  if (isShared && process.env.KUBERNETES_SERVICE_HOST !== undefined) return null
  if (!(yield* attempt(isReachable(path))) || !(yield* hasReadableData(path, isData))) return null
  return { isShared, isOwn: folder.uid === user }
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
