/** The figures and the chart of a group's lag. */
import { useMemo, useRef } from 'preact/hooks'
import type { GroupDetail, LagPoint, TimeLag, Uncommitted } from '#src/services/console/api/groups/types.js'
import { Card, Chart, formatCount, formatDuration, formatNumber, Notice, type Resource, Stat } from '../../ui/index.js'

const HISTORY_MS = 600_000

export function LagStats({ group, timeLag }: { group: GroupDetail; timeLag: Resource<TimeLag> }) {
  const { lag, uncommitted } = group
  return (
    <>
      <Stat label="Lag" value={formatNumber(lag)} hint="messages after the committed offsets" />
      {uncommitted && (
        <Stat
          label="Not in the lag"
          value={formatNumber(uncommitted.messages)}
          tone={uncommitted.messages === 0 ? undefined : 'warning'}
          hint={`messages in ${formatCount(uncommitted.partitions, 'partition')} without a committed offset`}
        />
      )}
      <Stat label="Lag in time" {...describeTimeLag(group, timeLag)} />
    </>
  )
}

function describeTimeLag({ lag, partitions, uncommitted }: GroupDetail, { data, error }: Resource<TimeLag>) {
  const hint = `age of the oldest unread message${uncommitted ? ' that the lag counts' : ''}`
  // The lag is polled more often than the lag in time, so it is the first to show that the group has caught up.
  if (lag === 0) return { value: formatAge(0), hint }
  if (partitions.every(({ offset }) => offset === null))
    return { value: 'Unknown', hint: 'No committed offset is known.' }
  if (error !== undefined) return { value: 'Unknown', hint: error.message }
  if (data === undefined) return { value: '…', hint }
  if (data.ms === null) return { value: 'Unknown', hint: data.gaps.join(' ') }
  if (data.isComplete) return { value: formatAge(data.ms), hint }
  return { value: `At least ${formatAge(data.ms)}`, hint: data.gaps.join(' ') }
}

export function formatAge(ms: number | null): string {
  return ms === 0 ? '0 s' : formatDuration(ms)
}

export function UncommittedNotice({ partitions, messages }: Uncommitted) {
  if (messages === 0) return null
  const title = `${formatCount(partitions, 'assigned partition has', 'assigned partitions have')} no committed offset`
  return (
    <Notice tone="warning" title={title}>
      The group may have{' '}
      {messages === null ? 'more unread messages' : `up to ${formatCount(messages, 'more unread message')}`} than its
      lag shows. Without a committed offset, a consumer starts where its <code>auto.offset.reset</code> says.
    </Notice>
  )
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
