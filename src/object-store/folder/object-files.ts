import { randomBytes } from 'node:crypto'
import { constants } from 'node:fs'
import { dirname } from 'node:path'
import { codeOf } from '#storage/file-errors.js'
import { createFile } from '#storage/system/node-modes.js'
import { SpareBuffers } from '../../base/spare-buffers.js'
import type { ObjectContent } from '../object-store.js'
import type { FolderIo } from './file-calls.js'
import type { RootFolder } from './root-folder.js'

/** Matches the suffix of a temporary file, and captures the id of its upload. */
export const UPLOAD_SUFFIX = /\.([0-9a-f]{16})\.upload$/
const PIECE_BYTES = 1024 * 1024
/** The bytes to write between syncs of a large file, so that no sync blocks a thread or the disk for long. */
const SYNC_BYTES = 32 * 1024 * 1024
const CREATE_ATTEMPTS_MAX = 100
const SPARE_PIECES_MAX = 20
const sparePieces = new SpareBuffers(SPARE_PIECES_MAX)

export function uploadPathOf(path: string, id: string): string {
  return `${path}.${id}.upload`
}

/** Writes a temporary file next to `path`, syncs it and renames it. */
export async function writeObject(calls: FolderIo, root: RootFolder, path: string, content: Buffer | ObjectContent) {
  await root.create(calls)
  const temporary = uploadPathOf(path, randomBytes(8).toString('hex'))
  const created = await createUpload(calls, root, temporary)
  try {
    await calls.closing(created, descriptor => withPiece(piece => writeAll(calls, descriptor, content, piece)))
    await calls.run('rename', temporary, path)
  } catch (error) {
    // Remove the temporary file. If that fails too, `listUnfinished` reports it for later cleanup.
    await calls.cleanUp('unlink', temporary).catch(() => {})
    await root.prune(calls, dirname(path)).catch(() => {})
    throw error
  }
  await root.sync(calls, dirname(path))
}

async function createUpload(calls: FolderIo, root: RootFolder, path: string): Promise<number> {
  for (let attempt = 1; ; attempt++) {
    try {
      if (attempt > 1) await root.makeFolder(calls, dirname(path))
      return await calls.runJob(createFile(path, constants.O_WRONLY))
    } catch (error) {
      // Retry after ENOENT: the folder does not exist yet, or a concurrent `delete` has just removed it.
      if (codeOf(error) !== 'ENOENT' || attempt === CREATE_ATTEMPTS_MAX) throw error
    }
  }
}

async function writeAll(
  calls: FolderIo,
  descriptor: number,
  content: Buffer | ObjectContent,
  piece: Buffer,
): Promise<void> {
  const isBuffer = Buffer.isBuffer(content)
  const size = isBuffer ? content.length : content.size
  for (let position = 0; position < size; position += PIECE_BYTES) {
    if (position > 0 && position % SYNC_BYTES === 0) await calls.run('fdatasync', descriptor)
    const length = Math.min(PIECE_BYTES, size - position)
    const bytes = isBuffer ? content.subarray(position, position + length) : piece.subarray(0, length)
    calls.signal.throwIfAborted()
    if (!isBuffer) await content.read(position, bytes)
    for (let done = 0; done < length;) {
      done += await calls.run('writev', descriptor, [bytes.subarray(done)], position + done)
    }
  }
  await calls.run('fsync', descriptor)
}

/** Reads directly into `target` until it is full or the file ends. Returns the number of bytes. */
export async function readFully(calls: FolderIo, descriptor: number, position: number, target: Buffer) {
  let done = 0
  while (done < target.length) {
    const length = Math.min(target.length - done, 8 * PIECE_BYTES)
    const count = await calls.run('read', descriptor, target, done, length, position + done)
    if (count === 0) break
    done += count
  }
  return done
}

/** Reads through a spare buffer, so that a read which ends after its timeout cannot overwrite `target`. */
export function readCopying(calls: FolderIo, descriptor: number, position: number, target: Buffer): Promise<number> {
  return withPiece(async piece => {
    let done = 0
    while (done < target.length) {
      const length = Math.min(target.length - done, piece.length)
      const count = await calls.run('read', descriptor, piece, 0, length, position + done)
      calls.signal.throwIfAborted()
      if (count === 0) break
      done += piece.copy(target, done, 0, count)
    }
    return done
  })
}

async function withPiece<T>(use: (piece: Buffer) => Promise<T>): Promise<T> {
  const piece = sparePieces.take(PIECE_BYTES)
  try {
    return await use(piece)
  } finally {
    sparePieces.give(piece)
  }
}
