/**
 * Creates all files and folders, and decides who else may use them. The umask plays no part in that, because it belongs
 * to the process, which may be a user's test.
 *
 * A new file has mode 600, and a new folder 700. Two kinds of folder pass more access on to their new entries:
 *
 * - A folder that is *shared* gives its group the access that the group has to the folder. A folder is shared if it has
 *   the setgid bit, as a volume with `fsGroup` has, or if it has permissions for its group and none for others. With
 *   POSIX ACLs, the group's bits are the mask, so default ACLs take effect too.
 * - What root creates in another user's folder belongs to that user, who would otherwise be locked out after
 *   `sudo ottla format`. Folders with the sticky bit are public places, whose owner gets nothing.
 *
 * Changes of modes and owners may fail silently, because some file systems have neither. The entry then stays closed.
 */
import { constants } from 'node:fs'
import { hasCode } from '../disk.js'
import { parentOf } from '../durable-directory.js'
import { attempt, call, type SystemJob } from './node-jobs.js'

export const FILE_MODE = 0o600
export const FOLDER_MODE = 0o700
export const SETGID = 0o2000
const STICKY = 0o1000
const GROUP = 0o070
const OTHERS = 0o007
const { O_CREAT, O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_RDONLY, O_WRONLY } = constants

/**
 * What a new entry is:
 *
 *   data     an entry of a folder that holds Ottla's data
 *   top      an entry of any folder that the user has named. Only the setgid bit shares that folder, because 750 is
 *            also the default mode of home folders.
 *   secret   a key or a password in any folder. It inherits nothing.
 */
export type EntryKind = 'data' | 'top' | 'secret'

/** A mode, and the ids of an owner and a group. As for chown, -1 leaves an id as it is. */
interface Access {
  readonly mode: number
  readonly uid: number
  readonly gid: number
}

/** The process's user id; undefined on Windows, where new files inherit the ACL of their folder. */
const ownUser = (): number | undefined => process.geteuid?.()

/** Returns what a new entry at `path` gets from its folder. The mode has the group's bits, and the setgid bit. */
function* findInherited(path: string, kind: EntryKind): SystemJob<Access> {
  const folder = kind === 'secret' || ownUser() === undefined ? null : yield* attempt(call('stat', parentOf(path)))
  if (folder === null) return { mode: 0, uid: -1, gid: -1 }
  const hasSetgid = (folder.mode & SETGID) !== 0
  const isShared = hasSetgid || (kind === 'data' && (folder.mode & OTHERS) === 0 && (folder.mode & GROUP) !== 0)
  const isForOwner = ownUser() === 0 && folder.uid !== 0 && (folder.mode & STICKY) === 0
  // With the setgid bit, the system itself gives the entry the folder's group.
  const needsGroup = isForOwner || (isShared && !hasSetgid && folder.gid !== process.getegid!())
  return {
    mode: isShared ? folder.mode & (SETGID | GROUP) : 0,
    uid: isForOwner ? folder.uid : -1,
    gid: needsGroup ? folder.gid : -1,
  }
}

function* inherit(descriptor: number, path: string, kind: EntryKind): SystemJob<void> {
  const { mode, uid, gid } = yield* findInherited(path, kind)
  if (gid !== -1) yield* attempt(call('fchown', descriptor, uid, gid))
  if ((mode & 0o060) !== 0) yield* attempt(call('fchmod', descriptor, FILE_MODE | (mode & 0o060)))
}

/** Creates a file, and returns its descriptor. Throws if the file exists. */
export function* createFile(path: string, flags: number): SystemJob<number> {
  const descriptor = yield* openNew(path, flags)
  yield* inherit(descriptor, path, 'data')
  return descriptor
}

/** Opens a file, which is created if it is missing. An existing file keeps its mode. */
export function* openOrCreate(path: string, flags: number): SystemJob<number> {
  return (yield* unlessPresent(createFile(path, flags))) ?? (yield* call('open', path, flags | O_CREAT, FILE_MODE))
}

/**
 * Creates the file `temporary` for writing, which is to be renamed to `path`. It gets the mode and the owners of the
 * file that it will replace, except that a secret is never open to others.
 */
export function* createReplacement(temporary: string, path: string, kind: EntryKind = 'data'): SystemJob<number> {
  let descriptor = yield* unlessPresent(openNew(temporary, O_WRONLY))
  if (descriptor === null) {
    // A crash has left this file, and somebody may have it open for reading.
    yield* call('unlink', temporary)
    descriptor = yield* openNew(temporary, O_WRONLY)
  }

  const old = ownUser() === undefined ? null : yield* attempt(call('stat', path))
  // Outside our own folders, another user may have planted the file in order to get its successor.
  if (old === null || !(old.uid === ownUser() || (ownUser() === 0 && kind === 'data'))) {
    yield* inherit(descriptor, path, kind)
    return descriptor
  }

  let mode = old.mode & (kind === 'secret' ? 0o660 : 0o666)
  if (old.uid !== ownUser() || ((mode & GROUP) !== 0 && old.gid !== process.getegid!())) {
    // Do not give our own group the access that was meant for another one.
    if ((yield* attempt(call('fchown', descriptor, old.uid, old.gid))) === null) mode &= ~GROUP | ((mode & OTHERS) << 3)
  }
  if (mode !== FILE_MODE) yield* attempt(call('fchmod', descriptor, FILE_MODE | mode))
  return descriptor
}

/** O_EXCL proves that the file is new, so that we never change an existing file, or the target of a link. */
function openNew(path: string, flags: number): SystemJob<number> {
  return call('open', path, flags | O_CREAT | O_EXCL, FILE_MODE)
}

function* unlessPresent(creation: SystemJob<number>): SystemJob<number | null> {
  try {
    return yield* creation
  } catch (error) {
    if (hasCode(error, 'EEXIST')) return null
    throw error
  }
}

/** Creates one folder. Throws if it exists. */
export function* createFolder(path: string, kind: EntryKind = 'data'): SystemJob<void> {
  const inherited = yield* findInherited(path, kind)
  const mode = FOLDER_MODE | (inherited.mode & GROUP)
  yield* call('mkdir', path, mode)
  if (mode === FOLDER_MODE && inherited.gid === -1) return

  const descriptor = yield* attempt(call('open', path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0))
  if (descriptor === null) return
  if (inherited.gid !== -1) yield* attempt(call('fchown', descriptor, inherited.uid, inherited.gid))
  // Add the bits that the umask has removed. But a chmod by somebody outside the folder's group would clear the setgid
  // bit, and the group would then get none of the folder's files.
  const made = yield* attempt(call('fstat', descriptor))
  if (made !== null && (made.mode & mode) !== mode && ((made.mode & SETGID) === 0 || mayKeepSetgid(made.gid))) {
    yield* attempt(call('fchmod', descriptor, mode | (made.mode & SETGID)))
  }
  yield* attempt(call('close', descriptor))
}

function mayKeepSetgid(gid: number): boolean {
  // Deno lacks getgroups.
  return ownUser() === 0 || gid === process.getegid!() || process.getgroups?.().includes(gid) === true
}
