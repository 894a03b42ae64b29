/*
 * A remote segment is three objects, in the layout of Aiven's plugin:
 *
 *   <topic>-<topic id>/<partition>/<start offset>-<segment id>.log            the segment file
 *                                                             .indexes        its index files, concatenated
 *                                                             .rsm-manifest   their sizes; it is uploaded last
 */
import type { SegmentIndexes, SegmentUpload } from '#storage/log/tiering/tiering-types.js'
import type { ObjectStore } from '../object-store/object-store.js'
import { decodeCustomPlace } from './objects/custom-metadata.js'
import { damaged, objectName } from './objects/damage.js'
import {
  decodeManifest,
  encodeManifest,
  type IndexPlace,
  joinIndexes,
  MANIFEST_BYTES_MAX,
  type SegmentManifest,
} from './objects/manifest.js'
import type { RemoteSegment, TieredPartitionId } from './remote-segment.js'

const KEY = /^([\w.-]+)-([\w-]{22})\/(0|[1-9]\d{0,9})\/(\d{20})-([\w-]{22})\.(?:log|indexes|rsm-manifest)$/

export interface SegmentKeys {
  readonly log: string
  readonly indexes: string
  readonly manifest: string
}

/** The fields of a segment that are encoded in the keys of its objects. */
export type SegmentName = Pick<RemoteSegment, 'of' | 'startOffset' | 'id'>

/** The common prefix of a partition's object keys, with a final slash. Custom metadata can override it. */
export function folderOf({ topic, topicId, partition }: TieredPartitionId): string {
  return `${topic}-${topicId}/${partition}/`
}

/** A segment's object keys, relative to `storeOf(store, segment)`. Throws StoreFailure for bad custom metadata. */
export function keysOf(segment: RemoteSegment): SegmentKeys {
  const { of, startOffset, id } = segment
  const name = decodeCustomPlace(segment).name ?? `${folderOf(of)}${String(startOffset).padStart(20, '0')}-${id}`
  return { log: `${name}.log`, indexes: `${name}.indexes`, manifest: `${name}.rsm-manifest` }
}

/** Returns a view of the store that uses the key prefix under which the segment was uploaded. */
export function storeOf(store: ObjectStore, segment: RemoteSegment): ObjectStore {
  const { prefix } = decodeCustomPlace(segment)
  return prefix === null ? store : store.withPrefix(prefix)
}

/** Parses the key of a segment's object. Returns null for any other key. */
export function parseKey(key: string): SegmentName | null {
  const match = KEY.exec(key)
  if (match === null) return null
  const startOffset = Number(match[4])
  if (!Number.isSafeInteger(startOffset)) return null
  return { of: { topic: match[1]!, topicId: match[2]!, partition: Number(match[3]) }, startOffset, id: match[5]! }
}

/** Whether the key names a manifest. The manifest is uploaded last, so it proves that an upload was complete. */
export function isManifest(key: string): boolean {
  return key.endsWith('.rsm-manifest')
}

/** Uploads the three objects of a segment. After a failure, some of them may exist or still appear later. */
export async function uploadSegment(
  store: ObjectStore,
  segment: RemoteSegment,
  copy: Omit<SegmentUpload, 'confirm'>,
  signal?: AbortSignal,
): Promise<void> {
  if (copy.size !== segment.size) throw new Error(`a copy of ${copy.size} bytes for a segment of ${segment.size}`)
  const home = storeOf(store, segment)
  const keys = keysOf(segment)
  await home.put(keys.log, copy, signal)
  await home.put(keys.indexes, joinIndexes(copy.indexes), signal)
  await home.put(keys.manifest, encodeManifest(segment, copy.indexes), signal)
}

/** Deletes the three objects of a segment. Missing objects are ignored. */
export async function deleteSegment(store: ObjectStore, segment: RemoteSegment, signal?: AbortSignal): Promise<void> {
  const { log, indexes, manifest } = keysOf(segment)
  await storeOf(store, segment).delete([manifest, indexes, log], signal)
}

/** Reads and validates a segment's manifest. Rejects with StoreFailure if it is damaged or the segment encrypted. */
export async function readManifest(
  store: ObjectStore,
  segment: RemoteSegment,
  signal?: AbortSignal,
): Promise<SegmentManifest> {
  const home = storeOf(store, segment)
  const key = keysOf(segment).manifest
  const name = objectName(home, key)
  const manifest = decodeManifest(await home.get(key, MANIFEST_BYTES_MAX, signal), name)
  if (manifest.size === segment.size) return manifest
  throw damaged(name, `it has ${manifest.size} bytes for a segment of ${segment.size}`)
}

export async function readIndexes(store: ObjectStore, segment: RemoteSegment): Promise<SegmentIndexes> {
  const { indexes: places } = await readManifest(store, segment)
  const home = storeOf(store, segment)
  const key = keysOf(segment).indexes
  const end = Math.max(...Object.values(places).map(place => (place === null ? 0 : place.position + place.size)))
  // `get` allocates only the real size of the object, so a damaged manifest cannot cause a huge allocation.
  const bytes = await home.get(key, end)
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
