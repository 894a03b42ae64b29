import { mkdirSync, mkdtempSync, promises, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { readStartTime } from '#storage/system/node-lock.js'
import { FILE_MODE, FOLDER_MODE } from '#storage/system/node-modes.js'

/*
 * Temporary data directories, for brokers whose data is not meant to persist:
 *
 *   <tmpdir>/ottla-Xy12ab/owner.json   the process that uses the directory
 *                         data/        what the broker writes
 */

const PREFIX = 'ottla-'
const OWNER_FILE = 'owner.json'

export interface TemporaryDirectory {
  /** The path of the directory, which is initially empty. */
  readonly path: string
  /** Deletes the directory and its content. Never rejects. */
  remove(): Promise<void>
}

/** The process that owns a directory. The pid alone cannot identify it, because pids are reused. */
interface Owner {
  readonly pid: number
  /** When the process started, as Linux reports it; null on other systems. */
  readonly startTime: string | null
  /** Identifies the machine, boot and container in which `pid` is valid. */
  readonly pidSpace: string
}

/** This process's temporary directories. Any that remain are deleted at exit. */
const directories = new Set<string>()

/** The cleanup of directories left by crashed processes. It starts when the first directory is created. */
let cleaning: Promise<void> | null = null

/**
 * Creates a directory that exists until `remove` is called or the process exits. The first call in a process also
 * deletes the directories of processes that crashed.
 */
export function makeTemporaryDirectory(): TemporaryDirectory {
  const root = mkdtempSync(join(tmpdir(), PREFIX))
  if (directories.size === 0) process.on('exit', removeAll)
  directories.add(root)
  const path = join(root, 'data')
  const pidSpace = currentPidSpace()
  if (pidSpace !== null) {
    const owner: Owner = { pid: process.pid, startTime: readStartTime(process.pid), pidSpace }
    writeFileSync(join(root, OWNER_FILE), JSON.stringify(owner), { mode: FILE_MODE })
  }
  mkdirSync(path, FOLDER_MODE)
  cleaning ??= removeAbandonedDirectories().catch(() => {})
  return { path, remove: () => remove(root) }
}

async function remove(root: string): Promise<void> {
  // Retry, because on Windows a virus scanner may briefly hold a file open.
  await promises.rm(root, { recursive: true, force: true, maxRetries: 3 }).catch(() => {})
  await cleaning
  directories.delete(root)
  if (directories.size === 0) process.off('exit', removeAll)
}

function removeAll(): void {
  for (const root of directories) {
    try {
      rmSync(root, { recursive: true, force: true })
    } catch {
      // Windows may refuse to delete a folder with open files. The next process deletes it.
    }
  }
}

async function removeAbandonedDirectories(): Promise<void> {
  const pidSpace = currentPidSpace()
  if (pidSpace === null) return
  const names = await promises.readdir(tmpdir())
  const roots = names.filter(name => name.startsWith(PREFIX)).map(name => join(tmpdir(), name))
  const abandoned = roots.filter(root => isAbandoned(root, pidSpace))
  // Ignore errors, because another user may own the directory.
  await Promise.all(abandoned.map(root => promises.rm(root, { recursive: true, force: true }).catch(() => {})))
}

/** Whether the directory is ours and its owner process has exited. Returns false when in doubt. */
function isAbandoned(root: string, pidSpace: string): boolean {
  try {
    const owner = JSON.parse(readFileSync(join(root, OWNER_FILE), 'utf8')) as Owner
    return Number.isInteger(owner.pid) && owner.pidSpace === pidSpace && !isRunning(owner)
  } catch {
    return false
  }
}

function isRunning({ pid, startTime }: Owner): boolean {
  try {
    process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH'
  }
  const current = readStartTime(pid)
  return startTime === null || current === null || current === startTime
}

/** Identifies the boot and namespace in which process ids are valid. Returns null if they cannot be read. */
function currentPidSpace(): string | null {
  if (process.platform !== 'linux') return hostname()
  try {
    return `${readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim()} ${readlinkSync('/proc/self/ns/pid')}`
  } catch {
    return null
  }
}
