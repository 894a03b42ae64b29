import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { Millis } from '../../runtime/ports.js'
import { type Meter, THROTTLE_MS_MAX, type Windows } from './rate.js'

/** Applies the quota `controller_mutation_rate` to one request. */
export interface MutationQuota {
  /** Counts created or deleted partitions. Over the quota, newer request versions get THROTTLING_QUOTA_EXCEEDED. */
  take(partitions: number, now: Millis): void
  /** The throttle time for the response. */
  readonly throttleMs: Millis
}

export const NO_MUTATION_QUOTA: MutationQuota = { take: () => {}, throttleMs: 0 }

/** A token bucket that can be overdrawn. It refills at the quota rate, up to rate × window count × window length. */
export class TokenBucket implements Meter {
  readonly #capacityMs: Millis
  #perSecond = 1
  /** The bucket's capacity minus the tokens that it held at the time `#at`. */
  #missing = 0
  #at: Millis = 0

  constructor({ count, lengthMs }: Windows) {
    this.#capacityMs = count * lengthMs
  }

  /** Takes tokens, and returns the time until the bucket is no longer overdrawn. */
  take(tokens: number, perSecond: number, now: Millis): Millis {
    this.#missing = this.#missingAt(now) + tokens
    this.#perSecond = perSecond
    this.#at = now
    const overdrawnMs = (this.#missing * 1000) / perSecond - this.#capacityMs
    return overdrawnMs > 0 ? Math.min(THROTTLE_MS_MAX, Math.round(overdrawnMs)) : 0
  }

  isIdle(now: Millis): boolean {
    return this.#missingAt(now) === 0
  }

  #missingAt(now: Millis): number {
    return Math.max(0, this.#missing - (this.#perSecond * Math.max(0, now - this.#at)) / 1000)
  }
}

/**
 * Creates the partition mutation quota of one request (KIP-599). With `isStrict`, mutations are refused while the
 * bucket is overdrawn. Old request versions lack that error, so their mutations succeed and the client is throttled.
 */
export function mutationQuota(bucket: TokenBucket, perSecond: number, isStrict: boolean): MutationQuota {
  const quota = {
    throttleMs: 0,
    take(partitions: number, now: Millis): void {
      quota.throttleMs = bucket.take(isStrict ? 0 : partitions, perSecond, now)
      if (!isStrict) return
      if (quota.throttleMs > 0) throw new ApiError(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
      bucket.take(partitions, perSecond, now)
    },
  }
  return quota
}
