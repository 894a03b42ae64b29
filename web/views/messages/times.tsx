/** The message view uses either local time or UTC, for both display and input. The browser remembers the choice. */
import { formatTime } from '../../ui/index.js'
import { recall, remember, SharedState, useStore } from '../../ui/store.js'

export type Zone = 'local' | 'utc'

const chosen = new SharedState<Zone>(recall('zone') === 'utc' ? 'utc' : 'local')

export function useZone(): Zone {
  return useStore(chosen)
}

export function chooseZone(zone: Zone): void {
  remember('zone', zone === 'utc' ? zone : null)
  chosen.set(zone)
}

/** "UTC" or "+01:00". The offset is that of the given time, because daylight saving time changes it. */
export function offsetText(epochMs: number, zone: Zone): string {
  const minutes = zone === 'utc' ? 0 : -Math.round(new Date(epochMs).getTimezoneOffset())
  if (minutes === 0) return 'UTC'
  const digits = (count: number) => String(Math.floor(count)).padStart(2, '0')
  return `${minutes < 0 ? '-' : '+'}${digits(Math.abs(minutes) / 60)}:${digits(Math.abs(minutes) % 60)}`
}

export function Time({ epochMs }: { epochMs: number }) {
  const zone = useZone()
  const text = formatTime(epochMs, { withMs: true, isUtc: zone === 'utc' })
  // A missing or out-of-range timestamp is shown as plain text.
  if (!text.includes(':')) return <span class="message-time">{text}</span>
  const [day, clock] = text.split(' ')
  return (
    <time class="message-time" dateTime={new Date(epochMs).toISOString()}>
      <span class="muted">{day}</span> {clock} <small class="muted">{offsetText(epochMs, zone)}</small>
    </time>
  )
}

/** Formats a timestamp for an input of type datetime-local. */
export function formatTimeInput(epochMs: number, zone: Zone): string {
  return formatTime(epochMs, { isUtc: zone === 'utc' }).replace(' ', 'T')
}

export function parseTimeInput(input: string, zone: Zone): number {
  return Math.max(0, new Date(zone === 'utc' ? `${input}Z` : input).getTime())
}
