import type { BrokerValues } from './options.js'

const MINUTE_MS = 60_000
const HOUR_MS = 3_600_000

/** The retention in ms, from the first of log.retention.ms, .minutes and .hours that is set. -1 is unlimited. */
export function retentionMsOf(values: BrokerValues): number {
  const minutes = values['log.retention.minutes']
  const ms =
    values['log.retention.ms'] ?? (minutes === null ? values['log.retention.hours'] * HOUR_MS : minutes * MINUTE_MS)
  return ms < 0 ? -1 : ms
}

/** The segment roll time in ms: log.roll.ms if it is set, otherwise log.roll.hours. */
export function rollMsOf(values: BrokerValues): number {
  return values['log.roll.ms'] ?? values['log.roll.hours'] * HOUR_MS
}

/** The segment roll jitter in ms: log.roll.jitter.ms if it is set, otherwise log.roll.jitter.hours. */
export function rollJitterMsOf(values: BrokerValues): number {
  return values['log.roll.jitter.ms'] ?? values['log.roll.jitter.hours'] * HOUR_MS
}

/** Returns the milliseconds per unit of a time option, from its name: 60,000 for log.retention.minutes. */
export function unitMsOf(name: string): number {
  if (name.endsWith('.hours')) return HOUR_MS
  return name.endsWith('.minutes') ? MINUTE_MS : 1
}
