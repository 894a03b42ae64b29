import * as fs from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { noteFallback, requireTested } from '#protocol/records/native-package.js'
import { valueOr } from '../control-flow.js'
import { hasCode, type Lock } from '../disk.js'
import { runNow } from './node-jobs.js'
import { openOrCreate } from './node-modes.js'

const lockPackage = 'fs-native-extensions'

/** The package versions that may be loaded: the one in package.json, and other tested versions. */
export const lockPackageVersions = ['1.5.0', '1.5.1', '1.6.0']

/** The native API of `fs-native-extensions`. Its OFD locks conflict with other processes' fcntl locks. */
export interface FileLocks {
  /** Takes the lock, or throws an Error with the code EAGAIN if it is held already. */
  tryLock(descriptor: number, offset: number, length: number, exclusive: boolean): void
}

export interface NodeLock extends Lock {
  /** The file descriptor that holds the lock, if it is a file lock of the operating system. */
  readonly descriptor?: number
}

let loaded: FileLocks | null | undefined

/** Returns the native file lock API, loading its package on first use; null if it is unavailable. */
export function loadFileLocks(): FileLocks | null {
  if (loaded !== undefined) return loaded
  try {
    // Refuse Deno: the package loads there, but its first call crashes the process.
    if (process.versions.deno !== undefined) throw new Error(`Deno lacks functions that ${lockPackage} needs`)
    loaded = requireFileLocks(createRequire(import.meta.url))
  } catch (error) {
    noteFallback('only processes of Ottla respect the locks of log directories', error)
    loaded = null
  }
  return loaded
}

type Require = ((id: string) => unknown) & { resolve(id: string): string }

/** Loads the native package. Throws if it is missing, has an untested version, or does not support this platform. */
export function requireFileLocks(require: Require): FileLocks {
  // Load the file directly, because the package's own search for it takes longer than everything else at start.
  // The package does not export that file, and exports its manifest only under this name.
  const manifest = require.resolve(`${lockPackage}/package`)
  const file = join(dirname(manifest), 'prebuilds', `${process.platform}-${process.arch}`, `${lockPackage}.node`)
  const locks = requireTested(require, lockPackage, file, lockPackageVersions, manifest) as Partial<FileLocks>
  if (typeof locks.tryLock !== 'function') throw new Error(`${file} has no tryLock`)
  return locks as FileLocks
}

/** Locks a file, which is created if it is missing; returns null if the file is locked already. */
export function lockFile(path: string, locks: FileLocks | null): NodeLock | null {
  return locks === null ? lockWithoutNative(path) : lockWithNative(path, locks)
}

/** Takes a native lock. It conflicts with Kafka's fcntl lock, and with a second lock from this same process. */
function lockWithNative(path: string, locks: FileLocks): NodeLock | null {
  const descriptor = runNow(openOrCreate(path, fs.constants.O_RDWR))
  try {
    locks.tryLock(descriptor, 0, 0, true)
  } catch (error) {
    fs.closeSync(descriptor)
    // Windows reports the lock of another process as EBUSY, and SMB as EACCES.
    if (hasCode(error, 'EAGAIN', 'EBUSY', 'EACCES')) return null
    throw error
  }
  const lock = { descriptor, release: () => fs.closeSync(descriptor) }
  // Check the owner file too. An Ottla process without the native package uses that file instead of a lock.
  if (!fs.existsSync(ownerOf(path)) || !isOwnerAlive(ownerOf(path))) return lock
  lock.release()
  return null
}

const ownerOf = (path: string): string => `${path}.owner`

/**
 * Locks a file without the native package, by writing our process id to `<path>.owner`. That excludes other Ottla
 * processes. On Linux, the kernel's lock table also reveals a running Kafka, but a Kafka that starts later is not
 * excluded.
 */
function lockWithoutNative(path: string): Lock | null {
  fs.closeSync(runNow(openOrCreate(path, fs.constants.O_RDWR)))
  if (isLockedByOther(path)) return null
  const owner = ownerOf(path)
  const mine = `${owner}.${process.pid}`
  fs.closeSync(runNow(openOrCreate(mine, fs.constants.O_WRONLY)))
  fs.writeFileSync(mine, `${process.pid} ${readStartTime(process.pid) ?? ''} ${ownerOf(fs.realpathSync(path))}\n`)
  try {
    for (let attempt = 0; attempt < 2; attempt++) {
      try {
        fs.linkSync(mine, owner) // A link is atomic, and fails if the owner file exists.
        return { release: () => fs.rmSync(owner, { force: true }) }
      } catch (error) {
        if (!hasCode(error, 'EEXIST')) throw error
      }
      if (isOwnerAlive(owner)) return null
      fs.rmSync(owner, { force: true })
    }
    return null
  } finally {
    fs.rmSync(mine, { force: true })
  }
}

function isOwnerAlive(owner: string): boolean {
  try {
    const [pid = '', start = '', ...pathParts] = fs.readFileSync(owner, 'utf8').trim().split(' ')
    // A power failure can leave the file empty. The id 0 would mean our own process group, which is always alive.
    if (pid === '') return false
    if (isCopyOf(owner, pathParts.join(' '))) return false
    process.kill(Number(pid), 0)
    const current = readStartTime(Number(pid))
    return start === '' || current === null || current === start
  } catch (error) {
    // Rethrow Deno's permission error, which does not mean that the owner has exited.
    if ((error as Error).name === 'NotCapable') throw error
    return hasCode(error, 'EPERM')
  }
}

/** Whether an owner file was copied with its directory: the `original` that it names is another, equal file. */
function isCopyOf(owner: string, original: string): boolean {
  try {
    const here = fs.statSync(owner, { bigint: true })
    const there = fs.statSync(original, { bigint: true })
    return (
      (here.dev !== there.dev || here.ino !== there.ino) && fs.readFileSync(owner).equals(fs.readFileSync(original))
    )
  } catch {
    return false // The directory may have been renamed, or the file names no original.
  }
}

/** When a process started, in the kernel's ticks. This tells a process apart from an earlier one with the same id. */
export function readStartTime(pid: number): string | null {
  const text = valueOr(() => fs.readFileSync(`/proc/${pid}/stat`, 'latin1'), '')
  // Find field 22. Skip past the program name in parentheses before splitting, because the name may contain spaces.
  return text.replace(/^.*\) /s, '').split(' ')[19] ?? null
}

function isLockedByOther(path: string): boolean {
  try {
    const inode = fs.statSync(path).ino
    return fs
      .readFileSync('/proc/locks', 'utf8')
      .split('\n')
      .some(line => / (POSIX|OFDLCK) /.test(line) && line.includes(`:${inode} `))
  } catch {
    return false // /proc is not available.
  }
}
