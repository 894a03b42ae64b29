import { createHash } from 'node:crypto'
import type { Disk } from '#storage/disk.js'
import type { SslValues } from './ssl-values.js'
import type { ReadFile } from './stores.js'

/** The largest store file. For comparison, Java's store of all public authorities has 200 KiB. */
const FILE_BYTES_MAX = 4 * 1024 * 1024

export type StoreDisk = Pick<Disk, 'fileSize' | 'readFile'>

/** A snapshot of the contents of the key store and trust store files. */
export interface StoreFiles {
  /** A hash of the options and file contents. Unlike modification times, it also reveals a swapped symlink. */
  readonly version: string
  readonly read: ReadFile
}

export function readStoreFiles(values: SslValues, disk: StoreDisk): StoreFiles {
  const contents = new Map<string, Buffer | Error>()
  const hash = createHash('sha256').update(JSON.stringify(values))
  for (const path of [values['ssl.keystore.location'], values['ssl.truststore.location']]) {
    if (path === null) continue
    const content = readContent(path, disk)
    contents.set(path, content)
    hash.update(Buffer.isBuffer(content) ? content : content.message).update(path)
  }
  return {
    version: hash.digest('hex'),
    read: path => {
      const content = contents.get(path)
      if (!Buffer.isBuffer(content)) throw content
      return content
    },
  }
}

function readContent(path: string, disk: StoreDisk): Buffer | Error {
  try {
    const size = disk.fileSize(path)
    if (size < 0) return new Error('the file does not exist')
    // Do not read a file of size 0. It may be a device or a pipe, and reading it might never end.
    if (size === 0) return new Error('the file is empty')
    return size > FILE_BYTES_MAX ? new Error(`the file is larger than ${FILE_BYTES_MAX} bytes`) : disk.readFile(path)
  } catch (error) {
    return error as Error
  }
}
