/** The table columns and charts that the topic pages share with the health page. */
import type { HistoryPoint, TopicGroup, TopicRow } from '#src/services/console/api/topics/types.js'
import {
  Badge,
  Card,
  Chart,
  type Column,
  formatBytes,
  formatRate,
  links,
  type Tone,
  visibleName,
} from '../../ui/index.js'
import { GROUP_LAG } from '../shared/group-lag.js'
import { CopyBadge } from './copy.js'

type Health = TopicRow['health']

const HEALTHS: Record<Health, { readonly label: string; readonly tone: Tone }> = {
  offline: { label: 'Offline', tone: 'bad' },
  'under-min-isr': { label: 'Below min ISR', tone: 'bad' },
  'under-replicated': { label: 'Under-replicated', tone: 'warning' },
  ok: { label: 'Healthy', tone: 'good' },
}

export function HealthBadge({ health }: { health: Health }) {
  return <Badge tone={HEALTHS[health].tone}>{HEALTHS[health].label}</Badge>
}

export const HEALTH: Column<{ health: Health }> = {
  title: 'Health',
  value: row => Object.keys(HEALTHS).indexOf(row.health),
  cell: row => <HealthBadge health={row.health} />,
}

export const TOPIC: Column<TopicRow> = {
  title: 'Topic',
  hasNames: true,
  value: row => row.name,
  cell: row => (
    <>
      <a href={links.topic(row.name)}>{row.name}</a> {row.copy && <CopyBadge {...row.copy} />}
    </>
  ),
}

export const SIZE: Column<{ bytes: number | null }> = {
  title: 'Size',
  isNumeric: true,
  value: row => row.bytes,
  format: formatBytes,
}

export const RATE: Column<TopicRow> = { title: 'Rate', isNumeric: true, value: row => row.rate, format: formatRate }

export const LAG: Column<{ lag: number | null }> = { title: 'Lag', isNumeric: true, value: row => row.lag }

export const GROUP_COLUMNS: readonly Column<TopicGroup>[] = [
  {
    title: 'Group',
    hasNames: true,
    value: row => row.group,
    cell: row => <a href={links.group(row.group)}>{visibleName(row.group) || '(no name)'}</a>,
  },
  { title: 'State', value: row => row.state },
  GROUP_LAG,
]

export function ActivityCharts({ history }: { history: readonly HistoryPoint[] }) {
  const times = history.map(({ time }) => time)
  const rate = { label: 'Messages written', values: history.map(point => point.rate) }
  const lag = { label: 'Max consumer lag', values: history.map(point => point.lag) }
  return (
    <div class="charts">
      <Card>
        <Chart label="Rate over time" times={times} series={[rate]} format={formatRate} />
      </Card>
      <Card>
        <Chart label="Lag over time" times={times} series={[lag]} />
      </Card>
    </div>
  )
}
