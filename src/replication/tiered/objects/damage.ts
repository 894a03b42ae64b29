import type { ObjectStore } from '../../../object-store/object-store.js'
import { StoreFailure } from '../../../object-store/object-store.js'

/** Names an object in messages. */
export function objectName(store: ObjectStore, key: string): string {
  return `${key} in ${store.url}`
}

export function damaged(name: string, why: string): StoreFailure {
  return new StoreFailure('damaged', `${name} is damaged: ${why}`)
}

/** Fills all of `target`. An object that ends earlier is damaged. */
export async function readExactly(
  store: ObjectStore,
  key: string,
  position: number,
  target: Buffer,
  signal?: AbortSignal,
): Promise<void> {
  if (target.length === 0 || (await store.read(key, position, target, signal)) === target.length) return
  throw damaged(objectName(store, key), `it has fewer than ${position + target.length} bytes`)
}
