import type { Millis } from '../../runtime/ports.js'

/** The options of transactions. Always read them from here, because they can change while the broker runs. */
export interface TransactionConfig {
  /** `transaction.max.timeout.ms`. */
  readonly timeoutMsMax: Millis
  /** `transaction.abort.timed.out.transaction.cleanup.interval.ms`. */
  readonly timeoutCheckIntervalMs: Millis
  /** `transactional.id.expiration.ms`. */
  readonly idExpirationMs: Millis
  /** `transaction.remove.expired.transaction.cleanup.interval.ms`. */
  readonly idExpirationCheckIntervalMs: Millis
  /** `transaction.two.phase.commit.enable`. */
  readonly isTwoPhaseCommitEnabled: boolean
}

/** The timeout value that means "never". Transactions with two-phase commit have it. */
export const NO_TIMEOUT_MS: Millis = 2 ** 31 - 1
