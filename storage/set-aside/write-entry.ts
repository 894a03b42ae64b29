import { type Disk, isDiskError, isMissing } from '../disk.js'
import { parentOf } from '../durable-directory.js'
import { done, type FileCalls, type FileSteps, runJobNow } from '../file-job.js'
import { listContent } from '../system-entries.js'
import {
  formatManifest,
  manifestName,
  namesIn,
  partSuffix,
  type SetAsideEntry,
  type SetAsideManifest,
  setAsideName,
} from './entry.js'

export type ByteRange = readonly [position: number, end: number]

/** One of the files to set aside from a log. */
export interface KeptFile {
  readonly name: string
  /** If set, the bytes from `position` on are copied to a file named `as`. Otherwise the file is hard-linked. */
  readonly copy?: { readonly position: number; readonly as: string }
  /** If set, the file is put together from these byte ranges of another file, because the log does not have them. */
  readonly source?: { readonly path: string; readonly ranges: Iterable<ByteRange> }
}

export interface NewEntry {
  /** The log directory, and the folder of the log in it. */
  readonly directory: string
  readonly folder: string
  readonly manifest: SetAsideManifest
  readonly files: readonly KeptFile[]
}

const COPY_BYTES = 1024 * 1024
/** More than the folders and the manifest of an entry take. */
const OVERHEAD_BYTES = 64 * 1024
/** Topic names in entry ids are cut to this length, because a folder name is limited to 255 bytes. */
const TOPIC_LENGTH_MAX = 200

/**
 * Writes a set-aside entry durably: fills and syncs a `.part` folder, then renames it. `writing` holds the ids of
 * unfinished entries, so that those ids are not reused and their folders are not cleaned up.
 */
export function* writeEntry(calls: FileCalls, entry: NewEntry, writing: Set<string>): FileSteps<SetAsideEntry> {
  const { directory, manifest } = entry
  const root = `${directory}/${setAsideName}`
  yield* done(calls.makeDirectory(root))
  yield* done(calls.syncDirectory(directory))
  const id = freeId(manifest, new Set([...(yield* namesIn(calls, root)), ...writing]))
  const path = `${root}/${id}`
  writing.add(id)
  try {
    const bytes = yield* fill(calls, entry, path + partSuffix)
    yield* done(calls.rename(path + partSuffix, path))
    yield* done(calls.syncDirectory(root))
    return { ...manifest, id, path, bytes }
  } catch (error) {
    // Remove the incomplete copy, which may have filled the disk.
    yield* done(calls.removeDirectory(path + partSuffix))
    throw error
  } finally {
    writing.delete(id)
  }
}

/** Whether the copies of an entry would take at most half of the free space. Hard links take none. */
export function* hasRoom(calls: FileCalls, { directory, folder, files }: NewEntry): FileSteps<boolean> {
  if (files.every(({ copy }) => copy === undefined)) return true
  let bytes = OVERHEAD_BYTES
  for (const { name, copy } of files) {
    if (copy !== undefined) bytes += ((yield* done(calls.stat(`${folder}/${name}`)))?.size ?? 0) - copy.position
  }
  const { totalBytes, usableBytes } = yield* done(calls.space(directory))
  return totalBytes <= 0 || usableBytes >= 2 * bytes
}

/** Synchronously sets aside a copy of a log that is not open. The caller must have locked the log directory. */
export function setFolderAside(disk: Disk, folder: string, manifest: SetAsideManifest): SetAsideEntry {
  const files = listContent(disk, folder)
    .filter(({ isDirectory }) => !isDirectory)
    .map(({ name }) => ({ name, copy: { position: 0, as: name } }))
  return runJobNow(disk, calls =>
    writeEntry(calls, { directory: parentOf(folder), folder, manifest, files }, new Set()),
  )
}

function freeId({ topic, partition, timeMs }: SetAsideManifest, taken: ReadonlySet<string>): string {
  for (let number = Math.floor(timeMs); ; number++) {
    const id = `${topic.slice(0, TOPIC_LENGTH_MAX)}-${partition}.${number}`
    if (!taken.has(id) && !taken.has(id + partSuffix)) return id
  }
}

/** Links or copies the files into the folder `path`, and writes the manifest. Returns the size of the files. */
function* fill(calls: FileCalls, { folder, files, manifest }: NewEntry, path: string): FileSteps<number> {
  yield* done(calls.makeDirectory(path))
  let bytes = 0
  for (const { name, copy, source } of files) {
    const from = source?.path ?? `${folder}/${name}`
    const to = `${path}/${copy?.as ?? name}`
    const needsCopy = source !== undefined || copy !== undefined || !(yield* tryLink(calls, from, to))
    try {
      if (needsCopy) yield* copyFile(calls, from, to, source?.ranges ?? [[copy?.position ?? 0, Infinity]])
    } catch (error) {
      // If another program has deleted the segment, there is nothing to keep. Do not treat that as a disk failure.
      if (source === undefined && isMissing(error) && !(yield* done(calls.list(folder))).includes(name)) continue
      throw error
    }
    // A linked segment needs the sync too, because its records may be only in the page cache.
    bytes += yield* syncFile(calls, to, null)
  }
  yield* syncFile(calls, `${path}/${manifestName}`, [formatManifest(manifest)])
  yield* done(calls.syncDirectory(path))
  return bytes
}

/** Tries to create a hard link. Returns false on any disk error, as the code for "unsupported" varies. */
function* tryLink(calls: FileCalls, from: string, to: string): FileSteps<boolean> {
  try {
    yield* done(calls.link(from, to))
    return true
  } catch (error) {
    if (!isDiskError(error)) throw error
    // Check whether the link exists anyway: NFS may report an error after creating it.
    return (yield* done(calls.stat(to))) !== null
  }
}

function* copyFile(calls: FileCalls, from: string, to: string, ranges: Iterable<ByteRange>): FileSteps<void> {
  const source = yield* done(calls.open(from, { readOnly: true }))
  try {
    const target = yield* done(calls.open(to, { create: true }))
    try {
      const buffer = Buffer.allocUnsafeSlow(Math.min(COPY_BYTES, source.size))
      for (const [position, rangeEnd] of ranges) {
        for (let at = position, end = Math.min(rangeEnd, source.size); at < end;) {
          const count = yield* done(calls.read(source, buffer.subarray(0, end - at), at))
          if (count === 0) throw Object.assign(new Error(`EIO: ${from} ends at byte ${at}`), { code: 'EIO' })
          yield* done(calls.append(target, buffer.subarray(0, count)))
          at += count
        }
      }
    } finally {
      target.close()
    }
  } finally {
    source.close()
  }
}

/** Syncs a file and returns its size. With `content`, it creates the file first. */
function* syncFile(calls: FileCalls, path: string, content: Iterable<Buffer> | null): FileSteps<number> {
  const file = yield* done(calls.open(path, { create: content !== null }))
  try {
    for (const chunk of content ?? []) yield* done(calls.append(file, chunk))
    yield* done(calls.sync(file))
    return file.size
  } finally {
    file.close()
  }
}
