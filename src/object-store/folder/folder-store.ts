import { constants } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { type Exposure, isDiskError } from '#storage/disk.js'
import { codeOf } from '#storage/file-errors.js'
import { addLanes } from '#storage/system/node-calls.js'
import { isWindows } from '#storage/system/node-descriptors.js'
import { findExposure } from '#storage/system/node-exposure.js'
import { mapConcurrently } from '../../base/concurrency.js'
import type { FolderLocation } from '../../config/tiering/store-url.js'
import type { Millis } from '../../runtime/ports.js'
import { expectKey, isKey } from '../keys.js'
import {
  type ObjectContent,
  type ObjectStore,
  type StoredObject,
  StoreFailure,
  type UnfinishedUpload,
} from '../object-store.js'
import { StoreCalls } from '../store-calls.js'
import { FolderIo, unlessAbsent } from './file-calls.js'
import { FolderListing } from './folder-listing.js'
import { readCopying, readFully, UPLOAD_SUFFIX, uploadPathOf, writeObject } from './object-files.js'
import { RootFolder } from './root-folder.js'

/** The errors that last until somebody changes the folder or its permissions. */
const REFUSALS = /^E(ACCES|PERM|ROFS|FBIG|NAMETOOLONG|NOTDIR|ISDIR|LOOP|INVAL|NOTEMPTY)$/
const ABSENCES = /^E(NOENT|NOTDIR|ISDIR)$/

/** The state shared by all stores that use the same folder with different prefixes. */
interface Folder {
  readonly root: RootFolder
  readonly calls: StoreCalls
  /** The timeout for each system call, including the wait for a free thread. */
  readonly timeoutMs: Millis
  removeLanes(): void
}

export function openFolderStore({ path, prefix }: FolderLocation, timeoutMs: Millis = 60_000): ObjectStore {
  const root = new RootFolder(resolve(path))
  const folder = { root, calls: new StoreCalls(root.path), timeoutMs, removeLanes: addLanes(root.path) }
  return new FolderStore(folder, prefix)
}

/** An object store in a folder. Each object is a file, and its key is the relative path. */
class FolderStore implements ObjectStore {
  readonly url: string
  readonly #folder: Folder
  readonly #root: RootFolder
  readonly #prefix: string

  constructor(folder: Folder, prefix: string) {
    this.url = join(folder.root.path, prefix)
    this.#folder = folder
    this.#root = folder.root
    this.#prefix = prefix
  }

  async put(key: string, content: Buffer | ObjectContent, signal?: AbortSignal): Promise<void> {
    const path = this.#pathOf(key)
    let contentError: { readonly error: unknown } | undefined
    const source: Buffer | ObjectContent = Buffer.isBuffer(content)
      ? content
      : {
          size: content.size,
          read: (position, target) =>
            content.read(position, target).catch(error => {
              contentError = { error }
              throw error
            }),
        }
    try {
      await this.#run('change', key, signal, calls => writeObject(calls, this.#root, path, source))
    } catch (error) {
      // If reading the content failed, throw that error unchanged, so that the store is not blamed.
      throw contentError === undefined ? error : contentError.error
    }
  }

