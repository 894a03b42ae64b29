import type { ObjectStore } from '../../../object-store/object-store.js'
import type { SavedChunk } from './index-pages.js'
import { DATA, writerOf } from './keys.js'

/** Lists the objects of backups below the prefixes, and skips unrelated files. */
export async function listOwn<T extends { readonly key: string }>(
  prefixes: readonly string[],
  list: (prefix: string) => AsyncIterable<readonly T[]>,
): Promise<T[]> {
  const found: T[] = []
  for (const prefix of prefixes) {
    for await (const page of list(prefix)) for (const one of page) if (writerOf(one.key) !== null) found.push(one)
  }
  return found
}

/** The sizes of all data objects, by key. */
export async function listDataSizes(store: ObjectStore, signal: AbortSignal): Promise<Map<string, number>> {
  const objects = await listOwn([DATA], prefix => store.list(prefix, signal))
  return new Map(objects.map(({ key, size }) => [key, size]))
}

/** The byte position at which a chunk ends in its object. */
export function chunkEnd({ position, size }: SavedChunk): number {
  return position + size
}
