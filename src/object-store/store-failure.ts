/**
 *   missing       there is no object with this key
 *   damaged       the object is not what it should be
 *   unavailable   all attempts have failed or timed out, and a later call may succeed
 *   refused       somebody must change something: credentials, permissions or the bucket
 *   full          there is no space, or a quota is reached; a later call may succeed after objects were deleted
 */
export type StoreFailureKind = 'missing' | 'damaged' | 'unavailable' | 'refused' | 'full'

/** The message names the store and the key, and has no secrets. */
export class StoreFailure extends Error {
  readonly kind: StoreFailureKind

  constructor(kind: StoreFailureKind, message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'StoreFailure'
    this.kind = kind
  }
}
