/** The figures and the chart of a group's lag. */
import { useMemo, useRef } from 'preact/hooks'
import type { GroupDetail, LagPoint, TimeLag } from '#src/services/console/api/groups/types.js'
import { Card, Chart, formatCount, formatDuration, formatNumber, type Resource, Stat } from '../../ui/index.js'

const HISTORY_MS = 600_000

export function LagStats({ group, timeLag }: { group: GroupDetail; timeLag: Resource<TimeLag> }) {
  const { lag, lagAtLeast, uncommitted } = group
  const value = lagAtLeast === undefined ? formatNumber(lag) : `At least ${formatNumber(lagAtLeast)}`
  const hint = group.type === 'share' ? 'messages that still need processing' : 'messages after the committed offsets'
  return (
    <>
      <Stat label="Lag" value={value} hint={hint} />
      {uncommitted && (
        <Stat
          label="Not in the lag"
          value={formatNumber(uncommitted.messages)}
          tone={uncommitted.messages === 0 ? undefined : 'warning'}
          hint={`messages in ${formatCount(uncommitted.partitions, 'partition')} without ${offsetName(group)}`}
        />
      )}
      <Stat label="Lag in time" {...describeTimeLag(group, timeLag)} />
    </>
  )
}

/** Share groups do not commit offsets. The broker keeps a start offset for them. */
export function offsetName({ type }: GroupDetail): string {
  return type === 'share' ? 'a start offset' : 'a committed offset'
}

function describeTimeLag(group: GroupDetail, { data, error }: Resource<TimeLag>) {
  const { lag, partitions } = group
  const hint = "highest age of a partition's next unread message"
  if (lag === 0 && partitions.some(({ isBeyondEnd }) => isBeyondEnd))
    return { value: 'Unknown', hint: 'A committed offset is out of range.' }
  // The lag is polled more often than the lag in time, so it is the first to show that the group has caught up.
  if (lag === 0) return { value: formatAge(0), hint }
  if (partitions.every(({ offset }) => offset === null))
    return { value: 'Unknown', hint: `No partition that you may see has ${offsetName(group)}.` }
  if (error !== undefined) return { value: 'Unknown', hint: error.message }
  if (data === undefined) return { value: '…', hint }
  if (data.ms === null) return { value: 'Unknown', hint: data.gaps.join(' ') }
  if (data.isComplete) return { value: formatAge(data.ms), hint }
  return { value: `At least ${formatAge(data.ms)}`, hint: data.gaps.join(' ') }
}

export function formatAge(ms: number | null): string {
  return ms === 0 ? '0 s' : formatDuration(ms)
}

/** Draws the server's measurements together with the lags that this page has polled since it was opened. */
export function LagChart({ history }: { history: readonly LagPoint[] }) {
  const seen = useRef<readonly LagPoint[]>([])
  const points = useMemo(() => {
    const now = history.at(-1)!.time
    const byTime = new Map([...seen.current, ...history].map(point => [point.time, point]))
    const recent = [...byTime.values()].filter(({ time }) => time <= now && time >= now - HISTORY_MS)
    seen.current = recent.sort((left, right) => left.time - right.time)
    return seen.current
  }, [history])
  const series = [{ label: 'Consumer lag', values: points.map(({ lag }) => lag) }]
  return (
    <Card>
      <Chart label="Lag over time" times={points.map(({ time }) => time)} series={series} />
    </Card>
  )
}
