import type { BrokerRow, LogDirRow } from '#src/services/console/api/nodes/types.js'
import {
  Badge,
  type Column,
  Empty,
  formatBytes,
  formatNumber,
  Gaps,
  Loaded,
  links,
  NONE,
  Notice,
  Page,
  Progress,
  Stat,
  Stats,
  TableCard,
} from '../../ui/index.js'
import { BrokerCharts } from '../shared/traffic.js'
import { BrokerState, sizeOf, useBrokers } from './brokers.js'
import { DrainButtons } from './drain-buttons.js'
import { RunCard } from './run-card.js'

const PROBLEMS = {
  unreachable: 'The console cannot reach this broker. If it has failed, the controller fences it within seconds.',
  fenced: 'This broker is stopped, still starting, or cut off from the controller. It serves no clients.',
  down: 'This broker is not running, but partitions have replicas on it. Start it, or drain it.',
}

const COLUMNS: readonly Column<LogDirRow>[] = [
  { title: 'Directory', hasNames: true, value: row => row.directory, cell: row => <code>{row.directory}</code> },
  { title: 'State', cell: stateOf },
  { title: 'Replicas', value: row => row.replicas, isNumeric: true, isOptional: true },
  { title: 'Size', value: row => row.bytes, format: formatBytes, isNumeric: true, isOptional: true },
  { title: 'Disk', cell: usageOf },
]

function stateOf({ state, isCordoned }: LogDirRow) {
  if (state !== 'online') return <Badge tone="bad">{state}</Badge>
  return isCordoned ? <Badge tone="warning">cordoned</Badge> : <Badge tone="good">online</Badge>
}

function usageOf({ directory, freeBytes, totalBytes }: LogDirRow) {
  if (freeBytes === null || totalBytes === null) return NONE
  return (
    <>
      <Progress label={`Used space of ${directory}`} value={totalBytes - freeBytes} max={totalBytes} />
      <div class="hint">
        {formatBytes(freeBytes)} of {formatBytes(totalBytes)} free
      </div>
    </>
  )
}

export function BrokerPage({ id }: { id: string }) {
  const listing = useBrokers()
  const row = listing.data?.brokers.find(({ broker }) => String(broker) === id)
  const description = row && (
    <span class="row">
      <BrokerState of={row} />
      {row.address}
      {row.rack && `, rack ${row.rack}`}
    </span>
  )
  const actions = row && (
    <>
      {row.state === 'up' && (
        <a class="button" href={links.configs('broker', id)}>
          Show configs
        </a>
      )}
      <DrainButtons of={row} />
    </>
  )
  return (
    <Page title={`Broker ${id}`} description={description} back={{ label: 'Nodes', href: '/nodes' }} actions={actions}>
      <RunCard />
      <Loaded of={listing}>
        {({ gaps }) =>
          row ? (
            <Details row={row} gaps={gaps} />
          ) : (
            <Empty title="There is no such broker">
              Controllers are listed in the <a href="/nodes?tab=quorum">quorum</a>.
            </Empty>
          )
        }
      </Loaded>
    </Page>
  )
}

function Details({ row, gaps }: { row: BrokerRow; gaps: readonly string[] }) {
  const actions: Column<LogDirRow> = {
    title: 'Actions',
    cell: disk => <DrainButtons of={row} disk={disk} isSmall />,
    isActions: true,
  }
  return (
    <>
      {row.demotedBecause !== null && (
        <Notice tone="warning">The controller has demoted this broker as sick: {row.demotedBecause}.</Notice>
      )}
      {row.state !== 'up' && <Notice tone="warning">{PROBLEMS[row.state]}</Notice>}
      {row.state === 'up' && row.disks === null && <Gaps gaps={gaps} />}
      <Stats>
        <Stat label="Leaders" value={formatNumber(row.leaders)} />
        <Stat label="Replicas" value={formatNumber(row.replicas)} />
        <Stat label="Out of sync" value={formatNumber(row.outOfSync)} tone={row.outOfSync > 0 ? 'bad' : undefined} />
        <Stat label="Size" value={formatBytes(sizeOf(row))} />
      </Stats>
      <BrokerCharts broker={row.broker} />
      {row.disks && (
        <TableCard
          label="Log directories"
          rows={row.disks}
          rowKey={disk => disk.directory}
          columns={row.disks.length > 1 ? [...COLUMNS, actions] : COLUMNS}
        />
      )}
    </>
  )
}
