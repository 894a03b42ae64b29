/** Reads backups as a restore would, but goes on after a missing or damaged object. */

import { unique } from '../../base/lists.js'
import type { ObjectStore } from '../../object-store/object-store.js'
import type { Problem } from '../transfer/report.js'
import { isDamage } from './format/document.js'
import { type DataObject, type IndexReference, neededPart, readPage, walkIndex } from './format/index-pages.js'
import type { BackupName } from './format/keys.js'
import { type BackupManifest, readManifest } from './format/manifest.js'
import { ahead, neededObjects, readChunks, startOffsetsOf } from './format/read-batches.js'
import { findProblems } from './problems.js'

export interface ObjectFault {
  readonly key: string
  readonly kind: 'missing' | 'damaged'
  readonly message: string
  /** The newest verified backup that needs the object. */
  readonly backup: string
  /** For a data object: the topics that have records in it. */
  readonly topics: readonly string[]
}

/** Verifies the checksums of backups. Each chunk is read once, however many backups share it. */
export class Verifier {
  bytes = 0
  /** The problems of the verified backups, until the first fault. */
  readonly problems: (Problem & { readonly backup: string })[] = []
  readonly #markersMs = new Map<string, number>()
  readonly #store: ObjectStore
  readonly #signal: AbortSignal
  readonly #onProgress: () => void
  readonly #faults = new Map<string, ObjectFault>()
  /** The positions of the chunks that were read, by key. */
  readonly #read = new Map<string, Set<number>>()

  constructor(store: ObjectStore, signal: AbortSignal, onProgress: () => void) {
    this.#store = store
    this.#signal = signal
    this.#onProgress = onProgress
  }

  get faults(): ObjectFault[] {
    return [...this.#faults.values()]
  }

  get objects(): number {
    return this.#read.size
  }

  /** Verifies one backup and adds to `faults`. Rejects only if the store fails or the format is too new. */
  async verify(name: BackupName): Promise<void> {
    const store = this.#store
    const manifest = await this.#attempt(name.key, name, () => readManifest(store, name, this.#signal))
    if (manifest === null) return
    let hasAllPages = true
    const read = async (reference: IndexReference) => {
      const page = await this.#attempt(reference.key, name, () => readPage(store, reference, this.#signal))
      hasAllPages &&= page !== null
      return page ?? { children: [], objects: [] }
    }
    const objects = this.#unread(manifest, walkIndex(manifest.index, read))
    const topicOf = new Map(manifest.topics.flatMap(topic => topic.partitions.map(({ log }) => [log, topic.name])))
    const check = (object: DataObject) => {
      const topics = unique(object.chunks.map(({ log }) => topicOf.get(log)!))
      return this.#attempt(object.key, name, () => readChunks(store, object, this.#signal), topics)
    }
    for await (const chunks of ahead(objects, check)) {
      for (const { length } of chunks ?? []) this.bytes += length
      this.#onProgress()
    }
    if (!hasAllPages) return
    await this.#attempt(name.key, name, async () => {
      for await (const _ of neededObjects(store, manifest, this.#signal)) this.#onProgress()
      if (this.#faults.size > 0) return
      for (const problem of await findProblems(store, manifest, this.#signal, this.#markersMs))
        this.problems.push({ backup: name.id, ...problem })
    })
  }

  async *#unread({ topics }: BackupManifest, all: AsyncIterable<DataObject>): AsyncGenerator<DataObject> {
    const startOffsets = startOffsetsOf(topics)
    for await (const object of all) {
      const read = this.#read.get(object.key) ?? new Set()
      const chunks = neededPart(object, startOffsets)?.chunks.filter(({ position }) => !read.has(position)) ?? []
      if (chunks.length === 0) continue
      for (const { position } of chunks) read.add(position)
      this.#read.set(object.key, read)
      yield { ...object, chunks }
    }
  }

  async #attempt<T>(key: string, { id }: BackupName, read: () => Promise<T>, topics: string[] = []): Promise<T | null> {
    try {
      return await read()
    } catch (error) {
      if (!isDamage(error)) throw error
      const { kind, message } = error
      if (!this.#faults.has(key)) this.#faults.set(key, { key, kind, message, backup: id, topics })
      return null
    }
  }
}
