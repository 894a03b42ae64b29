/** Handles standard input and output that the shell has redirected to files. */
import { fstatSync, read, readSync, statSync } from 'node:fs'
import { Readable } from 'node:stream'
import { promisify } from 'node:util'
import { writeWhole } from './durable-file.js'

const READ_BYTES = 64 * 1024

/**
 * Call this if standard output is a file. Node.js reports success if the file takes only a part of a write to
 * `process.stdout`, as when its disk fills up.
 */
export function reportShortWrites(): void {
  process.stdout._write = (chunk: Uint8Array | string, encoding, done) => {
    try {
      writeWhole(1, typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk)
    } catch (error) {
      return done(error as Error)
    }
    done()
  }
}

/**
 * Whether the process seems to have started without this output. Node.js then opens /dev/null in its place, for reading
 * and writing. A shell opens `> /dev/null` only for writing.
 */
export function seemsClosed(descriptor: number): boolean {
  try {
    const stats = fstatSync(descriptor)
    const isNull = stats.isCharacterDevice() && stats.rdev === statSync('/dev/null').rdev
    return isNull && readSync(descriptor, Buffer.alloc(1)) === 0
  } catch {
    return false
  }
}

/** Whether this is a file with content. The files of /proc and /sys are not, because their sizes are false. */
export function isStoredFile(descriptor: number): boolean {
  const stats = fstatSync(descriptor)
  return stats.isFile() && stats.size > 0 && readSync(descriptor, Buffer.alloc(1), 0, 1, stats.size - 1) === 1
}

/** Returns a function that reads the rest of an open file, and that can be called several times. */
export function rereadable(descriptor: number): () => Readable {
  // An earlier command may have read the first lines. Node.js cannot tell the position, so count the bytes after it.
  const scratch = Buffer.allocUnsafe(READ_BYTES)
  let [start, rest] = [0, 0]
  for (let count = -1; count !== 0; rest += count) {
    start = fstatSync(descriptor).size - rest
    count = readSync(descriptor, scratch)
  }

  async function* chunks(): AsyncGenerator<Buffer> {
    for (let position = start; ;) {
      const buffer = Buffer.allocUnsafe(READ_BYTES)
      const { bytesRead } = await promisify(read)(descriptor, buffer, 0, READ_BYTES, position)
      if (bytesRead === 0) return
      position += bytesRead
      yield buffer.subarray(0, bytesRead)
    }
  }
  return () => Readable.from(chunks(), { objectMode: false })
}
