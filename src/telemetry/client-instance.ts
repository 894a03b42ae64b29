import { ErrorCode } from '#protocol/errors.js'
import type { PushTelemetryRequest } from '#protocol/messages/push-telemetry.js'
import { compressionTypes } from '#protocol/records/compression/compression.js'
import type { Millis } from '../runtime/ports.js'
import type { ClientSubscription } from './subscriptions.js'

/** A request may come this much too early, because clients count whole milliseconds. */
const TOLERANCE_MS: Millis = 1
const LIFETIME_MS_MIN: Millis = 60_000

/** Validates one client instance's requests against its subscription and push interval. */
export class ClientInstance {
  readonly subscription: ClientSubscription
  #askedAt: Millis = -Infinity
  #pushedAt: Millis = -Infinity
  /** Whether the next push is the first. It may come at any time, because clients delay it randomly. */
  #isFirstPush = true
  /** Whether the last push failed with an error that makes the client request its subscription again at once. */
  #mustAskAgain = false
  #isTerminating = false

  constructor(subscription: ClientSubscription) {
    this.subscription = subscription
  }

  /** How long a client's state is kept after its last request. */
  get lifetimeMs(): Millis {
    return Math.max(LIFETIME_MS_MIN, 3 * this.subscription.intervalMs)
  }

  /** Checks that a GetTelemetrySubscriptions request does not come too early, and returns its error code. */
  ask(now: Millis): ErrorCode {
    if (this.#isDue(Math.max(this.#askedAt, this.#pushedAt), now)) {
      this.#askedAt = now
      this.#isFirstPush = true
    } else if (!this.#mustAskAgain) return ErrorCode.THROTTLING_QUOTA_EXCEEDED
    this.#mustAskAgain = false
    return ErrorCode.NONE
  }

  push(request: PushTelemetryRequest, bytesMax: number, now: Millis): ErrorCode {
    const code = this.#checkPush(request, bytesMax, now)
    this.#isTerminating = request.terminating
    this.#mustAskAgain = code === ErrorCode.UNKNOWN_SUBSCRIPTION_ID || code === ErrorCode.UNSUPPORTED_COMPRESSION_TYPE
    return code
  }

  #checkPush(request: PushTelemetryRequest, bytesMax: number, now: Millis): ErrorCode {
    if (this.#isTerminating) return ErrorCode.INVALID_REQUEST
    if (this.#isFirstPush || this.#isDue(this.#pushedAt, now)) {
      this.#pushedAt = now
      this.#isFirstPush = false
    } else if (!request.terminating) return ErrorCode.THROTTLING_QUOTA_EXCEEDED
    if (request.subscriptionId !== this.subscription.id) return ErrorCode.UNKNOWN_SUBSCRIPTION_ID
    if (compressionTypes[request.compressionType] === undefined) return ErrorCode.UNSUPPORTED_COMPRESSION_TYPE
    return request.metrics.length > bytesMax ? ErrorCode.TELEMETRY_TOO_LARGE : ErrorCode.NONE
  }

  #isDue(since: Millis, now: Millis): boolean {
    return now - since > this.subscription.intervalMs - TOLERANCE_MS
  }
}
