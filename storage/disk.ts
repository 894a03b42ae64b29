import { codeOf, kindOf } from './file-errors.js'

/**
 * The interface for all file access. Most methods are synchronous, and block on the real file system. Logs therefore
 * use `DirectoryIo.disk`, an implementation that does not block the event loop.
 *
 * Every method throws or rejects with the operating system's error, including its `code` (ENOSPC, EIO, ...).
 * file-errors.ts says what each error leads to.
 */
export interface Disk {
  /** Opens a file for reading and, unless `readOnly` is set, writing. `create` creates a missing file. */
  open(path: string, options?: OpenOptions): File
  exists(path: string): boolean
  /** Whether a folder is the top of a file system; false if it cannot be examined. */
  isMountPoint?(path: string): boolean
  /** The absolute form of a path. Links, '.' and '..' are not resolved. */
  absolute(path: string): string
  /** The size of a file, without opening it; -1 if it does not exist. */
  fileSize(path: string): number
  /** The entries of a folder with their names (not paths), sorted. */
  list(path: string): readonly DirectoryEntry[]
  /** Reads the whole content of a small file. */
  readFile(path: string): Buffer
  /**
   * Replaces a small file so that a crash leaves either the old or the new content. It writes and syncs a temporary
   * file, renames it, and syncs the folder.
   */
  replaceFile(path: string, content: Uint8Array): void
  /**
   * Like `replaceFile`, but waits for the device off the event loop. Only one call per path may run at a time.
   * `isStale` is called just before the new content replaces the old. If it returns true, the old content stays.
   */
  replaceFileAsync(path: string, content: Uint8Array, isStale?: () => boolean): Promise<void>
  /** Replaces a small file through a rename, without syncing. The change is atomic unless the OS crashes. */
  writeFile(path: string, content: Uint8Array): void
  rename(from: string, to: string): void
  /** Creates a hard link. Some file systems do not support that. */
  link?(from: string, to: string): void
  /** Removes a file; no error if it is not there. */
  remove(path: string): void
  /** Like `remove`, but off the event loop, because freeing the blocks of a large file is slow. */
  removeAsync(path: string): Promise<void>
  /** Removes a folder and its content. It is no error if the folder does not exist. */
  removeDirectory(path: string): void
  removeDirectoryAsync(path: string): Promise<void>
  /**
   * Creates a folder and its missing parents. It is no error if the folder exists. `isTop` says that the parent is any
   * folder of the user's, from which the new one inherits less access (system/node-modes.ts).
   */
  makeDirectory(path: string, isTop?: boolean): void
  /** Finds out whether every user can read a file in the folder for whose relative path `isData` is true. */
  findExposure?(path: string, isData: (path: string) => boolean): Promise<Exposure | null>
  /** Makes names created, renamed or removed in a folder durable. */
  syncDirectory(path: string): void
  syncDirectoryAsync(path: string): Promise<void>
  /** Returns the modification time, ms since 1970. The file must exist. */
  modifiedTime(path: string): number
  setModifiedTime(path: string, timeMs: number): void
  /** The total and the free bytes of the file system that contains a folder; -1 if it does not tell. */
  space(path: string): { totalBytes: number; usableBytes: number }
  /**
   * Takes an exclusive lock on a file, which is created if it is missing. The lock is held until `release`. Returns
   * null if another process holds it.
   */
  lock(path: string): Lock | null
  /** Returns the asynchronous operations that a write queue needs; null if this disk cannot offer them. */
  threads?(): DiskThreads | null
}

/**
 * Asynchronous forms of the synchronous methods of `Disk` and `File`. Each `file` must come from the same disk. The
 * caller limits how many operations run at once, and never runs two that change the same file.
 */
export interface DiskThreads {
  open(path: string, options?: OpenOptions): Promise<File>
  append(file: File, chunks: readonly Uint8Array[]): Promise<void>
  /** Writes the chunks at `position`, and resolves when they are on the device. */
  overwrite(file: File, position: number, chunks: readonly Uint8Array[]): Promise<void>
  truncate(file: File, size: number): Promise<void>
  close(file: File): Promise<void>
  rename(from: string, to: string): Promise<void>
  link(from: string, to: string): Promise<void>
  /** The names in a folder. */
  list(path: string): Promise<readonly string[]>
  /** Creates one folder. Rejects if it exists. */
  makeDirectory(path: string): Promise<void>
  /** The size and the last modification of a file; null if it does not exist. */
  stat(path: string): Promise<{ readonly size: number; readonly modifiedMs: number } | null>
  setModifiedTime(path: string, timeMs: number): Promise<void>
  space(path: string): Promise<{ totalBytes: number; usableBytes: number }>
  /** Whether the file system depends on a server, as NFS and FUSE do. There, even a read of cached bytes may block. */
  isRemote?(path: string): Promise<boolean>
  /** Reads the start of a file from the device, and not from the page cache, if the file system allows that. */
  probe(path: string): Promise<void>
  /**
   * Returns a function that syncs the whole file system of a locked log directory, and resolves with whether the sync
   * has succeeded. Returns null if such a sync might not report failed writes on this system.
   */
  fileSystemSync?(path: string): Promise<(() => Promise<boolean>) | null>
  /** Creates the GroupWriter of one log directory; null if this runtime has none. */
  groupWriter?(): GroupWriter | null
}

/** Appends to many files with one hand-over to a thread. */
export interface GroupWriter {
  /** Announces an append that could join a group. Returns whether the writer is ready for groups. */
  offer(): boolean
  /** Like `DiskThreads.append`, but the write begins with the next `flush`. The file must not be evicted. */
  append(file: File, chunks: readonly Uint8Array[]): Promise<void>
  /** Writes the group. After an error, its remaining appends fail too. Never rejects. One runs at a time. */
  flush(): Promise<void>
}

