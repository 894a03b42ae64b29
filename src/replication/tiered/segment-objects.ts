/*
 * A remote segment is three objects, in the layout of Aiven's plugin:
 *
 *   <topic>-<topic id>/<partition>/<start offset>-<segment id>.log            the segment file
 *                                                             .indexes        the files next to it, one after another
 *                                                             .rsm-manifest   their sizes; it is uploaded last
 */
import type { SegmentCopy, SegmentIndexes } from '#storage/log/tiering-types.js'
import type { ObjectStore } from '../../object-store/object-store.js'
import { customPlaceOf } from './objects/custom-metadata.js'
import { damaged, objectName } from './objects/damage.js'
import {
  decodeManifest,
  encodeManifest,
  type IndexPlace,
  joinIndexes,
  MANIFEST_BYTES_MAX,
  type Manifest,
} from './objects/manifest.js'
import type { RemoteSegment, TieredPartitionId } from './remote-segment.js'

const KEY = /^([\w.-]+)-([\w-]{22})\/(0|[1-9]\d{0,9})\/(\d{20})-([\w-]{22})\.(?:log|indexes|rsm-manifest)$/

export interface SegmentKeys {
  readonly log: string
  readonly indexes: string
  readonly manifest: string
}

/** What the key of an object tells about its segment. */
export type SegmentName = Pick<RemoteSegment, 'of' | 'startOffset' | 'id'>

/** The keys of a partition begin with this, unless custom metadata says otherwise. It ends with a slash. */
export function folderOf({ topic, topicId, partition }: TieredPartitionId): string {
  return `${topic}-${topicId}/${partition}/`
}

/** The keys are relative to `storeOf(store, segment)`. Throws StoreFailure for foreign custom metadata. */
export function keysOf(segment: RemoteSegment): SegmentKeys {
  const { of, startOffset, id } = segment
  const name = customPlaceOf(segment).name ?? `${folderOf(of)}${String(startOffset).padStart(20, '0')}-${id}`
  return { log: `${name}.log`, indexes: `${name}.indexes`, manifest: `${name}.rsm-manifest` }
}

/** The store with the prefix that the segment was uploaded with. */
export function storeOf(store: ObjectStore, segment: RemoteSegment): ObjectStore {
  const { prefix } = customPlaceOf(segment)
  return prefix === null ? store : store.withPrefix(prefix)
}

/** Null if the key is not that of a segment's object. */
export function parseKey(key: string): SegmentName | null {
  const match = KEY.exec(key)
  if (match === null) return null
  const startOffset = Number(match[4])
  if (!Number.isSafeInteger(startOffset)) return null
  return { of: { topic: match[1]!, topicId: match[2]!, partition: Number(match[3]) }, startOffset, id: match[5]! }
}

/** The manifest is the last object of an upload. A copy without one was never finished. */
export function isManifest(key: string): boolean {
  return key.endsWith('.rsm-manifest')
}

/** After a failure, some of the objects may exist, or appear later. */
export async function uploadSegment(
  store: ObjectStore,
  segment: RemoteSegment,
  copy: SegmentCopy,
  signal?: AbortSignal,
): Promise<void> {
  if (copy.size !== segment.size) throw new Error(`a copy of ${copy.size} bytes for a segment of ${segment.size}`)
  const home = storeOf(store, segment)
  const keys = keysOf(segment)
  await home.put(keys.log, copy, signal)
  await home.put(keys.indexes, joinIndexes(copy.indexes), signal)
  await home.put(keys.manifest, encodeManifest(segment, copy.indexes), signal)
}

/** Objects that do not exist are no failure. */
export async function deleteSegment(store: ObjectStore, segment: RemoteSegment, signal?: AbortSignal): Promise<void> {
  const { log, indexes, manifest } = keysOf(segment)
  await storeOf(store, segment).delete([manifest, indexes, log], signal)
}

/** Rejects with a StoreFailure of the kind 'refused' if the segment is encrypted. */
export async function readManifest(
  store: ObjectStore,
  segment: RemoteSegment,
  signal?: AbortSignal,
): Promise<Manifest> {
  const home = storeOf(store, segment)
  const key = keysOf(segment).manifest
  const name = objectName(home, key)
  const manifest = decodeManifest(await home.get(key, MANIFEST_BYTES_MAX, signal), name)
  if (manifest.size === segment.size) return manifest
  throw damaged(name, `it has ${manifest.size} bytes for a segment of ${segment.size}`)
}

export async function readIndexes(
  store: ObjectStore,
  segment: RemoteSegment,
  signal?: AbortSignal,
): Promise<SegmentIndexes> {
  const { indexes: places } = await readManifest(store, segment, signal)
  const home = storeOf(store, segment)
  const key = keysOf(segment).indexes
  const end = Math.max(...Object.values(places).map(place => (place === null ? 0 : place.position + place.size)))
  // The object decides how much is allocated, so a damaged manifest alone cannot use much memory.
  const bytes = await home.get(key, end, signal)
  if (bytes.length < end) throw damaged(objectName(home, key), `it has fewer than ${end} bytes`)
  const part = ({ position, size }: IndexPlace): Buffer => bytes.subarray(position, position + size)
  return {
    offsetIndex: part(places.offsetIndex),
    timeIndex: part(places.timeIndex),
    producerSnapshot: part(places.producerSnapshot),
    leaderEpochs: part(places.leaderEpochs),
    transactionIndex: places.transactionIndex === null ? null : part(places.transactionIndex),
  }
}
