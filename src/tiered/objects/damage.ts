import { type ObjectStore, StoreFailure } from '../../object-store/object-store.js'

/** Describes an object for error messages. */
export function objectName(store: ObjectStore, key: string): string {
  return `${key} in ${store.url}`
}

export function damaged(name: string, why: string): StoreFailure {
  return new StoreFailure('damaged', `${name} is damaged: ${why}`)
}

/** Fills `target` with the object's bytes from `position` on. Rejects with StoreFailure if the object is too short. */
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
