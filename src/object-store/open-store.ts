import { parseStoreUrl, type StoreLocation } from '../config/tiering/store-url.js'
import type { ObjectStore } from './object-store.js'

/**
 * Opens a folder or bucket store without accessing it yet. The first `put` creates a missing folder. Rejects with
 * StoreUrlError if the URL is invalid.
 */
export async function openStore(url: string | StoreLocation): Promise<ObjectStore> {
  const location = typeof url === 'string' ? parseStoreUrl(url) : url
  if (location.kind === 'folder') return (await import('./folder/folder-store.js')).openFolderStore(location)
  return (await import('./s3/s3-store.js')).openS3Store(location)
}
