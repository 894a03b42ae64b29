import type { BrokerConfig } from '../config/broker-config.js'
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

type LimitedOption = 'record.lock.duration.ms' | 'delivery.count.limit' | 'partition.max.record.locks'

/** `own`: the dynamic options of the group. */
export function deliveryConfigOf(
  broker: BrokerConfig,
  own: ReadonlyMap<string, string>,
  hasDeadLetters: boolean,
): DeliveryConfig {
  // The limits of this broker may differ from those that the value was checked against.
  const limited = (name: LimitedOption, text: string | undefined): number | undefined => {
    const value = Number(text)
    if (Number.isNaN(value)) return undefined
    return Math.min(Math.max(value, broker.get(`group.share.min.${name}`)), broker.get(`group.share.max.${name}`))
  }
  return {
    lockDurationMs:
      limited('record.lock.duration.ms', own.get('share.record.lock.duration.ms')) ??
      broker.get('group.share.record.lock.duration.ms'),
    deliveryCountLimit:
      limited('delivery.count.limit', own.get('share.delivery.count.limit')) ??
      broker.get('group.share.delivery.count.limit'),
    recordLocksMax:
      limited('partition.max.record.locks', own.get('share.partition.max.record.locks')) ??
      broker.get('group.share.partition.max.record.locks'),
    isRenewEnabled: own.get('share.renew.acknowledge.enable')?.trim().toLowerCase() !== 'false',
    isReadCommitted: own.get('share.isolation.level')?.trim() === 'read_committed',
    offsetReset: own.get('share.auto.offset.reset')?.trim() ?? 'latest',
    hasDeadLetters,
  }
}

const LATEST = -1
const EARLIEST = -2
const UNIT_MS: Readonly<Record<string, Millis>> = { D: 86_400_000, H: 3_600_000, M: 60_000, S: 1000 }

/** The timestamp of ListOffsets that finds the start offset for a valid `share.auto.offset.reset`. */
export function resetTimestampOf(offsetReset: string, wallTime: Millis): number {
  if (offsetReset === 'earliest') return EARLIEST
  if (!offsetReset.startsWith('by_duration:')) return LATEST
  let durationMs = 0
  for (const [, amount, unit] of offsetReset.toUpperCase().matchAll(/([\d.,]+)([DHMS])/g)) {
    durationMs += Number(amount!.replace(',', '.')) * UNIT_MS[unit!]!
  }
  return durationMs < wallTime ? Math.floor(wallTime - durationMs) : 0
}
