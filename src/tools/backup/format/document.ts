/** Manifests and index pages are stored as gzipped JSON. The gzip checksum detects corruption. */
import { promisify } from 'node:util'
import { gunzip, gzip } from 'node:zlib'
import { type ObjectStore, StoreFailure } from '../../../object-store/object-store.js'

/** The largest uncompressed size of a manifest, an index page or a receipt. */
export const DOCUMENT_BYTES_MAX = 256 * 1024 * 1024

export async function encodeDocument(value: unknown): Promise<Buffer> {
  const bytes = Buffer.from(JSON.stringify(value))
  if (bytes.length > DOCUMENT_BYTES_MAX)
    throw new Error('the cluster has too many partitions and groups for one backup')
  return promisify(gzip)(bytes)
}

export async function decodeDocument(store: ObjectStore, key: string, bytes: Buffer): Promise<unknown> {
  try {
    return JSON.parse((await promisify(gunzip)(bytes, { maxOutputLength: DOCUMENT_BYTES_MAX })).toString())
  } catch {
    throw damaged(store, key, 'it is not JSON in gzip with a correct checksum')
  }
}

export function damaged(store: ObjectStore, key: string, reason: string): StoreFailure {
  return new StoreFailure('damaged', `${key} in ${store.url} is damaged: ${reason}`)
}

export const FULL_REMEDY = 'To make a backup that does not need it, add --full to `ottla backup`'

export function isDamage(error: unknown): error is StoreFailure & { readonly kind: 'missing' | 'damaged' } {
  return error instanceof StoreFailure && (error.kind === 'missing' || error.kind === 'damaged')
}

export function nullIfDamaged(error: unknown): null {
  if (isDamage(error)) return null
  throw error
}
