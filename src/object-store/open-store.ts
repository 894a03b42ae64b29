import { parseStoreUrl, type StoreLocation } from '../config/tiering/store-url.js'
import type { ObjectStore } from './object-store.js'

/**
 * Opens a folder or a bucket, without a request to it. It rejects with StoreUrlError if the URL is invalid. A folder is
 * created by the first `put`.
 */
export async function openStore(url: string | StoreLocation): Promise<ObjectStore> {
  const location = typeof url === 'string' ? parseStoreUrl(url) : url
  if (location.kind === 'folder') return (await import('./folder/folder-store.js')).openFolderStore(location)
  return (await import('./s3/s3-store.js')).openS3Store(location)
}
