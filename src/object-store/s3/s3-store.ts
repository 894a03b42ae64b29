import type { BucketLocation } from '../../config/tiering/store-url.js'
import { expectKey, isKey } from '../keys.js'
import {
  type ObjectContent,
  type ObjectStore,
  type StoredObject,
  StoreFailure,
  type UnfinishedUpload,
} from '../object-store.js'
import { StoreCalls } from '../store-calls.js'
import type { Variables } from './aws-profile.js'
import { BucketClient, type S3Limits } from './bucket-client.js'
import { abortUpload, deleteObjects } from './deletions.js'
import { getObject, readRange } from './downloads.js'
import { type Lister, listObjects, listUploads, type Page } from './listings.js'
import { S3Error } from './s3-error.js'
import { Uploads } from './uploads.js'

const LIMITS: S3Limits = { idleMs: 20_000, retryMs: 60_000, attemptsMax: 7, backOffMs: 100 }

/** The state shared by all stores that use the same bucket with different prefixes. */
interface Bucket {
  readonly name: string
  readonly client: BucketClient
  readonly uploads: Uploads
  readonly calls: StoreCalls
}

export function openS3Store(
  location: BucketLocation,
  variables: Variables = process.env,
  limits: Partial<S3Limits> = {},
): ObjectStore {
  const client = new BucketClient(location, variables, { ...LIMITS, ...limits })
  const calls = new StoreCalls(`s3://${location.bucket}/${location.prefix}`)
  // The cleanup of a failed upload has its own signal, so that it also runs after the `put` was aborted.
  const abandon = (key: string, id: string): Promise<void> =>
    calls.run(undefined, ({ signal }) => abortUpload(client, { key, id }, signal, { attemptsMax: 2 })).catch(() => {})
  const uploads = new Uploads(client, location, abandon)
  return new S3Store({ name: location.bucket, client, uploads, calls }, location.prefix)
}

class S3Store implements ObjectStore {
  readonly url: string
  readonly #bucket: Bucket
  readonly #client: BucketClient
  readonly #prefix: string

  constructor(bucket: Bucket, prefix: string) {
    this.url = `s3://${bucket.name}/${prefix}`
    this.#bucket = bucket
    this.#client = bucket.client
    this.#prefix = prefix
  }

  put(key: string, content: Buffer | ObjectContent, signal?: AbortSignal): Promise<void> {
    return this.#run(key, signal, own => this.#bucket.uploads.put(this.#whole(key), content, own))
  }

  get(key: string, bytesMax: number, signal?: AbortSignal): Promise<Buffer> {
    return this.#run(key, signal, own => getObject(this.#client, this.#whole(key), bytesMax, own))
  }

  read(key: string, position: number, target: Buffer, signal?: AbortSignal): Promise<number> {
    return this.#run(key, signal, own => readRange(this.#client, this.#whole(key), position, target, own))
  }

  list(prefix: string, signal?: AbortSignal): AsyncIterable<readonly StoredObject[]> {
    return this.#pages(listObjects, prefix, signal)
  }

  delete(keys: readonly string[], signal?: AbortSignal): Promise<void> {
    return this.#run(keys.length === 1 ? keys[0]! : `${keys.length} objects`, signal, own => {
      const whole = keys.map(key => this.#whole(key))
      return deleteObjects(this.#client, whole, own)
    })
  }

  listUnfinished(prefix: string, signal?: AbortSignal): AsyncIterable<readonly UnfinishedUpload[]> {
    return this.#pages(listUploads, prefix, signal)
  }

  abortUnfinished({ key, id }: UnfinishedUpload, signal?: AbortSignal): Promise<void> {
    // Never send an empty upload id: S3 would treat that DELETE request as deleting the object itself.
    return this.#run(key, signal, async own => {
      if (id !== '') await abortUpload(this.#client, { key: this.#whole(key), id }, own)
    })
  }

  withPrefix(prefix: string): ObjectStore {
    return new S3Store(this.#bucket, prefix)
  }

  close(): void {
    this.#bucket.calls.close()
    this.#client.close()
  }

  #whole(key: string): string {
    expectKey(this.url, this.#prefix + key)
    return this.#prefix + key
  }

  async *#pages<T extends { readonly key: string }>(
    lister: Lister<T>,
    prefix: string,
    signal: AbortSignal | undefined,
  ): AsyncIterable<T[]> {
    const whole = this.#whole(`${prefix}x`).slice(0, -1)
    for (let next: Page<T>['next'] = { prefix: whole }; next !== null;) {
      const query = next
      const page: Page<T> = await this.#run(`${prefix}*`, signal, own => lister(this.#client, query, own))
      // Skip keys that this store would refuse, such as the folder markers of other programs.
      const entries = page.entries.filter(({ key }) => key.startsWith(whole) && isKey(key))
      if (entries.length > 0) yield entries.map(entry => ({ ...entry, key: entry.key.slice(this.#prefix.length) }))
      next = page.next
    }
  }

  #run<T>(subject: string, signal: AbortSignal | undefined, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.#bucket.calls.run(signal, async call => {
      try {
        return await work(call.signal)
      } catch (error) {
        if (!(error instanceof S3Error)) throw error
        if (error.kind === 'missing') throw new StoreFailure('missing', `${this.url}: ${subject} does not exist`)
        // MinIO answers IncompleteBody when a part does not fit on its disk.
        if (error.code === 'IncompleteBody') {
          throw new StoreFailure('full', `${this.url}: ${subject}: the server's disk may be full: ${error.message}`)
        }
        // NoSuchUpload is temporary: a lifecycle rule or a cleanup has removed the upload, and a new one can succeed.
        const kind = error.code === 'NoSuchUpload' ? 'unavailable' : error.kind
        throw new StoreFailure(kind, `${this.url}: ${subject}: ${error.message}`)
      }
    })
  }
}
