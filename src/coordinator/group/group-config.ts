import type { Millis } from '../../runtime/ports.js'

/** The group options. Do not cache their values, because they can change while the broker runs. */
export interface GroupConfig {
  /** `group.min.session.timeout.ms` and `group.max.session.timeout.ms`. */
  readonly sessionTimeoutMsMin: Millis
  readonly sessionTimeoutMsMax: Millis
  /** `group.initial.rebalance.delay.ms`: how long an empty group waits for further members. */
  readonly initialRebalanceDelayMs: Millis
  /** `group.disconnect.timeout.ms`. The timeout is off if this is negative or missing. */
  readonly disconnectTimeoutMs?: Millis
  /** `group.fast.rebalance.enable`. */
  readonly isFastRebalanceEnabled?: boolean
  /** `group.max.size`. */
  readonly membersMax: number
  /** `offset.metadata.max.bytes`; counted in UTF-16 units, as Kafka does. */
  readonly offsetMetadataBytesMax: number
  /** `offsets.retention.minutes`, in ms. */
  readonly offsetsRetentionMs: Millis
  /** `offsets.retention.check.interval.ms`. */
  readonly offsetsRetentionCheckIntervalMs: Millis
}

/** A new member whose JoinGroup has waited this long is removed, because its client has probably given up. */
export const NEW_MEMBER_JOIN_TIMEOUT_MS: Millis = 5 * 60 * 1000

/**
 * The limit for member ids that a group has handed out and that have not joined yet. Kafka has no such limit, but
 * clients can request ids at no cost.
 */
export const PENDING_MEMBERS_MAX = 100_000