export interface OpenOptions {
  readonly create?: boolean
  readonly readOnly?: boolean
  /** The file is changed only by `DiskThreads.overwrite`, which may then need one system call instead of two. */
  readonly isSynchronous?: boolean
}

export interface DirectoryEntry {
  readonly name: string
  readonly isDirectory: boolean
}

/** Describes a folder whose data every user of the machine can read. */
export interface Exposure {
  /** Whether the folder has the setgid bit, so that its group is meant to have access. */
  readonly isShared: boolean
  /** Whether the folder belongs to the user of this process. */
  readonly isOwn: boolean
}

export interface Lock {
  release(): void
}

export interface File {
  readonly path: string
  /** The size of the file in bytes. The handle keeps track of it, because it is the only writer. */
  readonly size: number
  /** The descriptor was closed to stay below the limit of open files, so the next call has to open the file again. */
  readonly isEvicted?: boolean
  /** Grows whenever the descriptor is closed beneath this handle. A later sync may then miss a failed write. */
  readonly closings?: number
  /** Reads up to `length` bytes at `position` into `target` at `offset`, and returns the number of bytes read. */
  readInto(target: Uint8Array, offset: number, length: number, position: number): number
  /** Reads up to `length` bytes at `position` into a fresh buffer; shorter at the end of the file. */
  read(position: number, length: number): Buffer
  /**
   * Like `readInto`, but never waits for the device: it reads only as far as the system confirms that the bytes are in
   * the page cache. Returns -1 if the system cannot tell.
   */
  readCached?(target: Uint8Array, offset: number, length: number, position: number): number
  /** Whether `readCached` would read all of these bytes now; null if the system cannot tell. */
  isCached?(position: number, length: number): boolean | null
  /**
   * Sends bytes from the page cache to a socket, without copying or blocking. Returns the number of bytes sent, which
   * is 0 on a cache miss, a full socket or any error. The socket references the pages until the peer has read them, so
   * the bytes must not be overwritten.
   */
  sendCached?(socket: number, position: number, length: number): number
  /**
   * Brings these bytes into the page cache, off the event loop and without copying them. Resolves with whether
   * `isCached` now confirms them. If it does not, use `readIntoAsync`, which also reports any error of the device.
   */
  prefetch?(position: number, length: number): Promise<boolean>
  /** Advises the operating system to evict these bytes from the page cache. They must be synced already. */
  dropCached?(position: number, length: number): void
  /** Like `readInto`, but off the event loop. Use it for data that may have left the page cache. */
  readIntoAsync(target: Uint8Array, offset: number, length: number, position: number): Promise<number>
  /**
   * Writes the chunks at the end of the file. After an error, `size` is unchanged, and the file is truncated to that
   * size if the system allows it.
   */
  append(chunks: readonly Uint8Array[]): void
  /**
   * Tries to let the next append bypass the write queue. If this returns true, that append is written synchronously,
   * and the caller must not change the file in between. The default of `isWanted` is the folder's last choice.
   */
  reserveInline?(isWanted?: boolean): boolean
  /** Like `appendFrom`, for bytes that the journal makes durable. The write queue holds them back for a while. */
  appendBehind?(buffer: Buffer, start: number, end: number): void
  /** Like `append` for the bytes `buffer[start, end)`, so that the caller need not create a view. */
  appendFrom(buffer: Uint8Array, start: number, end: number): void
  /** Writes bytes at any position. A file that goes through the write queue does not support that. */
  writeAt(position: number, data: Uint8Array): void
  truncate(size: number): void
  /** Makes content and size durable (fdatasync), off the event loop. */
  sync(): Promise<void>
  /** Like `sync`, but on the event loop. Use it for rare writes that must be durable before the next step. */
  syncNow(): void
  /** Renames the file. The handle stays valid. */
  rename(to: string): void
  /** Closes the file when all operations in progress have ended. */
  close(): void
}

/** Whether the error comes from the operating system: its code starts with E. */
export function isDiskError(error: unknown): boolean {
  return error instanceof Error && /^E[A-Z0-9]+$/.test(codeOf(error))
}

/**
 * Whether the error of a removal says nothing against the disk, so that the removal may succeed later. For example, NFS
 * and FUSE keep a removed file under a hidden name while a program has it open, and its folder is not empty until then.
 */
export function isRemovalRefused(error: unknown): boolean {
  return isDiskError(error) && kindOf(error) !== 'failed'
}

/** Removes a file for which `isLeftoverName` is true. After a refusal, the file stays until the next start. */
export function removeLeftover(disk: Pick<Disk, 'remove'>, path: string): void {
  try {
    disk.remove(path)
  } catch (error) {
    if (!isRemovalRefused(error)) throw error
  }
}

/** Whether the error has one of these codes, such as 'EPERM'. */
export function hasCode(error: unknown, ...codes: string[]): boolean {
  return codes.includes(codeOf(error))
}

/** Whether the error says that a file does not exist. */
export function isMissing(error: unknown): boolean {
  return hasCode(error, 'ENOENT')
}

/**
 * Returns the content of a file, or null if it is missing. With a write queue, `exists` alone cannot tell: it stays
 * true after another program has deleted the file.
 */
export function readIfPresent(disk: Pick<Disk, 'exists' | 'readFile'>, path: string): Buffer | null {
  try {
    return disk.exists(path) ? disk.readFile(path) : null
  } catch (error) {
    ignoreMissing(error)
    return null
  }
}

/** Rethrows the error, unless it says that a file does not exist. */
export function ignoreMissing(error: unknown): void {
  if (!isMissing(error)) throw error
}
