import type { TimelineEntry } from '#src/services/console/api/timeline/types.js'
import { formatCount, formatTime } from '../../ui/index.js'

export function timeOfDay(timestamp: number): string {
  return formatTime(timestamp, { withMs: true }).split(' ').at(-1)!
}

export function hasFailed({ errors, state }: TimelineEntry): boolean {
  return errors.length > 0 || state === 'closed'
}

/** One lane for each API, and one bar for each request from its arrival to its response. */
export function Lanes({ entries }: { entries: readonly TimelineEntry[] }) {
  const start = entries[0]!.timestamp
  const end = Math.max(start + 1, ...entries.map(({ timestamp, durationMs }) => timestamp + (durationMs ?? 0)))
  const percent = (ms: number) => (ms / (end - start)) * 99.5
  const bar = (entry: TimelineEntry) => {
    const lengthMs = entry.state === 'waiting' ? end - entry.timestamp : (entry.durationMs ?? 0)
    const [x, width] = [percent(entry.timestamp - start), Math.max(0.5, percent(lengthMs) - 0.15)]
    return (
      <rect
        key={entry.number}
        data-state={hasFailed(entry) ? 'failed' : entry.state}
        x={`${x}%`}
        width={`${width}%`}
        height="100%"
        rx="2"
      />
    )
  }
  return (
    <div class="timeline-lanes">
      {[...new Set(entries.map(({ api }) => api))].sort().map(api => {
        const own = entries.filter(entry => entry.api === api)
        const failed = own.filter(hasFailed)
        return (
          <div key={api} class="timeline-lane">
            <span>{api}</span>
            <svg role="img" aria-label={`${formatCount(own.length, 'request')}, ${failed.length} failed`}>
              {[...own.filter(entry => !hasFailed(entry)), ...failed].map(bar)}
            </svg>
          </div>
        )
      })}
      <div class="timeline-axis hint">
        <span>{timeOfDay(start)}</span>
        <span>{timeOfDay(Math.round(end))}</span>
      </div>
    </div>
  )
}
