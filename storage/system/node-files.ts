import * as fs from 'node:fs'
import { hasCode, isMissing } from '../disk.js'
import { parentOf } from '../durable-directory.js'
import { isUnavailable } from '../file-errors.js'
import { isSystemEntry } from '../system-entries.js'
import { offLoop, offLoopOnce } from './node-calls.js'
import { runNow } from './node-jobs.js'
import { createFolder, type EntryKind } from './node-modes.js'
import { patientlyNow } from './node-patience.js'

/** Reads a whole file. Adds the path to errors that lack it. */
export function readWholeFile(path: string): Buffer {
  try {
    return patientlyNow('readFile', () => fs.readFileSync(path))
  } catch (error) {
    if (error instanceof Error && !error.message.includes(path)) error.message += ` '${path}'`
    throw error
  }
}

/**
 * Creates a folder and its missing parents, one by one. Node's recursive `mkdir` is not used, because it reports a
 * misleading ENOENT on read-only file systems and hangs on /proc.
 */
export function makeFolders(path: string, kind: EntryKind): void {
  try {
    runNow(createFolder(path, kind))
  } catch (error) {
    // For the root of a drive, Windows reports EPERM instead of EEXIST.
    if (hasCode(error, 'EEXIST', 'EPERM') && fs.statSync(path, { throwIfNoEntry: false })?.isDirectory()) return
    if (!isMissing(error) || fs.existsSync(parentOf(path))) throw error
    makeFolders(parentOf(path), kind)
    runNow(createFolder(path, kind))
  }
}

/** Rethrows the error, unless the file system cannot set times. A file that looks newer only delays cleanups. */
export function ignoreFixedTime(error: unknown): void {
  if (!isUnavailable(error)) throw error
}

/** Converts ms to seconds for `utimes`. Adds a microsecond, so that rounding down cannot lose a millisecond. */
export function secondsOf(timeMs: number): number {
  return (timeMs + 0.001) / 1000
}

/** Removes a file or a folder tree. Node's recursive `rm` is not used, because it reports EMFILE without a code. */
export function removeTreeNow(path: string): void {
  try {
    if (!fs.lstatSync(path).isDirectory()) return fs.unlinkSync(path)
    for (const name of patientlyNow('readdir', () => fs.readdirSync(path))) removeTreeNow(`${path}/${name}`)
    fs.rmdirSync(path)
  } catch (error) {
    if (!isMissing(error)) throw error
  }
}

/**
 * Removes a file or a folder tree off the event loop, one system call at a time. Node's recursive `rm` is not used,
 * because it removes all files concurrently and fills the thread pool. It does not wait for a busy file: it removes all
 * that it can, and rejects with the first error.
 */
export async function removeTree(path: string): Promise<void> {
  try {
    const refusal = await offLoopOnce('unlink', path).catch((error: NodeJS.ErrnoException) => error)
    if (!refusal) return
    // Check whether the path is a folder. The error code of `unlink` for a folder differs between systems.
    if (((await offLoop('lstat', path)).mode & fs.constants.S_IFMT) !== fs.constants.S_IFDIR) throw refusal
    const errors: unknown[] = []
    for (const name of await offLoop('readdir', path)) {
      // Only `rmdir` tells whether such an entry matters. A file server's `.snapshot` is read-only, but no obstacle.
      const mayStay = isSystemEntry({ name, isDirectory: false })
      await removeTree(`${path}/${name}`).catch(error => mayStay || errors.push(error))
    }
    if (errors.length > 0) throw errors[0]
    await offLoopOnce('rmdir', path)
  } catch (error) {
    if (!isMissing(error)) throw error
  }
}
