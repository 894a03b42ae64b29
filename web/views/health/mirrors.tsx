import type { Overview, RecordedMirror } from '#src/services/console/api/health/types.js'
import { Badge, type Column, formatCount, formatDuration, NONE, TableCard, type Tone } from '../../ui/index.js'

const STATES: Record<RecordedMirror['state'], { readonly label: string; readonly tone: Tone }> = {
  following: { label: 'Following', tone: 'good' },
  'first copy': { label: 'First copy', tone: 'info' },
  lagging: { label: 'Lagging', tone: 'warning' },
  promoting: { label: 'Promoting', tone: 'warning' },
  'not running': { label: 'Not running', tone: 'bad' },
  unknown: { label: 'Unknown', tone: 'neutral' },
}

const UNREACHABLE = { label: 'Source unreachable', tone: 'bad' } as const

function badgeOf({ state, mark }: RecordedMirror) {
  const isRunning = state !== 'not running' && state !== 'promoting'
  return isRunning && mark?.isSourceUnreachable ? UNREACHABLE : STATES[state]
}

const COLUMNS: readonly Column<RecordedMirror>[] = [
  { title: 'Mirror', hasNames: true, value: row => row.name },
  { title: 'Source', hasNames: true, isOptional: true, value: row => row.mark?.source ?? null },
  {
    title: 'State',
    value: row => badgeOf(row).label,
    cell: row => (
      <>
        <Badge tone={badgeOf(row).tone}>{badgeOf(row).label}</Badge>{' '}
        {row.mark !== null && row.mark.problems > 0 && (
          <Badge tone="warning">{formatCount(row.mark.problems, 'problem')}</Badge>
        )}
      </>
    ),
  },
  { title: 'Topics', isNumeric: true, isOptional: true, value: row => row.topics },
  {
    title: 'Messages behind',
    isNumeric: true,
    isOptional: true,
    // Without contact to the source, the lag is unknown: the source may have received more records.
    value: ({ state, mark }) =>
      state === 'not running' || mark?.isSourceUnreachable ? null : (mark?.lagRecords ?? null),
  },
  {
    title: 'Time behind',
    isNumeric: true,
    value: row => row.lagMs,
    cell: ({ lagMs }) => (lagMs === null ? NONE : formatDuration(Math.ceil(lagMs / 1000) * 1000)),
  },
]

export function Mirrors({ mirrors }: Overview) {
  return mirrors.length === 0 ? null : (
    <TableCard label="Mirrors" prefix="mirrors" rows={mirrors} columns={COLUMNS} rowKey={row => row.name} />
  )
}
