import * as fs from 'node:fs'
import { hasCode, type OpenOptions } from '../disk.js'
import { offLoop, offLoopFor, opened } from './node-calls.js'
import { call, runNow, runOffLoop } from './node-jobs.js'
import { createFile, FILE_MODE, openOrCreate } from './node-modes.js'

export const isWindows = process.platform === 'win32'

/** O_NOATIME avoids access time updates, which can block a read. Linux allows it only for the file's owner. */
const noAccessTime = fs.constants.O_NOATIME ?? 0

/**
 * The flag with which a write is also an fdatasync; 0 if we cannot rely on one. On macOS, O_DSYNC leaves the bytes in
 * the drive's cache. Bun and Deno translate the flags themselves.
 */
export const synchronousFlag =
  process.platform === 'linux' && !('bun' in process.versions || 'deno' in process.versions) ? fs.constants.O_DSYNC : 0

export function flagsOf(options: OpenOptions): number {
  const writing = options.isSynchronous === true ? fs.constants.O_RDWR | synchronousFlag : fs.constants.O_RDWR
  const access = options.readOnly === true ? fs.constants.O_RDONLY : writing
  return options.create === true ? access | fs.constants.O_CREAT : access
}

export function openNow(path: string, flags: number): number {
  const open = (all: number) =>
    runNow(all & fs.constants.O_CREAT ? openOrCreate(path, all) : call('open', path, all, FILE_MODE))
  try {
    return opened(open(flags | noAccessTime), path)
  } catch (error) {
    if (!needsAccessTime(error)) throw error
    return opened(open(flags), path)
  }
}

/** Opens a file that exists. `createOffLoop` creates one. */
export async function openOffLoop(path: string, flags: number): Promise<number> {
  try {
    return await offLoop('open', path, flags | noAccessTime, FILE_MODE)
  } catch (error) {
    if (!needsAccessTime(error)) throw error
    return offLoop('open', path, flags, FILE_MODE)
  }
}

/** Creates a file. Rejects if it exists. */
export async function createOffLoop(path: string, flags: number): Promise<number> {
  try {
    return await runOffLoop(createFile(path, flags | noAccessTime), offLoopFor(path))
  } catch (error) {
    if (!needsAccessTime(error)) throw error
    return runOffLoop(createFile(path, flags), offLoopFor(path))
  }
}

function needsAccessTime(error: unknown): boolean {
  return noAccessTime !== 0 && hasCode(error, 'EPERM')
}

/** Writes `buffer[start, end)` at `position` in the file, continuing after partial writes. */
export function writeFully(descriptor: number, buffer: Uint8Array, start: number, end: number, position: number): void {
  let at = start
  while (at < end) at += fs.writeSync(descriptor, buffer, at, end - at, position + at - start)
}

/** Writes the chunks at `position`, continuing after partial writes. Returns their total length. */
export async function writeOffLoop(
  descriptor: number,
  chunks: readonly Uint8Array[],
  position: number,
): Promise<number> {
  let length = 0
  for (const chunk of chunks) length += chunk.length
  for (let done = 0; done < length;) {
    done += await offLoop('writev', descriptor, done === 0 ? chunks : withoutFirst(chunks, done), position + done)
  }
  return length
}

function withoutFirst(chunks: readonly Uint8Array[], bytes: number): Uint8Array[] {
  const rest: Uint8Array[] = []
  let skip = bytes
  for (const chunk of chunks) {
    if (skip < chunk.length) rest.push(chunk.subarray(skip))
    skip = Math.max(0, skip - chunk.length)
  }
  return rest
}

/**
 * Closes the descriptors of evicted files off the event loop, one at a time. Once `waitingMax` descriptors are queued,
 * further ones are closed synchronously, so that the process does not run out of descriptors.
 */
export class DescriptorCloser {
  readonly #waitingMax: number
  #waiting = 0
  #last: Promise<void> = Promise.resolve()

  constructor(waitingMax: number) {
    this.#waitingMax = waitingMax
  }

  close(descriptor: number, isAtOnce: boolean, onError: (error: unknown) => void): void {
    if (isAtOnce || this.#waiting >= this.#waitingMax) {
      try {
        fs.closeSync(descriptor)
      } catch (error) {
        onError(error)
      }
      return
    }
    this.#waiting++
    this.#last = this.#last.then(async () => {
      await offLoop('close', descriptor).catch(onError)
      this.#waiting--
    })
  }
}
