/** Shown for a value that is unknown or does not apply. */
export const NONE = '–'

type Maybe<T> = T | null | undefined

const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']
const TIME_UNITS = [
  [86_400_000, 'd'],
  [3_600_000, 'h'],
  [60_000, 'min'],
  [1000, 's'],
] as const

/** Formats a number as 1,234,567. Numbers below 100 keep one decimal place. Pass 64-bit integers as text. */
export function formatNumber(value: Maybe<number | bigint | string>): string {
  if (value === null || value === undefined) return NONE
  const rounded = typeof value === 'number' ? Number(value.toFixed(Math.abs(value) < 100 ? 1 : 0)) : value
  return String(rounded).replace(/\B(?=(\d{3})+$)/g, ',')
}

/** "1 topic", "2 topics". */
export function formatCount(count: number, singular: string, plural = `${singular}s`): string {
  return `${formatNumber(count)} ${count === 1 ? singular : plural}`
}

export function formatBytes(bytes: Maybe<number>): string {
  if (bytes === null || bytes === undefined) return NONE
  const power = Math.min(BYTE_UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10))
  return `${formatNumber(bytes / 1024 ** power)} ${BYTE_UNITS[power]}`
}

export function formatRate(perSecond: Maybe<number>): string {
  return perSecond === null || perSecond === undefined ? NONE : `${formatNumber(perSecond)}/s`
}

export function formatDuration(ms: Maybe<number>): string {
  if (ms === null || ms === undefined) return NONE
  const [unitMs, unit] = TIME_UNITS.find(([size]) => Math.abs(ms) >= size) ?? [1, 'ms']
  return `${formatNumber(ms / unitMs)} ${unit}`
}

/** "2026-03-01 14:05:09" in UTC or in the time zone of the browser. Kafka uses -1 for "no time". */
export function formatTime(epochMs: Maybe<number>, { withMs = false, isUtc = false } = {}): string {
  if (epochMs === null || epochMs === undefined || epochMs < 0) return NONE
  const local = new Date(isUtc ? epochMs : epochMs - new Date(epochMs).getTimezoneOffset() * 60_000)
  if (Number.isNaN(local.getTime())) return String(epochMs)
  return local
    .toISOString()
    .replace('T', ' ')
    .slice(0, withMs ? -1 : -5)
}
