import type { Overview, RecordedBackup } from '#src/services/console/api/health/types.js'
import {
  Badge,
  Card,
  type Column,
  Empty,
  formatCount,
  formatDuration,
  formatNumber,
  Stat,
  Stats,
  TableCard,
} from '../../ui/index.js'
import { TierFailure, TierStats, useMayTier } from '../topics/tiers.js'
import { NoneFound } from './none-found.js'

const COLUMNS: readonly Column<RecordedBackup>[] = [
  { title: 'Backup', hasNames: true, value: row => row.name },
  { title: 'Destination', hasNames: true, isOptional: true, value: row => row.destination },
  {
    title: 'Completed',
    value: row => row.ageMs,
    cell: ({ ageMs, isOld, problems }) => (
      <>
        {formatDuration(Math.round(ageMs / 1000) * 1000)} ago {isOld && <Badge tone="warning">Old</Badge>}{' '}
        {problems > 0 && <Badge tone="warning">{formatCount(problems, 'problem')}</Badge>}
      </>
    ),
  },
]

export function TieredStorage(overview: Overview) {
  const { tiers } = overview
  const mayTier = useMayTier()
  return (
    <Card title="Tiered storage">
      {tiers === null ? (
        <NoneFound what="tiered topic" of={overview}>
          <Empty title="No topic is tiered">
            {mayTier
              ? "You can turn on tiered storage on a topic's page."
              : 'Tiered storage needs brokers with an object store.'}
          </Empty>
        </NoneFound>
      ) : (
        <div class="stack">
          <TierFailure {...tiers} />
          <Stats>
            <Stat label="Tiered topics" value={formatNumber(tiers.topics)} />
            <TierStats {...tiers} />
          </Stats>
        </div>
      )}
    </Card>
  )
}

export function Backups(overview: Overview) {
  return (
    <TableCard
      label="Backups"
      prefix="backups"
      rows={overview.backups}
      columns={COLUMNS}
      rowKey={row => row.name}
      empty={
        <NoneFound what="backup" of={overview}>
          <Empty title="No recent backup is recorded">
            <code>ottla backup DESTINATION</code> makes one.
          </Empty>
        </NoneFound>
      }
    />
  )
}
