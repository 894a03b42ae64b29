/*
 * The life cycle of a partition of the source, as a mirror sees it.
 *
 *   absent <--> checking --> copying --> stopped
 *                 ^  |         |          ^  |
 *                 |  +---------|----------+  |      a check finds a divergence or damage
 *                 +------------+-------------+      a new leader, or an error of a fetch
 *
 * A partition begins in `checking`, and can become `absent` in any stage.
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
  /** The source must show that it has the mirrored records before more are fetched. See history-check.ts. */
  | { readonly name: 'checking'; readonly outage: Outage | null }
  | { readonly name: 'copying'; readonly outage: Outage | null }
  /** The log cannot be continued. `HistoryRow.stopped` has the reason, so that it outlives this process. */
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
