import { objectName, readExactly } from '../objects/damage.js'
import { checkedIndex, checkIndexSize, type IndexKind } from '../objects/indexes.js'
import { openLogObject } from '../objects/log-object.js'
import type { IndexPlaces } from '../objects/manifest.js'
import type { RemoteSegment } from '../remote-segment.js'
import { keysOf, readManifest, storeOf } from '../segment-objects.js'
import type { OpenSegment } from './chunk-cache.js'
import type { IndexCache, Sized } from './index-cache.js'
import type { RemoteReaderParts } from './reader-parts.js'

const NO_ENTRIES = Buffer.alloc(0)

export interface IndexedSegment extends OpenSegment {
  readonly places: IndexPlaces
}

/** Reads the manifests and indexes of segments through the cache. */
export class SegmentFiles {
  readonly #parts: Pick<RemoteReaderParts, 'store' | 'runJob'>
  readonly #cache: IndexCache
  readonly #signal: AbortSignal

  constructor(parts: Pick<RemoteReaderParts, 'store' | 'runJob'>, cache: IndexCache, signal: AbortSignal) {
    this.#parts = parts
    this.#cache = cache
    this.#signal = signal
  }

  /** Returns the opened segment if its manifest is cached, otherwise undefined. */
  peek({ id }: RemoteSegment): IndexedSegment | undefined {
    return this.#cache.peek(id)
  }

  open(segment: RemoteSegment, isNeeded = true): Promise<IndexedSegment> {
    return this.#cache.get(segment.id, () => this.#readManifest(segment), isNeeded)
  }

  async #readManifest(segment: RemoteSegment): Promise<Sized<IndexedSegment>> {
    const { store, runJob } = this.#parts
    const manifest = await readManifest(store, segment, this.#signal)
    const log = await openLogObject(storeOf(store, segment), keysOf(segment).log, manifest, runJob)
    return { value: { segment, log, places: manifest.indexes }, bytes: log.keptBytes }
  }

  /** Reads and validates one index of a segment. Returns an empty buffer if the segment has no such index. */
  async index({ segment, places }: IndexedSegment, kind: IndexKind, isNeeded = true): Promise<Buffer> {
    const place = places[kind]
    if (place === null || place.size === 0) return NO_ENTRIES
    const read = async (): Promise<Sized<Buffer>> => {
      const store = storeOf(this.#parts.store, segment)
      const key = keysOf(segment).indexes
      const name = objectName(store, key)
      checkIndexSize(kind, place.size, segment, name)
      const bytes = Buffer.allocUnsafeSlow(place.size)
      await readExactly(store, key, place.position, bytes, this.#signal)
      const value = checkedIndex(kind, bytes, segment, name)
      return { value, bytes: value.length }
    }
    return this.#cache.get(`${segment.id} ${kind}`, read, isNeeded)
  }
}
