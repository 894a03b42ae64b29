/**
 * The index maps batches to data objects. It is a tree of pages shared with later backups, so each backup writes pages
 * only for its new data. An index may still list obsolete chunks, whose objects may have been pruned.
 */
import { crc32c } from '#protocol/records/checksum/crc32c.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { DOCUMENT_BYTES_MAX, damaged, decodeDocument } from './document.js'
import { writerOf } from './keys.js'
import { count, type Guard, listOf, number, recordOf, text } from './shape.js'

export interface IndexReference {
  readonly key: string
  readonly crc: number
  /** The page's level in the tree. New pages have level 0, and combining pages gives the next level. */
  readonly level: number
  /** The number of chunks in the page and its descendants. */
  readonly chunks: number
}

export interface IndexPage {
  /** The child pages. Their objects are older than this page's own `objects`. */
  readonly children: readonly IndexReference[]
  readonly objects: readonly DataObject[]
}

/** An object in the store that holds records, as a sequence of chunks. */
export interface DataObject {
  readonly key: string
  readonly size: number
  /** The chunks, sorted by their position in the object. */
  readonly chunks: readonly SavedChunk[]
}

/** Whole batches of one partition, as the source has sent them. */
export interface SavedChunk {
  readonly log: string
  /** The previous chunk's end offset. In a compacted log, this chunk's first record may come later. */
  readonly baseOffset: number
  /** The offset after the last batch. */
  readonly endOffset: number
  readonly maxTimestamp: number
  readonly position: number
  readonly size: number
  /** The CRC-32C of the whole chunk, because a batch's own checksum omits its offset and leader epoch. */
  readonly crc: number
}

const ownKey: Guard<string> = (value): value is string => text(value) && writerOf(value) !== null

export const INDEX_REFERENCE = recordOf<IndexReference>({ key: ownKey, crc: count, level: count, chunks: count })

const CHUNK = recordOf<SavedChunk>({
  log: text,
  baseOffset: count,
  endOffset: count,
  maxTimestamp: number,
  position: count,
  size: count,
  crc: count,
})

const OBJECT = recordOf<DataObject>({ key: ownKey, size: count, chunks: listOf(CHUNK) })

export const DATA_OBJECT: Guard<DataObject> = (value): value is DataObject => OBJECT(value) && isLaidOut(value)

const PAGE = recordOf<IndexPage>({
  children: listOf(INDEX_REFERENCE),
  objects: listOf(DATA_OBJECT),
})

const OBJECT_BYTES_MAX = 2 ** 31 - 1

export function checksumOf(bytes: Uint8Array): number {
  return crc32c(bytes, 0, bytes.length)
}

export async function readPage(store: ObjectStore, page: IndexReference, signal?: AbortSignal): Promise<IndexPage> {
  const { key } = page
  const bytes = await store.get(key, DOCUMENT_BYTES_MAX, signal)
  if (checksumOf(bytes) !== page.crc) throw damaged(store, key, 'its checksum is wrong')
  const value = await decodeDocument(store, key, bytes)
  // Children must have a lower level than their parent, which rules out cycles.
  if (!PAGE(value) || value.children.some(({ level }) => level >= page.level)) {
    throw damaged(store, key, 'it is not an index page')
  }
  return value
}

function isLaidOut({ size, chunks }: DataObject): boolean {
  const startOf = (at: number) => chunks[at]?.position ?? size
  return size <= OBJECT_BYTES_MAX && chunks.every((chunk, at) => chunk.position + chunk.size <= startOf(at + 1))
}

/** All objects of an index. The chunks of each log come in the order of their offsets. */
export async function* walkIndex(
  index: readonly IndexReference[],
  read: (page: IndexReference) => Promise<IndexPage>,
): AsyncGenerator<DataObject> {
  for (const reference of index) {
    const { children, objects } = await read(reference)
    yield* walkIndex(children, read)
    yield* objects
  }
}

/** Drops the object's chunks that lie before their log's start offset. Returns null if no chunk remains. */
export function neededPart(object: DataObject, startOffsets: ReadonlyMap<string, number>): DataObject | null {
  const chunks = object.chunks.filter(({ log, endOffset }) => endOffset > (startOffsets.get(log) ?? Infinity))
  return chunks.length === 0 ? null : { ...object, chunks }
}