  get(key: string, bytesMax: number, signal?: AbortSignal): Promise<Buffer> {
    return this.#withObject(key, signal, async (calls, descriptor) => {
      const { size } = await calls.run('fstat', descriptor)
      // Detect a folder by reading one byte, which fails for a folder on every platform.
      await calls.run('read', descriptor, Buffer.alloc(1), 0, 1, 0)
      if (size > bytesMax) {
        throw new StoreFailure('damaged', `${this.url}: ${key} has ${size} bytes, but at most ${bytesMax} are expected`)
      }
      const bytes = Buffer.allocUnsafe(size)
      return bytes.subarray(0, await readFully(calls, descriptor, 0, bytes))
    })
  }

  read(key: string, position: number, target: Buffer, signal?: AbortSignal): Promise<number> {
    return this.#withObject(key, signal, (calls, descriptor) => readCopying(calls, descriptor, position, target))
  }

  async *list(prefix: string, signal?: AbortSignal): AsyncIterable<readonly StoredObject[]> {
    for await (const files of this.#files(prefix, signal)) {
      const page = files.filter(({ key }) => !UPLOAD_SUFFIX.test(key))
      if (page.length > 0) yield page
    }
  }

  async delete(keys: readonly string[], signal?: AbortSignal): Promise<void> {
    const paths = keys.map(key => this.#pathOf(key))
    await this.#remove(keys.length === 1 ? keys[0]! : `${keys.length} objects`, paths, signal)
  }

  async *listUnfinished(prefix: string, signal?: AbortSignal): AsyncIterable<readonly UnfinishedUpload[]> {
    for await (const files of this.#files(prefix, signal)) {
      const page = files.flatMap(({ key: name, modifiedMs }) => {
        const match = UPLOAD_SUFFIX.exec(name)
        const key = name.slice(0, match?.index)
        return match === null || !key.startsWith(prefix) ? [] : [{ key, id: match[1]!, startedMs: modifiedMs }]
      })
      if (page.length > 0) yield page
    }
  }

  async abortUnfinished({ key, id }: UnfinishedUpload, signal?: AbortSignal): Promise<void> {
    const path = uploadPathOf(this.#pathOf(key), id)
    if (UPLOAD_SUFFIX.exec(path)?.[1] === id) await this.#remove(key, [path], signal)
  }

  withPrefix(prefix: string): ObjectStore {
    return new FolderStore(this.#folder, prefix)
  }

  expectObjects(isExpected: () => boolean): void {
    this.#root.expectsObjects = isExpected
  }

  findExposure(isData: (key: string) => boolean, signal?: AbortSignal): Promise<Exposure | null> {
    return this.#run('read', '*', signal, calls => calls.runJob(findExposure(this.url, isData)))
  }

  close(): void {
    this.#folder.calls.close()
    this.#folder.removeLanes()
  }

  #pathOf(key: string): string {
    const whole = this.#prefix + key
    expectKey(this.url, whole)
    if (UPLOAD_SUFFIX.test(whole) || (isWindows && /[\\:*?"<>|]/.test(whole))) {
      throw new StoreFailure('refused', `${this.url}: the key ${JSON.stringify(key)} cannot be the name of a file here`)
    }
    return join(this.#root.path, whole)
  }

  async *#files(prefix: string, signal: AbortSignal | undefined): AsyncIterable<StoredObject[]> {
    // Reject a prefix such as '../', which would list files outside the root. The 'x' makes it a complete key.
    this.#pathOf(`${prefix}x`)
    const listing = new FolderListing(this.#root.path, this.#prefix + prefix)
    for (;;) {
      const page = await this.#run('read', `${prefix}*`, signal, async calls => {
        const files = await listing.nextPage(calls)
        await this.#root.exists(calls)
        return files
      })
      if (page.length === 0) return
      yield page.filter(({ key }) => isKey(key)).map(file => ({ ...file, key: file.key.slice(this.#prefix.length) }))
    }
  }

  #remove(subject: string, paths: readonly string[], signal: AbortSignal | undefined): Promise<void> {
    return this.#run('change', subject, signal, async calls => {
      if (!(await this.#root.exists(calls))) return
      await mapConcurrently(paths, path =>
        unlessAbsent(calls.run('unlink', path)).catch(error => {
          if (codeOf(error) !== 'EISDIR') throw error
        }),
      )
      for (const folder of new Set(paths.map(path => dirname(path)))) await this.#root.prune(calls, folder)
    })
  }

  async #withObject<T>(
    key: string,
    signal: AbortSignal | undefined,
    use: (calls: FolderIo, descriptor: number) => Promise<T>,
  ): Promise<T> {
    const path = this.#pathOf(key)
    return this.#run('read', key, signal, async calls => {
      if (!this.#root.wasSeen) await this.#root.exists(calls)
      try {
        return await calls.withFile(path, constants.O_RDONLY, descriptor => use(calls, descriptor))
      } catch (error) {
        if (!ABSENCES.test(codeOf(error))) throw error
        const note = (await this.#root.exists(calls)) ? '' : ', and neither does the folder'
        throw new StoreFailure('missing', `${this.url}: ${key} does not exist${note}`)
      }
    })
  }

  #run<T>(
    kind: 'read' | 'change',
    key: string,
    signal: AbortSignal | undefined,
    work: (calls: FolderIo) => Promise<T>,
  ): Promise<T> {
    const subject = `${this.url}: ${key}`
    return this.#folder.calls.run(signal, call =>
      work(new FolderIo(call, kind, subject, this.#folder.timeoutMs)).catch(cause => {
        if (codeOf(cause) === 'EDQUOT')
          throw new StoreFailure('full', `${subject}: the disk quota is exceeded`, { cause })
        if (!isDiskError(cause)) throw cause
        const failure = codeOf(cause) === 'ENOSPC' ? 'full' : REFUSALS.test(codeOf(cause)) ? 'refused' : 'unavailable'
        throw new StoreFailure(failure, `${subject}: ${cause.message}`, { cause })
      }),
    )
  }
}
