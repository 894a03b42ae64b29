import type { Exposure } from '#storage/disk.js'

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
 * The objects under a prefix in a folder or bucket. Keys are `/`-separated paths relative to the prefix. A key must not
 * also serve as a folder: 'a' and 'a/b' cannot both exist.
 *
 * Each call has a timeout and retries temporary errors. It rejects with a {@link StoreFailure}, an error from its
 * `ObjectContent`, or its signal's abort reason. A call never blocks the event loop, and never touches the caller's
 * buffers after it has settled.
 */
export interface ObjectStore {
  /** The location of the store for messages, without secrets. */
  readonly url: string
  /**
   * Writes an object atomically, and resolves once it is durable. Readers see either the old object or the complete new
   * one. A failed `put` may still take effect, even much later.
   */
  put(key: string, content: Buffer | ObjectContent, signal?: AbortSignal): Promise<void>
  /** Reads a whole object. Rejects with a 'damaged' failure if it is larger than `bytesMax`. */
  get(key: string, bytesMax: number, signal?: AbortSignal): Promise<Buffer>
  /** Reads into `target` from `position`. Returns the byte count, which is short only at the object's end. */
  read(key: string, position: number, target: Buffer, signal?: AbortSignal): Promise<number>
  /**
   * Yields pages of the objects whose keys begin with `prefix`. Within a folder, keys are sorted by their UTF-8 bytes.
   * The order of folders depends on the server.
   */
  list(prefix: string, signal?: AbortSignal): AsyncIterable<readonly StoredObject[]>
  /** Deletes objects. Keys that do not exist are ignored. */
  delete(keys: readonly string[], signal?: AbortSignal): Promise<void>
  /** Yields pages of the unfinished uploads whose keys begin with `prefix`. */
  listUnfinished(prefix: string, signal?: AbortSignal): AsyncIterable<readonly UnfinishedUpload[]>
  /** Discards an unfinished upload. An upload that does not exist is ignored. */
  abortUnfinished(upload: UnfinishedUpload, signal?: AbortSignal): Promise<void>
  /** Returns a view of the same folder or bucket under another prefix. Closing this store closes the view. */
  withPrefix(prefix: string): ObjectStore
  /**
   * Tells a folder store how to find out whether it must have objects. While it must, a missing or empty folder is
   * taken for a share that is not mounted: every call rejects as 'unavailable', and the folder is not created.
   */
  expectObjects?(isExpected: () => boolean): void
  /** Finds out whether every user can read an object of a folder store for whose key `isData` is true. */
  findExposure?(isData: (key: string) => boolean, signal?: AbortSignal): Promise<Exposure | null>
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
