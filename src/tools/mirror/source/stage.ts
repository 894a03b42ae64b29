/*
 * The states that a mirror gives each partition of the source. `SourceStage` describes them.
 *
 *   absent <--> checking --> copying --> stopped
 *                 ^  |         |          ^  |
 *                 |  +---------|----------+  |      to `stopped`: the source's log has diverged or is damaged
 *                 +------------+-------------+      back to `checking`: the leader changed, or a fetch failed
 *
 * A partition begins in `checking`, and can become `absent` in any state.
 */
import { ErrorCode } from '#protocol/errors.js'
import { backOffMs } from '../../../base/back-off.js'
import { type Failure, hasCode } from '../../../kafka-client/failure.js'

const RETRIES = { firstMs: 50, factor: 1.25, maxMs: 2000 }

/** A series of consecutive errors, which ends only when a fetch succeeds. The times are monotonic. */
export interface Outage {
  readonly message: string
  readonly count: number
  readonly sinceAt: number
  readonly retryAt: number
  readonly isForbidden: boolean
}

export type SourceStage =
  /** The source does not list the partition, or the user has deselected it. */
  | { readonly name: 'absent'; readonly reason: string }
  /** Before we fetch more, we check that the source still has the records mirrored so far. See history-check.ts. */
  | { readonly name: 'checking'; readonly outage: Outage | null }
  | { readonly name: 'copying'; readonly outage: Outage | null }
  /** The partition cannot be mirrored further. The reason is kept in `HistoryRow.stopped`, which survives restarts. */
  | { readonly name: 'stopped' }

export function extendOutage(outage: Outage | null, error: Failure, now: number): Outage {
  const { count = 0, sinceAt = now, isForbidden = false } = outage ?? {}
  return {
    message: error.message,
    count: count + 1,
    sinceAt,
    retryAt: now + backOffMs(RETRIES, count),
    isForbidden: isForbidden || hasCode(error, ErrorCode.TOPIC_AUTHORIZATION_FAILED),
  }
}
