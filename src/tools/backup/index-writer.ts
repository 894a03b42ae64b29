/**
 * Extends the index of the previous backup. Every 16 pages of one level become one page of the next, so a manifest
 * refers to at most 15 pages of each level. Small pages are merged, and large ones become children. When the index has
 * doubled, it is rewritten without obsolete chunks. So the work per chunk is logarithmic in the number of backups.
 */
import { sum } from '../../base/lists.js'
import type { Repacker } from './erasure.js'
import { encodeDocument } from './format/document.js'
import {
  checksumOf,
  type DataObject,
  type IndexPage,
  type IndexReference,
  neededPart,
  readPage,
  walkIndex,
} from './format/index-pages.js'
import { indexKey } from './format/keys.js'
import type { BackupManifest } from './format/manifest.js'
import type { Lease } from './lease.js'

const FAN_OUT = 16
const PAGE_CHUNKS = 20_000

type Index = Pick<BackupManifest, 'index' | 'indexChunksMax'>

export class IndexWriter {
  readonly #lease: Lease
  readonly #startOffsets: ReadonlyMap<string, number>
  readonly #pageChunks: number
  #pages: IndexReference[] = []
  #written = 0

  /** `startOffsets` has the start offset of each log in the new backup. Earlier chunks are obsolete. */
  constructor(lease: Lease, startOffsets: ReadonlyMap<string, number>, pageChunks = PAGE_CHUNKS) {
    this.#lease = lease
    this.#startOffsets = startOffsets
    this.#pageChunks = pageChunks
  }

  async write(previous: Index | null, added: readonly DataObject[], repacker?: Repacker): Promise<Index> {
    const index = previous?.index ?? []
    const repacks = (await repacker?.hasWork(this.#listNeeded(index, added, repacker))) === true
    const isKept = !repacks && previous !== null && chunksIn(index) <= previous.indexChunksMax
    if (isKept) this.#pages = [...index]
    else if (!repacks) await this.#append(this.#walkIndex(index))
    await this.#append(repacks ? repacker!.repack(this.#listNeeded(index, added, repacker!)) : added)
    const indexChunksMax = isKept ? previous.indexChunksMax : 2 * chunksIn(this.#pages) + this.#pageChunks
    return { index: this.#pages, indexChunksMax }
  }

  async #append(all: AsyncIterable<DataObject> | Iterable<DataObject>): Promise<void> {
    for await (const objects of this.#inPages(all)) {
      this.#pages.push(await this.#put({ children: [], objects }, 0))
      for (let level = 0; this.#pages.at(-FAN_OUT)?.level === level; level++) {
        const children = this.#pages.splice(-FAN_OUT)
        const isSmall = chunksIn(children) < this.#pageChunks
        const merged: DataObject[] = []
        if (isSmall) for await (const some of this.#inPages(this.#walkIndex(children))) merged.push(...some)
        this.#pages.push(await this.#put({ children: isSmall ? [] : children, objects: merged }, level + 1))
      }
    }
  }

  /** Groups objects into pages of about `#pageChunks` chunks, and drops obsolete chunks. */
  async *#inPages(all: AsyncIterable<DataObject> | Iterable<DataObject>): AsyncGenerator<DataObject[]> {
    let objects: DataObject[] = []
    let chunks = 0
    for await (const whole of all) {
      const object = neededPart(whole, this.#startOffsets)
      if (object === null) continue
      objects.push(object)
      chunks += object.chunks.length
      if (chunks < this.#pageChunks) continue
      yield objects
      objects = []
      chunks = 0
    }
    if (objects.length > 0) yield objects
  }

  async *#listNeeded(index: readonly IndexReference[], added: readonly DataObject[], repacker: Repacker) {
    for (const all of [this.#walkIndex(index), added]) {
      for await (const whole of all) {
        repacker.inspect(whole)
        const object = neededPart(whole, this.#startOffsets)
        if (object !== null) yield object
      }
    }
  }

  #walkIndex(pages: readonly IndexReference[]): AsyncGenerator<DataObject> {
    return walkIndex(pages, page => readPage(this.#lease.store, page, this.#lease.signal))
  }

  async #put(page: IndexPage, level: number): Promise<IndexReference> {
    const key = indexKey(this.#lease.id, this.#written++)
    const bytes = await encodeDocument(page)
    await this.#lease.put(key, bytes)
    const chunks = chunksIn(page.children) + sum(page.objects.map(object => object.chunks.length))
    return { key, crc: checksumOf(bytes), level, chunks }
  }
}

function chunksIn(pages: readonly IndexReference[]): number {
  return sum(pages.map(({ chunks }) => chunks))
}
