import { constants } from 'node:fs'
import { join } from 'node:path'
import { isSystemEntry } from '#storage/system-entries.js'
import { mapConcurrently } from '../../base/concurrency.js'
import { compareKeys } from '../keys.js'
import type { StoredObject } from '../object-store.js'
import { type FolderIo, unlessAbsent } from './file-calls.js'

const PAGE_SIZE = 1000

/** Lists the files whose keys begin with a prefix, in the order of the keys. It does not follow symbolic links. */
export class FolderListing {
  readonly #root: string
  /** The stack of files and folders still to visit. The key of a folder ends with a slash. */
  readonly #stack: StoredObject[] = []
  #prefix: string | null

  constructor(root: string, prefix: string) {
    this.#root = root
    this.#prefix = prefix
  }

  /** Returns the next page of files, or an empty page at the end. */
  async nextPage(calls: FolderIo): Promise<StoredObject[]> {
    if (this.#prefix !== null) await this.#expand(calls, this.#prefix)
    this.#prefix = null
    const page: StoredObject[] = []
    while (page.length < PAGE_SIZE && this.#stack.length > 0) {
      const next = this.#stack.pop()!
      if (next.key.endsWith('/')) await this.#expand(calls, next.key)
      else page.push(next)
    }
    return page
  }

  async #expand(calls: FolderIo, prefix: string): Promise<void> {
    const folder = prefix.slice(0, prefix.lastIndexOf('/') + 1)
    const names = (await unlessAbsent(calls.run('readdir', join(this.#root, folder)))) ?? []
    // Skip the folders of the system before any call on them, because often only root may read them.
    const own = names.filter(name => !isSystemEntry({ name, isDirectory: true }))
    const keys = own.map(name => folder + name).filter(key => key.startsWith(prefix))
    const entries = await mapConcurrently(keys, async key => {
      const found = await unlessAbsent(calls.run('lstat', join(this.#root, key)))
      const type = (found?.mode ?? 0) & constants.S_IFMT
      if (type === constants.S_IFDIR) return [{ key: `${key}/`, size: 0, modifiedMs: 0 }]
      if (isSystemEntry({ name: key.slice(folder.length), isDirectory: false })) return []
      return type === constants.S_IFREG ? [{ key, size: found!.size, modifiedMs: Math.floor(found!.mtimeMs) }] : []
    })
    for (const entry of entries.flat().sort((a, b) => compareKeys(b.key, a.key))) this.#stack.push(entry)
  }
}
