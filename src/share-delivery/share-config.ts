import type { GroupValues } from '../coordinator/group/cluster-view.js'
import type { Millis } from '../runtime/ports.js'

/** The options of one share group that partition leaders use. */
export interface DeliveryConfig {
  readonly lockDurationMs: Millis
  readonly deliveryCountLimit: number
  readonly recordLocksMax: number
  readonly isRenewEnabled: boolean
  readonly isReadCommitted: boolean
  /** `share.auto.offset.reset`. */
  readonly offsetReset: string
  readonly hasDeadLetters: boolean
}

export function deliveryConfigOf(values: GroupValues, hasDeadLetters: boolean): DeliveryConfig {
  return {
    lockDurationMs: values['share.record.lock.duration.ms'],
    deliveryCountLimit: values['share.delivery.count.limit'],
    recordLocksMax: values['share.partition.max.record.locks'],
    isRenewEnabled: values['share.renew.acknowledge.enable'],
    isReadCommitted: values['share.isolation.level'] === 'read_committed',
    offsetReset: values['share.auto.offset.reset'],
    hasDeadLetters,
  }
}

export const LATEST = -1
const EARLIEST = -2
const UNIT_MS: Readonly<Record<string, Millis>> = { D: 86_400_000, H: 3_600_000, M: 60_000, S: 1000 }

/** Converts a valid `share.auto.offset.reset` to the ListOffsets timestamp that finds the start offset. */
export function parseOffsetReset(offsetReset: string, wallTime: Millis): number {
  if (offsetReset === 'earliest') return EARLIEST
  if (!offsetReset.startsWith('by_duration:')) return LATEST
  let durationMs = 0
  for (const [, amount, unit] of offsetReset.toUpperCase().matchAll(/([\d.,]+)([DHMS])/g)) {
    durationMs += Number(amount!.replace(',', '.')) * UNIT_MS[unit!]!
  }
  return durationMs < wallTime ? Math.floor(wallTime - durationMs) : 0
}
