/** Bytes that are read piece by piece, so that a large object needs little memory. A piece may be read again. */
export interface ObjectContent {
  readonly size: number
  /** Fills all of `target` with the bytes from `position` on, or rejects. */
  read(position: number, target: Buffer): Promise<void>
}

export interface StoredObject {
  readonly key: string
  readonly size: number
  /** When the object was written, by the store's clock, in ms since 1970. */
  readonly modifiedMs: number
}

/** A `put` that is in progress or was interrupted: a multipart upload, or a temporary file. It takes up space. */
export interface UnfinishedUpload {
  readonly key: string
  readonly id: string
  /** When the upload began, by the store's clock, in ms since 1970. */
  readonly startedMs: number
}

/**
 * A folder or a bucket, below a prefix. Keys are relative to the prefix and have `/` between their parts. The key
 * of an object must not be a folder in another key.
 *
 * Each call has a time limit and repeats what may succeed later. It rejects with a {@link StoreFailure}, with the error
 * of its `ObjectContent`, or with the reason of its signal. A call never waits on the event loop, and does not use the
 * caller's buffers after it has settled.
 */
export interface ObjectStore {
  /** The location of the store for messages, without secrets. */
  readonly url: string
  /**
   * Resolves when the object is durable. Readers see the old object or the whole new one. A `put` that has failed may
   * still take effect, even much later.
   */
  put(key: string, content: Buffer | ObjectContent, signal?: AbortSignal): Promise<void>
  /** Reads a whole object. Rejects with a 'damaged' failure if it is larger than `bytesMax`. */
  get(key: string, bytesMax: number, signal?: AbortSignal): Promise<Buffer>
  /** Reads into `target` from `position`. Returns the byte count, which is short only at the object's end. */
  read(key: string, position: number, target: Buffer, signal?: AbortSignal): Promise<number>
  /**
   * The objects whose keys begin with `prefix`, page by page. Those of one folder come in the order of the UTF-8 bytes
   * of their keys. The order of the folders differs between servers.
   */
  list(prefix: string, signal?: AbortSignal): AsyncIterable<readonly StoredObject[]>
  /** Deletes objects. Keys that do not exist are ignored. */
  delete(keys: readonly string[], signal?: AbortSignal): Promise<void>
  /** The unfinished uploads whose keys begin with `prefix`, page by page. */
  listUnfinished(prefix: string, signal?: AbortSignal): AsyncIterable<readonly UnfinishedUpload[]>
  /** Discards an unfinished upload. An upload that does not exist is ignored. */
  abortUnfinished(upload: UnfinishedUpload, signal?: AbortSignal): Promise<void>
  /** The same folder or bucket with `prefix` instead of this store's prefix. It is closed with this store. */
  withPrefix(prefix: string): ObjectStore
  /** Rejects the calls in progress and all later ones. */
  close(): void
}

/**
 * The kinds of failure of a store operation:
 *
 *   missing       there is no object with this key
 *   damaged       the object is not what it should be
 *   unavailable   all attempts have failed or timed out, and a later call may succeed
 *   refused       somebody must change something: credentials, permissions or the bucket
 *   full          there is no space, or a quota is reached; a later call may succeed after objects were deleted
 */
export type StoreFailureKind = 'missing' | 'damaged' | 'unavailable' | 'refused' | 'full'

/** The error of a store operation. Its message names the store and the key, and has no secrets. */
export class StoreFailure extends Error {
  readonly kind: StoreFailureKind

  constructor(kind: StoreFailureKind, message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'StoreFailure'
    this.kind = kind
  }
}
